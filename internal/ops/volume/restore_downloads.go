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

// download is the part of a step that comes from one backup. It has the request for the node.
type download struct {
	backup  *volumes.Backup
	request node.Request
	// names is the argument with which backup was renamed.
	names map[workload.Data]workload.Data
	// delegated are the mounts that divide has left to other steps, or to an earlier run.
	delegated []node.Mount
}

func (dl *download) covers(d workload.Data) bool {
	return slices.ContainsFunc(dl.request.Mounts, func(m node.Mount) bool { return m.Data == d && !m.Uncovered })
}

// prefetch downloads the files for the tasks that a restore will stop. After an error, it removes them again.
func (r *restorer) prefetch(ctx context.Context, steps []*Step) error {
	running := slices.DeleteFunc(pending(steps), func(s *Step) bool { return !s.Stops && len(s.Holds) == 0 })
	eachGroup(running, nodeOf, func(onNode []*Step) {
		for _, step := range onNode {
			for _, dl := range step.downloads {
				if step.err == nil && len(dl.request.Mounts) > 0 {
					_, step.err = r.ask(ctx, step, dl, node.Fetch)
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
	for _, dl := range step.downloads {
		_, _ = r.ask(context.WithoutCancel(ctx), step, dl, node.Discard) // the next restore replaces what is left
	}
}

func (s *Step) activeDownloads() (all []*download) {
	for _, dl := range s.downloads {
		if len(dl.request.Mounts) > 0 {
			all = append(all, dl)
		}
	}
	return all
}

// ask tries the backup's copies in the other stores if restic cannot read the first.
func (r *restorer) ask(ctx context.Context, step *Step, dl *download, op node.Op) (result node.Result, err error) {
	try := func() error {
		request := dl.request
		request.Op = op
		result, err = r.call(ctx, step.node, request, step.reportFromNode)
		step.Warnings = append(step.Warnings, result.RestoreWarnings...)
		return err
	}
	if !errors.Is(try(), node.ErrUnreadable) || op == node.Load {
		return result, err
	}
	for _, b := range r.otherCopies(ctx, dl.backup) {
		if r.switchTo(ctx, step, dl, b, err) != nil || !errors.Is(try(), node.ErrUnreadable) {
			break
		}
	}
	return result, err
}

func (r *restorer) switchTo(ctx context.Context, step *Step, dl *download, b *volumes.Backup, cause error) error {
	step.report(fmt.Sprintf("trying the copy in %s after this error: %v", b.Store.URL(), cause))
	b = step.service.AsMounted(b.Renamed(dl.names))
	dl.backup = b
	for i, m := range dl.request.Mounts {
		dl.request.Mounts[i].Part, _ = b.Part(m.Data) // each store has other snapshot IDs
		dl.request.Mounts[i].Shared = m.Shared
	}
	return r.setSource(ctx, step, dl)
}
