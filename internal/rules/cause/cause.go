// Package cause determines why this manager is not working, or will not work after its next restart,
// and what the least invasive fix is.
//
// It is pure: callers collect [Evidence] and pass it to [Diagnose].
package cause

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// Cause is one reason, with its evidence and its fix. Its text is safe to print.
type Cause struct {
	// Code is stable. The runbook engine-down lists all codes.
	Code string `json:"code"`
	// Status is StatusCritical if this cause keeps the manager from working now, otherwise
	// StatusWarning.
	Status quorum.Status `json:"status"`
	// Text is Problem, which is one sentence, and Detail.
	Text     string   `json:"text"`
	Problem  string   `json:"problem,omitempty"`
	Detail   string   `json:"detail,omitempty"`
	Evidence []string `json:"evidence,omitempty"`
	// Fixes are alternatives, the least invasive first.
	Fixes   []Fix  `json:"fixes"`
	Runbook string `json:"runbook"`

	// harmless means that dockerd starts despite this cause, so it does not explain an error.
	harmless bool
	// later means that this cause has not stopped the manager yet.
	later bool
}

// IsLatent reports whether the node still works despite this cause. No node does on a disk that has failed.
func (c Cause) IsLatent() bool { return c.Status != quorum.StatusCritical && c.Code != CodeDiskFailed }

// MayBeRestart reports whether the cause says only that dockerd does not work.
func (c Cause) MayBeRestart() bool {
	return slices.ContainsFunc(fallbacks(), func(r rule) bool { return r.code == c.Code })
}

// NodeHealth is what a node of any role finds on its own host.
type NodeHealth struct {
	quorum.Condition
	IsWorker bool `json:"is_worker,omitempty"`
	// Causes are left out for a manager, because they depend on a check of the quorum.
	Causes []Cause `json:"causes,omitempty"`
}

// Fix is an instruction, and the shell commands that carry it out on this host.
type Fix struct {
	Text     string   `json:"text"`
	Commands []string `json:"commands,omitempty"`
}

// State is how far this manager has come up.
type State int

// The states.
const (
	Serving    State = iota // the swarm has a leader
	Down                    // dockerd does not run
	Hung                    // neither dockerd's API nor the manager's port answers
	Inactive                // dockerd runs, and is in no swarm
	Failed                  // dockerd runs, and its swarm node has stopped with an error
	Locked                  // dockerd waits for the unlock key
	Leaderless              // the manager runs, and knows no leader
)

// Evidence is what is known of this host. Zero values mean unknown.
type Evidence struct {
	Now   time.Time
	State State
	// Error is the error of the swarm node that dockerd reports.
	Error string
	// Verdict is zero if the voters are unknown. Self is this manager's node ID.
	Verdict quorum.Verdict
	Self    string
	// User logs in to the other hosts.
	User string
	// Planned means that swarmdr has stopped dockerd, and will start it again.
	Planned bool

	// Log is the end of dockerd's log. LogCommand shows it, and LogError explains why it is missing.
	Log                  []string
	LogCommand, LogError string
	Control              Control
	Config               Config

	// Dir is the swarm directory of the manager. If dockerd uses a data root that does not
	// contain it, that is OtherRoot.
	Dir, OtherRoot string
	// IsWorker means that this host is a worker. Dir is empty then.
	IsWorker bool
	// LostDir is where this host had the files of a manager, if they are gone and it is in no swarm.
	LostDir  string
	Autolock bool
	// NotBefore and NotAfter are the validity of the node certificate.
	NotBefore, NotAfter time.Time
	Tasks               TasksDB
	WAL                 WAL
	Disk                Disk
	// Databases are the damaged databases of dockerd outside the swarm directory.
	Databases []Database

	// LostAddr is the manager's address, if this host does not have it and nothing answers there.
	LostAddr netip.Addr
	// Addrs are the addresses of the interfaces that are up, except loopback and Docker's own.
	Addrs []Addr
}

// Control has the shell commands that stop and start dockerd.
type Control struct{ Stop, Start []string }

// Config is what dockerd will use at its next start.
type Config struct {
	// Error is the syntax error in File, if there is one.
	File, Error string
	Conflicts   []Conflict
	Boot        Boot
	// UsernsRemap and DataRoot are set if File has these options.
	UsernsRemap, DataRoot bool
	// SnapRoot is the data root of the snap.
	SnapRoot string
}

// TasksDB is the state of worker/tasks.db.
type TasksDB struct {
	Path, Damage string
	Size         int64
	Oversized    bool
}

// WAL is what a check of the raft log found.
type WAL struct {
	// Problem describes a torn or damaged record.
	Problem string
	// Damaged means that acknowledged writes may be lost. Refused means that no Docker Engine version
	// starts with this log; most versions repair a torn last record.
	Damaged, Refused bool
}

// Disk is the file system of the swarm directory.
type Disk struct {
	// DataRoot is the directory that was checked. Error is set if its file system fails.
	DataRoot, Error string

	Size, Free int64
	NoInodes   bool
	// Largest are its largest files outside the swarm directory, if Evidence.DiskFull.
	// Partial means that the search ran out of time.
	Largest []File
	Partial bool
}

// File is a file and the bytes that it occupies.
type File struct {
	Path string
	Size int64
}

// Addr is an address of this host.
type Addr struct {
	Interface string
	Prefix    netip.Prefix
}

// rule is a row of the table. find returns nil if the cause does not apply.
type rule struct {
	code, runbook string
	find          func(Evidence) *Cause
}

// table lists the causes in the order in which dockerd meets them during a start, except that
// a full disk comes before the files that it damages.
func table() []rule {
	return []rule{
		{CodeDiskFailed, "engine-down", Evidence.diskFailed},
		{"config-invalid", "engine-down", Evidence.configInvalid},
		{"data-root-moved", "engine-down", Evidence.dataRootMoved},
		{CodeEmptyRoot, "engine-down", Evidence.dataRootEmpty},
		{"disk-full", "disk-full", Evidence.diskFull},
		{"database-damaged", "engine-down", Evidence.databaseDamaged},
		{"live-restore", "engine-down", conflictOf("live-restore")},
		{"firewall-backend", "engine-down", conflictOf("firewall-backend")},
		{"certificate-not-yet-valid", "certificates-expired", Evidence.notYetValid},
		{"certificate-expired", "certificates-expired", Evidence.expired},
		{"tasks-db-damaged", "engine-down", Evidence.tasksDamaged},
		{"tasks-db-oversized", "engine-down", Evidence.tasksOversized},
		{"wal-damaged", "torn-wal", Evidence.walDamaged},
		{"wal-torn", "torn-wal", Evidence.walTorn},
		{"rolled-back", "manager-broken", Evidence.rolledBack},
		{"address-gone", "new-addresses", Evidence.addressGone},
		{"address-late", "engine-down", Evidence.addressLate},
		{"not-enabled", "engine-down", Evidence.notEnabled},
	}
}

// fallbacks apply if no cause in table has stopped dockerd. The first match counts.
func fallbacks() []rule {
	return []rule{
		{"engine-error", "engine-down", Evidence.engineError},
		{"engine-hung", "engine-down", Evidence.engineHung},
		{"engine-stopped", "engine-down", Evidence.engineStopped},
	}
}

// quorumRules come last: the other managers matter once this one runs.
func quorumRules() []rule {
	return []rule{
		{"quorum-lost", "quorum-lost", Evidence.quorumLost},
		{"no-leader", "split-brain", Evidence.noLeader},
	}
}

// Diagnose returns the causes, the most likely first. A manager that is merely locked has none:
// that is a finding of package quorum.
func Diagnose(e Evidence) []Cause {
	causes := e.apply(table())
	if len(causes) > 0 && causes[0].Code == CodeDiskFailed { // any other evidence may be its effect
		return causes[:1]
	}
	explained := slices.ContainsFunc(causes, func(c Cause) bool { return !c.harmless && !c.later })
	other := e.apply(fallbacks())
	switch {
	case explained || len(other) == 0:
	case e.lastError() != "":
		causes = append(other[:1], causes...)
	default:
		causes = append(causes, other[0])
	}
	causes = append(causes, e.apply(quorumRules())...)
	slices.SortStableFunc(causes, func(a, b Cause) int { return int(b.Status - a.Status) })
	return causes
}

// Runbook returns the runbook for the cause that keeps the manager from working now, or "".
func Runbook(causes []Cause) string {
	if len(causes) == 0 || causes[0].Status != quorum.StatusCritical {
		return ""
	}
	return causes[0].Runbook
}

func (e Evidence) apply(rules []rule) (causes []Cause) {
	for _, r := range rules {
		c := r.find(e)
		if c == nil {
			continue
		}
		c.Code, c.Status = r.code, quorum.StatusCritical
		c.Problem = sanitize.Text(c.Problem)
		c.Text = strings.TrimSpace(c.Problem + " " + c.Detail)
		if c.Runbook == "" {
			c.Runbook = r.runbook
		}
		if e.State == Serving || c.later {
			c.Status = quorum.StatusWarning
		}
		for i, text := range c.Evidence {
			c.Evidence[i] = clean(text)
		}
		for i, f := range c.Fixes {
			c.Fixes[i].Text = sanitize.Text(f.Text)
		}
		causes = append(causes, *c)
	}
	return causes
}
