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
	var services []string
	var bytes int64
	isCounted := map[[2]string]bool{}
	for _, b := range volumes.NewestFirst(newest) {
		if series := [2]string{b.Service, b.NodeID}; !isCounted[series] && a.inventory.IsRemoved(b) {
			isCounted[series] = true
			if a.findRenamed(b) {
				continue
			}
			services = append(services, b.Subject().Name)
			bytes += b.Bytes
		}
	}
	if len(services) > 0 {
		slices.Sort(services)
		services = slices.Compact(services)
		a.Findings.Add(quorum.StatusOK, quorum.CodeDataUnused, "", "the removed %s still %s backups, the newest with %s of data",
			listServices(services), words.Plural(len(services), "has", "have"), units.Size(bytes)).
			Fix(remedy.Say("To remove them, run %s, or set volumes.expire_removed", remedy.Cmd("swarmdr volume remove")))
	}
}

// findRenamed reports whether the stack of a removed service was deployed again under another name, and so with empty volumes.
func (a *assessment) findRenamed(old *volumes.Backup) bool {
	var left []workload.Data
	heir, isFound := find.First(a.inventory.Services, func(s *inventory.Service) bool {
		name, isInStack := strings.CutPrefix(s.Name, s.Labels[workload.StackLabel]+"_")
		if !isInStack || !strings.HasSuffix(old.Service, "_"+name) || s.Created.Before(old.Started) {
			return false
		}
		left = volumesLeftBy(s, old)
		return len(left) > 0 && !slices.ContainsFunc(a.policy.Runs.Restored, func(note workload.Restored) bool { return note.Service == s.Name })
	})
	if !isFound {
		return false
	}

	oldStack := strings.TrimSuffix(old.Service, strings.TrimPrefix(heir.Name, heir.Labels[workload.StackLabel]))
	restore := remedy.Cmd("swarmdr volume restore", old.Service, "--into-service", heir.Name, "--keep-old", "--kit", "FILE")
	a.Findings.Add(quorum.StatusOK, quorum.CodeDataUnused, old.Service, "service %s does not use the data of the removed service %s, which was in %s on %s",
		heir.Name, old.Service, inventory.ListData(left), old.Hostname).
		Fix(remedy.Say("To go back to that data, remove the new stack, and deploy it under its old name %s", oldStack).
			Say("To keep the new name, and restore the last backup of that data, run %s", restore).
			Say("Only if you no longer need that data, remove its backups with %s", remedy.Cmd("swarmdr volume remove", old.Service)))
	return true
}

// volumesLeftBy returns the volumes of a backup in whose place a service mounts others.
func volumesLeftBy(s *inventory.Service, b *volumes.Backup) (left []workload.Data) {
	for _, p := range b.Parts {
		if p.Kind == workload.Volume && slices.ContainsFunc(s.Mounts, func(m workload.Mount) bool { return m.Target == p.Target && m.Source != p.Source }) {
			left = append(left, p.Data)
		}
	}
	return left
}
