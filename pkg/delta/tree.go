package delta

import (
	"cmp"
	"fmt"
	"slices"
)

// tree holds the deltas that follow from a snapshot. It branches where a leader
// replaced entries, and where a recovery began another history.
type tree struct {
	base   []Point // see Base.Tail
	links  []*link // the first is the root
	ends   map[Point]*link
	reach  uint64 // the highest index
	reader linkReader
	used   int64 // bytes of the scratch file

	identified bool // see Base.Identified
}

func newTree(base Base, reader linkReader) *tree {
	last := base.Tail[len(base.Tail)-1]
	root := &link{name: Name{Leadership: last.Term}, from: base.Tail[0].Index, last: last, time: base.Time}
	return &tree{base: base.Tail, links: []*link{root}, ends: map[Point]*link{}, reach: last.Index, reader: reader, identified: base.Identified}
}

// add links the part of a delta up to the point to, if it follows from the tree.
// Deltas must come in the order of their first indexes.
func (t *tree) add(d opened, to PointInTime) error {
	l := &link{name: d.name, header: d.header, last: d.header.Last, time: d.name.Until, offset: t.used, size: len(d.packed)}
	if _, err := t.reader.scratch.WriteAt(d.packed, l.offset); err != nil {
		return fmt.Errorf("cache decrypted deltas: %w", err)
	}
	if err := t.trim(l, to); err != nil {
		return err
	}
	if err := t.findParent(l); err != nil || l.parent == nil || l.from > l.last.Index {
		return err
	}
	t.links, t.ends[l.last] = append(t.links, l), l
	t.reach = max(t.reach, l.last.Index)
	t.used = t.used + int64(l.size)
	return nil
}

// trim ends l before its first entry after the point to.
func (t *tree) trim(l *link, to PointInTime) error {
	if to.holdsAll(l.name) {
		return nil
	}
	entries, err := t.reader.read(l)
	n := slices.IndexFunc(entries, func(e Entry) bool { return to.Precedes(e.Index, e.Time) })
	switch {
	case n == 0:
		l.last = l.header.Prev
	case n > 0:
		l.last, l.time = PointOf(entries[n-1]), entries[n-1].Time
	}
	return err
}

// findParent looks for a link that shares an entry with l. Two logs that share
// an entry share all before it.
func (t *tree) findParent(l *link) error {
	if p := t.ends[l.header.Prev]; p != nil {
		l.parent = p
		l.from = l.name.First
		return nil
	}
	for _, p := range slices.Backward(t.links) {
		index := max(l.header.Prev.Index, p.from)
		if index < l.name.First && l.header.Prev.Digest == (Digest{}) && index < p.last.Index {
			index++
		}
		if index > min(p.last.Index, l.last.Index) {
			continue
		}
		own, err := t.point(l, index)
		if err == nil && own.Term == 0 && t.identified {
			// The writer had only a raft snapshot of the entry. An entry with the term of the next one is
			// the right one, because a leader writes only one entry for each index.
			own, err = t.point(l, index+1)
			own = Point{Index: index, Term: own.Term}
		}
		if err != nil {
			return err
		}
		if shared, err := t.holds(p, own); err != nil || shared {
			l.parent = p
			l.from = index + 1
			return err
		}
	}
	return nil
}

// point identifies an entry of l, or the one before its first.
func (t *tree) point(l *link, index uint64) (Point, error) {
	switch {
	case l == t.links[0]:
		return t.base[index-l.from], nil
	case index == l.header.Prev.Index:
		return l.header.Prev, nil
	case index == l.last.Index:
		return l.last, nil
	}
	entries, err := t.reader.read(l)
	if err != nil {
		return Point{}, err
	}
	return PointOf(entries[index-l.name.First]), nil
}

// holds reports whether the log that ends with l contains the entry p, whose index is in that log. For
// an entry in a raft snapshot, only the term is known.
func (t *tree) holds(l *link, p Point) (bool, error) {
	for p.Index < l.from {
		l = l.parent
	}
	own, err := t.point(l, p.Index)
	termDecides := own.Digest == Digest{} || (p.Digest == Digest{} && t.identified)
	return own == p || (termDecides && own.Term == p.Term), err
}

// tip returns the end of the authoritative log: the log of the latest leadership, and any deltas that
// continue it.
func (t *tree) tip() (*link, error) {
	ranked := slices.SortedStableFunc(slices.Values(t.links), func(a, b *link) int {
		return cmp.Or(cmp.Compare(b.name.Leadership, a.name.Leadership), cmp.Compare(b.last.Index, a.last.Index))
	})
	best := ranked[0]
	for _, l := range ranked {
		if l.last.Index <= best.last.Index {
			continue
		}
		continues, err := t.holds(l, best.last)
		if err != nil {
			return nil, err
		}
		if continues {
			best = l
		}
	}
	return best, nil
}

// hasRival reports whether a delta that predates timelines is off the path to tip, and cannot be a
// tail that a later leader replaced.
func (t *tree) hasRival(tip *link) bool {
	for _, l := range t.links[1:] {
		if l.header.Committed.Index != 0 || (!l.name.Merged && l.name.Leadership < tip.name.Leadership && !l.time.After(tip.time.Add(maxSkew))) {
			continue
		}
		if l.last.Index > tip.last.Index {
			return true
		}
		if shared, err := t.holds(tip, l.last); err == nil && !shared {
			return true
		}
	}
	return false
}

// path returns the deltas from the snapshot to l.
func (l *link) path() []*link {
	var links []*link
	for ; l.parent != nil; l = l.parent {
		links = append(links, l)
	}
	slices.Reverse(links)
	return links
}
