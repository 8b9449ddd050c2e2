package ship

import "github.com/swarmdr/swarmdr/pkg/delta"

// Position says how far a store has the log.
type Position struct {
	// Last is the last entry, as the leader of the term Leadership wrote it.
	Last       delta.Point `json:"last"`
	Leadership uint64      `json:"leadership"`
	// Committed is the last of them that was known to be committed.
	Committed delta.Point `json:"committed"`
	// Merged is the index after which the next merged delta begins. Small deltas
	// hold about Unmerged bytes of entries after it.
	Merged   uint64 `json:"merged"`
	Unmerged int    `json:"unmerged"`
}

// reaches compares as raft does: the later leadership counts, then the longer log.
func (p *Position) reaches(leadership, index uint64) bool {
	return p.Leadership > leadership || p.Leadership == leadership && p.Last.Index >= index
}

// positionAt returns the position of a store that has this log up to index, with
// nothing to merge.
func (t *tail) positionAt(index uint64) *Position {
	p := &Position{Leadership: t.leadership(), Merged: index}
	p.Last, _ = t.point(index)
	p.Committed, _ = t.point(max(min(index, t.commit()), t.FirstIndex()-1))
	return p
}

// chainStart returns where deltas begin that a snapshot made from now on overlaps. It
// leaves at least one entry to ship if it can: the next shipper finds its place by a delta.
func (t *tail) chainStart() *Position {
	if _, ok := t.point(t.commit() - 1); ok {
		return t.positionAt(t.commit() - 1)
	}
	return t.positionAt(max(t.commit(), t.FirstIndex()-1))
}

// resume returns the position from which this log continues p, nil if it does not.
//
// A new leadership ships the uncommitted tail again even if it kept it: the store may
// hold another tail from a leader in between (figure 8 of the raft paper).
func (t *tail) resume(p Position) *Position {
	if p.Leadership != t.leadership() {
		p.Last, p.Leadership, p.Merged = p.Committed, t.leadership(), min(p.Merged, p.Committed.Index)
	}
	if !t.continues(p.Last) {
		return nil
	}
	// A merge needs the entry before it, and the times of its own.
	p.Merged = min(max(p.Merged, t.FirstIndex(), t.initial), p.Last.Index)
	return &p
}

// adopt is resume for the position of a peer, whose log may be ahead. That cannot be
// checked against this log, so it counts only if both are known to be one history.
func (t *tail) adopt(p Position, sameHistory bool) *Position {
	switch {
	case p.Leadership > t.leadership():
		return nil
	case sameHistory && p.Leadership == t.leadership() && p.Last.Index > t.last():
		own := t.positionAt(t.last())
		p.Last, p.Committed = own.Last, own.Committed
	}
	return t.resume(p)
}
