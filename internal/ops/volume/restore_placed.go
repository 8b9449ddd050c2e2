package volume

import (
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// notePlaced takes the answer to a node.Restore that has succeeded. It fails unless the node has filled each mount, or
// has kept existing data there.
func (s *Step) notePlaced(f *fill, result node.Result) error {
	for _, m := range f.request.Mounts {
		isKept := !f.request.KeepOld && slices.Contains(result.Present, m.Data)
		switch {
		case m.Uncovered, isKept:
		case result.Placed == nil, slices.Contains(result.Placed, m.Data): // an earlier release confirms the request as a whole
			s.placed = append(s.placed, m.Data)
		default:
			return s.unplacedError(m.Data)
		}
	}
	return nil
}

// checkDelegated fails unless the mounts that a step has left to others are in place.
func (e *execution) checkDelegated(ctx context.Context, step *Step, all []*Step) error {
	for _, f := range step.fills {
		for _, m := range f.delegated {
			owners := step.neighbors(m, all)
			if e.isPlaced(step.place(m.Data), owners) {
				continue
			}
			hasFailed := func(other *Step) bool {
				return other.err != nil && other.Backup != nil && e.fillsPlace(other.Backup, other.node.ID, step.place(m.Data))
			}
			if other, found := find(owners, hasFailed); found {
				return sharerError(other)
			}
			return step.unplacedError(m.Data)
		}
		if err := e.checkVisible(ctx, step.node, f.delegated); err != nil {
			return err
		}
	}
	return nil
}

// neighbors returns the steps that could fill a mount of s.
func (s *Step) neighbors(m node.Mount, all []*Step) []*Step {
	return slices.DeleteFunc(slices.Clone(all), func(other *Step) bool { return other.node.ID != s.node.ID && !m.Shared })
}

// isPlaced reports whether a node has confirmed the files of a place, in an earlier run or to one of the steps.
func (e *execution) isPlaced(at workload.Place, steps []*Step) bool {
	return slices.ContainsFunc(e.restored[at.NodeID], func(b *volumes.Backup) bool { return e.fillsPlace(b, at.NodeID, at) }) ||
		slices.ContainsFunc(steps, func(s *Step) bool { return s.places(s.placed...).Contain(at) })
}

// hasFound reports whether the node had existing data in a place, or in a path above it.
func (s *Step) hasFound(at workload.Place) bool { return s.places(s.Present...).Contain(at) }

// reclaimKept takes back the delegated mounts that no other step will fill, because existing data is in its way.
func (s *Step) reclaimKept(all []*Step) (found bool) {
	isKept := func(m node.Mount) bool {
		at := s.place(m.Data)
		willFill := func(other *Step) bool { return slices.ContainsFunc(other.places(other.writes()...), at.Is) }
		keeps := func(other *Step) bool {
			return other.places(other.Kept...).Contain(at) || (other.hasFound(at) && !other.places(other.writes()...).Contain(at))
		}
		others := s.neighbors(m, all)
		return !slices.ContainsFunc(others, willFill) && slices.ContainsFunc(others, keeps)
	}
	for _, f := range s.fills {
		var kept []node.Mount
		f.delegated, kept = splitMounts(f.delegated, isKept)
		own, _ := splitMounts(f.request.Mounts, func(m node.Mount) bool {
			return slices.ContainsFunc(kept, func(back node.Mount) bool { return back.Data == m.Data })
		})
		f.request.Mounts = slices.Concat(own, kept)
		found = found || len(kept) > 0
	}
	return found
}

func splitMounts(all []node.Mount, matches func(node.Mount) bool) (others, matching []node.Mount) {
	for _, m := range all {
		if matches(m) {
			matching = append(matching, m)
		} else {
			others = append(others, m)
		}
	}
	return others, matching
}

func (s *Step) unplacedError(d workload.Data) error {
	return fmt.Errorf("%s has not confirmed that the files of %s are in place", s.Hostname, d)
}

func sharerError(failed *Step) error {
	return fmt.Errorf("it shares data with service %s, whose restore has failed", failed.Service)
}
