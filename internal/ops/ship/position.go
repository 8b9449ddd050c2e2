package ship

import "github.com/swarmdr/swarmdr/internal/cluster/rpc"

type position = rpc.ShippingPosition

// reaches reports whether p is at or beyond a position. It compares as raft does: the later leadership wins, then
// the longer log.
func reaches(p *position, leadership, index uint64) bool {
	return p.Leadership > leadership || (p.Leadership == leadership && p.Last.Index >= index)
}

// positionAt returns the position of a store that has this log up to index, with
// nothing to merge.
func (t *tail) positionAt(index uint64) *position {
	p := &position{Leadership: t.leadership(), Merged: index}
	p.Last, _ = t.point(index)
	p.Committed, _ = t.point(max(min(index, t.commit()), t.FirstIndex()-1))
	return p
}

// chainStart returns the start of a new chain of deltas, which overlaps any snapshot taken from now
// on. If possible, it leaves at least one entry to ship, because the next shipper finds its position
// from a delta.
func (t *tail) chainStart() *position {
	if _, ok := t.point(t.commit() - 1); ok {
		return t.positionAt(t.commit() - 1)
	}
	return t.positionAt(max(t.commit(), t.FirstIndex()-1))
}

// resume returns the position from which this log continues p, or nil if it does not.
//
// After a change of leader, the uncommitted tail is shipped again even if it is unchanged: the store
// may contain another tail from a leader in between (figure 8 of the raft paper).
func (t *tail) resume(p position) *position {
	if p.Leadership != t.leadership() {
		p.Last, p.Leadership, p.Merged = p.Committed, t.leadership(), min(p.Merged, p.Committed.Index)
	}
	if !t.continues(p.Last) {
		return nil
	}
	// A merged delta needs the preceding entry, and the times of its own entries.
	p.Merged = min(max(p.Merged, t.FirstIndex(), t.initial), p.Last.Index)
	return &p
}

// adopt is like resume, for the position of a peer whose log may be ahead. A position beyond this log
// cannot be checked, so it is accepted only if both logs are known to share a history.
func (t *tail) adopt(p position, sameHistory bool) *position {
	switch {
	case p.Leadership > t.leadership():
		return nil
	case sameHistory && p.Leadership == t.leadership() && p.Last.Index > t.last():
		own := t.positionAt(t.last())
		p.Last = own.Last
		p.Committed = own.Committed
	}
	return t.resume(p)
}
