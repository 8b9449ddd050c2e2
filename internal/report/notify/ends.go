package notify

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
)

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

// isHidden reports whether a finding may be absent only because of another problem, so that its all-clear would be wrong.
func isHidden(r *health.Report, key string) bool {
	code, subject := splitKey(key)
	switch code {
	case quorum.CodeUnreachable:
		return len(managersWith(r, "reachable")) < len(r.Quorum.Managers)
	case quorum.CodeNoMargin:
		return r.Quorum.MayFail == 0 && !r.Quorum.SingleManager
	case quorum.CodeLeader:
		return !slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Leader })
	case quorum.CodeStaleNode, quorum.CodeStale, quorum.CodeGossip, quorum.CodeRotation: // only the API shows these
		return r.Quorum.Source == "log"
	case quorum.CodeLocked, quorum.CodeDynamic, quorum.CodeLag, quorum.CodePort, quorum.CodeOneWay, quorum.CodeCut:
		reach := managerNamed(r, subject).Reach
		return reach == "unreachable" || reach == "unknown"
	case quorum.CodeFsync: // an agent that has restarted does not know how long the disk has been slow
		_, isSlow := findAdvice(r, code, subject)
		return isSlow
	case quorum.CodeOutdated:
		return !hasSnapshotList(r)
	case quorum.CodeServiceDown, quorum.CodeImageMissing:
		return slices.Contains(r.Data.Down, subject)
	case quorum.CodeRestic, quorum.CodeOutside, quorum.CodeStoreGap:
		return slices.Contains(r.Data.Unanswered, subject)
	case quorum.CodeAnonymous:
		return slices.ContainsFunc(r.Data.Services, func(b health.DataBackup) bool {
			return b.Service == subject && !b.Unchanged && slices.Contains(r.Data.Unanswered, b.Hostname)
		})
	}
	return false
}
