package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

// replacesTask reports whether the task that loads the dump differs from the service's normal tasks.
func (s *Step) replacesTask() bool { return s.Isolates || s.unchecked }

// loadDumps loads the dumps of one service. An isolated or unchecked task is then replaced by one with the networks, the
// ports and the health check of the service.
func (e *execution) loadDumps(ctx context.Context, steps []*Step) {
	s := steps[0].service
	replacesTasks := slices.ContainsFunc(steps, (*Step).replacesTask)
	eachGroup(steps, nodeOf, func(onNode []*Step) {
		step := onNode[0]
		step.untouched = false
		step.err = e.loadFromAnyStore(ctx, step)
		switch {
		case volume.LacksRootPassword(step.Backup, step.err):
			step.err = fmt.Errorf("%w. Supply the one that root had at the backup with %s", volume.ErrNoRootPassword, volume.RootPasswordCommands(s.Name))
		case step.err != nil && step.Isolates && !step.Backup.HasBuiltInDump():
			step.err = fmt.Errorf("%w. If the restore command needs a network, set the label %s=false", step.err, workload.IsolateLabel)
		}
		if step.err != nil || replacesTasks { // a half-loaded database must not serve
			step.err = errors.Join(step.err, holds.Forbid(context.WithoutCancel(ctx), e.Editor, step.node.ID, step.label))
		}
		if step.err == nil && step.Isolates {
			step.report("connecting the service to its networks")
		}
		if step.err == nil && replacesTasks { // an update may start the new task before it stops the old one
			_, step.err = e.ask(ctx, step, step.downloads[0], node.AwaitExit)
		}
	})
	if replacesTasks {
		fail(steps, e.renewTasks(ctx, s, false, false))
		e.awaitRenewal(ctx, s)
	}
	for _, step := range pending(steps) {
		step.err = e.finish(ctx, step)
	}
}

// loadFromAnyStore empties the mounts again before it tries another copy.
func (e *execution) loadFromAnyStore(ctx context.Context, step *Step) error {
	dl := step.downloads[0]
	err := e.load(ctx, step)
	if !errors.Is(err, node.ErrUnreadable) {
		return err
	}
	for _, b := range e.otherCopies(ctx, dl.backup) {
		if err = errors.Join(e.switchTo(ctx, step, dl, b, err), holds.Forbid(ctx, e.Editor, step.node.ID, step.label)); err == nil {
			err = e.fillMounts(ctx, step)
		}
		if err == nil {
			err = e.load(ctx, step)
		}
		if !errors.Is(err, node.ErrUnreadable) {
			break
		}
	}
	return err
}

func (e *execution) load(ctx context.Context, step *Step) error {
	e.awaitRenewal(ctx, step.service)
	if err := holds.Allow(ctx, e.Editor, step.node.ID, step.label); err != nil {
		return err
	}
	if err := e.editHeld(ctx, step.service.ID, (*workload.Service).Reschedule); err != nil {
		return err
	}
	_, err := e.ask(ctx, step, step.downloads[0], node.Load)
	return err
}

// renewTasks gives a service new tasks even if its restart policy allows none, unless that would disturb other
// replicas without need.
func (e *execution) renewTasks(ctx context.Context, s *inventory.Service, isolated, unchecked bool) error {
	return e.Editor.EditService(ctx, s.ID, func(s *workload.Service) {
		if isolated != s.Isolated || unchecked != s.Unchecked || s.Replicas == 1 {
			s.Restarts++
		}
		s.Isolated = isolated
		s.Unchecked = unchecked
		s.EndSlowStart()
	})
}

// renewalTimeout applies to a service with several pending tasks, which Swarm replaces only one by one.
const renewalTimeout = 10 * time.Second

// awaitRenewal waits until no task from before renewTasks is waiting for a node.
func (e *execution) awaitRenewal(ctx context.Context, s *inventory.Service) {
	ctx, cancel := context.WithTimeout(ctx, renewalTimeout)
	defer cancel()
	_ = await.Until(ctx, 100*time.Millisecond, func() (bool, error) { // the node loads a dump only into an isolated task
		now, err := e.Editor.Workloads(ctx)
		service, _ := find.First(now.Services, func(other workload.Service) bool { return other.ID == s.ID })
		return !slices.ContainsFunc(now.Tasks, func(t workload.Task) bool {
			return t.ServiceID == s.ID && t.NodeID == "" && t.Desired != "shutdown" && t.Restarts != service.Restarts
		}), err
	})
}
