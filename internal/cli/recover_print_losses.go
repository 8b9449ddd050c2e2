package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// summarizeDataLoss returns the age of the oldest data that is restored, and the data that is not restored.
func (v planScreen) summarizeDataLoss(b *sheet) (lines []string) {
	if _, err := v.Evidence.Requirements(); err != nil {
		return []string{"It is not known which data is lost, because the services cannot be read."}
	}
	var restored, replaced, lacking, unconfirmed, unchecked, unplaced, moved, movedWithoutBackup []string
	for _, f := range v.Fates() {
		if v.lacksOnlyLostShares(f) {
			continue
		}
		name := f.Service + " on " + f.Home.Hostname
		switch f.Action {
		case workload.Restore:
			if v.restoresLocalData(f) {
				restored = appendOnce(restored, f.Service)
			}
			if f.Replaces {
				replaced = append(replaced, describeMoved(f))
			}
		case workload.StayHeld:
			if len(f.Missing) == 0 && len(f.Unchecked) > 0 {
				unconfirmed = append(unconfirmed, name)
			} else {
				lacking = append(lacking, name)
			}
		case workload.CheckOnReturn:
			if len(f.Unchecked) > 0 {
				unchecked = append(unchecked, name)
			}
		case workload.LeaveInBackup:
			unplaced = append(unplaced, name)
		case workload.ReportMove:
			if f.Backup == "" {
				movedWithoutBackup = appendOnce(movedWithoutBackup, f.Service+" on "+f.MovedFrom)
			} else {
				moved = append(moved, describeMoved(f))
			}
		case workload.Keep:
		}
	}
	if len(restored) > 0 {
		certain := slices.DeleteFunc(slices.Clone(v.Services.Restores), func(r recovery.DataBackup) bool { return !slices.Contains(restored, r.Service) })
		oldest := slices.MinFunc(certain, func(a, b recovery.DataBackup) int { return a.Started.Compare(b.Started) })
		backups := words.Plural(len(restored), "its backup of ", "their backups. The oldest, of "+oldest.Service+", is from ")
		lines = append(lines, "What "+b.list(restored)+" wrote after "+backups+timeAndAge(oldest.Started)+".")
	}
	add := func(format string, names []string) {
		if len(names) > 0 {
			lines = append(lines, fmt.Sprintf(format, b.list(names)))
		}
	}
	lines = append(lines, v.summarizeShares(b)...)
	add("The data of %s. This plan does not restore it, so each of these services stays down. Keep the old disks, which may have the only copy.", lacking)
	add("The data of %s, unless that host still has it. The plan could not confirm that, so each of these services stays held. If the agent there is stopped, start it and plan again.", unconfirmed)
	add("The data of %s, unless the host returns with it. This plan has no usable backup of that data.", unchecked)
	add("The plan does not restore the data of %s. If such a host is lost, name a new one for it.", unplaced)
	add("The run stops %s, and keeps the present data beside the restored data.", replaced)
	add("Swarm runs %s without the earlier data. Only --keep-old restores it.", moved)
	add("The data of %s. Swarm has started each of these services elsewhere without it, and this plan has no usable backup. Keep the old disks.", movedWithoutBackup)
	return lines
}

// lacksOnlyLostShares reports whether summarizeShares covers all the data that a service lacks.
func (v planScreen) lacksOnlyLostShares(f workload.Fate) bool {
	lacking := slices.Concat(f.Missing, f.Unchecked)
	if len(lacking) == 0 || f.Action == workload.Restore || f.Action == workload.ReportMove {
		return false
	}
	for _, d := range lacking {
		if !slices.ContainsFunc(v.Services.Shares.Of(f.Service), func(c recovery.ShareCheck) bool { return c.Data == d && c.State.IsLost() }) {
			return false
		}
	}
	return true
}

// restoresLocalData is false if a planned restore has only shares, or mounts that were empty beside those that the host has.
func (v planScreen) restoresLocalData(fate workload.Fate) bool {
	i := slices.IndexFunc(v.Volumes, func(f volume.Forecast) bool {
		return f.Restores && f.Service == fate.Service && f.Backup.Name() == fate.Backup
	})
	if i < 0 || len(v.Volumes[i].Backup.Parts) == 0 {
		return true
	}
	f := v.Volumes[i]
	hasOldDisk := slices.ContainsFunc(f.Backup.Parts, func(p volumes.Part) bool { return !p.Shared && slices.Contains(f.Kept, p.Data) })
	return slices.ContainsFunc(f.Backup.Parts, func(p volumes.Part) bool {
		staysEmpty := hasOldDisk && p.Files == 0 && p.FileSystem != ""
		return !p.Shared && !staysEmpty && !slices.Contains(f.Kept, p.Data)
	})
}

// summarizeShares has no line for the shares that the plan has found intact.
func (v planScreen) summarizeShares(b *sheet) (lines []string) {
	if v.Services == nil {
		return nil
	}
	var lost, paths, unchecked []string
	oldest := time.Now()
	for _, c := range v.Services.Shares {
		if !c.State.IsLost() {
			unchecked = appendOnce(unchecked, c.Service)
			continue
		}
		lost = appendOnce(lost, c.Service)
		paths = appendOnce(paths, c.Data.String())
		if c.Started.Before(oldest) {
			oldest = c.Started
		}
	}
	if len(lost) > 0 {
		lines = append(lines, fmt.Sprintf("What %s wrote to a share after the backup of %s. The share has lost the files of %s. With the kit, the run stops these services and restores the files.",
			b.list(lost), timeAndAge(oldest), b.list(paths)))
	}
	if len(unchecked) > 0 {
		lines = append(lines, fmt.Sprintf("Only if the share has lost its files: what %s wrote after the last backup. The plan could not check that share, so the run does.", b.list(unchecked)))
	}
	if names := servicesWithOtherFiles(v.Plan); len(names) > 0 {
		outcome := "The run replaces them only with --keep-old."
		if v.KeepOld {
			outcome = "If they differ from the backup, the run restores it, and keeps them under another name."
		}
		lines = append(lines, fmt.Sprintf("The present files of %s may be incomplete or outdated. %s", b.list(names), outcome))
	}
	return lines
}

// servicesWithOtherFiles names the services whose present files may not be their data.
func servicesWithOtherFiles(p *recovery.Plan) (names []string) {
	if p.Services == nil {
		return nil
	}
	for _, c := range p.Services.Shares {
		if c.State == workload.Depleted {
			names = appendOnce(names, c.Service)
		}
	}
	for _, b := range p.Services.Restores {
		if b.Final {
			names = appendOnce(names, b.Service)
		}
	}
	return names
}

func describeMoved(f workload.Fate) string {
	if f.MovedAt.IsZero() {
		return f.Service + " (on " + f.Home.Hostname + ")"
	}
	return f.Service + " (on " + f.Home.Hostname + " since " + units.Time(f.MovedAt) + ")"
}
