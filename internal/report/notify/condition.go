package notify

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// finding is a problem in a report.
type finding struct {
	key  string
	kind Kind
	// swarm means that all agents see it, and only one of them reports it.
	swarm         bool
	text, runbook string
	// severity precedes the text in a message. The schedules and the autopilot have none.
	severity quorum.Status
	// code and subject identify a finding. For a schedule, they are quorum.CodeSchedule and its command.
	code, subject string
	oldHost       string
	// cause is quorum.Finding.Variant.
	cause    string
	isLatent bool
	// heals means that the agent is about to try again. isStoreFailure is true for a schedule whose store has failed.
	heals, isStoreFailure bool
	isMountBlocked        bool
	// isSilenced means that another finding is its cause. isUrgentCause means that it silences more than a warning.
	isSilenced, isUrgentCause bool
	// missedSlots is set for a missed schedule.
	missedSlots int
}

// Prefixes of keys; a name follows.
const (
	failing    = "failing "
	missing    = "missed "
	critical   = "critical "
	latent     = "latent " // a fault that has not stopped its node yet, and must not hide one that has
	bad        = "bad "
	lostQuorum = "quorum"
)

// findings returns the warnings and the critical findings of a report. The schedules and the autopilot have messages
// of their own.
func findings(r *health.Report) []finding {
	if r.Replaced != nil || r.IsLockedAfterDemotion() {
		own := findingOf(r.Problems()[0])
		if r.Replaced != nil {
			own.kind = Quorum
		}
		own.swarm = false
		return []finding{own}
	}
	all := autopilotFindings(r)
	for _, s := range r.Schedules {
		all = append(all, scheduleFindings(r, s)...)
	}
	if isQuorumCritical(r) {
		all = append(all, finding{
			key: lostQuorum, kind: Quorum, swarm: true, severity: quorum.StatusCritical, text: describeOutage(r),
			runbook: quorumRunbook(r), code: quorum.CodeLost,
		})
	}
	for _, f := range coveredLast(r, r.ProblemsToNotify()) {
		if down := managersWith(r, "unreachable"); f.Code == quorum.CodeUnreachable && len(down) > 0 {
			f = f.WithProblem(words.Plural(len(down), "manager ", "managers ") + describeUnreachable(down))
		}
		one := findingOf(f)
		one.heals = r.Data != nil && slices.Contains(r.Data.Healing, f.Subject) && health.IsHealedByBackup(f.Code)
		switch {
		case f.Status == quorum.StatusOK, quorum.IsOutage(f.Code), f.Code == quorum.CodeSchedule, f.Code == quorum.CodeAutopilot:
			continue
		case slices.ContainsFunc(all, func(other finding) bool { return other.key == one.key }):
			continue
		case f.Status == quorum.StatusCritical, f.Code == quorum.CodeSnapshotBad, f.Code == quorum.CodeCause, f.Code == quorum.CodeHostReplaced:
			one.kind = Quorum
		case f.Code == quorum.CodeDataFailed:
			one.kind = Failure
		case quorum.TraitsOf(f.Code).IsUrgent:
			one.kind = Missed
		case f.Code == quorum.CodeStore || f.Code == quorum.CodeSpooled: // each manager has its own
			one.swarm = false
		case f.Code == quorum.CodeDataNode && f.Subject == "": // the other managers may be able to list the services
			one.swarm = false
		}
		all = append(all, one)
	}
	return all
}

func findingOf(f quorum.Finding) finding {
	prefix := critical
	if f.IsLatent {
		prefix = latent
	}
	return finding{
		key: prefix + f.Code + " " + f.Subject, kind: Warning, swarm: true, severity: f.Status, text: alarmText(f), runbook: f.Runbook,
		code: f.Code, subject: f.Subject, oldHost: f.OldHost, isMountBlocked: f.MountBlocked, cause: f.Variant(), isLatent: f.IsLatent,
	}
}

func quorumRunbook(r *health.Report) string {
	if r.Quorum.SingleManager {
		return "only-server"
	}
	if hasInvalidCertificate(r, r.Local.Hostname) { // an unlock would fail
		return "certificates-expired"
	}
	return cmp.Or(quorum.Verdict{Findings: r.Quorum.Findings}.Runbook(), "quorum-lost")
}

// isQuorumCritical reports whether the quorum itself is critical. The report's status
// can stay critical for other reasons, such as too many elections in the last hour.
func isQuorumCritical(r *health.Report) bool {
	return slices.ContainsFunc(r.Quorum.Findings, func(f quorum.Finding) bool {
		return f.Status == quorum.StatusCritical && quorum.IsOutage(f.Code)
	})
}

func scheduleFindings(r *health.Report, s health.Schedule) []finding {
	var all []finding
	if s.Failures > 0 {
		all = append(all, finding{
			key: failing + s.Name, kind: Failure, text: failure(s), runbook: s.Runbook(), code: quorum.CodeSchedule, subject: s.Command,
			heals:          mayBeAccounted(r, s) || (!s.Retry.IsZero() && s.Failures <= health.QuietRetries),
			isStoreFailure: s.Last != nil && s.Last.Exit == health.ExitStore,
		})
	}
	if s.Missed > 0 && s.Failures == 0 {
		text := fmt.Sprintf("the schedule %s was missed: %s without a run, last success %s", s.Name, words.Count(s.Missed, "slot", "slots"), formatTime(s.LastSuccess))
		all = append(all, finding{key: missing + s.Name, kind: Missed, text: text, runbook: s.Runbook(), missedSlots: s.Missed})
	}
	return all
}

// mayBeAccounted reports whether the findings about single services may yet take the place of a failed schedule.
func mayBeAccounted(r *health.Report, s health.Schedule) bool {
	if s.Last == nil || r.Data == nil || !strings.HasPrefix(s.Command, "volume backup") {
		return false
	}
	return r.Data.Accounted.After(s.Last.Begin) || (s.Failures == 1 && r.Data.At.Before(s.Last.Begin.Add(s.Last.Took)))
}

func failure(s health.Schedule) string {
	text := fmt.Sprintf("the schedule %s fails: %s in a row, last success %s", s.Name, words.Count(s.Failures, "run", "runs"), formatTime(s.LastSuccess))
	if s.Last != nil && s.Last.Error != "" {
		problem, steps := remedy.FromRecord(s.Last.Error)
		text += fmt.Sprintf("\nswarmdr %s: exit code %d: %s", s.Command, s.Last.Exit, remedy.Verbatim(problem).And(steps.WithoutCommands()))
	}
	return text
}

// ended checks a condition that the report no longer shows. known means that it has really ended. gone
// means that its subject no longer exists, which does not count as resolved.
func ended(r *health.Report, key string) (gone, known bool) {
	if r.Replaced != nil {
		return true, true
	}
	if r.Local.ReplacedCluster != "" { // a healthy new swarm does not resolve the old swarm's problems
		return false, false
	}
	for _, prefix := range []string{failing, missing} {
		if name, ok := strings.CutPrefix(key, prefix); ok {
			i := slices.IndexFunc(r.Schedules, func(s health.Schedule) bool { return s.Name == name })
			if i < 0 {
				return true, len(r.Schedules) > 0
			}
			s := r.Schedules[i]
			isDemoted := prefix == failing && s.Last != nil && s.Last.Skipped != "" && len(r.Quorum.Managers) == 0
			return isDemoted, s.Failures == 0
		}
	}
	decided := r.Quorum.Status != "unknown" && !isQuorumCritical(r)
	if key == autopilotKey && len(autopilotFindings(r)) > 0 { // older versions had one key for all advice
		return true, true
	}
	if key == failingNodes && slices.ContainsFunc(r.Problems(), func(f quorum.Finding) bool { return f.Code == quorum.CodeDataFailed }) {
		return false, false
	}
	if code, subject := splitKey(key); code != "" {
		if code == quorum.CodeSnapshotBad {
			return true, hasSnapshotList(r) // a newer snapshot replaced it; it did not become good
		}
		if code == quorum.CodeKeyOnWorker || code == quorum.CodeHostReplaced { // a worker never knows the state of the quorum
			return false, true
		}
		return false, decided && reportsItself(r, code, subject) && isEndKnown(r, code)
	}
	if strings.HasPrefix(key, bad) { // from an earlier version
		return true, true
	}
	return false, decided && !slices.ContainsFunc(r.Quorum.Findings, func(f quorum.Finding) bool {
		return f.Code == quorum.CodeNoLeader || f.Code == quorum.CodeLeader // no all-clear without a leader
	})
}

func hasSnapshotList(r *health.Report) bool { return r.SnapshotsError == "" && !r.SnapshotsAt.IsZero() }

// isEndKnown reports whether r has the facts that a condition about backups, drills or
// timelines needs. A shipper that has just started knows of no conflict yet.
func isEndKnown(r *health.Report, code string) bool {
	if quorum.TraitsOf(code).IsAboutData {
		return r.Data != nil && r.Data.Error == ""
	}
	backup, drill := r.Ages()
	switch code {
	case quorum.CodeBackup:
		return !backup.At.IsZero()
	case quorum.CodeStore, quorum.CodeNoBackup:
		return hasSnapshotList(r)
	case quorum.CodeDrill:
		return !drill.At.IsZero()
	case quorum.CodeConflict, quorum.CodeBackwards:
		return !r.SnapshotsAt.IsZero() && !slices.ContainsFunc(r.Stores, quorum.Store.IsDisplaced)
	}
	return true
}

// reportsItself reports whether a node has supplied its own data, because a missing report does not
// resolve a problem. A node that is no longer watched has no problems.
func reportsItself(r *health.Report, code, hostname string) bool {
	for _, m := range r.Quorum.Managers {
		if hostname != "" && m.Hostname == hostname {
			return m.Self || m.Local != nil
		}
	}
	switch c := r.ConditionOf(hostname); {
	case !isAboutWorker(r, code, hostname):
		return true
	case c == nil:
		return false
	case code == quorum.CodeDisk:
		return c.DiskSize > 0
	default:
		return c.Dockerd == reach.DockerdUp
	}
}

// isAboutWorker reports whether a finding that managers can have too is about a worker that the swarm still has.
func isAboutWorker(r *health.Report, code, hostname string) bool {
	if r.Data == nil || (code != quorum.CodeDisk && code != quorum.CodeCause) {
		return false
	}
	_, isWorker := r.Data.Workers[hostname]
	return isWorker
}
