package health

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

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

// Explains reports whether a finding is the likely cause of another one, by their codes and subjects. No code may lead back to itself.
func (r *Report) Explains(cause, f quorum.Finding) bool {
	among := func(codes ...string) bool { return slices.Contains(codes, f.Code) }
	if r.isDiskFault(cause) && r.followsFromDisk(cause, f) {
		return true
	}
	if r.isKeyless(cause) && (among(needStore...) || among(quorum.CodeAgent, quorum.CodeLeader, quorum.CodeDataNode)) {
		return true
	}
	switch cause.Code {
	case quorum.CodeLost:
		return among(needStore...) || among(needManager...) || among(quorum.CodeUnreachable, quorum.CodeDataNode)
	case quorum.CodeStore:
		isOnSameServer := among(quorum.CodeDataNode) && cause.MountBlocked && f.MountBlocked // one NAS usually has both
		return isOnSameServer || (among(needStore...) && !slices.Contains(exitsWithoutStore, f.Job.Exit))
	case quorum.CodeSchedule:
		return explainsAsJob(cause.Job, f)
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

// exitsWithoutStore are the exit codes that no unreadable store causes: a wrong usage, a refusal, a wrong key and damage.
var exitsWithoutStore = []int{2, 3, 4, 5}

func explainsAsJob(job quorum.Job, f quorum.Finding) bool {
	among := func(codes ...string) bool { return slices.Contains(codes, f.Code) }
	switch {
	case job.Exit == ExitStore && among(healedByBackup...):
		return true
	case runs(job, "backup"):
		return among(needSnapshot...)
	case runs(job, "volume backup"):
		return among(quorum.CodeDataStale, quorum.CodeNoDataBackup, quorum.CodeNoImageBackup)
	case runs(job, "drill"):
		return among(quorum.CodeDrill, quorum.CodeDrillFailed)
	}
	return false
}

func runs(job quorum.Job, command string) bool {
	return strings.HasPrefix(job.Command+" ", command+" ")
}

// Consequences names all that a finding explains, now or later, and what those explain in turn. It is "" if it explains nothing.
func (r *Report) Consequences(cause quorum.Finding) string {
	const backups = "failed, missing or overdue backups"
	switch cause.Code {
	case quorum.CodeLost:
		return "managers that are unreachable or locked, their agents, failed or missed schedules, and " + backups
	case quorum.CodeStore:
		return "failing schedules, late log shipping, an incomplete recovery kit, blocked shares, and " + backups
	case quorum.CodeSchedule:
		return consequencesOfJob(cause.Job, backups)
	case quorum.CodeCause, quorum.CodeDisk, quorum.CodeLocked, quorum.CodeHeld:
		return r.consequencesOfFault(cause, backups)
	case quorum.CodeStale, quorum.CodeUnreachable:
		return "the missing vote, closed ports, its agent and its schedules, and " + backups + " of the data there"
	case quorum.CodeAgent, quorum.CodeNotSetUp, quorum.CodeStaleNode, quorum.CodeDataNode, quorum.CodeRestic:
		return backups + " of the data there"
	case quorum.CodeServiceHeld, quorum.CodeDataLabels, quorum.CodeDataDamaged:
		return backups + " of that data"
	case quorum.CodeDataFailed, quorum.CodeDataUnscheduled:
		return "missing or overdue backups of that data"
	case quorum.CodeNoBackup:
		return "an incomplete recovery kit"
	}
	return ""
}

func consequencesOfJob(job quorum.Job, backups string) string {
	switch {
	case job.Exit == ExitStore:
		return backups
	case runs(job, "backup"), runs(job, "volume backup"):
		return "missing or overdue backups"
	case runs(job, "drill"):
		return "a failed or overdue drill"
	}
	return ""
}

func (r *Report) consequencesOfFault(fault quorum.Finding, backups string) string {
	var all []string
	if fault.Code != quorum.CodeDisk && !fault.IsLatent && r.IsUnreachable(fault.Subject) {
		all = append(all, "the absence of this manager")
	}
	if r.isKeyless(fault) {
		all = append(all, "its agent and its schedules")
	}
	if r.isDiskFault(fault) {
		all = append(all, "outages of the services with data there")
	}
	if len(all) > 0 && fault.Code == quorum.CodeDisk {
		return all[0]
	} else if len(all) > 0 {
		return strings.Join(all, ", ") + ", and " + backups + " of the data there"
	}
	return ""
}

// isKeyless reports whether a finding is the lock of this manager, which without the key can neither read its log nor ask the other agents.
func (r *Report) isKeyless(f quorum.Finding) bool {
	return f.Code == quorum.CodeLocked && f.Subject == r.Local.Hostname && r.Local.Key == quorum.KeyNone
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
