package quorum

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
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
	// Missing names the mounts that are in no backup, and Omitted explains what the newest one lacks.
	Missing, Omitted string
	OmittedRemedy    remedy.Remedy
	// Suspect has the reasons if the newest backup is suspect. MovedFrom is the host that had the data
	// until the service came here.
	Suspect, MovedFrom string
	// MovedWithoutBackup means that there is nothing to restore.
	MovedWithoutBackup bool
	// Unverified means that the node is new, so that it may lack the data.
	Unverified bool
	Remedies   workload.DataRemedies
	// DamagedIn is a store with damaged backups. NewestDamaged includes the newest one.
	DamagedIn     string
	NewestDamaged bool
	// Repairable means that only the index of the damaged repository is known to be affected.
	Repairable bool
	// FailsSinceBackup means that the tasks have begun to fail after the newest backup.
	FailsSinceBackup bool
	// Age is 0 if no backup is known. Every is the expected interval.
	Age, Every  time.Duration
	Unscheduled bool
}

// IsOverdue reports whether a backup is too old for the interval of its schedule.
func IsOverdue(age, every time.Duration) bool { return age > staleWarn*every }

// Findings returns all that is wrong with the backup, apart from its schedule.
func (b DataBackup) Findings() (f Findings) {
	b.findSettings(&f)
	b.findDoubt(&f)
	b.findGap(&f)
	b.findDamage(&f)
	return f
}

func (b DataBackup) add(f *Findings, code, format string, args ...any) *Finding {
	return f.Add(StatusWarning, code, b.Service, format, args...)
}

func (b DataBackup) backUp() remedy.Command { return remedy.Cmd("swarmdr volume backup", b.Service) }

// restore returns a clause. An agent of release 1fb436d2 reports no command.
func (b DataBackup) restore() remedy.Remedy {
	plain := remedy.Cmd("swarmdr volume restore", b.Service, "--keep-old", "--kit", "FILE")
	return b.Remedies.Restore.Or(remedy.Say("%s", plain)).Then(b.backUp())
}

func (b DataBackup) findSettings(f *Findings) {
	const continues = "Its backups continue as before"
	switch {
	case b.Problem != "":
		b.add(f, CodeDataLabels, "the backup labels of service %s are wrong", b.Service).Because(b.Problem)
	case b.Dropped && b.ByPolicy:
		b.add(f, CodeDataLabels, "the policy that requested the backups of service %s is gone", b.Service).
			Explain(continues).
			Fix(b.Remedies.Policy.Or(remedy.Run(setup.With("--volumes", "all"))))
	case b.Dropped:
		b.add(f, CodeDataLabels, "service %s has lost its backup labels, for example in a deployment", b.Service).
			Explain(continues).
			Fix(remedy.Say("Put the labels into its stack file, or set swarmdr.backup=false there"))
	}
}

func (b DataBackup) findDoubt(f *Findings) {
	accept := b.backUp().With("--accept")
	switch {
	case b.MovedFrom != "":
		b.add(f, CodeDataSuspect, "service %s has moved from %s to %s, and Swarm does not move data", b.Service, b.MovedFrom, b.Hostname).
			Fix(b.moveRemedy()).
			Fix(remedy.RunAfter("Only if the data is right", accept))
	case b.Suspect != "":
		b.add(f, CodeDataSuspect, "the newest data backup of service %s on %s is suspect: %s", b.Service, b.Hostname, b.Suspect).Fix(b.suspectRemedy(accept))
	case b.Remedies.Failing != nil:
		meanwhile := ", and its newest data backup was made meanwhile"
		if b.FailsSinceBackup {
			meanwhile = ""
		}
		b.add(f, CodeDataSuspect, "the tasks of service %s on %s keep failing%s", b.Service, b.Hostname, meanwhile).
			Explain(b.Remedies.Reason).
			Fix(b.Remedies.Cause.Or(remedy.Say("For the cause, see %s", remedy.Cmd("docker service logs", b.Service)))).
			Fix(b.Remedies.Failing)
	}
}

// moveRemedy puts the old node first, because a backup lacks the last writes.
func (b DataBackup) moveRemedy() remedy.Remedy {
	switch {
	case b.MovedWithoutBackup:
		return b.Remedies.Move.Or(remedy.Say("It has no backup, so copy the data from the disk of %s", b.MovedFrom))
	case b.Remedies.Move == nil:
		return remedy.Say("If the data is missing, run %s", b.restore())
	}
	return b.Remedies.Move.
		Say("To keep it on %s instead, with the newest backup from %s, run %s", b.Hostname, b.MovedFrom, b.restore()).
		Say("Until that restore, each backup exits with an error for the copy on %s", b.Hostname)
}

func (b DataBackup) suspectRemedy(accept remedy.Command) remedy.Remedy {
	if b.Remedies.Remount != nil {
		return b.Remedies.Remount.Say("Only if this change was intended, run %s", accept)
	}
	steps := remedy.Say("If data is lost, restore the last good backup: %s", b.restore()).
		Say("Only if this change was intended, do not restore, but run %s", accept)
	if b.Remedies.Shrink != nil {
		steps = steps.Say("If it shrinks like this in normal operation, turn this check off instead: %s", b.Remedies.Shrink)
	}
	return steps
}

func (b DataBackup) findGap(f *Findings) {
	switch {
	case b.MovedFrom != "" && b.Suspect == "", b.Problem != "" && b.Age == 0:
	case b.Unverified:
		b.add(f, CodeNoDataBackup, "service %s may have no data, because %s has joined the swarm as a new node since its last backup", b.Service, b.Hostname).
			Fix(remedy.Say("Run %s, which compares the data with that backup", b.backUp())).
			Fix(remedy.Say("Only if that finds a loss, run %s", b.restore()))
	case IsOverdue(b.Age, b.Every):
		b.add(f, CodeDataStale, "the newest data backup of service %s on %s is %s old, and one is due every %s", b.Service, b.Hostname, units.DescribeAge(b.Age), units.DescribeAge(b.Every)).
			Fix(remedy.Run(b.backUp()))
	case b.Omitted != "":
		b.add(f, CodeNoDataBackup, "the newest data backup of service %s on %s is incomplete: %s", b.Service, b.Hostname, b.Omitted).
			Fix(b.OmittedRemedy.Say("Then run %s", b.backUp()))
	case b.Missing != "" && b.Hostname == "":
		b.add(f, CodeNoDataBackup, "service %s has no task, and no backup of %s", b.Service, b.Missing).
			Fix(remedy.Say("Run %s, which looks for the data on all nodes", b.backUp()))
	case b.Missing != "":
		b.add(f, CodeNoDataBackup, "service %s has no backup of %s on %s", b.Service, b.Missing, b.Hostname).Fix(remedy.Run(b.backUp()))
	}
}

func (b DataBackup) findDamage(f *Findings) {
	switch {
	case b.NewestDamaged:
		b.add(f, CodeDataDamaged, "the newest data backup of service %s on %s is in a damaged repository in %s", b.Service, b.Hostname, b.DamagedIn).
			Fix(remedy.Say("Run %s, which makes a complete one", remedy.Cmd("swarmdr volume backup")))
	case b.Repairable:
		b.add(f, CodeDataDamaged, "earlier data backups of service %s on %s may not restore, because the index of their repository is damaged", b.Service, b.Hostname).
			Fix(remedy.Run(remedy.Cmd("swarmdr volume backup --repair")))
	case b.DamagedIn != "":
		b.add(f, CodeDataDamaged, "earlier data backups of service %s on %s are damaged, so they may not restore", b.Service, b.Hostname).
			Fix(remedy.Say("Check the store, and remove them with %s", remedy.Cmd("swarmdr volume remove --damaged")))
	}
}

// FindData makes at most one finding of each code for each service, and one for the schedule.
func FindData(data []DataBackup) (f Findings) {
	if i := slices.IndexFunc(data, func(b DataBackup) bool { return b.Unscheduled }); i >= 0 {
		f.Add(StatusWarning, CodeDataUnscheduled, "", "service %s requests a backup of its data, but no schedule of this manager runs `volume backup` for it", data[i].Service).
			Fix(remedy.Say("Run %s again, which adds the schedule volumes", setup))
	}
	for _, b := range data {
		f.AddOnce(b.Findings()...)
	}
	return f
}
