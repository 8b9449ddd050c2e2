package delta

import (
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// FindPoint is like snapshot.Find, for a store that may have several timelines. For snapshot.Latest it
// returns the latest snapshot of the timeline that [History.Choose] finds for o.Timeline and at. A
// snapshot that ref names must belong to o.Timeline, if that is set. Errors come from snapshot.Find,
// ReadHistory and Choose.
func FindPoint(ctx context.Context, s snapshot.Store, ref string, at PointInTime, o snapshot.FindOptions) (snapshot.Found, error) {
	wanted := o.Timeline
	o.Timeline = ""
	found, err := snapshot.Find(ctx, s, ref, o)
	if err != nil || (ref != snapshot.Latest && wanted == "") {
		return found, err
	}
	if ref != snapshot.Latest {
		m, _, err := snapshot.Load(ctx, s, found.Name, o.Trusted)
		if err == nil && m.TimelineID() != wanted {
			err = fmt.Errorf("%q: %w for the snapshot %s, which belongs to timeline %s", wanted, ErrNoTimeline, m.Name, m.TimelineID())
		}
		return found, err
	}
	o.Cluster = found.Name.Cluster()
	// The newest snapshots are not enough: an old manager that returns has the node ID of the recovered one.
	options := HistoryOptions{Trusted: o.Trusted, Now: o.Now, Period: RivalPeriod}
	if wanted != "" || !at.IsZero() {
		options.Period = AllTime
	}
	h, err := ReadHistory(ctx, s, o.Cluster, options)
	if err != nil {
		return found, err
	}
	t, err := h.Choose(wanted, at)
	if err != nil || t == nil {
		return found, err
	}
	o.Timeline = t.ID
	if found, err = snapshot.Find(ctx, s, ref, o); err == nil && wanted == "" {
		found.Notes = append(found.Notes, h.Explain(t, at)...)
	}
	return found, err
}

// Explain returns the warnings about a timeline that Choose has returned without an ID.
func (h *History) Explain(chosen *Timeline, at PointInTime) (notes []string) {
	live := h.Unended()
	if !at.IsZero() {
		if at.Time.After(chosen.Until) && !slices.Contains(live, chosen) {
			notes = append(notes, fmt.Sprintf("that time is after the last stored write of timeline %s", chosen))
		}
		for _, t := range h.begunBy(at.Time).Unended() {
			switch {
			case at.Time.IsZero(), t == chosen:
			case h.isCopy(chosen, t) && !chosen.isAcceptedOver(t):
				notes = append(notes, fmt.Sprintf("timeline %s is used, but may be a copy that ran beside timeline %s", chosen.ID, t))
			default:
				notes = append(notes, fmt.Sprintf("timeline %s is used, and not timeline %s", chosen.ID, t))
			}
		}
		return notes
	}
	for _, t := range h.Timelines {
		isLive := slices.Contains(live, t)
		switch {
		case t == chosen:
		case chosen.isAcceptedOver(t) && (isLive || t.Until.After(chosen.Until)):
			notes = append(notes, fmt.Sprintf("timeline %s is used, because it was accepted at %s. The other is timeline %s", chosen.ID, units.Timestamp(chosen.accepted), t))
		case isLive:
			notes = append(notes, fmt.Sprintf("timeline %s is used, because it began earlier and was written later than timeline %s", chosen.ID, t))
		}
	}
	if parent := h.Get(chosen.Parent); parent != nil && chosen.Cause == "" && !slices.Contains(live, parent) && chosen.Until.Sub(chosen.Started) < RivalPeriod {
		notes = append(notes, fmt.Sprintf("the log went backwards without a recovery: timeline %s lacks the last entries of timeline %s", chosen.ID, parent))
	}
	return notes
}
