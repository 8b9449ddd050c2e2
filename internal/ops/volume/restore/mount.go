package restore

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// mountOwner says who decides about the files of a mount.
type mountOwner int

const (
	// nobody needs a restore of the mount, because the service excludes it or no longer has it.
	nobody mountOwner = iota
	// leftOut means that the options do not name the mount.
	leftOut
	// thisStep has the node fill the mount. The node replaces all present files of a request, or none.
	thisStep
	// otherStep means that another step, or an earlier run, restores the same place.
	otherStep
	// spared means that the step keeps the present files on purpose. The node only checks that they are still there.
	spared
)

// mountPlan is what a step knows and decides about one mount. Each phase sets its own fields.
type mountPlan struct {
	// Until the mount has a source, only Data and Shared are set. Uncovered means that no backup has it.
	node.Mount
	owner mountOwner

	// source is nil if the owner is nobody or leftOut.
	source *download
	// isExempt means that the option KeepOld does not apply.
	isExempt bool

	// state is empty, and measured is nil, unless the node has looked at the files.
	state    workload.DataState
	measured *volumes.Part

	// These are from the node's last check. isAttached means that the files are on the surviving disk of a volume that
	// was created by hand.
	isPresent, isAttached bool
	fate                  workload.MountFate

	// isPlaced means that the node has confirmed that the restored files are in place.
	isPlaced bool
}

// A mountFilter selects mounts.
type mountFilter func(*mountPlan) bool

func ownedBy(owners ...mountOwner) mountFilter {
	return func(m *mountPlan) bool { return slices.Contains(owners, m.owner) }
}

func hasSource(m *mountPlan) bool  { return m.source != nil }
func isOnShare(m *mountPlan) bool  { return m.Shared }
func isExempt(m *mountPlan) bool   { return m.isExempt }
func isPresent(m *mountPlan) bool  { return m.isPresent }
func isAttached(m *mountPlan) bool { return m.isAttached }
func isPlaced(m *mountPlan) bool   { return m.isPlaced }
func hasBackup(m *mountPlan) bool  { return m.source != nil && !m.Uncovered }

// isRequested reports whether the node is asked to restore the mount.
func isRequested(m *mountPlan) bool { return m.owner == thisStep && hasBackup(m) }

// isWritten reports whether the node will do that.
func isWritten(m *mountPlan) bool {
	if !isRequested(m) {
		return false
	}
	return m.source.keepOld || !m.isPresent
}

// isBlocked reports whether the node will not, because files are in the way.
func isBlocked(m *mountPlan) bool { return isRequested(m) && !isWritten(m) }

// mountsWhere returns the mounts that pass all filters.
func (s *Step) mountsWhere(filters ...mountFilter) []*mountPlan {
	all := slices.Clone(s.mounts)
	for _, passes := range filters {
		all = slices.DeleteFunc(all, func(m *mountPlan) bool { return !passes(m) })
	}
	return all
}

func (s *Step) dataWhere(filters ...mountFilter) (all []workload.Data) {
	for _, m := range s.mountsWhere(filters...) {
		all = append(all, m.Data)
	}
	return all
}

func (s *Step) hasMount(filters ...mountFilter) bool { return len(s.mountsWhere(filters...)) > 0 }

// mount returns an empty record for data that the step does not know.
func (s *Step) mount(d workload.Data) *mountPlan {
	if m, found := find.First(s.mounts, func(m *mountPlan) bool { return m.Data == d }); found {
		return m
	}
	return &mountPlan{}
}

// addMounts gives a step a record for each of these that has none.
func (v *restoreView) addMounts(step *Step, data []workload.Data) {
	for _, d := range data {
		if step.mount(d).Data != d {
			part := volumes.Part{Data: d, Shared: v.isShared(step, d)}
			step.mounts = append(step.mounts, &mountPlan{Mount: node.Mount{Part: part}, owner: nobody})
		}
	}
}

func (s *Step) leaveOut(data []workload.Data) {
	for _, d := range data {
		s.mount(d).owner = leftOut
	}
}

// writes returns the data that the step fills or replaces.
func (s *Step) writes() []workload.Data { return s.dataWhere(isWritten) }

// sharedWrites returns the part of writes that other nodes see.
func (s *Step) sharedWrites() []workload.Data { return s.dataWhere(isWritten, isOnShare) }

// restores returns the data that a prepared step fills or replaces, also through other steps.
func (s *Step) restores() []workload.Data {
	return slices.Concat(s.writes(), s.dataWhere(ownedBy(otherStep)))
}

// unrestored returns the data of a prepared step that stays as it is. Tokens depend on its order.
func (s *Step) unrestored() []workload.Data {
	return slices.Concat(s.dataWhere(isBlocked), s.dataWhere(ownedBy(spared), isPresent), s.dataWhere(ownedBy(leftOut)))
}

// present returns the data that has files, with the spared data last.
func (s *Step) present() []workload.Data {
	return slices.Concat(s.dataWhere(ownedBy(thisStep), isPresent), s.dataWhere(ownedBy(spared), isPresent))
}
