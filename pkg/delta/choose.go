package delta

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var (
	// ErrSeveralTimelines is returned if a point in time, or the latest, can mean several
	// timelines. The message lists them.
	ErrSeveralTimelines = errors.New("several timelines match")
	// ErrNoTimeline is returned for a timeline that the store lacks, or that had not begun yet.
	ErrNoTimeline = errors.New("no such timeline")
)

// String describes the timeline in a line.
func (t *Timeline) String() string {
	end := fmt.Sprintf("last write at %s, index %d", units.Timestamp(t.Until), t.Last)
	if host := t.Newest().Hostname; host != "" {
		end += ", backed up on " + host
	}
	if t.ID == snapshot.InitialTimeline {
		return t.ID + " (" + end + ")"
	}
	return fmt.Sprintf("%s (left %s after index %d at %s, cause %s; %s)",
		t.ID, cmp.Or(t.Parent, "its parent"), t.ForkIndex, units.Timestamp(t.Started), cmp.Or(t.Cause, "unknown"), end)
}

// Get returns nil if the history has no timeline with that ID.
func (h *History) Get(id string) *Timeline {
	if i := slices.IndexFunc(h.Timelines, func(t *Timeline) bool { return t.ID == id }); i >= 0 {
		return h.Timelines[i]
	}
	return nil
}

func (h *History) filter(keep func(*Timeline) bool) []*Timeline {
	return slices.DeleteFunc(slices.Clone(h.Timelines), func(t *Timeline) bool { return !keep(t) })
}

// Choose returns the timeline that contains a point in time. If id is set, it returns that timeline,
// or its ancestor for an index before the fork. Otherwise a time selects the timeline that was live
// then. It returns nil for an empty history. Errors are ErrSeveralTimelines and ErrNoTimeline.
func (h *History) Choose(id string, at PointInTime) (*Timeline, error) {
	var matches []*Timeline
	switch {
	case id != "":
		return h.named(id, at)
	case at.Index != 0:
		matches = h.filter(func(t *Timeline) bool { return t.ForkIndex < at.Index && at.Index <= t.Last })
	case !at.Time.IsZero():
		matches = h.liveAt(at.Time)
	}
	switch len(matches) {
	case 0:
		latest, err := h.Latest()
		return h.ancestorWith(latest, at), err
	case 1:
		return matches[0], nil
	}
	return nil, several(at.String(), matches)
}

func (h *History) named(id string, at PointInTime) (*Timeline, error) {
	t := h.Get(id)
	switch {
	case t == nil:
		return nil, fmt.Errorf("%q: %w; the store has %s", id, ErrNoTimeline, cmp.Or(describe(h.Timelines), "none"))
	case !at.Time.IsZero() && at.Time.Before(t.Started) && !h.hasUnstoredPast(t, at.Time):
		return nil, fmt.Errorf("%w at %s: it began later: %s", ErrNoTimeline, at, t)
	}
	return h.ancestorWith(t, at), nil
}

// ancestorWith follows the parents of t as long as they also contain the index.
func (h *History) ancestorWith(t *Timeline, at PointInTime) *Timeline {
	for range h.Timelines { // forged manifests could form a cycle
		if t == nil || at.Index == 0 || at.Index > t.ForkIndex {
			break
		}
		if parent := h.Get(t.Parent); parent != nil && at.Index <= parent.Last {
			t = parent
		}
	}
	return t
}

// liveAt returns no timeline for a time after the last write of all timelines.
func (h *History) liveAt(at time.Time) []*Timeline {
	live := h.filter(func(t *Timeline) bool { return !at.Before(t.Started) && !at.After(t.Until) })
	next := h.filter(func(t *Timeline) bool { return at.Before(t.Started) })
	before := h.begunBy(at)
	if len(live) == 1 { // old hosts may have returned, while the swarm that replaced them was idle or down
		for _, t := range before.Unended() {
			if t.Started.After(live[0].Started) && h.replaces(t, live[0]) {
				live = append(live, t)
			}
		}
	}
	if len(live) > 0 || len(next) == 0 {
		return live
	}
	// The swarm was idle or down. The last write does not identify it, because a copy may have run beside it.
	live = before.Unended()
	if parent := h.Get(next[0].Parent); len(live) == 0 || (h.hasUnstoredPast(next[0], at) && (parent == nil || slices.Contains(live, parent))) {
		return next[:1]
	}
	if latest, err := before.Latest(); err == nil {
		return []*Timeline{latest}
	}
	return live
}

// begunBy returns the history without the timelines that began after a time.
func (h *History) begunBy(at time.Time) *History {
	return &History{Timelines: h.filter(func(t *Timeline) bool { return !at.Before(t.Started) })}
}

// hasUnstoredPast reports whether a time before the start of t can be found only in t's snapshots,
// because t inherited entries that its parent never stored.
func (h *History) hasUnstoredPast(t *Timeline, at time.Time) bool {
	parent := h.Get(t.Parent)
	if parent == nil {
		return true
	}
	deposed := slices.ContainsFunc(parent.deltas, func(d Stored) bool { return d.Last > parent.Last }) // t may have that tail
	return t.ForkIndex > parent.Last && at.After(parent.Until) && !deposed
}

func several(what string, all []*Timeline) error {
	return fmt.Errorf("%w %s: %s", ErrSeveralTimelines, what, describe(all))
}

func describe(all []*Timeline) string {
	var lines []string
	for _, t := range all {
		lines = append(lines, t.String())
	}
	return strings.Join(lines, " and ")
}
