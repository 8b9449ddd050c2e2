package quorum

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// DataBackup describes the data of a service on one node, for which a backup is requested.
type DataBackup struct {
	Service, Hostname string
	// Problem describes invalid labels. Dropped means that the service has lost its labels.
	Problem string
	Dropped bool
	// ByPolicy means that the swarm's policy requests the backup, or did until it was lost.
	ByPolicy bool
	// PolicyRemedy has the commands that replace a lost policy.
	PolicyRemedy string
	// Missing names the mounts that are in no backup, and Omitted explains what the newest one lacks.
	Missing, Omitted string
	// Suspect has the reasons if the newest backup is suspect. MovedFrom is the host that had the data
	// until the service came here.
	Suspect, MovedFrom string
	// MoveRemedy, if set, leads to the data on that host. MovedWithoutBackup means that there is nothing to restore.
	MoveRemedy         string
	MovedWithoutBackup bool
	// Unverified means that the node is new, so that it may lack the data.
	Unverified bool
	// RestoreRemedy has the commands that replace the suspect, moved or unverified data. An agent of release 1fb436d2 reports none.
	RestoreRemedy string
	// RemountRemedy replaces it if the service only has to mount its old data again.
	RemountRemedy string
	// ShrinkRemedy, if set, is the command that keeps the same mounts from making a backup suspect again.
	ShrinkRemedy string
	// DamagedIn is a store with damaged backups. NewestDamaged includes the newest one.
	DamagedIn     string
	NewestDamaged bool
	// Repairable means that only the index of the damaged repository is known to be affected.
	Repairable bool
	// FailingRemedy is set if the tasks keep failing. The newest backup was made meanwhile, unless FailsSinceBackup is set.
	FailingRemedy    string
	FailsSinceBackup bool
	// FailingCause, if set, has the likely reason and its remedy, which come before any restore.
	FailingCause string
	// Age is 0 if no backup is known. Every is the expected interval.
	Age, Every  time.Duration
	Unscheduled bool
}

// IsOverdue reports whether a backup is too old for the interval of its schedule.
func IsOverdue(age, every time.Duration) bool { return age > staleWarn*every }

type dataFinding struct{ code, text string }

func (b DataBackup) findings() (all []dataFinding) {
	add := func(code, format string, args ...any) {
		all = append(all, dataFinding{code, fmt.Sprintf(format, args...)})
	}
	restore := cmp.Or(b.RestoreRemedy, "`swarmdr volume restore "+b.Service+" --keep-old --kit FILE`") + ", and then `swarmdr volume backup " + b.Service + "`"
	switch {
	case b.Problem != "":
		add(CodeDataLabels, "the backup labels of service %s are wrong: %s", b.Service, b.Problem)
	case b.Dropped && b.ByPolicy:
		add(CodeDataLabels, "the policy that requested the backups of service %s is gone. Its backups continue as before. %s", b.Service, cmp.Or(b.PolicyRemedy, "Run `swarmdr setup --volumes all`"))
	case b.Dropped:
		add(CodeDataLabels, "service %s has lost its backup labels, for example in a deployment. Its backups continue as before. Put the labels into its stack file, or set swarmdr.backup=false there", b.Service)
	}
	switch {
	case b.MovedFrom != "":
		add(CodeDataSuspect, "service %s has moved from %s to %s, and Swarm does not move data. %s. Only if the data is right, run `swarmdr volume backup %[1]s --accept`", b.Service, b.MovedFrom, b.Hostname, b.moveRemedy(restore))
	case b.Suspect != "" && b.RemountRemedy != "":
		add(CodeDataSuspect, "the newest data backup of service %s on %s is suspect: %s. %s. Only if this change was intended, run `swarmdr volume backup %[1]s --accept`", b.Service, b.Hostname, b.Suspect, b.RemountRemedy)
	case b.Suspect != "":
		forGood := ""
		if b.ShrinkRemedy != "" {
			forGood = ". If it shrinks like this in normal operation, turn this check off instead: " + b.ShrinkRemedy
		}
		add(CodeDataSuspect, "the newest data backup of service %s on %s is suspect: %s. If data is lost, restore the last good backup: %s. Only if this change was intended, do not restore, but run `swarmdr volume backup %[1]s --accept`%[5]s", b.Service, b.Hostname, b.Suspect, restore, forGood)
	case b.FailingRemedy != "":
		add(CodeDataSuspect, "%s", b.describeFailing())
	}
	switch {
	case b.MovedFrom != "" && b.Suspect == "", b.Problem != "" && b.Age == 0:
	case b.Unverified:
		add(CodeNoDataBackup, "service %s may have no data, because %s has joined the swarm as a new node since its last backup. Run `swarmdr volume backup %[1]s`, which compares the data with that backup. Only if that finds a loss, run %[3]s", b.Service, b.Hostname, restore)
	case IsOverdue(b.Age, b.Every):
		add(CodeDataStale, "the newest data backup of service %s on %s is %s old, and one is due every %s. Run `swarmdr volume backup %[1]s`", b.Service, b.Hostname, units.DescribeAge(b.Age), units.DescribeAge(b.Every))
	case b.Omitted != "":
		add(CodeNoDataBackup, "the newest data backup of service %s on %s is incomplete: %s. Then run `swarmdr volume backup %[1]s`", b.Service, b.Hostname, b.Omitted)
	case b.Missing != "" && b.Hostname == "":
		add(CodeNoDataBackup, "service %s has no task, and no backup of %s. Run `swarmdr volume backup %[1]s`, which looks for the data on all nodes", b.Service, b.Missing)
	case b.Missing != "":
		add(CodeNoDataBackup, "service %s has no backup of %s on %s. Run `swarmdr volume backup %[1]s`", b.Service, b.Missing, b.Hostname)
	}
	switch {
	case b.NewestDamaged:
		add(CodeDataDamaged, "the newest data backup of service %s on %s is in a damaged repository in %s. Run `swarmdr volume backup`, which makes a complete one", b.Service, b.Hostname, b.DamagedIn)
	case b.Repairable:
		add(CodeDataDamaged, "earlier data backups of service %s on %s may not restore, because the index of their repository is damaged. Run `swarmdr volume backup --repair`", b.Service, b.Hostname)
	case b.DamagedIn != "":
		add(CodeDataDamaged, "earlier data backups of service %s on %s are damaged, so they may not restore. Check the store, and remove them with `swarmdr volume remove --damaged`", b.Service, b.Hostname)
	}
	return all
}

// moveRemedy puts the old node first, because a backup lacks the last writes.
func (b DataBackup) moveRemedy(restore string) string {
	switch {
	case b.MovedWithoutBackup:
		return cmp.Or(b.MoveRemedy, "It has no backup, so copy the data from the disk of "+b.MovedFrom)
	case b.MoveRemedy == "":
		return "If the data is missing, run " + restore
	}
	return fmt.Sprintf("%s. To keep it on %s instead, with the newest backup from %s, run %s. Until that restore, each backup exits with an error for the copy on %[2]s", b.MoveRemedy, b.Hostname, b.MovedFrom, restore)
}

// Advice returns the texts of its findings.
func (b DataBackup) Advice() (texts []string) {
	for _, one := range b.findings() {
		texts = append(texts, one.text)
	}
	return texts
}

// FindData makes at most one finding of each code for each service, and one for the schedule.
func FindData(data []DataBackup) (f Findings) {
	if i := slices.IndexFunc(data, func(b DataBackup) bool { return b.Unscheduled }); i >= 0 {
		f.Add(StatusWarning, CodeDataUnscheduled, "", "service %s requests a backup of its data, but no schedule of this manager runs `volume backup` for it. Run `swarmdr setup` again, which adds the schedule volumes", data[i].Service)
	}
	reported := map[[2]string]bool{}
	for _, b := range data {
		for _, one := range b.findings() {
			if key := [2]string{b.Service, one.code}; !reported[key] {
				reported[key] = true
				f.Add(StatusWarning, one.code, b.Service, "%s", one.text)
			}
		}
	}
	return f
}
