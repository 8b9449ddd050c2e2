package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

// carryOut restores the data of any number of services, and leaves each step done or with an error. The nodes
// work concurrently. The dumps come last, because their tasks may need another service, such as a registry.
func (e *execution) carryOut(ctx context.Context, steps []*Step) {
	e.steps = pending(steps)
	e.sharers = e.findSharers(e.steps)
	for _, own := range groupBy(e.steps, serviceOf) {
		if isNeverHeld(own[0].service) {
			continue
		}
		if err := e.begin(ctx, own); err != nil {
			fail(own, fmt.Errorf("hold the service: %w", err))
		}
	}
	begun := pending(e.steps)
	for _, step := range begun {
		step.untouched = true
		step.err = e.holdSharers(ctx, step)
	}
	for _, own := range groupBy(begun, serviceOf) {
		e.stage(ctx, own)
	}
	e.restoreFiles(ctx, begun, steps)
	eachGroup(slices.DeleteFunc(pending(e.steps), func(s *Step) bool { return !s.isDump() }), serviceOf, func(own []*Step) { e.loadDumps(ctx, own) })
	e.finishFiles(ctx, e.steps, true)
	eachGroup(begun, serviceOf, func(own []*Step) { e.holdAgain(ctx, own) })
	done := slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return !s.Done })
	for _, step := range done {
		step.err = e.allowSharers(ctx, step, done)
	}
	unchanged := slices.DeleteFunc(begun, func(s *Step) bool { return s.Done || !s.untouched || ctx.Err() != nil })
	for _, step := range unchanged {
		if step.Stops && e.isUntouched(step.places(step.home.Data...)) {
			step.err = errors.Join(step.err, e.cancel(ctx, step))
		}
	}
	for _, step := range unchanged {
		step.err = errors.Join(step.err, e.resumeSharers(ctx, step))
	}
}

// restoreFiles fills the mounts, and finishes the steps that need nothing else. A node with shares waits for the others.
func (e *execution) restoreFiles(ctx context.Context, begun, all []*Step) {
	finish := func(steps []*Step) {
		for _, step := range pending(steps) {
			step.err = e.checkDelegated(ctx, step, all)
		}
		e.finishFiles(ctx, steps, false)
	}
	eachGroup(begun, nodeOf, func(onNode []*Step) {
		for _, step := range pending(onNode) {
			step.err = e.fillMounts(ctx, step)
		}
		if !slices.ContainsFunc(onNode, (*Step).hasShares) {
			finish(onNode)
		}
	})
	finish(begun)
}

// isNeverHeld reports whether data is restored without a hold. Included data has no service, and a hold would run a
// finished service again. A global one has homes if it will run again anyway, on a new node.
func isNeverHeld(s *inventory.Service) bool {
	return s.IsIncluded() || (s.Finished && len(s.Homes) == 0)
}

// ErrHoldEnded means that the tasks of a service could start before its data was complete.
var ErrHoldEnded = errors.New("an update of the service, such as `docker stack deploy`, ended its hold during the restore")

// holdAgain stops a service that has lost its hold before all its steps were done. The steps get new IDs, so that
// the next restore does not take what a task has written for its own files.
func (e *execution) holdAgain(ctx context.Context, steps []*Step) {
	s := steps[0].service
	if isNeverHeld(s) || !slices.ContainsFunc(steps, func(s *Step) bool { return !s.Done }) {
		return
	}
	if _, held, err := e.manager.Hold(ctx, s.ID); held || err != nil {
		return
	}
	for _, step := range steps {
		step.Done, step.untouched, step.restoring.ID = false, false, volumes.NewRestoreID(step.Backup)
		if !errors.Is(step.err, ErrHoldEnded) {
			step.err = errors.Join(ErrHoldEnded, step.err)
		}
	}
	fail(steps, e.begin(ctx, steps))
}

// editHeld returns ErrHoldEnded for a service that is not held.
func (e *execution) editHeld(ctx context.Context, id string, edit func(*workload.Service)) error {
	held := false
	err := e.editor.EditService(ctx, id, func(s *workload.Service) {
		if _, held = s.Hold(); held {
			edit(s)
		}
	})
	if err == nil && !held {
		return ErrHoldEnded
	}
	return err
}

func serviceOf(s *Step) string { return s.Service }
func nodeOf(s *Step) string    { return s.node.ID }

// pending returns the steps that are not done and have not failed.
func pending(steps []*Step) []*Step {
	return slices.DeleteFunc(slices.Clone(steps), func(s *Step) bool { return s.Done || s.err != nil })
}

func fail(steps []*Step, err error) {
	for _, s := range steps {
		s.err = errors.Join(s.err, err)
	}
}

func groupBy(steps []*Step, key func(*Step) string) (groups [][]*Step) {
	for _, s := range steps {
		if i := slices.IndexFunc(groups, func(g []*Step) bool { return key(g[0]) == key(s) }); i >= 0 {
			groups[i] = append(groups[i], s)
		} else {
			groups = append(groups, []*Step{s})
		}
	}
	return groups
}

func eachGroup(steps []*Step, key func(*Step) string, work func([]*Step)) {
	var wg sync.WaitGroup
	for _, group := range groupBy(steps, key) {
		wg.Go(func() { work(group) })
	}
	wg.Wait()
}

// maxPerNode is how many services a node restores at a time. The node also limits its processes of restic, by its memory.
const maxPerNode = 4

func severalAtOnce(onNode []*Step, work func(*Step)) {
	slots := make(chan struct{}, maxPerNode)
	var wg sync.WaitGroup
	for _, step := range onNode {
		slots <- struct{}{}
		wg.Go(func() {
			work(step)
			<-slots
		})
	}
	wg.Wait()
}

// hold keeps a service from running on the node of a home. edit is applied together with the hold.
func (r *restorer) hold(ctx context.Context, s *inventory.Service, home workload.Home, edit func(*workload.Service)) (label string, err error) {
	hold, held, err := r.manager.Hold(ctx, s.ID)
	if err != nil {
		return "", err
	}
	guard := s.NewGuard()
	for _, h := range s.Homes {
		for _, d := range h.Data {
			if r.inventory.Model.IsShared(s.Name, d) { // a replica finds it on any node
				delete(guard.Slots, d.String())
			}
		}
	}
	if old, wasHeld := s.Hold(); wasHeld { // if that hold has ended since, its other homes still lack their data
		guard.Hold, guard.Present = old, slices.DeleteFunc(guard.Present, func(h workload.Home) bool { return h.Awaited })
	}
	labels := guard
	labels.Missing = []workload.Home{home}
	if held {
		labels.NodeLabel = hold.NodeLabel
		labels.Present = nil
	} else if err := r.forbidElsewhere(ctx, s, labels.NodeLabel); err != nil {
		return "", err
	}
	return labels.NodeLabel, data.Hold(ctx, r.editor, labels, func() error {
		return r.editor.EditService(ctx, s.ID, func(s *workload.Service) {
			if _, held := s.Hold(); !held {
				guard.Apply(s)
			}
			s.AwaitData(home)
			edit(s)
		})
	})
}

// forbidElsewhere removes the labels that an interrupted release has left on nodes which the service no longer uses.
func (r *restorer) forbidElsewhere(ctx context.Context, s *inventory.Service, label string) error {
	for _, n := range r.nodes {
		if _, isHome := homeOn(s, n.ID); isHome || n.Labels[label] == "" {
			continue
		}
		if err := data.Forbid(ctx, r.editor, n.ID, label); err != nil {
			return err
		}
	}
	return nil
}

// begin records all steps of a service in one update, so that an interrupted restore leaves out none of their nodes.
func (e *execution) begin(ctx context.Context, steps []*Step) (err error) {
	for _, step := range steps {
		step.report("holding the service")
		step.label, err = e.hold(ctx, step.service, step.home, func(s *workload.Service) {
			for _, step := range steps {
				s.AwaitData(step.home)
				s.BeginRestore(step.restoring)
				s.LimitRestore(step.node.ID, step.chosenTargets())
			}
		})
		if err == nil {
			err = data.Forbid(ctx, e.editor, step.node.ID, step.label)
		}
		if err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(steps, (*Step).isDump); i >= 0 {
		return e.renewTasks(ctx, steps[i].service, steps[i].Isolates, steps[i].unchecked)
	}
	return nil
}

// finishFiles ends the steps without a dump whose data is complete. Unless isLast, it leaves those that share
// data with a dump.
func (e *execution) finishFiles(ctx context.Context, steps []*Step, isLast bool) {
	for _, step := range pending(steps) {
		needs := slices.DeleteFunc(slices.Clone(steps), func(other *Step) bool {
			isOwn := other.Service == step.Service && other.node.ID == step.node.ID
			return other == step || (!isOwn && !other.affects(step.places(step.home.Data...)))
		})
		if other, failed := find(needs, func(other *Step) bool { return other.err != nil && !other.Done }); failed {
			// Whether to use the backup of this service instead is for the operator to decide.
			step.err = sharerError(other)
		} else if !step.isDump() && (isLast || !slices.ContainsFunc(needs, (*Step).isDump)) {
			step.err = e.finish(ctx, step)
		}
	}
}

// needsSlowStart reports whether a health check could kill the replay of a database server. image is zero if the node
// lacks it. A service with several tasks is left alone, because the restart could move one to the data of another.
func (s *Step) needsSlowStart(image volumes.FoundImage) bool {
	isBaseBackup := s.Backup.Method == volumes.BaseBackup
	hasServer := isBaseBackup || slices.ContainsFunc(s.Backup.Parts, func(p volumes.Part) bool { return node.IsServer(p.Database) })
	runsOncePerNode := s.service.Global || s.service.Replicas == 1
	switch {
	case s.isDump(), !hasServer, !runsOncePerNode, len(s.service.Homes) != 1, s.service.Finished:
		return false
	case s.service.HealthCheck != "":
		return s.service.HealthCheck != "NONE"
	case image.ID == "":
		return isBaseBackup // only its replay takes longer than after a power cut
	}
	return image.HasHealthCheck
}

// finish lets the service start on the node of a step.
func (e *execution) finish(ctx context.Context, step *Step) error {
	if isNeverHeld(step.service) {
		step.Done = true
		return e.editSharers(ctx, step, (*workload.Service).FinishRestore)
	}
	if step.startsSlowly {
		step.report("extending the start period of the health check while the database replays its log")
		if err := e.editHeld(ctx, step.service.ID, (*workload.Service).BeginSlowStart); err != nil {
			return err
		}
		e.awaitRenewal(ctx, step.service)
	}
	if err := data.Allow(ctx, e.editor, step.node.ID, step.label); err != nil {
		return err
	}
	if err := e.editSharers(ctx, step, (*workload.Service).FinishRestore); err != nil {
		return err
	}
	err := e.editHeld(ctx, step.service.ID, func(s *workload.Service) {
		if step.labels != nil {
			*s = s.WithBackupLabels(step.labels)
		}
		s.FinishRestore(step.restoring)
		s.AddReplicaData(step.node.ID, slices.Concat(step.placed, step.shared))
		s.Reschedule()
	})
	step.Done = err == nil
	return err
}

// cancel lets a service that was running return to its old data.
func (e *execution) cancel(ctx context.Context, step *Step) error {
	step.report("starting the service on its old data again")
	e.discard(ctx, step)
	err := errors.Join(e.editSharers(ctx, step, (*workload.Service).CancelRestore), e.editor.EditService(ctx, step.service.ID, func(s *workload.Service) {
		s.CancelRestore(step.restoring)
		s.Isolated = false
		s.Unchecked = false
	}))
	if err == nil {
		err = data.Allow(ctx, e.editor, step.home.NodeID, step.label)
	}
	step.canceled = err == nil
	return err
}

// errorOf names the service and the node of each failure.
func errorOf(steps []*Step) (failed error) {
	for _, s := range steps {
		if s.err != nil {
			failed = errors.Join(failed, fmt.Errorf("restore %s: %w", s.describeDestination(), s.err))
		}
	}
	return failed
}
