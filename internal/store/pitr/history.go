package pitr

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// History is a stretch of a cluster's past, and who reads it.
type History struct {
	Latest *snapshot.Manifest
	// From is where to begin, zero for the latest snapshot. To is where to end.
	From, To delta.PointInTime
	// Read gets each chain, oldest first. Entries before the index from were in
	// the chain before.
	Read func(log *raftlog.Log, from uint64) error
	// Warn gets the gaps, and at once how long a long read takes.
	Warn func(text string)
}

// Walk reads a history. Where a chain ends, it continues with the next snapshot.
// Errors are those of Read and of the store, and those of Open for the latest
// snapshot.
func (r *Reader) Walk(ctx context.Context, h History) error {
	cluster := h.Latest.Name.Cluster()
	spans, err := delta.Spans(ctx, r.Store, cluster)
	if err != nil {
		return err
	}
	names := []snapshot.Name{h.Latest.Name}
	if len(spans) > 0 && !h.From.IsZero() {
		if text := estimate(spans, h.From, h.To); text != "" {
			h.Warn(text)
		}
		if names, err = r.snapshotsFrom(ctx, cluster, h.From); err != nil {
			return err
		}
	}
	w := &walk{Reader: r, History: h}
	for _, name := range names {
		if w.done {
			break
		}
		if err := w.visit(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

// snapshotsFrom returns the last snapshot before a moment and all later ones, by
// time.
func (r *Reader) snapshotsFrom(ctx context.Context, cluster string, from delta.PointInTime) ([]snapshot.Name, error) {
	if from.Index > 1 {
		from.Index--
	}
	bases, err := r.basesBefore(ctx, cluster, from)
	if err != nil {
		return nil, err
	}
	names, err := snapshot.List(ctx, r.Store, cluster+"/")
	slices.SortStableFunc(names, func(a, b snapshot.Name) int { return a.Time().Compare(b.Time()) })
	if len(bases) > 0 {
		names = names[max(0, slices.Index(names, bases[0].Name)):]
	}
	return names, err
}

// walk is a Walk under way.
type walk struct {
	*Reader
	History
	last    delta.Point // the last entry so far
	time    time.Time   // when it was written
	done    bool
	skipped bool // the snapshot before did not open
}

// visit reads the chain of a snapshot, unless the chains before have all of it.
func (w *walk) visit(ctx context.Context, name snapshot.Name) error {
	if name.Time().Before(w.time) {
		return nil
	}
	m, _, err := snapshot.Load(ctx, w.Store, name, w.Trusted)
	var o *Opened
	if err == nil {
		if m.Contents.Index == w.last.Index && m.Contents.Term == w.last.Term {
			return nil
		}
		o, err = w.follow(ctx, m, w.To)
	}
	if err == nil {
		w.skipped = false
		return errors.Join(w.readChain(o), o.Close())
	}
	if name == w.Latest.Name || errors.Is(err, snapshot.ErrStore) && !errors.Is(err, snapshot.ErrNotExist) {
		return err
	}
	if !w.skipped {
		w.Warn(fmt.Sprintf("entries may be left out, up to the next snapshot that opens: %v", err))
	}
	w.skipped = true
	return nil
}

func (w *walk) readChain(o *Opened) error {
	if o.chain == nil {
		return o.openOwnLog() // says that the key is missing
	}
	from, err := w.firstNew(o)
	if err != nil {
		return err
	}
	if err := w.Read(o.Log, from); err != nil {
		return err
	}
	for _, text := range o.Warnings() {
		w.Warn(text)
	}
	w.last, w.time = o.chain.Last, o.chain.Time
	w.done = o.chain.Complete || w.To.Precedes(w.last.Index+1, w.time)
	return nil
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

// searchRate is how many entries a search reads in a second, about, on two cores.
// See BenchmarkShippedMonth.
const searchRate = 100_000

// estimate says how long it takes to read from one moment to another. It returns
// "" if nobody would wait.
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
	return fmt.Sprintf("reading about %.0f shipped entries takes about %s, after fetching %.0f MiB; --since and --until shorten it", entries, took, size/(1<<20))
}

// shareBefore returns how much of a span lies before a moment, from 0 to 1, if
// the swarm wrote evenly.
func shareBefore(s delta.Span, m delta.PointInTime) float64 {
	share := 1.0
	if m.Index != 0 {
		share = (float64(m.Index) - float64(s.First)) / float64(s.Last-s.First+1)
	} else if !m.Time.IsZero() {
		share = m.Time.Sub(s.From).Seconds() / max(1, s.Until.Sub(s.From).Seconds())
	}
	return min(1, max(0, share))
}
