package pitr

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// isManager reports whether a node has a vote, and is meant to keep it.
func isManager(state *raftlog.State, nodeID string) bool {
	if node, err := state.Node(nodeID); err == nil && node != nil && node.Spec.DesiredRole != api.NodeRoleManager {
		return false
	}
	return slices.ContainsFunc(state.Members, func(m raftlog.Member) bool { return m.NodeID == nodeID })
}

// preferManager replaces o if its manager was demoted before the point in time, because a recovery
// cannot use that node's certificate. Any other manager's snapshot is suitable if its deltas lead to
// the same entry.
func (r *Reader) preferManager(ctx context.Context, o *Opened) (*Opened, error) {
	state, err := o.stateAtPoint()
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	if isManager(state, o.Manifest.Contents.NodeID) {
		return o, nil
	}
	end := delta.PointInTime{Index: state.Index}
	bases, err := r.basesBefore(ctx, o.Manifest, end)
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	for _, base := range bases {
		if !isManager(state, base.Contents.NodeID) {
			continue
		}
		other, err := r.follow(ctx, base, end)
		if err != nil {
			o.Notes = append(o.Notes, fmt.Sprintf("the snapshot of another manager cannot be read: %v", err))
			continue
		}
		if other.chain.Last == o.chain.Last {
			other.Break = o.Break
			other.Notes = append(o.Notes, fmt.Sprintf("%s is used, because the manager of %s was demoted", base.Name, o.Manifest.Name))
			o.Close()
			return other, nil
		}
		other.Close()
	}
	return o, nil
}

// demotedNote explains how to recover if the snapshot's node is not a manager at index.
func (o *Opened) demotedNote(index uint64) string {
	own := o.Manifest.Contents
	note := fmt.Sprintf("the node that took %s is not a manager at index %d. To recover, name another manager's snapshot, with --at %[2]d", o.Manifest.Name, index)
	if index <= own.Index {
		return note
	}
	kept := sort.Search(int(index-own.Index), func(i int) bool {
		state, err := cmp.Or(o.Log, o.own).State(raftlog.StateOptions{Through: own.Index + uint64(i) + 1})
		return err != nil || !isManager(state, own.NodeID)
	})
	return fmt.Sprintf("%s; or go back to before its demotion, with --at %d", note, own.Index+uint64(kept))
}
