package volume

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// RejoinAction is what happens to a leftover before its host rejoins the swarm.
type RejoinAction int

const (
	// KeepOnlyCopy means that the swarm is not known to have the data elsewhere.
	KeepOnlyCopy RejoinAction = iota
	// KeepShared means that the data is not on this host's disk.
	KeepShared
	// KeepStale means that the data is stale, but that renaming it would affect other data.
	KeepStale
	// RenameStale means that the data is renamed, so that no task starts on it.
	RenameStale
)

// OnRejoin decides about an element of Data.
func (all Leftovers) OnRejoin(l node.Leftover) RejoinAction {
	mustStay := func(inner node.Leftover) bool {
		isMovable := inner.IsMovable && isStaleLeftover(inner)
		return volumes.IsWithin(inner.Path, l.Path) && !isMovable
	}
	switch {
	case l.IsShared:
		return KeepShared
	case !isStaleLeftover(l):
		return KeepOnlyCopy
	case !l.IsMovable, slices.ContainsFunc(all.Data, mustStay):
		return KeepStale
	}
	return RenameStale
}

// HasStale reports whether the swarm has any of this disk's data on another host now.
func (all Leftovers) HasStale() bool { return slices.ContainsFunc(all.Data, isStaleLeftover) }

func isStaleLeftover(l node.Leftover) bool { return !l.IsShared && l.CurrentOn != "" }
