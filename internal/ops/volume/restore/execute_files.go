package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// stage completes all downloads of a service before any request replaces files, so that a failure leaves it wholly as it was.
// A node does that by itself within one request.
func (e *execution) stage(ctx context.Context, own []*Step) {
	requests := 0
	for _, step := range own {
		requests += len(step.activeDownloads())
	}
	if requests < 2 || !slices.ContainsFunc(own, func(s *Step) bool { return s.Stops || s.hasMount(isRequested, isPresent) }) {
		return
	}
	eachGroup(pending(own), nodeOf, func(onNode []*Step) {
		for _, step := range onNode {
			step.err = e.stageStep(ctx, step)
		}
	})
	failed, hasFailed := find.First(own, func(s *Step) bool { return s.err != nil })
	if !hasFailed {
		return
	}
	fail(pending(own), fmt.Errorf("nothing was replaced, because the restore on %s has failed", failed.Hostname))
	for _, step := range own {
		e.discard(ctx, step)
	}
}

func (e *execution) stageStep(ctx context.Context, step *Step) error {
	if err := e.awaitUsers(ctx, step); err != nil {
		return err
	}
	for _, dl := range step.activeDownloads() {
		if _, err := e.ask(ctx, step, dl, node.Stage); err != nil {
			return err
		}
	}
	return nil
}

// awaitUsers makes sure that no task on another node uses what a step writes. Its own node waits for the others.
func (e *execution) awaitUsers(ctx context.Context, step *Step) error {
	if err := e.beginDependents(ctx, step); err != nil || len(step.sharedWrites()) == 0 {
		return err
	}
	return e.awaitRemoteUsers(ctx, step)
}

func (e *execution) fillMounts(ctx context.Context, step *Step) error {
	if len(step.sharedWrites()) > 0 {
		e.shareMutex.Lock()
		defer e.shareMutex.Unlock()
	}
	if err := e.awaitUsers(ctx, step); err != nil {
		return err
	}
	for _, dl := range step.activeDownloads() {
		result, err := e.ask(ctx, step, dl, node.Restore)
		step.untouched = step.untouched && result.Untouched
		step.OldPaths = append(step.OldPaths, result.OldPaths...)
		if err != nil {
			return err
		}
		if d, found := find.First(result.Present, func(d workload.Data) bool { return isWritten(step.mount(d)) }); found && !dl.keepOld {
			return fmt.Errorf("%s was written to meanwhile, and %w", d, node.ErrHasData)
		}
		if err := step.notePlaced(dl, result); err != nil {
			return err
		}
	}
	return nil
}
