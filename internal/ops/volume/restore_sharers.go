package volume

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

// contains reports whether inner is outer, or a path below it.
func contains(outer, inner workload.Data) bool {
	return outer == inner || (outer.Kind == workload.Bind && inner.Kind == workload.Bind && volumes.IsWithin(path.Clean(inner.Source), path.Clean(outer.Source)))
}

func hasInBackup(b *volumes.Backup, d workload.Data) bool {
	return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool { return p.Data == d || (p.HasFiles() && contains(p.Data, d)) })
}

// overlaps reports whether the step writes to any of this data on its node.
func (s *Step) overlaps(all []workload.Data) bool {
	return slices.ContainsFunc(all, func(d workload.Data) bool {
		return slices.ContainsFunc(s.Backup.Parts, func(p volumes.Part) bool { return contains(p.Data, d) || contains(d, p.Data) })
	})
}

// awaits returns the home of another held service that waits for data of the step.
func (s *Step) awaits(other *inventory.Service) (workload.Home, bool) {
	return find(other.Homes, func(h workload.Home) bool { return h.Awaited && h.NodeID == s.home.NodeID && s.overlaps(h.Data) })
}

// sharersOf returns the held services that wait for data of a step, and have no step of their own on that node.
func (r *restorer) sharersOf(step *Step) []*inventory.Service {
	return slices.DeleteFunc(slices.Clone(r.inventory.Services), func(s *inventory.Service) bool {
		_, waits := step.awaits(s)
		return !waits || slices.ContainsFunc(r.steps, func(own *Step) bool { return own.Service == s.Name && own.node.ID == step.node.ID })
	})
}

// editSharers records a restore in the services that share its data, because a half-restored volume must not
// release them. A service keeps an unfinished restore of its own, unless the step has all its data and so replaces
// that restore.
func (r *restorer) editSharers(ctx context.Context, step *Step, edit func(*workload.Service, workload.Restoring)) (err error) {
	for _, s := range r.sharersOf(step) {
		home, _ := step.awaits(s)
		hasMore := slices.ContainsFunc(home.Data, func(d workload.Data) bool { return !hasInBackup(step.Backup, d) })
		err = errors.Join(err, r.editor.EditService(ctx, s.ID, func(s *workload.Service) {
			isOwn := func(old workload.Restoring) bool {
				return old.From == step.home.NodeID && strings.HasPrefix(old.Backup, s.Name+"/")
			}
			if hold, _ := s.Hold(); !hasMore || !slices.ContainsFunc(hold.Restoring, isOwn) {
				edit(s, step.restoring)
			}
		}))
	}
	return err
}

// allowSharers lets the services that share data with a step start on its node, if their data is complete there.
func (r *restorer) allowSharers(ctx context.Context, step *Step) error {
	var done, unfinished []*Step
	for _, other := range r.steps {
		if other.node.ID == step.node.ID && other.Done {
			done = append(done, other)
		} else if other.node.ID == step.node.ID {
			unfinished = append(unfinished, other)
		}
	}
	isMissing := func(d workload.Data) bool {
		return !r.isPlaced(step.node.ID, d, done) && !slices.ContainsFunc(done, func(s *Step) bool { return s.hasFound(d) })
	}
	for _, s := range r.sharersOf(step) {
		home, _ := step.awaits(s)
		if slices.ContainsFunc(home.Data, isMissing) || slices.ContainsFunc(unfinished, func(other *Step) bool { return other.overlaps(home.Data) }) {
			continue
		}
		hold, held, err := r.manager.Hold(ctx, s.ID)
		if err == nil && held && !hold.IsRestoring(step.node.ID) {
			if err = data.Allow(ctx, r.editor, step.node.ID, hold.NodeLabel); err == nil {
				err = r.editor.EditService(ctx, s.ID, (*workload.Service).Reschedule)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// findRestored notes the backups that earlier runs have restored for services that are still held.
func (r *restorer) findRestored(ctx context.Context) {
	r.restored = map[string][]*volumes.Backup{}
	for _, s := range r.inventory.Services {
		hold, _ := s.Hold()
		for nodeID, name := range hold.Restored {
			if b := r.index.Find(ctx, name); b != nil && !r.KeepOld && !hold.IsRestoring(nodeID) {
				r.restored[nodeID] = append(r.restored[nodeID], b)
			}
		}
	}
}
