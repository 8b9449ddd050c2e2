package restore

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func (s *Step) loads(d workload.Data) bool {
	return s.isDump() && volumes.IsLoadedInto(s.Backup.Method, s.Backup.Parts, d)
}

func (s *Step) withoutLeftOut(data []workload.Data) []workload.Data {
	return slices.DeleteFunc(slices.Clone(data), func(d workload.Data) bool { return s.mount(d).owner == leftOut })
}

// chosenTargets returns the value for workload.Hold.Mounts.
func (s *Step) chosenTargets() []string {
	if len(s.unrestored()) == 0 {
		return nil
	}
	return s.service.Targets(s.restores()...)
}

// copiesOf returns the copies with which the step fills this data.
func (s *Step) copiesOf(data []workload.Data) (all []volumes.DataCopy) {
	for _, d := range data {
		if m := s.mount(d); isRequested(m) {
			all = append(all, m.source.backup.CopyOf(d))
		} else if s.Backup.Covers(d) { // an earlier run has restored it
			all = append(all, s.Backup.CopyOf(d))
		}
	}
	return all
}

// neighbors returns the steps that could fill a mount of s.
func (s *Step) neighbors(m *mountPlan, all []*Step) []*Step {
	return slices.DeleteFunc(slices.Clone(all), func(other *Step) bool { return other.node.ID != s.node.ID && !m.Shared })
}

// hasFound reports whether the node had existing data in a place, or in a path above it.
func (s *Step) hasFound(at workload.Place) bool { return s.places(s.present()...).Contain(at) }

// places resolves data of the step on its node.
func (s *Step) places(data ...workload.Data) workload.Places {
	return s.model.PlacesOf(s.Service, s.node.ID, data...)
}

func (s *Step) place(d workload.Data) workload.Place { return s.model.PlaceOf(s.Service, s.node.ID, d) }

// parts returns the data that the step has a backup for, or that an earlier run has restored.
func (s *Step) parts() []workload.Data {
	if s.downloads == nil && s.Done {
		return s.dataWhere(isPlaced)
	}
	all := slices.Concat(s.sharedWrites(), s.dataWhere(ownedBy(spared)))
	for _, p := range s.Backup.Parts {
		all = append(all, p.Data)
	}
	return s.withoutLeftOut(all)
}

// concerns reports whether any of these places belongs to the step, even if it keeps their files.
func (s *Step) concerns(at workload.Places) bool { return s.places(s.parts()...).Overlap(at) }

// affects reports whether these places on one node are incomplete until the step is done.
func (s *Step) affects(at workload.Places) bool {
	if len(at) > 0 && at[0].NodeID == s.node.ID {
		return s.concerns(at)
	}
	return s.places(s.writes()...).Overlap(at)
}

// disturbs returns the data that the step writes and that the tasks of a home use.
func (s *Step) disturbs(user *inventory.Service, home workload.Home) (all []workload.Data) {
	for _, used := range s.model.PlacesOf(user.Name, home.NodeID, home.Data...) {
		all = append(all, s.disturbsMount(used, user.Writes(used.Data))...)
	}
	return all
}

// disturbsMount returns the part of a mount that the step writes, unless the mount only reads from above. The node applies
// the same rule to its containers.
func (s *Step) disturbsMount(used workload.Place, writes bool) (all []workload.Data) {
	for _, written := range s.places(s.writes()...) {
		spares := func(other workload.Place) bool {
			return written.Contains(other) && !other.Contains(written) && other.Contains(used)
		}
		switch {
		case !written.Overlaps(used), slices.ContainsFunc(s.places(s.downloads[0].request.Except...), spares):
		case written.Contains(used):
			all = append(all, used.Data)
		case writes:
			all = append(all, written.Data)
		}
	}
	return all
}

func (s *Step) hasShares() bool { return s.hasMount(isOnShare) }
