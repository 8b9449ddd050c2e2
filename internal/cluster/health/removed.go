package health

import (
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// findRemoved reports removed services that still have backups. newest has the newest backups.
func (a *assessment) findRemoved(newest []*volumes.Backup) {
	var removed []*volumes.Backup
	isCounted, isRenamed := map[[2]string]bool{}, map[string]bool{}
	for _, b := range volumes.NewestFirst(newest) {
		series := [2]string{b.Service, b.NodeID}
		if isCounted[series] || !a.inventory.IsRemoved(b) {
			continue
		}
		isCounted[series] = true
		removed = append(removed, b)
		if a.findRenamed(b) {
			isRenamed[b.Service] = true
		}
	}

	var services, subjects []string
	var bytes int64
	for _, b := range removed {
		if name := b.Subject().Name; !isRenamed[name] { // the image of a renamed service stays with its data
			services = append(services, name)
			subjects = append(subjects, b.Service)
			bytes += b.Bytes
		}
	}
	if len(services) == 0 {
		return
	}
	slices.Sort(services)
	services = slices.Compact(services)
	remove := remedy.Cmd("swarmdr volume remove")
	if len(isRenamed) > 0 { // the bare command would take their backups too
		remove = remove.With(slices.Compact(slices.Sorted(slices.Values(subjects)))...)
	}
	a.Findings.Add(quorum.StatusOK, quorum.CodeDataUnused, "", "the removed %s still %s backups, the newest with %s of data",
		listServices(services), words.Plural(len(services), "has", "have"), units.Size(bytes)).
		Fix(remedy.Say("To remove them, run %s, or set volumes.expire_removed", remove))
}

// findRenamed reports whether the stack of a removed service was deployed again under another name, and so with empty volumes.
func (a *assessment) findRenamed(old *volumes.Backup) bool {
	restored := a.policy.Runs.RestoredMounts
	if slices.ContainsFunc(restored, func(note workload.RestoredMount) bool { return note.Chosen == old.Name() }) {
		return false
	}
	var left []volumes.Part
	var oldStack string
	heir, isFound := find.First(a.inventory.Services, func(s *inventory.Service) bool {
		name, isInStack := strings.CutPrefix(s.Name, s.Labels[workload.StackLabel]+"_")
		oldStack = strings.TrimSuffix(old.Service, "_"+name)
		if !isInStack || oldStack == old.Service || s.Created.Before(old.Started) {
			return false
		}
		left = volumesLeftBy(s, old, oldStack, restored)
		return len(left) > 0
	})
	if !isFound {
		return false
	}

	restore := remedy.Cmd("swarmdr volume restore", old.Service, "--into-service", heir.Name)
	var data []workload.Data
	for _, p := range left {
		restore = restore.With("--mount", p.Target)
		data = append(data, p.Data)
	}
	keep := "To keep the new name, and restore the last backup of that data,"
	if others := a.otherUsers(heir, left); len(others) > 0 {
		keep += " scale " + words.List(others) + " to 0 for the time of the restore, and"
	}
	steps := remedy.Say("To go back to that data, remove the new stack, and deploy it under its old name %s", oldStack).
		Say("%s run %s", keep, restore.With("--keep-old", "--kit", "FILE"))
	a.Findings.Add(quorum.StatusOK, quorum.CodeDataUnused, old.Service, "service %s does not use the data of the removed service %s, which was in %s on %s",
		heir.Name, old.Service, inventory.ListData(data), old.Hostname).
		Fix(steps.Say("Only if you no longer need that data, remove its backups with %s", remedy.Cmd("swarmdr volume remove", old.Service)))
	return true
}

// volumesLeftBy returns the volumes of a backup in whose place a service mounts those of its own stack, unless they are restored.
func volumesLeftBy(s *inventory.Service, b *volumes.Backup, oldStack string, restored []workload.RestoredMount) (left []volumes.Part) {
	for _, p := range b.Parts {
		name, isOfStack := strings.CutPrefix(p.Source, oldStack+"_")
		renamed := workload.Data{Kind: workload.Volume, Source: s.Labels[workload.StackLabel] + "_" + name}
		isMounted := slices.ContainsFunc(s.Mounts, func(m workload.Mount) bool { return m.Target == p.Target && m.Source == renamed.Source })
		isRestored := slices.ContainsFunc(restored, func(note workload.RestoredMount) bool { return note.Data == renamed })
		if p.Kind == workload.Volume && isOfStack && isMounted && !isRestored {
			left = append(left, p)
		}
	}
	return left
}

// otherUsers names the services that share with heir a volume at the target of one of the parts.
func (a *assessment) otherUsers(heir *inventory.Service, parts []volumes.Part) (names []string) {
	isShared := func(other workload.Mount) bool {
		return slices.ContainsFunc(heir.Mounts, func(m workload.Mount) bool {
			return m.Source == other.Source && slices.ContainsFunc(parts, func(p volumes.Part) bool { return p.Target == m.Target })
		})
	}
	for _, s := range a.inventory.Services {
		if s != heir && slices.ContainsFunc(s.Mounts, isShared) {
			names = append(names, s.Name)
		}
	}
	return names
}
