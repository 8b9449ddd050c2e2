package health

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// Incident is a finding that no other one explains, with its likely effects. Its Status is the worst of them all.
type Incident struct {
	quorum.Finding
	Effects []quorum.Finding
}

// Incidents groups findings by their root cause, and leaves out advice. The first incident decides the next step.
func (r *Report) Incidents(findings []quorum.Finding) (all []Incident) {
	findings = slices.SortedStableFunc(slices.Values(findings), quorum.CompareUrgency)
	findings = slices.DeleteFunc(findings, func(f quorum.Finding) bool { return f.Status == quorum.StatusOK })
	roots := make([]quorum.Finding, len(findings))
	for i, f := range findings {
		roots[i] = r.rootOf(f, findings)
		if roots[i].Is(f) && !slices.ContainsFunc(all, func(one Incident) bool { return one.Is(f) }) {
			all = append(all, Incident{Finding: f})
		}
	}
	for k := range all {
		one := &all[k]
		root := one.Finding
		for i, f := range findings {
			if roots[i].Is(root) && !f.Is(root) {
				one.Effects = append(one.Effects, f)
				one.Status = max(one.Status, f.Status)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return quorum.CompareUrgency(a.Finding, b.Finding) })
	return all
}

func (r *Report) rootOf(f quorum.Finding, all []quorum.Finding) quorum.Finding {
	for _, cause := range all {
		if r.Explains(cause, f) {
			return r.rootOf(cause, all)
		}
	}
	return f
}

// Groups of codes that have common causes.
var (
	healedByBackup = []string{quorum.CodeDataFailed, quorum.CodeDataStale, quorum.CodeNoDataBackup, quorum.CodeNoImageBackup}
	needSnapshot   = []string{quorum.CodeBackup, quorum.CodeNoBackup, quorum.CodeOutdated, quorum.CodeSpooled, quorum.CodeUnverified}
	needStore      = slices.Concat(healedByBackup, needSnapshot, []string{
		quorum.CodeSchedule, quorum.CodeShipping, quorum.CodeKitOutdated, quorum.CodeKitIncomplete, quorum.CodeNoEscrow,
	})
	needManager = []string{
		quorum.CodeNoMargin, quorum.CodeZoneNow, quorum.CodeAgent, quorum.CodeLag, quorum.CodePort, quorum.CodeCut, quorum.CodeOneWay,
	}
)

// IsHealedByBackup reports whether a backup of the service ends the findings with this code.
func IsHealedByBackup(code string) bool { return slices.Contains(healedByBackup, code) }

// NeedsSnapshot reports whether a new snapshot of the swarm ends the findings with this code.
func NeedsSnapshot(code string) bool { return slices.Contains(needSnapshot, code) }

// Explains reports whether a finding is the likely cause of another one, by their codes and subjects. No code may lead back to itself.
func (r *Report) Explains(cause, f quorum.Finding) bool {
	among := func(codes ...string) bool { return slices.Contains(codes, f.Code) }
	if r.isDiskFault(cause) && r.followsFromDisk(cause, f) {
		return true
	}
	switch cause.Code {
	case quorum.CodeLost:
		return among(needStore...) || among(needManager...) || among(quorum.CodeUnreachable, quorum.CodeDataNode)
	case quorum.CodeStore:
		return among(needStore...)
	case quorum.CodeCause, quorum.CodeLocked, quorum.CodeHeld:
		isOnlyOutage := !cause.IsLatent && r.IsUnreachable(cause.Subject) && r.Quorum.Voters-r.Quorum.Reachable == 1
		return isOnlyOutage && among(quorum.CodeUnreachable)
	case quorum.CodeStale:
		return r.lacksOnlyRejoined() && among(quorum.CodeUnreachable, quorum.CodeEven)
	case quorum.CodeUnreachable:
		isAboutIt := f.Subject == "" || r.IsUnreachable(f.Subject)
		return isAboutIt && (among(needManager...) || among(quorum.CodeDataNode))
	case quorum.CodeAgent, quorum.CodeNotSetUp, quorum.CodeStaleNode:
		return f.Subject == cause.Subject && among(quorum.CodeDataNode)
	case quorum.CodeDataNode, quorum.CodeRestic:
		return among(healedByBackup...) && r.hasDataOn(f.Subject, cause.Subject)
	case quorum.CodeServiceHeld, quorum.CodeDataLabels, quorum.CodeDataDamaged:
		return among(healedByBackup...) && f.Subject == cause.Subject
	case quorum.CodeDataFailed:
		return among(healedByBackup...) && f.Code != cause.Code && f.Subject == cause.Subject
	case quorum.CodeNoBackup: // an emptied store has lost both
		return among(quorum.CodeKitIncomplete)
	case quorum.CodeDataUnscheduled:
		return among(quorum.CodeDataStale)
	}
	return false
}

// isDiskFault reports whether a finding is about a node that cannot write. A disk that is only filling up explains nothing.
func (r *Report) isDiskFault(f quorum.Finding) bool {
	if f.Code != quorum.CodeCause && f.Code != quorum.CodeDisk {
		return false
	}
	switch c := r.ConditionOf(f.Subject); {
	case c == nil:
		return false
	case c.DiskError != "":
		return f.Code == quorum.CodeCause
	default:
		return f.Code == quorum.CodeDisk && c.CannotWrite()
	}
}

// followsFromDisk takes a finding for which isDiskFault is true. A node may work for weeks on a disk that is as good as full,
// so that explains neither its outage nor any trouble of its backups.
func (r *Report) followsFromDisk(fault, f quorum.Finding) bool {
	among := func(codes ...string) bool { return slices.Contains(codes, f.Code) }
	isSameHost := f.Subject == fault.Subject
	switch {
	case among(quorum.CodeServiceDown):
		return r.hasDataOn(f.Subject, fault.Subject)
	case fault.Code == quorum.CodeDisk: // the host may have diagnosed the same full disk
		return isSameHost && among(quorum.CodeCause) && f.Runbook == "disk-full"
	case fault.Subject == r.Local.Hostname && among(quorum.CodeStore, quorum.CodeDataNode, quorum.CodeLeader): // these need this host's certificate
		return true
	case among(quorum.CodeDataSuspect), among(healedByBackup...):
		return r.hasDataOn(f.Subject, fault.Subject)
	}
	return isSameHost && among(quorum.CodeDataNode, quorum.CodeKeyUnknown, quorum.CodeKitIncomplete)
}

// ConditionOf returns what a manager or a worker has reported about its dockerd and its disk, or nil.
func (r *Report) ConditionOf(hostname string) *quorum.Condition {
	for _, l := range r.locals() {
		if l.Hostname == hostname {
			return &l.Condition
		}
	}
	if r.Data == nil {
		return nil
	}
	return r.Data.Workers[hostname]
}

// IsUnreachable reports whether a host is a manager that is known to be unreachable.
func (r *Report) IsUnreachable(hostname string) bool {
	return slices.ContainsFunc(r.Quorum.Managers, func(m Member) bool { return m.Hostname == hostname && m.Reach == "unreachable" })
}

// lacksOnlyRejoined reports whether the host of each unreachable manager has joined again.
func (r *Report) lacksOnlyRejoined() bool {
	return !slices.ContainsFunc(r.Quorum.Managers, func(m Member) bool { return m.Reach == "unreachable" && m.Successor == "" })
}

func (r *Report) hasDataOn(service, hostname string) bool {
	return slices.ContainsFunc(r.Data.All(), func(b DataBackup) bool { return b.Service == service && b.Hostname == hostname })
}
