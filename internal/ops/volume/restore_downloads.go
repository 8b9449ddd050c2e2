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

// fill is the part of a step that comes from one backup.
type fill struct {
	backup  *volumes.Backup
	request node.Request
	// names is the argument with which backup was renamed.
	names map[workload.Data]workload.Data
	// delegated are the mounts that divide has left to other steps, or to an earlier run.
	delegated []node.Mount
}

func (f *fill) fills(d workload.Data) bool {
	return slices.ContainsFunc(f.request.Mounts, func(m node.Mount) bool { return m.Data == d && !m.Uncovered })
}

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

func (s *Step) activeFills() (all []*fill) {
	for _, f := range s.fills {
		if len(f.request.Mounts) > 0 {
			all = append(all, f)
		}
	}
	return all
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
