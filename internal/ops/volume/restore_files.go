package volume

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// prefetch downloads the files for the tasks that a restore will stop. After an error, it removes them again.
func (r *restorer) prefetch(ctx context.Context, steps []*Step) error {
	running := slices.DeleteFunc(pending(steps), func(s *Step) bool { return !s.Stops && len(s.Holds) == 0 })
	eachGroup(running, nodeOf, func(onNode []*Step) {
		for _, step := range onNode {
			for _, f := range step.fills {
				if step.err == nil && len(f.request.Mounts) > 0 {
					_, step.err = r.ask(ctx, step, f, node.Fetch)
				}
			}
		}
	})
	failed := errorOf(running)
	for _, step := range running {
		if failed != nil {
			r.discard(ctx, step)
		}
	}
	return failed
}

func (r *restorer) discard(ctx context.Context, step *Step) {
	for _, f := range step.fills {
		_, _ = r.ask(context.WithoutCancel(ctx), step, f, node.Discard) // the next restore replaces what is left
	}
}

// stage completes all downloads of a service before any request replaces files, so that a failure leaves it wholly as it was.
// A node does that by itself within one request.
func (e *execution) stage(ctx context.Context, own []*Step) {
	requests := 0
	for _, step := range own {
		requests += len(step.activeFills())
	}
	if requests < 2 || !slices.ContainsFunc(own, func(s *Step) bool { return s.Stops || len(s.Present) > len(s.Kept) }) {
		return
	}
	eachGroup(pending(own), nodeOf, func(onNode []*Step) {
		for _, step := range onNode {
			step.err = e.stageStep(ctx, step)
		}
	})
	failed, hasFailed := find(own, func(s *Step) bool { return s.err != nil })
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
	for _, f := range step.activeFills() {
		if _, err := e.ask(ctx, step, f, node.Stage); err != nil && !node.IsUnknownOp(err) {
			return err
		}
	}
	return nil
}

func (s *Step) activeFills() (all []*fill) {
	for _, f := range s.fills {
		if len(f.request.Mounts) > 0 {
			all = append(all, f)
		}
	}
	return all
}

// awaitUsers makes sure that no task on another node uses what a step writes. Its own node waits for the others.
func (e *execution) awaitUsers(ctx context.Context, step *Step) error {
	if err := e.beginSharers(ctx, step); err != nil || len(step.sharedWrites()) == 0 {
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
	for _, f := range step.activeFills() {
		result, err := e.ask(ctx, step, f, node.Restore)
		step.untouched = step.untouched && result.Untouched
		step.OldPaths = append(step.OldPaths, result.OldPaths...)
		if d, found := find(result.Present, func(d workload.Data) bool { return f.fills(d) && !slices.Contains(step.Present, d) }); found && !f.request.KeepOld && err == nil {
			return fmt.Errorf("%s was written to meanwhile, and %w", d, node.ErrHasData)
		}
		if err != nil {
			return err
		}
		if err := step.notePlaced(f, result); err != nil {
			return err
		}
	}
	return nil
}

// ask tries the backup's copies in the other stores if restic cannot read the first.
func (r *restorer) ask(ctx context.Context, step *Step, f *fill, op node.Op) (result node.Result, err error) {
	try := func() error {
		request := f.request
		request.Op = op
		result, err = r.call(ctx, step.node, request, step.report)
		step.Warnings = append(step.Warnings, result.RestoreWarnings...)
		return err
	}
	if !errors.Is(try(), node.ErrUnreadable) || op == node.Load {
		return result, err
	}
	for _, b := range r.otherCopies(ctx, f.backup) {
		if r.switchTo(ctx, step, f, b, err) != nil || !errors.Is(try(), node.ErrUnreadable) {
			break
		}
	}
	return result, err
}

func (v *restoreView) otherCopies(ctx context.Context, b *volumes.Backup) []*volumes.Backup {
	v.indexMutex.Lock()
	defer v.indexMutex.Unlock()
	return slices.DeleteFunc(v.index.Copies(ctx, b.Name()), func(other *volumes.Backup) bool { return other.Store.URL() == b.Store.URL() })
}

func (r *restorer) switchTo(ctx context.Context, step *Step, f *fill, b *volumes.Backup, cause error) error {
	step.report(fmt.Sprintf("trying the copy in %s after this error: %v", b.Store.URL(), cause))
	b = b.Renamed(f.names)
	f.backup = b
	for i, m := range f.request.Mounts {
		f.request.Mounts[i].Part, _ = b.Part(m.Data) // each store has other snapshot IDs
		f.request.Mounts[i].Shared = m.Shared
	}
	return r.setSource(ctx, step, f)
}
