package delta

import (
	"context"
	"fmt"
	"slices"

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
	h, err := readHistoryFor(ctx, s, o, wanted != "" || !at.IsZero())
	if err != nil {
		return found, err
	}
	t, err := h.Choose(wanted, at)
	if err != nil || t == nil {
		return found, err
	}
	o.Timeline = t.ID
	if found, err = snapshot.Find(ctx, s, ref, o); err == nil && wanted == "" {
		found.Notes = append(found.Notes, h.notes(t, at)...)
	}
	return found, err
}

// readHistoryFor reads no more manifests than the choice needs. The initial timeline is the latest
// if it has the newest snapshot of every manager.
func readHistoryFor(ctx context.Context, s snapshot.Store, o snapshot.FindOptions, past bool) (*History, error) {
	options := HistoryOptions{Trusted: o.Trusted, Now: o.Now, Period: AllTime}
	if past {
		return ReadHistory(ctx, s, o.Cluster, options)
	}
	options.Period, options.Cache = 0, map[snapshot.Name]*snapshot.Manifest{}
	h, err := ReadHistory(ctx, s, o.Cluster, options)
	if err != nil || len(h.Timelines) == 0 || (len(h.Timelines) == 1 && h.Timelines[0].ID == snapshot.InitialTimeline) {
		return h, err
	}
	options.Period = RivalPeriod
	return ReadHistory(ctx, s, o.Cluster, options)
}

// notes explains an automatic choice of timeline.
func (h *History) notes(chosen *Timeline, at PointInTime) (notes []string) {
	live := h.Unended()
	if !at.IsZero() {
		if at.Time.After(chosen.Until) && !slices.Contains(live, chosen) {
			notes = append(notes, fmt.Sprintf("that time is after the last stored write of timeline %s", chosen))
		}
		for _, t := range h.begunBy(at.Time).Unended() {
			if !at.Time.IsZero() && t != chosen && h.isCopy(chosen, t) {
				notes = append(notes, fmt.Sprintf("timeline %s is used, but may be a copy that ran beside timeline %s", chosen.ID, t))
			}
		}
		return notes
	}
	for _, t := range live {
		if t != chosen {
			notes = append(notes, fmt.Sprintf("timeline %s is used, because it began earlier and was written later than timeline %s", chosen.ID, t))
		}
	}
	if parent := h.Get(chosen.Parent); parent != nil && chosen.Cause == "" && !slices.Contains(live, parent) && chosen.Until.Sub(chosen.Started) < RivalPeriod {
		notes = append(notes, fmt.Sprintf("the log went backwards without a recovery: timeline %s lacks the last entries of timeline %s", chosen.ID, parent))
	}
	return notes
}
