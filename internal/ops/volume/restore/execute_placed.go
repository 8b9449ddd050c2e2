package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// notePlaced takes the answer to a node.Restore that has succeeded. It fails unless the node has filled each mount, or
// has kept existing data there.
func (s *Step) notePlaced(dl *download, result node.Result) error {
	for _, m := range s.mountsWhere(dl.supplies, isRequested) {
		isKept := !dl.keepOld && slices.Contains(result.Present, m.Data)
		switch {
		case isKept:
		case slices.Contains(result.Placed, m.Data):
			m.isPlaced = true
		default:
			return s.unplacedError(m.Data)
		}
	}
	return nil
}

// checkDelegated fails unless the mounts that a step has left to others are in place.
func (e *execution) checkDelegated(ctx context.Context, step *Step, all []*Step) error {
	for _, dl := range step.downloads {
		for _, m := range step.mountsWhere(dl.supplies, ownedBy(otherStep)) {
			owners := step.neighbors(m, all)
			if e.isPlaced(step.place(m.Data), owners) {
				continue
			}
			hasFailed := func(other *Step) bool {
				return other.err != nil && other.Backup != nil && e.fillsPlace(other.Backup, other.node.ID, step.place(m.Data))
			}
			if other, found := find.First(owners, hasFailed); found {
				return sharedFailure(other)
			}
			return step.unplacedError(m.Data)
		}
		if err := e.checkVisible(ctx, step.node, step.delegatedIn(dl)); err != nil {
			return err
		}
	}
	return nil
}

// isPlaced reports whether a node has confirmed the files of a place, in an earlier run or to one of the steps.
func (e *execution) isPlaced(at workload.Place, steps []*Step) bool {
	return slices.ContainsFunc(e.restored[at.NodeID], func(b *volumes.Backup) bool { return e.fillsPlace(b, at.NodeID, at) }) ||
		slices.ContainsFunc(steps, func(s *Step) bool { return s.places(s.dataWhere(isPlaced)...).Contain(at) })
}

func (s *Step) unplacedError(d workload.Data) error {
	return fmt.Errorf("%s has not confirmed that the files of %s are in place", s.Hostname, d)
}

var errSharedFailure = errors.New("whose restore has failed")

func sharedFailure(failed *Step) error {
	return fmt.Errorf("it shares data with service %s, %w", failed.Service, errSharedFailure)
}

// canDoWithout reports whether other steps have supplied all that a step shares with a failed one, from copies that are no worse.
func (s *Step) canDoWithout(failed *Step, all []*Step) bool {
	if failed.Service == s.Service {
		return false
	}
	for _, d := range failed.parts() {
		if !s.places(s.home.Data...).Overlap(failed.places(d)) {
			continue
		}
		supplies := func(other *Step) bool {
			comesWithParent := failed.mount(d).owner == otherStep && other.hasPlacedAbove(failed.place(d))
			return other != failed && (comesWithParent || other.hasPlaced(failed.place(d), failed.Backup.CopyOf(d)))
		}
		if failed.loads(d) || !slices.ContainsFunc(all, supplies) {
			return false
		}
	}
	return true
}

func (s *Step) hasPlaced(at workload.Place, atLeast volumes.DataCopy) bool {
	return slices.ContainsFunc(s.copiesOf(s.dataWhere(isPlaced)), func(c volumes.DataCopy) bool { return s.place(c.Data).Is(at) && !atLeast.IsBetterThan(c) })
}

// hasPlacedAbove reports whether a place has come with the copy of a directory above it.
func (s *Step) hasPlacedAbove(at workload.Place) bool {
	isLeftOut := slices.ContainsFunc(s.downloads, func(dl *download) bool {
		return slices.ContainsFunc(dl.request.Except, func(d workload.Data) bool { return s.place(d).Overlaps(at) })
	})
	return !isLeftOut && slices.ContainsFunc(s.places(s.dataWhere(isPlaced)...), func(above workload.Place) bool { return above.Contains(at) && !above.Is(at) })
}

// fillsPlace reports whether the restore of a backup on a node supplies all files of a place.
func (e *execution) fillsPlace(b *volumes.Backup, nodeID string, at workload.Place) bool {
	return slices.ContainsFunc(b.Parts, func(p volumes.Part) bool {
		own := e.model().PlaceOf(b.Service, nodeID, p.Data)
		return own.Contains(at) && (p.HasFiles() || at.Contains(own))
	})
}
