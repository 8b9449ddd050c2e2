package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

// dependentsOf returns the dependents that must wait for a step.
func (e *execution) dependentsOf(step *Step) []dependent {
	return slices.DeleteFunc(slices.Clone(e.dependents), func(s dependent) bool {
		hasStepThere := slices.ContainsFunc(e.steps, func(own *Step) bool { return own.Service == s.service.Name && own.node.ID == s.nodeFor(step) })
		return hasStepThere || !step.affects(s.places(step))
	})
}

// holdDependents stops the other tasks that use the data of a step.
func (e *execution) holdDependents(ctx context.Context, step *Step) error {
	for _, s := range e.dependentsOf(step) {
		if s.home.Awaited {
			continue
		}
		volume.StepsOf(e.Progress, s.service.Name, s.home.Hostname)("holding the service, because it uses " + listData(s.home.Data))
		_, err := e.hold(ctx, s.service, s.home, func(spec *workload.Service) {
			spec.BeginRestore(s.restoring(step))
			spec.LimitRestore(s.home.NodeID, s.targets(step))
		})
		if err != nil {
			return fmt.Errorf("hold service %s: %w", s.service.Name, err)
		}
	}
	return nil
}

// beginDependents also takes the node label from the dependents for which an interrupted run has only recorded the restore.
func (e *execution) beginDependents(ctx context.Context, step *Step) error {
	for _, s := range e.dependentsOf(step) {
		if hold, _ := s.service.Hold(); hold.IsRestoring(s.home.NodeID) {
			if err := holds.Forbid(ctx, e.Editor, s.home.NodeID, hold.NodeLabel); err != nil {
				return err
			}
		}
	}
	return e.editDependents(ctx, step, (*workload.Service).BeginRestore)
}

// editDependents records a restore in the services that share its data, because a half-restored volume must not
// release them. A service keeps an unfinished restore of its own, unless the step has all its data and so replaces
// that restore.
func (e *execution) editDependents(ctx context.Context, step *Step, edit func(*workload.Service, workload.Restoring)) (err error) {
	for _, s := range e.dependentsOf(step) {
		hasMore := slices.ContainsFunc(s.places(step), func(at workload.Place) bool { return !e.fillsPlace(step.Backup, step.node.ID, at) })
		isOwn := func(old workload.Restoring) bool {
			return old.From == s.home.NodeID && strings.HasPrefix(old.Backup, s.service.Name+"/")
		}
		err = errors.Join(err, e.Editor.EditService(ctx, s.service.ID, func(spec *workload.Service) {
			if hold, _ := spec.Hold(); !hasMore || !slices.ContainsFunc(hold.Restoring, isOwn) {
				edit(spec, s.restoring(step))
			}
		}))
	}
	return err
}

// allowDependents lets the services that share data with a finished step start on each node on which their data is complete.
func (e *execution) allowDependents(ctx context.Context, step *Step, done []*Step) error {
	for _, s := range e.dependents {
		nodeID := s.nodeFor(step)
		needed := s.places(step)
		isMissing := func(at workload.Place) bool {
			return !e.isPlaced(at, done) && !slices.ContainsFunc(done, func(s *Step) bool { return s.hasFound(at) })
		}
		isUnfinished := func(other *Step) bool { return !other.Done && other.affects(needed) }
		if !step.concerns(needed) || slices.ContainsFunc(needed, isMissing) || slices.ContainsFunc(e.steps, isUnfinished) {
			continue
		}
		if n, _ := e.Node(nodeID); n.Ready && n.ID != step.node.ID && s.home.Awaited { // it may be a new host
			var mounts []node.Mount
			for _, at := range needed {
				part, _ := step.Backup.Part(at.Data)
				mounts = append(mounts, e.mountFor(s.service, part, step.places(step.dataWhere(isOnShare)...).Contain(at)))
			}
			if err := e.checkVisible(ctx, n, mounts); err != nil {
				step.Warnings = append(step.Warnings, fmt.Sprintf("Service %s stays held on %s: %v.", s.service.Name, n.Name(), err))
				continue
			}
		}
		if err := e.allow(ctx, s.service, nodeID); err != nil {
			return err
		}
	}
	return nil
}

// allow lets a held service start on a node, unless a restore is unfinished there.
func (e *execution) allow(ctx context.Context, s *inventory.Service, nodeID string) error {
	hold, held, err := e.Manager.Hold(ctx, s.ID)
	if err != nil || !held || hold.IsRestoring(nodeID) {
		return err
	}
	if err := holds.Allow(ctx, e.Editor, nodeID, hold.NodeLabel); err != nil {
		return err
	}
	return e.Editor.EditService(ctx, s.ID, (*workload.Service).Reschedule)
}

// isUntouched reports whether no step has changed any of these places.
func (e *execution) isUntouched(at workload.Places) bool {
	return !slices.ContainsFunc(e.steps, func(s *Step) bool { return !s.untouched && s.affects(at) })
}

// resumeDependents starts the tasks again that were stopped for a failed step, if their data is unchanged.
func (e *execution) resumeDependents(ctx context.Context, step *Step) (failed error) {
	stopped := slices.DeleteFunc(e.dependentsOf(step), func(s dependent) bool { return s.home.Awaited || !e.isUntouched(s.places(step)) })
	for _, s := range stopped {
		err := e.Editor.EditService(ctx, s.service.ID, func(spec *workload.Service) { spec.CancelRestore(s.restoring(step)) })
		if err == nil {
			err = e.allow(ctx, s.service, s.home.NodeID)
		}
		failed = errors.Join(failed, err)
	}
	for _, s := range stopped {
		_, wasHeld := s.service.Hold()
		hasStep := slices.ContainsFunc(e.steps, func(own *Step) bool { return own.Service == s.service.Name })
		hold, held, err := e.Manager.Hold(ctx, s.service.ID)
		if held && !wasHeld && !hasStep && len(hold.Restoring) == 0 {
			err = e.release(ctx, s.service, e.steps, e.usualRelease())
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
