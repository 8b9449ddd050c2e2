package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

// model resolves the places of a restore. The sandbox of a drill has none of the shares that its swarm has noted.
func (v *restoreView) model() *workload.Model {
	if !v.isTrial {
		return v.inventory.Model
	}
	policy := v.inventory.Model.Policy()
	policy.Runs.Shared = nil
	return v.inventory.Model.WithPolicy(policy)
}

// places resolves data of the step on its node.
func (s *Step) places(data ...workload.Data) workload.Places {
	return s.model.PlacesOf(s.Service, s.node.ID, data...)
}

func (s *Step) place(d workload.Data) workload.Place { return s.model.PlaceOf(s.Service, s.node.ID, d) }

// fillsPlace reports whether the restore of a backup on a node supplies all files of a place.
func (e *execution) fillsPlace(b *volumes.Backup, nodeID string, at workload.Place) bool {
	return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool {
		own := e.model().PlaceOf(b.Service, nodeID, p.Data)
		return own.Contains(at) && (p.HasFiles() || at.Contains(own))
	})
}

// parts returns the data that the step has a backup for, or that an earlier run has restored.
func (s *Step) parts() []workload.Data {
	if s.fills == nil && s.Done {
		return slices.Clone(s.placed)
	}
	all := slices.Concat(s.sharedWrites(), s.Kept)
	for _, p := range s.Backup.Parts {
		all = append(all, p.Data)
	}
	return s.withoutLeftOut(all)
}

// writes returns the data that the step fills or replaces.
func (s *Step) writes() (all []workload.Data) {
	for _, f := range s.fills {
		for _, m := range f.request.Mounts {
			if !m.Uncovered && (f.request.KeepOld || !slices.Contains(s.Present, m.Data)) {
				all = append(all, m.Data)
			}
		}
	}
	return all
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
		case !written.Overlaps(used), slices.ContainsFunc(s.places(s.fills[0].request.Except...), spares):
		case written.Contains(used):
			all = append(all, used.Data)
		case writes:
			all = append(all, written.Data)
		}
	}
	return all
}

// sharer is a home without a step of its own, whose tasks must wait for the data of other steps.
type sharer struct {
	service *inventory.Service
	// Unless home is Awaited, the restore stops its tasks, and its Data has only what the restore writes.
	home workload.Home
}

// nodeFor returns the ID of the node on which the sharer runs after a step. A home that waits follows its data.
func (s sharer) nodeFor(step *Step) string {
	if s.home.Awaited && s.home.NodeID == step.home.NodeID {
		return step.node.ID
	}
	return s.home.NodeID
}

// places resolves the data of the sharer on the node on which it runs after a step.
func (s sharer) places(step *Step) workload.Places {
	return step.model.PlacesOf(s.service.Name, s.nodeFor(step), s.home.Data...)
}

// targets returns the paths in the container at which the sharer sees what it waits for.
func (s sharer) targets(step *Step) []string {
	home, _ := homeOn(s.service, s.home.NodeID)
	return s.service.Targets(slices.DeleteFunc(slices.Clone(home.Data), func(d workload.Data) bool {
		return !s.places(step).Overlap(step.model.PlacesOf(s.service.Name, home.NodeID, d))
	})...)
}

// sharesOnly precedes the name of a backup in a hold if the node gets only the parts that are on shares.
const sharesOnly = "shares of "

// restoring returns the record of a step for the hold of the sharer.
func (s sharer) restoring(step *Step) workload.Restoring {
	record := step.restoring
	record.From = s.home.NodeID
	record.To = s.nodeFor(step)
	if record.To != step.node.ID {
		record.ID = record.To + record.ID
		record.Backup = sharesOnly + record.Backup
	}
	return record
}

// mayHold reports whether a service may be stopped for a step. A restore beside the original leaves other services alone.
func (v *restoreView) mayHold(step *Step, s *inventory.Service) bool {
	isCopy := v.isTrial || v.IntoService != "" || v.IntoVolume != ""
	return !s.Job && !isNeverHeld(s) && (!isCopy || s.ID == step.service.ID)
}

// findSharers returns the homes that wait for data, and those that the pending steps must stop.
func (v *restoreView) findSharers(steps []*Step) (all []sharer) {
	for _, s := range v.inventory.Services {
		for _, home := range s.Homes {
			hasStep := slices.ContainsFunc(steps, func(own *Step) bool {
				return own.Service == s.Name && (own.home.NodeID == home.NodeID || own.node.ID == home.NodeID)
			})
			if !home.Awaited {
				home.Data = v.disturbed(steps, s, home)
			}
			if !hasStep && len(home.Data) > 0 {
				all = append(all, sharer{s, home})
			}
		}
	}
	return all
}

func (v *restoreView) disturbed(steps []*Step, s *inventory.Service, home workload.Home) (all []workload.Data) {
	for _, step := range steps {
		for _, d := range step.disturbs(s, home) {
			if v.mayHold(step, s) && !slices.Contains(all, d) {
				all = append(all, d)
			}
		}
	}
	return all
}

// sharersOf returns the sharers that must wait for a step.
func (e *execution) sharersOf(step *Step) []sharer {
	return slices.DeleteFunc(slices.Clone(e.sharers), func(s sharer) bool {
		hasStepThere := slices.ContainsFunc(e.steps, func(own *Step) bool { return own.Service == s.service.Name && own.node.ID == s.nodeFor(step) })
		return hasStepThere || !step.affects(s.places(step))
	})
}

// usersOf returns the IDs of the other services that a step may stop. The result does not change when they are held.
func (v *restoreView) usersOf(step *Step) (ids []string) {
	for _, s := range v.inventory.Services {
		uses := slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return step.concerns(sharer{s, h}.places(step)) })
		if uses && s.ID != step.service.ID && v.mayHold(step, s) {
			ids = append(ids, s.ID)
		}
	}
	return ids
}

// noteHolds sets Step.Holds.
func (p *preparation) noteHolds(steps []*Step) {
	for _, s := range p.findSharers(steps) {
		for _, step := range steps {
			if !s.home.Awaited && step.affects(s.places(step)) {
				step.Holds = append(step.Holds, HeldUser{s.service.Name, s.home.Hostname})
			}
		}
	}
}

// holdSharers stops the other tasks that use the data of a step.
func (e *execution) holdSharers(ctx context.Context, step *Step) error {
	for _, s := range e.sharersOf(step) {
		if s.home.Awaited {
			continue
		}
		stepsOf(e.Progress, s.service.Name, s.home.Hostname)("holding the service, because it uses " + listData(s.home.Data))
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

// beginSharers also takes the node label from the sharers for which an interrupted run has only recorded the restore.
func (e *execution) beginSharers(ctx context.Context, step *Step) error {
	for _, s := range e.sharersOf(step) {
		if hold, _ := s.service.Hold(); hold.IsRestoring(s.home.NodeID) {
			if err := data.Forbid(ctx, e.editor, s.home.NodeID, hold.NodeLabel); err != nil {
				return err
			}
		}
	}
	return e.editSharers(ctx, step, (*workload.Service).BeginRestore)
}

// editSharers records a restore in the services that share its data, because a half-restored volume must not
// release them. A service keeps an unfinished restore of its own, unless the step has all its data and so replaces
// that restore.
func (e *execution) editSharers(ctx context.Context, step *Step, edit func(*workload.Service, workload.Restoring)) (err error) {
	for _, s := range e.sharersOf(step) {
		hasMore := slices.ContainsFunc(s.places(step), func(at workload.Place) bool { return !e.fillsPlace(step.Backup, step.node.ID, at) })
		isOwn := func(old workload.Restoring) bool {
			return old.From == s.home.NodeID && strings.HasPrefix(old.Backup, s.service.Name+"/")
		}
		err = errors.Join(err, e.editor.EditService(ctx, s.service.ID, func(spec *workload.Service) {
			if hold, _ := spec.Hold(); !hasMore || !slices.ContainsFunc(hold.Restoring, isOwn) {
				edit(spec, s.restoring(step))
			}
		}))
	}
	return err
}

// allowSharers lets the services that share data with a finished step start on each node on which their data is complete.
func (e *execution) allowSharers(ctx context.Context, step *Step, done []*Step) error {
	for _, s := range e.sharers {
		nodeID := s.nodeFor(step)
		needed := s.places(step)
		isMissing := func(at workload.Place) bool {
			return !e.isPlaced(at, done) && !slices.ContainsFunc(done, func(s *Step) bool { return s.hasFound(at) })
		}
		isUnfinished := func(other *Step) bool { return !other.Done && other.affects(needed) }
		if !step.concerns(needed) || slices.ContainsFunc(needed, isMissing) || slices.ContainsFunc(e.steps, isUnfinished) {
			continue
		}
		if n, _ := e.node(nodeID); n.Ready && n.ID != step.node.ID && s.home.Awaited { // it may be a new host
			var mounts []node.Mount
			for _, at := range needed {
				part, _ := step.Backup.Part(at.Data)
				mounts = append(mounts, e.mountFor(s.service, part, step.places(step.shared...).Contain(at)))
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
	hold, held, err := e.manager.Hold(ctx, s.ID)
	if err != nil || !held || hold.IsRestoring(nodeID) {
		return err
	}
	if err := data.Allow(ctx, e.editor, nodeID, hold.NodeLabel); err != nil {
		return err
	}
	return e.editor.EditService(ctx, s.ID, (*workload.Service).Reschedule)
}

// isUntouched reports whether no step has changed any of these places.
func (e *execution) isUntouched(at workload.Places) bool {
	return !slices.ContainsFunc(e.steps, func(s *Step) bool { return !s.untouched && s.affects(at) })
}

// resumeSharers starts the tasks again that were stopped for a failed step, if their data is unchanged.
func (e *execution) resumeSharers(ctx context.Context, step *Step) (failed error) {
	stopped := slices.DeleteFunc(e.sharersOf(step), func(s sharer) bool { return s.home.Awaited || !e.isUntouched(s.places(step)) })
	for _, s := range stopped {
		err := e.editor.EditService(ctx, s.service.ID, func(spec *workload.Service) { spec.CancelRestore(s.restoring(step)) })
		if err == nil {
			err = e.allow(ctx, s.service, s.home.NodeID)
		}
		failed = errors.Join(failed, err)
	}
	for _, s := range stopped {
		_, wasHeld := s.service.Hold()
		hasStep := slices.ContainsFunc(e.steps, func(own *Step) bool { return own.Service == s.service.Name })
		hold, held, err := e.manager.Hold(ctx, s.service.ID)
		if held && !wasHeld && !hasStep && len(hold.Restoring) == 0 {
			err = e.release(ctx, s.service, e.steps, e.usualRelease())
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// findRestored notes the backups that earlier runs have restored for services that are still held.
func (p *preparation) findRestored(ctx context.Context) {
	p.restored = map[string][]*volumes.Backup{}
	for _, s := range p.inventory.Services {
		if len(p.inventory.Model.TiedData(s.Name)) == 0 { // it may have taken only the shared parts of a backup
			continue
		}
		hold, _ := s.Hold()
		for nodeID, name := range hold.Restored {
			if p.keepOld || hold.IsRestoring(nodeID) || strings.HasPrefix(name, sharesOnly) {
				continue
			}
			if b := p.index.Find(ctx, name); b != nil {
				p.restored[nodeID] = append(p.restored[nodeID], b)
			}
		}
	}
}
