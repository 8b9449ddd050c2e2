// Package health checks the swarm and this manager. The agent does that with a [Monitor], and commands
// with a [Collector]. Metrics, the status page and notifications show the resulting [Report], which
// contains no secrets.
package health

import (
	"errors"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

// Report is everything that one agent knows. It never changes once it is published.
type Report struct {
	At      time.Time `json:"at"`
	Version string    `json:"version"` // of swarmdr
	Local   Local     `json:"local"`   // the manager that reports
	Quorum  Quorum    `json:"quorum"`
	// Lease is nil if nobody holds it.
	Lease     *Lease     `json:"lease,omitempty"`
	Schedules []Schedule `json:"schedules"`
	Scheduler Scheduler  `json:"-"`
	// Snapshots are the newest of each manager in this swarm's timeline, as listed at SnapshotsAt. If
	// a later listing fails, they stay and SnapshotsError explains why.
	Snapshots      []Snapshot `json:"snapshots"`
	SnapshotsAt    time.Time  `json:"snapshots_at"`
	SnapshotsError string     `json:"snapshots_error,omitempty"`
	// SnapshotsErrorBrief, if set, is a short sentence about the same.
	SnapshotsErrorBrief string `json:"snapshots_error_brief,omitempty"`
	// SnapshotsBlocked means that SnapshotsError is a mounts.ErrBlocked.
	SnapshotsBlocked   bool         `json:"-"`
	SnapshotsErrorKind errkind.Kind `json:"-"`
	// Stores describe what a recovery would find in each store that could be read.
	Stores []quorum.Store `json:"stores,omitempty"`
	// Data is nil if the services are not known.
	Data *DataBackups `json:"data_backups,omitempty"`
	// Spool is nil if none is configured.
	Spool *Spool `json:"spool,omitempty"`
	// Drill is the last drill, or nil if there was none.
	Drill *Drill `json:"drill,omitempty"`
	// Changes are the latest in the log, newest first, as read at ChangesAt. If a later read fails,
	// they stay and ChangesError explains why.
	Changes      []Change  `json:"changes"`
	ChangesAt    time.Time `json:"changes_at,omitzero"`
	ChangesError string    `json:"changes_error,omitempty"`
	// Autopilot is nil if it is not configured.
	Autopilot *membership.Status `json:"autopilot,omitempty"`
	// Replaced is set if this host was replaced. That is then its only problem.
	Replaced *replacement.Verdict `json:"replaced,omitempty"`
	// DemotedBy is the result of replacement.DemotedBy.
	DemotedBy string `json:"-"`
	// Partition is set if the other managers had a quorum after this one had lost them.
	Partition *replacement.Partition `json:"-"`

	// storesAreFresh means that Stores were read after Local.Shipping.
	storesAreFresh bool
	services       *workload.Model
	servicesErr    error
}

// Services returns the model that Gather or Refresh has read, or why there is none.
func (r *Report) Services() (*workload.Model, error) { return r.services, r.servicesErr }

// SetServicesError records why an agent cannot list the services.
func (r *Report) SetServicesError(err error) { r.servicesErr = err }

func (r *Report) setSnapshotsError(err error) {
	r.SnapshotsError = errlist.Text(err)
	r.SnapshotsErrorKind = errkind.Of(err)
	r.SnapshotsBlocked = errors.Is(err, mounts.ErrBlocked)
}

// Quorum is a verdict and its evidence.
type Quorum struct {
	Status     string           `json:"status"` // ok, warning, critical, unknown
	Sentence   string           `json:"sentence"`
	Source     string           `json:"source"` // api, log
	Voters     int              `json:"voters"`
	Reachable  int              `json:"reachable"`
	Majority   int              `json:"majority"`
	MayFail    int              `json:"may_fail"`
	HasQuorum  bool             `json:"has_quorum"`
	SafeToStop bool             `json:"safe_to_stop"`
	Why        string           `json:"why_not_safe,omitempty"`
	Findings   []quorum.Finding `json:"findings"`
	Managers   []Member         `json:"managers"`
	// StopImpact is what a stop of this manager would do to the services, nil if that is not
	// known. SafeToStop is about the quorum alone.
	StopImpact *workload.Impact `json:"stop_impact,omitempty"`
	// Causes are set by Collector.Diagnose. The commands print them at the top level of their JSON.
	Causes []cause.Cause `json:"-"`

	At        time.Time     `json:"at"`
	Unchecked int           `json:"unasked"` // neither reachable nor unreachable
	Zones     []quorum.Zone `json:"zones"`
	Workers   int           `json:"workers"` // nodes that are ready for tasks
	Rates     quorum.Rates  `json:"rates"`
	// SingleManager means that the swarm intentionally has only one manager.
	SingleManager bool `json:"single_manager,omitempty"`
	// SnapshotBytes estimates the raft snapshot for a joining manager, if a Docker Engine version limits its size.
	SnapshotBytes int64 `json:"raft_snapshot_bytes,omitempty"`
	// Outside are the ready nodes that are not gossip peers of this manager. That is a finding if it lasts.
	Outside []quorum.GossipNode `json:"outside_gossip,omitempty"`
}

// Member is a voter as the others see it. Local is its agent's reply; if that is nil, AgentError
// explains why.
type Member struct {
	NodeID     string `json:"node_id"`
	Hostname   string `json:"hostname"`
	Addr       string `json:"addr"`
	Zone       string `json:"zone,omitempty"`
	Reach      string `json:"reach"` // reachable, unreachable, unknown
	Leader     bool   `json:"leader"`
	Self       bool   `json:"self"`
	Local      *Local `json:"local,omitempty"`
	AgentError string `json:"agent_error,omitempty"`
	// AgentSteps say what to do about an agent that does not answer, if that is known. AgentRemedy is their text, which is
	// only printed.
	AgentSteps  remedy.Remedy `json:"agent_steps,omitempty"`
	AgentRemedy string        `json:"agent_remedy,omitempty"`
	// NotSetUp means that no agent listens there, and that there is no sign of an earlier one.
	NotSetUp      bool `json:"not_set_up,omitempty"`
	AgentLacksKey bool `json:"agent_lacks_key,omitempty"`

	Engine       string `json:"engine,omitempty"`       // version of dockerd
	Availability string `json:"availability,omitempty"` // active, pause, drain
	Tasks        int    `json:"tasks"`
	// CertificateNotAfter is the expiry of the certificate on its port.
	CertificateNotAfter time.Time `json:"certificate_ends"`
	// UnexpectedNode is the node that answers at its address instead.
	UnexpectedNode string `json:"stranger,omitempty"`
	// Successor is the node ID under which its host has joined again.
	Successor string `json:"successor,omitempty"`
	// Skew is a lower bound on how far its clock is ahead of ours.
	Skew time.Duration `json:"skew_ns"`

	// facts are nil in a report that was read from JSON.
	facts *quorum.Facts
}

// Local is what a manager reports about itself. Zero times and numbers mean unknown.
type Local struct {
	At         time.Time `json:"at"`
	Version    string    `json:"version"` // of swarmdr
	NodeID     string    `json:"node_id"`
	Hostname   string    `json:"hostname"`
	ClusterID  string    `json:"cluster_id"`
	Engine     string    `json:"engine"` // version of dockerd
	State      string    `json:"state"`  // inactive, pending, active, locked, error; empty: no answer
	StateError string    `json:"state_error,omitempty"`
	Leader     bool      `json:"leader"`
	Autolock   bool      `json:"autolock"`
	// ReplacedCluster is the swarm that this host is expected to be in, if ClusterID is another one.
	ReplacedCluster string `json:"replaced_cluster_id,omitempty"`
	// KeyOpens is true if the unlock key decrypts the node key; KeyError explains why not.
	KeyOpens bool   `json:"key_opens"`
	KeyError string `json:"key_error,omitempty"`
	// Key distinguishes a wrong key from a missing one. It is empty without autolock.
	Key    quorum.KeyState    `json:"key_state,omitempty"`
	Escrow quorum.EscrowState `json:"escrow,omitempty"`
	// KeyFingerprint is set if the key decrypts the node key, and KeySource if it is wrong.
	KeyFingerprint string           `json:"key_fingerprint,omitempty"`
	KeySource      quorum.KeySource `json:"key_source,omitzero"`
	// KeyCopied means that the operator has confirmed a copy of this key off the managers.
	KeyCopied bool `json:"key_copied,omitempty"`
	// Kit is nil if this manager has no recipients, or its agent is older than recovery kits.
	Kit *quorum.Kit `json:"kit,omitempty"`
	// Failing are the schedules whose last run failed. The agent sets it for its peers.
	Failing []quorum.Failing `json:"failing,omitempty"`
	// Succeeded has the last success of each schedule, and Alerts the problems that the agent notifies of, by their keys.
	// The agent sets both for its peers.
	Succeeded map[string]time.Time `json:"succeeded,omitempty"`
	Alerts    map[string]Alert     `json:"alerts,omitempty"`
	// Autopilot has the findings of this manager's autopilot. The agent sets it for its peers.
	Autopilot []quorum.Finding `json:"autopilot_findings,omitempty"`
	// Rewinding means that a rewind is running on this manager. The agent sets it for its peers.
	Rewinding bool `json:"rewinding,omitempty"`
	// Causes are the problems that only this host can see: why its dockerd does not work or would not after a
	// restart, an unfinished recovery, and an unlock key that has stayed after a demotion.
	Causes []quorum.Finding `json:"cause_findings,omitempty"`
	// Returned are the findings about removed nodes that have asked this manager's agent.
	Returned []quorum.Finding `json:"returned_findings,omitempty"`
	// SignerUnlisted means that it has trusted_signers, and that its own signer is not among them.
	SignerUnlisted bool `json:"signer_unlisted,omitempty"`
	// UnitDisabled means that systemd runs the agent, and will not start it after a reboot.
	UnitDisabled bool `json:"unit_disabled,omitempty"`
	// Unloaded is set while the agent runs with other settings than its file has.
	Unloaded *UnloadedConfig `json:"unloaded_config,omitempty"`
	// Undelivered lists the destinations that the agent's notifications do not reach, and why.
	Undelivered []string `json:"undelivered,omitempty"`
	// PageError is why the agent cannot listen on agent.http.
	PageError string `json:"page_error,omitempty"`
	// Term, Index and Commit come from the log on disk. dockerd does not expose its applied index, but
	// it applies entries before it writes more (swarmkit raft.go, Run). If applying hangs, the log
	// falls behind.
	Term   uint64 `json:"term"`
	Index  uint64 `json:"index"`
	Commit uint64 `json:"commit"`
	// LogBytes is the size of the raft directory without preallocated zeros.
	LogBytes int64 `json:"log_bytes"`
	quorum.Condition
	// Fsync and FsyncMin are the slowest and fastest of five synced 4 KiB writes.
	Fsync    time.Duration `json:"fsync_ns"`
	FsyncMin time.Duration `json:"fsync_least_ns"`
	// FsyncSlowFor is how long every check has found the disk slow.
	FsyncSlowFor time.Duration `json:"fsync_slow_for_ns,omitempty"`
	// The validity of the node certificate, and the expiry of the CA.
	CertificateNotBefore time.Time `json:"certificate_begins"`
	CertificateNotAfter  time.Time `json:"certificate_ends"`
	RootNotAfter         time.Time `json:"root_ends"`
	// DynamicAddr is true if the advertise address follows the network interface.
	DynamicAddr bool `json:"dynamic_addr"`
	// Leader, Tasks and Drained come from the API: Check sets them, Inspect does not.
	Tasks   int  `json:"tasks"`
	Drained bool `json:"drained"`
	// Peers is how this manager reaches the others, by node ID.
	Peers map[string]Peer `json:"peers"`
	// Callers has the IP addresses from which unreachable managers ask this agent, by node ID. The agent sets it.
	Callers map[string]string `json:"callers,omitempty"`
	// PeersAt is the time of those probes, UpSince when dockerd last came up.
	PeersAt time.Time `json:"peers_at,omitzero"`
	UpSince time.Time `json:"up_since,omitzero"`
	// Errors lists what could not be inspected.
	Errors []string `json:"errors,omitempty"`
	// Drill is the last drill on this manager. The agent sets it.
	Drill *Drill `json:"drill,omitempty"`
	// Shipping is nil unless an agent ships the log or stands by.
	Shipping *Shipping `json:"shipping,omitempty"`
	// OutageSince is when swarmdr stopped dockerd, or zero.
	OutageSince time.Time    `json:"outage_since,omitzero"`
	Held        *quorum.Hold `json:"held,omitempty"`

	// interfaceAddr is the address that this host had when it founded the swarm. Behind a NAT
	// it differs from the advertised one. It is empty for a node that joined.
	interfaceAddr string
}

// Alert is what an agent knows of a problem, so that the swarm sends one message about it.
type Alert struct {
	// Active means that the agent sees the problem, and no cause for it. Sent means that it has sent the message.
	Active bool `json:"active,omitempty"`
	Sent   bool `json:"sent,omitempty"`
	// Warning means that the problem is no more than that.
	Warning bool `json:"warning,omitempty"`
	// Due means that it has lasted long enough for a message here.
	Due bool `json:"due,omitempty"`
	// Aspects are those that it sees now, even as a consequence, and Told those that it has sent. See quorum.Finding.Aspects.
	Aspects []string `json:"aspects,omitempty"`
	Told    []string `json:"told,omitempty"`
	// IsQueued replaces Sent until a recipient has the message. IsHindered means that this agent would not send one now, because it
	// reaches none of its recipients, or because the problem has had a cause until recently.
	IsQueued   bool `json:"queued,omitempty"`
	IsHindered bool `json:"hindered,omitempty"`
}

// Peer is the result of one manager's probe of another.
type Peer struct {
	Reach string `json:"reach"`
	// Closed are the ports that refuse or do not answer: 2377/tcp, 7946/tcp.
	Closed []string `json:"closed,omitempty"`
	Error  string   `json:"error,omitempty"`
}

// Lease is the right to stop managers.
type Lease struct {
	Owner   string    `json:"owner"`
	Purpose string    `json:"purpose"`
	Expires time.Time `json:"expires"`
	// Node is the ID of the manager that is stopped for it, empty for none.
	Node  string    `json:"node,omitempty"`
	Since time.Time `json:"since,omitzero"`
}

// Schedule is one of the agent's schedules and its results.
type Schedule struct {
	Name    string `json:"name"`
	Cron    string `json:"cron"`
	Zone    string `json:"zone"`
	Command string `json:"command"` // without swarmdr; it contains no secret
	// Every is the longest time between two runs, according to the cron expression.
	Every   time.Duration `json:"every_ns"`
	Next    time.Time     `json:"next"`
	Running bool          `json:"running"`
	// Last is the last run that ended, nil if there was none.
	Last        *Run      `json:"last,omitempty"`
	LastSuccess time.Time `json:"last_success"`
	// Failures and Missed count runs and slots since the last success. Successes and Failed are
	// totals.
	Failures  int `json:"failures"`
	Missed    int `json:"missed"`
	Successes int `json:"successes"`
	Failed    int `json:"failed"`
	// Retry is when the agent repeats the failed run, or zero.
	Retry time.Time `json:"retry,omitzero"`
}

// Runbook returns the name of the runbook for a failure of s.
func (s Schedule) Runbook() string {
	switch {
	case strings.HasPrefix(s.Command, "drill"):
		return "rehearsal"
	case strings.HasPrefix(s.Command, "snapshot verify") && s.hasFoundDamage():
		return "snapshot-bad"
	}
	return "backup-failing"
}

func (s Schedule) hasFoundDamage() bool {
	const exitDamaged, exitBroken = 5, 8
	if s.Failures == 0 || s.Last == nil {
		return false
	}
	return s.Last.Exit == exitDamaged || s.Last.Exit == exitBroken
}

// ExitStore is the Run.Exit of a command whose store has failed.
const ExitStore = 6

// Run is one run of a schedule. Skipped explains why this agent had nothing to do.
type Run struct {
	Slot    time.Time     `json:"slot"`
	Begin   time.Time     `json:"begin"`
	Took    time.Duration `json:"took_ns"`
	Exit    int           `json:"exit"`
	Error   string        `json:"error,omitempty"`
	Skipped string        `json:"skipped,omitempty"`
}

// Snapshot describes a stored snapshot.
type Snapshot struct {
	Name     string    `json:"name"`
	Hostname string    `json:"hostname"`
	NodeID   string    `json:"node_id"`
	At       time.Time `json:"at"`
	Mode     string    `json:"mode"` // cold, hot
	Index    uint64    `json:"index"`
	Bytes    int64     `json:"bytes"`
	// Proof is "proven", or "bad" if a later verification failed.
	Proof string `json:"proof"`
	// DownMS is how long dockerd was down for the backup, in milliseconds.
	DownMS int64 `json:"down_ms"`
}

// IsBad reports whether a verification of the snapshot failed.
func (s Snapshot) IsBad() bool { return s.Proof == "bad" }

// Spool counts the snapshots that wait for a store.
type Spool struct {
	Snapshots int   `json:"snapshots"`
	Bytes     int64 `json:"bytes"`
	// Uploading means that the only snapshot is new, and that its backup is still running.
	Uploading bool `json:"uploading,omitempty"`
}

// IsWaiting reports whether an upload has failed or takes too long. s may be nil.
func (s *Spool) IsWaiting() bool { return s != nil && s.Snapshots > 0 && !s.Uploading }

// Drill is a recovery that was rehearsed.
type Drill struct {
	At       time.Time     `json:"at"`
	Snapshot string        `json:"snapshot"`
	Took     time.Duration `json:"took_ns"`
	OK       bool          `json:"ok"`
	Error    string        `json:"error,omitempty"`
	// Host is the machine that ran the drill, if the report comes from a store.
	Host string `json:"host,omitempty"`
	// Recovery is Took without the steps that only a drill has, or 0 if unknown.
	Recovery time.Duration `json:"recovery_ns,omitempty"`
	Phases   []DrillPhase  `json:"phases,omitempty"`
	// NotCovered names what a successful drill has not tested.
	NotCovered string `json:"not_covered,omitempty"`
	// Services has the last result of each service in this or an earlier drill, ordered by name.
	Services []ServiceDrill `json:"services,omitempty"`
	// LastGood is set if this drill failed and an earlier one succeeded.
	LastGood *Drill `json:"last_good,omitempty"`
}

// The results of a drill for a service.
const (
	Passed    = "passed"
	Failed    = "failed"
	NotTested = "not-tested"
)

// ServiceDrill is the last result of starting a service on its restored data.
type ServiceDrill struct {
	Service string    `json:"service"`
	Result  string    `json:"result"`
	At      time.Time `json:"at"`
	// PassedAt is zero if it has never passed.
	PassedAt time.Time `json:"passed_at,omitzero"`
	// DumpLoadedAt is when it has last passed on a built-in dump.
	DumpLoadedAt time.Time `json:"dump_loaded_at,omitzero"`
}

// DrillPhase is a part of a rehearsed recovery.
type DrillPhase struct {
	Name string        `json:"name"`
	Took time.Duration `json:"took_ns"`
}

// Change is one change to an object, as recorded in the log.
type Change struct {
	Index uint64    `json:"index"`
	At    time.Time `json:"at"`
	Text  string    `json:"text"`
}
