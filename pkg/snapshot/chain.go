package snapshot

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"
)

// Break is a gap or fork in the history: a place where the snapshots of one cluster do not follow from
// each other.
type Break struct {
	Kind  BreakKind `json:"kind"`
	Names []Name    `json:"names"` // the earlier one first
	Words string    `json:"words"`
	// Until is when an ongoing break was last seen. For other breaks, the time of the later snapshot
	// applies.
	Until time.Time `json:"until,omitzero"`
	// Accepted is the marker with which somebody accepted this break, see Accept.
	Accepted *Marker `json:"accepted,omitempty"`
}

// BreakKind is the kind of a break.
type BreakKind string

// Backwards is a log that lost entries, or a manager that lags behind the others: it was rolled back,
// restored or cut off. Fork is two histories under one cluster ID. Gap is an unusually long time
// without snapshots, LogGap a period that the shipped log lacks.
const (
	Backwards BreakKind = "backwards"
	Fork      BreakKind = "fork"
	Gap       BreakKind = "gap"
	LogGap    BreakKind = "log-gap"
)

// maxLag is how far one manager may be behind another, clock differences
// included.
const maxLag = 10 * time.Minute

// Chain finds breaks between the snapshots of each cluster, in chronological order. Pass all manifests
// of a cluster that retention has kept.
//
// It relies on raft's guarantees within one history: a term and an index identify one entry, entries
// committed in a term are in the logs of all later terms, and no log loses committed entries. A
// restore violates these rules on purpose, so each timeline is checked separately. The start of a
// timeline is a break unless a recovery began it. After a break within a timeline, Chain follows the
// new history.
func Chain(manifests []*Manifest) []Break {
	clusters := map[string][]*Manifest{}
	for _, m := range manifests {
		clusters[m.Name.Cluster()] = append(clusters[m.Name.Cluster()], m)
	}
	var breaks []Break
	for _, id := range slices.Sorted(maps.Keys(clusters)) {
		cluster := clusters[id]
		slices.SortFunc(cluster, func(a, b *Manifest) int {
			return cmp.Or(a.Name.Time().Compare(b.Name.Time()), cmp.Compare(a.Name, b.Name))
		})
		var order []string
		timelines := map[string][]*Manifest{}
		for _, m := range cluster {
			if timelines[m.TimelineID()] == nil {
				order = append(order, m.TimelineID())
			}
			timelines[m.TimelineID()] = append(timelines[m.TimelineID()], m)
		}
		for _, id := range order {
			own := timelines[id]
			if t := own[0].Timeline; t != nil && t.Recovery != t.ID && timelines[t.Parent] != nil {
				breaks = append(breaks, *forkWithoutRecovery(timelines[t.Parent], own[0]))
			}
			breaks = slices.Concat(breaks, findBreaks(own), findGaps(own))
		}
	}
	return append([]Break{}, breaks...)
}

// forkWithoutRecovery describes the first snapshot of a timeline that no recovery began.
func forkWithoutRecovery(parent []*Manifest, m *Manifest) *Break {
	before := parent[0]
	sameNode := (*Manifest)(nil)
	for _, other := range parent {
		if other.Name.Time().After(m.Name.Time()) {
			break
		}
		before = other
		if other.Name.Node() == m.Name.Node() {
			sameNode = other
		}
	}
	t := m.Timeline
	b := findRollback(sameNode, m)
	if b == nil {
		b = newBreak(Fork, before, m, "the log does not continue the stored one after index %d", t.ForkIndex)
	}
	b.Words += fmt.Sprintf("; timeline %s forked from %s without a recovery", t.ID, t.Parent)
	if before.Name.Time().After(m.Name.Time()) { // the parent's older snapshots have expired
		slices.Reverse(b.Names)
		b.Until = m.Name.Time()
	}
	return b
}

func findBreaks(cluster []*Manifest) []Break {
	var breaks []Break
	previous := map[string]*Manifest{}
	h := newHistory()
	for _, m := range cluster {
		b := findRollback(previous[m.Name.Node()], m)
		if b == nil {
			b = h.findFork(m)
		}
		if b == nil {
			b = h.findLag(m)
		}
		if b != nil {
			breaks, h = append(breaks, *b), newHistory()
		}
		h.add(m)
		previous[m.Name.Node()] = m
	}
	return breaks
}

// comparePosition determines which of two logs is more up to date, as raft does.
func comparePosition(a, b *Manifest) int {
	return cmp.Or(cmp.Compare(a.Contents.Term, b.Contents.Term), cmp.Compare(a.Contents.Index, b.Contents.Index))
}

// findRollback compares two snapshots of one manager. A later leader may replace
// the last entries of a log, but never committed ones.
func findRollback(before, m *Manifest) *Break {
	if before == nil || (comparePosition(m, before) >= 0 && m.Contents.Index >= before.Contents.Commit) {
		return nil
	}
	return newBreak(Backwards, before, m, "the log of this manager lost entries: %s before, %s now", describeEnd(before), describeEnd(m))
}

// history describes the cluster's log according to the snapshots seen so far.
type history struct {
	head    *Manifest
	entries map[uint64]*Manifest // by index
	commits map[uint64]*Manifest // by term: the manifest with the highest commit index
}

func newHistory() *history {
	return &history{entries: map[uint64]*Manifest{}, commits: map[uint64]*Manifest{}}
}

func (h *history) add(m *Manifest) {
	if h.head == nil || comparePosition(m, h.head) > 0 {
		h.head = m
	}
	h.entries[m.Contents.Index] = m
	term := m.Contents.Term
	if c := h.commits[term]; c == nil || m.Contents.Commit > c.Contents.Commit {
		h.commits[term] = m
	}
}

func (h *history) findFork(m *Manifest) *Break {
	c := m.Contents
	if e := h.entries[c.Index]; e != nil {
		if e.Contents.Term != c.Term && e.Name.Node() != m.Name.Node() && !e.Unmarked && !m.Unmarked {
			return newBreak(Fork, e, m, "entry %d has term %d in one snapshot and term %d in the other: either one was never committed, or there are two swarms",
				c.Index, e.Contents.Term, c.Term)
		}
		if e.Contents.Term == c.Term && e.Tool == m.Tool && (e.Contents.Voters != c.Voters || !maps.Equal(e.Contents.Objects, c.Objects)) {
			return newBreak(Fork, e, m, "both end at %s but contain different objects", describeEnd(m))
		}
	}
	for _, term := range slices.Sorted(maps.Keys(h.commits)) {
		e := h.commits[term]
		if term < c.Term && c.Index <= e.Contents.Commit {
			return newBreak(Fork, e, m, "entry %d was committed in term %d, but an entry of a later term precedes it: %s",
				e.Contents.Commit, term, describeEnd(m))
		}
	}
	return nil
}

func (h *history) findLag(m *Manifest) *Break {
	if h.head == nil || comparePosition(m, h.head) >= 0 {
		return nil
	}
	behind := m.Name.Time().Sub(h.head.Name.Time())
	if behind <= maxLag {
		return nil
	}
	return newBreak(Backwards, h.head, m, "this manager is at %s, but another manager was at %s %s earlier",
		describeEnd(m), describeEnd(h.head), behind.Round(time.Second))
}

func describeEnd(m *Manifest) string {
	return fmt.Sprintf("index %d, term %d", m.Contents.Index, m.Contents.Term)
}

func newBreak(kind BreakKind, before, m *Manifest, format string, args ...any) *Break {
	return &Break{Kind: kind, Names: []Name{before.Name, m.Name}, Words: fmt.Sprintf(format, args...)}
}

// AcceptBreaks protects the snapshot as Protect does, and accepts all breaks of its cluster between
// the snapshots taken so far. reason explains their cause. It returns the same errors as Protect.
func AcceptBreaks(ctx context.Context, s Store, name Name, reason, by string) error {
	return protect(ctx, s, Marker{Name: name, Reason: reason, By: by, AcceptsBreaks: true})
}

// Accept sets Accepted in each break that one of the keep markers accepts.
// Protections returns those markers.
func Accept(breaks []Break, kept []Marker) {
	for i := range breaks {
		if n := slices.IndexFunc(kept, func(m Marker) bool { return m.accepts(&breaks[i]) }); n >= 0 {
			breaks[i].Accepted = new(kept[n])
		}
	}
}

func (m Marker) accepts(b *Break) bool {
	last := b.Names[len(b.Names)-1]
	return m.AcceptsBreaks && m.Name.Cluster() == last.Cluster() && !cmp.Or(b.Until, last.Time()).After(m.At)
}

// Grave is true if the break is not a Gap and nobody has accepted it: acknowledged
// writes may be lost, or there are two swarms.
func (b Break) Grave() bool { return b.Kind != Gap && b.Accepted == nil }

const (
	// gapFactor is the multiple of the median interval above which an interval is a gap.
	gapFactor = 3
	// The median is computed from at most gapHistory and at least minGapHistory intervals.
	gapHistory, minGapHistory = 10, 3
)

// findGaps finds intervals between snapshots of one manager that are much longer than the median of
// the preceding intervals. Retention only makes older intervals longer, so it causes no gaps.
func findGaps(cluster []*Manifest) []Break {
	var breaks []Break
	previous := map[string]*Manifest{}
	intervals := map[string][]time.Duration{}
	for _, m := range cluster {
		node := m.Name.Node()
		before := previous[node]
		previous[node] = m
		if before == nil {
			continue
		}
		interval := m.Name.Time().Sub(before.Name.Time())
		if typical, ok := median(intervals[node]); ok && interval > gapFactor*typical {
			breaks = append(breaks, *newBreak(Gap, before, m, "no snapshot for %s, although the usual interval is %s",
				interval.Round(time.Second), typical.Round(time.Second)))
		}
		intervals[node] = append(intervals[node], interval)
	}
	return breaks
}

// median returns the median of the last intervals.
func median(intervals []time.Duration) (typical time.Duration, ok bool) {
	last := intervals[max(0, len(intervals)-gapHistory):]
	if len(last) < minGapHistory {
		return 0, false
	}
	sorted := slices.Sorted(slices.Values(last))
	return sorted[len(sorted)/2], true
}
