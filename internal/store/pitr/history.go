package pitr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// History is a range of a cluster's log, with the callbacks that read it.
type History struct {
	// Cluster is read in all its timelines, or in the one with the ID Timeline and its ancestors.
	Cluster, Timeline string
	// From is where to begin. To is where to end, zero for the end of the log.
	From, To delta.PointInTime
	// Read is called for each chain, oldest first. Entries before the index from were in the previous
	// chain. If to is not 0, entries after it belong to another timeline. The last chain may continue
	// after To. timeline is empty if the store has only one timeline.
	Read func(log *raftlog.Log, timeline string, from, to uint64) error
	// Warn is called for each gap, and with a time estimate before a long read.
	Warn func(text string)
}

// Walk reads a history, timeline by timeline. Where a chain ends, it continues with the next snapshot.
// Errors come from Read, the store, delta.History.Choose, and from opening the newest snapshot of the
// last timeline.
func (r *Reader) Walk(ctx context.Context, h History) error {
	all, err := delta.ReadHistory(ctx, r.Store, h.Cluster, delta.HistoryOptions{Trusted: r.Trusted, Period: delta.AllTime})
	if err != nil {
		return err
	}
	parts, err := h.parts(all)
	if err != nil {
		return err
	}
	for i, w := range parts {
		w.Reader = r
		if len(all.Timelines) > 1 {
			w.label = w.timeline.ID
			h.Warn("timeline " + w.timeline.String())
		}
		w.required = i == len(parts)-1
		if err := w.run(ctx); err != nil {
			return err
		}
	}
	return nil
}

// parts returns a walk for each timeline that has entries in the range, in order. Each leaves out
// the entries that its parent shows.
func (h History) parts(all *delta.History) (parts []*walk, err error) {
	limits := map[string]uint64{} // the last index to read, by timeline
	if h.Timeline != "" {
		t, err := all.Choose(h.Timeline, delta.PointInTime{})
		if err != nil {
			return nil, err
		}
		for limit := t.Last; t != nil && limits[t.ID] == 0 && limit > 0; t = all.Get(t.Parent) {
			limits[t.ID], limit = limit, min(limit, t.ForkIndex)
		}
	}
	for _, t := range all.Timelines {
		w := &walk{History: h, timeline: t}
		if parent := all.Get(t.Parent); parent != nil {
			w.first = min(t.ForkIndex, parent.Last) + 1
		}
		if limit := limits[t.ID]; h.Timeline != "" && t.ID != h.Timeline && (h.To.Index == 0 || limit < h.To.Index) {
			w.To.Index = limit
		}
		outside := h.From.Index > t.Last || h.From.Time.After(t.Until) || h.To.Precedes(w.first, t.Started)
		if (h.Timeline == "" || limits[t.ID] > 0) && (!outside || len(all.Timelines) == 1) {
			parts = append(parts, w)
		}
	}
	if len(all.Timelines) == 0 {
		return nil, fmt.Errorf("no good snapshot of cluster %s: %w", h.Cluster, snapshot.ErrNotExist)
	}
	return parts, nil
}

func (w *walk) run(ctx context.Context) error {
	newest := w.timeline.Newest()
	spans, err := delta.Spans(ctx, w.Store, delta.LogOf(newest))
	if err != nil {
		return err
	}
	snapshots := []*snapshot.Manifest{newest}
	if len(spans) > 0 {
		if text := estimate(spans, w.From, w.To); text != "" {
			w.Warn(text)
		}
		snapshots = snapshotsFrom(w.timeline.Snapshots, w.From)
	}
	for _, m := range snapshots {
		if w.done {
			break
		}
		if err := w.visit(ctx, m); err != nil {
			return err
		}
	}
	return nil
}

// snapshotsFrom returns the last snapshot before a point and all later ones.
func snapshotsFrom(all []*snapshot.Manifest, from delta.PointInTime) []*snapshot.Manifest {
	if from.Index > 1 {
		from.Index--
	}
	for _, before := range []func(*snapshot.Manifest, delta.PointInTime) bool{endsBefore, beginsBefore} {
		for i, m := range slices.Backward(all) {
			if before(m, from) {
				return all[i:]
			}
		}
	}
	return all
}

// walk is the part of a Walk in one timeline.
type walk struct {
	*Reader
	History
	timeline *delta.Timeline
	label    string      // for Read
	first    uint64      // the first index that its parent does not show
	required bool        // its newest snapshot must open
	last     delta.Point // the last entry so far
	time     time.Time   // when it was written
	done     bool
	skipped  bool // the previous snapshot failed to open
}

// visit reads the chain of a snapshot, unless the previous chains contain all its entries.
func (w *walk) visit(ctx context.Context, m *snapshot.Manifest) error {
	if m.Created.Before(w.time) || (m.Contents.Index == w.last.Index && m.Contents.Term == w.last.Term) {
		return nil
	}
	o, err := w.follow(ctx, m, w.To)
	if err == nil {
		w.skipped = false
		return errors.Join(w.readChain(ctx, o), o.Close())
	}
	if (w.required && m == w.timeline.Newest()) || (errors.Is(err, snapshot.ErrStore) && !errors.Is(err, snapshot.ErrNotExist)) {
		return err
	}
	if !w.skipped {
		w.Warn(fmt.Sprintf("entries may be missing, up to the next readable snapshot: %v", err))
	}
	w.skipped = true
	return nil
}

func (w *walk) readChain(ctx context.Context, o *Opened) error {
	if o.chain == nil {
		return o.openOwnLog() // reports the missing key
	}
	from, err := w.firstNew(o)
	if err != nil {
		return err
	}
	log := o.Log
	if o.chain.Complete && !w.To.Time.IsZero() {
		ahead, err := w.lookAhead(ctx, o)
		if err != nil {
			return err
		}
		defer func() { _ = ahead.chain.Close() }() // it was only read
		log = ahead.Log
	}
	if err := w.Read(log, w.label, max(from, w.first), w.To.Index); err != nil {
		return err
	}
	for _, text := range o.Warnings() {
		w.Warn(text)
	}
	w.last = o.chain.Last
	w.time = o.chain.Time
	w.done = o.chain.Complete || w.To.Precedes(w.last.Index+1, w.time)
	return nil
}

// lookAhead continues the log of o beyond the end of the walk: a shipper may have seen a removal long
// after it was written. Close only the chain of the result.
func (w *walk) lookAhead(ctx context.Context, o *Opened) (*Opened, error) {
	const entries = 10_000
	ahead := *o
	ahead.Notes, ahead.chain, ahead.at = nil, nil, delta.PointInTime{Index: o.chain.Last.Index + entries}
	err := w.extend(ctx, &ahead)
	if err != nil && ahead.chain != nil {
		err = errors.Join(err, ahead.chain.Close())
	}
	return &ahead, err
}

// firstNew returns the index after the last entry so far if the log continues it,
// otherwise 0.
func (w *walk) firstNew(o *Opened) (uint64, error) {
	if w.last.Index == 0 {
		return 0, nil
	}
	for e, err := range o.Log.PlainEntries(w.last.Index) {
		if err != nil || delta.PointOf(e) == w.last {
			return w.last.Index + 1, err
		}
		if e.Index >= w.last.Index {
			break
		}
	}
	w.Warn(fmt.Sprintf("a gap or a recovery follows index %d: the log continues at index %d, with %s", w.last.Index, o.Log.FirstIndex(), o.Manifest.Name))
	return 0, nil
}

// searchRate is the approximate number of entries that a search reads per second on two cores. See
// BenchmarkShippedMonth.
const searchRate = 100_000

// estimate describes how long it takes to read from one point in time to another. It returns "" for a
// short read.
func estimate(spans []delta.Span, from, to delta.PointInTime) string {
	var entries, size float64
	for _, s := range spans {
		share := max(0, shareBefore(s, to)-shareBefore(s, from))
		entries, size = entries+share*float64(s.Last-s.First+1), size+share*float64(s.Size)
	}
	took := time.Duration(entries/searchRate) * time.Second
	if took < 3*time.Second {
		return ""
	}
	return fmt.Sprintf("reading about %.0f shipped entries takes about %s, after fetching %s. Use --since and --until to read fewer", entries, took, units.MiB(int64(size)))
}

// shareBefore returns the fraction of a span that lies before a point in time, assuming a constant
// write rate.
func shareBefore(s delta.Span, m delta.PointInTime) float64 {
	share := 1.0
	if m.Index != 0 {
		share = (float64(m.Index) - float64(s.First)) / float64(s.Last-s.First+1)
	} else if !m.Time.IsZero() {
		share = m.Time.Sub(s.From).Seconds() / max(1, s.Until.Sub(s.From).Seconds())
	}
	return min(1, max(0, share))
}
