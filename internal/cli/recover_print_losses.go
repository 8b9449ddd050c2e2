package cli

import (
	"fmt"

	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// summarizeDataLoss returns the age of the oldest data that is restored, and the data that is not restored.
func (v planScreen) summarizeDataLoss(b *sheet) (lines []string) {
	if _, err := v.Evidence.Requirements(); err != nil {
		return []string{"It is not known which data is lost, because the services cannot be read."}
	}
	l := volumerestore.LossesOf(v.Plan, v.Volumes)
	if len(l.Restored) > 0 {
		backups := words.Plural(len(l.Restored), "its backup of ", "their backups. The oldest, of "+l.Oldest.Service+", is from ")
		lines = append(lines, "What "+b.list(l.Restored)+" wrote after "+backups+timeAndAge(l.Oldest.Started)+".")
	}
	add := func(fates workload.Fates, describe func(workload.Fate) string, format string) {
		if len(fates) > 0 {
			lines = append(lines, fmt.Sprintf(format, b.list(describeEach(fates, describe))))
		}
	}
	lines = append(lines, v.summarizeShares(b, l)...)
	add(l.Lacking, describeHome, "The data of %s. This plan does not restore it, so each of these services stays down. Keep the old disks, which may have the only copy.")
	add(l.InBackup, describeHome, "The data of %s, until you restore its backup. This plan does not restore it, so each of these services stays down. Keep any old disks, which may have more than the backups.")
	add(l.Unconfirmed, describeHome, "The data of %s, unless that host still has it. The plan could not confirm that, so each of these services stays held. If the agent there is stopped, start it and plan again.")
	add(l.Unchecked, describeHome, "The data of %s, unless the host returns with it. This plan has no usable backup of that data.")
	add(l.Unplaced, describeHome, "The plan does not restore the data of %s. If such a host is lost, name a new one for it.")
	add(l.Replaced, describeMoved, "The run stops %s, and keeps the present data beside the restored data.")
	add(l.Moved, describeMoved, "Swarm runs %s without the earlier data. Only --keep-old restores it.")
	add(l.MovedWithoutKit, describeMoved, "Swarm runs %s without the earlier data. To restore its backup, plan again with --keep-old and --kit FILE.")
	add(l.MovedWithoutBackup, describeOrigin, "The data of %s. Swarm has started each of these services elsewhere without it, and this plan has no usable backup. Keep the old disks.")
	if len(l.Unverified) > 0 {
		lines = append(lines, "Possibly the data of "+b.list(l.Unverified)+", which Swarm has started on a host that has joined as a new node. "+
			"The run compares that data with its backup, and prints the restore if it is lost.")
	}
	return lines
}

// summarizeShares has no line for the shares that the plan has found intact.
func (v planScreen) summarizeShares(b *sheet, l volumerestore.Losses) (lines []string) {
	if len(l.Shares.Services) > 0 {
		lines = append(lines, fmt.Sprintf("What %s wrote to a share after the backup of %s. The share has lost the files of %s. With the kit, the run stops these services and restores the files.",
			b.list(l.Shares.Services), timeAndAge(l.Shares.Oldest), b.list(l.Shares.Paths)))
	}
	if len(l.Shares.Unchecked) > 0 {
		lines = append(lines, fmt.Sprintf("Only if the share has lost its files: what %s wrote after the last backup. The plan could not check that share, so the run does.", b.list(l.Shares.Unchecked)))
	}
	if len(l.OtherFiles) > 0 {
		outcome := "The run replaces them only with --keep-old."
		if v.KeepOld {
			outcome = "If they differ from the backup, the run restores it, and keeps them under another name."
		}
		lines = append(lines, fmt.Sprintf("The present files of %s may be incomplete or outdated. %s", b.list(l.OtherFiles), outcome))
	}
	return lines
}

func describeEach(fates workload.Fates, describe func(workload.Fate) string) (texts []string) {
	for _, f := range fates {
		texts = append(texts, describe(f))
	}
	return texts
}

func describeHome(f workload.Fate) string { return f.Service + " on " + f.Home.Hostname }

func describeOrigin(f workload.Fate) string { return f.Service + " on " + f.MovedFrom }

func describeMoved(f workload.Fate) string {
	if f.MovedAt.IsZero() {
		return f.Service + " (on " + f.Home.Hostname + ")"
	}
	return f.Service + " (on " + f.Home.Hostname + " since " + units.Time(f.MovedAt) + ")"
}
