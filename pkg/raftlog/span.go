package raftlog

import (
	"cmp"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// spot is the position of a record: the number of its segment, and its first
// byte there.
type spot struct {
	segment int
	offset  int64
}

func (a spot) before(b spot) bool {
	return cmp.Or(cmp.Compare(a.segment, b.segment), cmp.Compare(a.offset, b.offset)) < 0
}

// span describes which entries a log has. It needs space only for the terms and
// the replaced entries, of which there are few.
type span struct {
	first uint64 // index of the first entry
	count uint64
	terms []termRun // ascending
	cuts  []cut     // in log order
}

// termRun is the first index of a term.
type termRun struct{ from, term uint64 }

// cut records that the entries before the spot with this index or a higher one were replaced.
type cut struct {
	at          spot
	index, last uint64 // first and last index that it replaces
}

func newSpan() span { return span{first: 1} }

// last returns the index of the last entry, first-1 if there is none.
func (s *span) last() uint64 { return s.first + s.count - 1 }

func (s *span) term(index uint64) (uint64, bool) {
	if s.count == 0 || index < s.first || index > s.last() {
		return 0, false
	}
	i, found := slices.BinarySearchFunc(s.terms, index, func(r termRun, index uint64) int { return cmp.Compare(r.from, index) })
	if !found {
		i--
	}
	return s.terms[i].term, true
}

// checkNext returns an error if e cannot be the next entry. Its term may be lower than the term of the
// entry it replaces, which was never committed (figure 8 of the raft paper), but not lower than the
// previous entry's term.
func (s *span) checkNext(e raftpb.Entry) *DamageError {
	if e.Index == 0 || e.Term == 0 {
		return &DamageError{Breaks: Entries, What: fmt.Sprintf("entry has index %d and term %d", e.Index, e.Term)}
	}
	if s.count == 0 {
		s.first = e.Index
		return nil
	}
	if e.Index > s.last()+1 {
		return &DamageError{Breaks: Entries, What: fmt.Sprintf("entry %d does not follow entries %d to %d", e.Index, s.first, s.last())}
	}
	if before, _ := s.term(e.Index - 1); e.Term < before {
		return &DamageError{Breaks: Entries, What: fmt.Sprintf("entry %d has term %d after term %d", e.Index, e.Term, before)}
	}
	return nil
}

// add appends an entry that passed checkNext.
func (s *span) add(e raftpb.Entry) {
	if n := len(s.terms); n == 0 || s.terms[n-1].term != e.Term {
		s.terms = append(s.terms, termRun{from: e.Index, term: e.Term})
	}
	s.count++
}

// truncate drops the entries from index on, which are before the spot.
func (s *span) truncate(index uint64, at spot) {
	s.cuts = append(s.cuts, cut{at: at, index: index, last: s.last()})
	s.count = index - s.first
	for n := len(s.terms); n > 0 && s.terms[n-1].from >= index; n-- {
		s.terms = s.terms[:n-1]
	}
}

// replacedAfter reports whether an entry after index was replaced.
func (s *span) replacedAfter(index uint64) bool {
	return slices.ContainsFunc(s.cuts, func(c cut) bool { return c.last > index })
}

// survivors reports which entries were not replaced. Query it in log order.
type survivors struct {
	cuts   []cut
	lowest []uint64 // lowest index of the cuts from here on
}

func (s *span) survivors() *survivors {
	alive := &survivors{cuts: s.cuts, lowest: make([]uint64, len(s.cuts))}
	for i := len(s.cuts) - 1; i >= 0; i-- {
		alive.lowest[i] = s.cuts[i].index
		if i+1 < len(s.cuts) {
			alive.lowest[i] = min(alive.lowest[i], alive.lowest[i+1])
		}
	}
	return alive
}

// has reports whether the entry at the spot was not replaced later.
func (s *survivors) has(at spot, index uint64) bool {
	for len(s.cuts) > 0 && !at.before(s.cuts[0].at) {
		s.cuts = s.cuts[1:]
		s.lowest = s.lowest[1:]
	}
	return len(s.cuts) == 0 || index < s.lowest[0]
}
