package volume

import (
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
func (r *restorer) checkDelegated(step *Step, all []*Step) error {
	for _, f := range step.fills {
		for _, m := range f.delegated {
			owners := step.neighbors(m, all)
			if r.isPlaced(step.node.ID, m.Data, owners) {
				continue
			}
			hasFailed := func(other *Step) bool {
				return other.err != nil && other.Backup != nil && hasInBackup(other.Backup, m.Data)
			}
			if other, found := find(owners, hasFailed); found {
				return sharerError(other)
			}
			return step.unplacedError(m.Data)
		}
	}
	return nil
}

// neighbors returns the steps that could fill a mount of s.
func (s *Step) neighbors(m node.Mount, all []*Step) []*Step {
	return slices.DeleteFunc(slices.Clone(all), func(other *Step) bool { return other.node.ID != s.node.ID && !m.Shared })
}

// isPlaced reports whether a node has confirmed d, in an earlier run or to one of its steps.
func (r *restorer) isPlaced(nodeID string, d workload.Data, steps []*Step) bool {
	return slices.ContainsFunc(r.restored[nodeID], func(b *volumes.Backup) bool { return hasInBackup(b, d) }) ||
		slices.ContainsFunc(steps, func(s *Step) bool { return s.reaches(nodeID, d) && anyContains(s.placed, d) })
}

// hasFound reports whether the node had existing data in d, or in a path above it.
func (s *Step) hasFound(d workload.Data) bool { return anyContains(s.Present, d) }

func anyContains(all []workload.Data, d workload.Data) bool {
	return slices.ContainsFunc(all, func(outer workload.Data) bool { return contains(outer, d) })
}

// reclaimKept takes back the delegated mounts that no other step will fill, because existing data is in its way.
func (s *Step) reclaimKept(all []*Step, keepOld bool) (found bool) {
	isKept := func(m node.Mount) bool {
		willFill := func(other *Step) bool { return slices.Contains(other.writes(), m.Data) }
		keeps := func(other *Step) bool {
			return anyContains(other.KeptShares, m.Data) || (!keepOld && other.hasFound(m.Data))
		}
		others := s.neighbors(m, all)
		return !slices.ContainsFunc(others, willFill) && slices.ContainsFunc(others, keeps)
	}
	for _, f := range s.fills {
		var kept []node.Mount
		f.delegated, kept = splitMounts(f.delegated, isKept)
		f.request.Mounts = append(f.request.Mounts, kept...)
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
