package pitr

import (
	"cmp"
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

// ErrNotRetained is returned by Open for a point in time that no snapshot and no chain of
// deltas reaches.
var ErrNotRetained = errors.New("that point in time is not retained")

// shortChain is the error for a chain that ends at the entry last, before the point in time.
type shortChain struct {
	error
	last delta.Point
}

func (e shortChain) Unwrap() error { return e.error }

// Target selects the snapshot and the point in time to open.
type Target struct {
	// Snapshot was named by the user, or is the latest snapshot of the timeline that contains At; see
	// delta.FindPoint. A named snapshot is opened without deltas unless At is set.
	Snapshot *snapshot.Manifest
	// Latest means the snapshot's whole timeline: the last shipped entry, or At from
	// the nearest snapshot before it.
	Latest bool
	At     delta.PointInTime
	// Directory is true if Apply will be called. Latest then prefers the snapshot of a node that is
	// still a manager at the point in time.
	Directory bool
}

// Open opens a target. It may return ErrNotRetained or an error from Key, snapshot.Fetch, raftlog.Open
// or delta.Resolve.
func (r *Reader) Open(ctx context.Context, t Target) (*Opened, error) {
	o, err := r.openNearest(ctx, t)
	if err == nil && t.Latest && !t.At.IsZero() {
		r.noteOldBreaks(ctx, o)
	}
	if err != nil || !t.Directory || !t.Latest || o.chain == nil {
		return o, err
	}
	return r.preferManager(ctx, o)
}

// noteOldBreaks warns if snapshots that predate timelines belong to several histories. The warning is
// advisory, so manifests that do not load are ignored.
func (r *Reader) noteOldBreaks(ctx context.Context, o *Opened) {
	if o.Manifest.Committed != nil || o.Manifest.Timeline != nil {
		return
	}
	names, _ := snapshot.List(ctx, r.Store, o.Manifest.Name.Cluster()+"/")
	var manifests []*snapshot.Manifest
	for _, l := range snapshot.LoadAll(ctx, r.Store, names, r.Trusted) {
		if l.Err == nil && l.Manifest.Timeline == nil {
			manifests = append(manifests, l.Manifest)
		}
	}
	breaks := snapshot.Chain(manifests)
	if i := slices.IndexFunc(breaks, snapshot.Break.Grave); i >= 0 {
		o.Notes = append(o.Notes, fmt.Sprintf("an older swarmdr has stored several histories without their timelines, so this may be the wrong one: %s does not continue %s",
			breaks[i].Names[1], breaks[i].Names[0]))
	}
}

func (r *Reader) openNearest(ctx context.Context, t Target) (*Opened, error) {
	if !t.Latest && (t.At.IsZero() || !beginsBefore(t.Snapshot, t.At)) {
		return r.fetch(ctx, t.Snapshot, t.At)
	}
	shipped, err := delta.Exists(ctx, r.Store, delta.LogOf(t.Snapshot))
	switch {
	case err != nil:
		return nil, err
	case !shipped && (!t.Latest || t.At.IsZero() || endsBefore(t.Snapshot, t.At)):
		return r.fetch(ctx, t.Snapshot, t.At)
	case !shipped:
		return r.openInLog(ctx, t)
	case t.At.IsZero():
		return r.openEnd(ctx, t.Snapshot)
	case !t.Latest || endsBefore(t.Snapshot, t.At):
		return r.openAt(ctx, t.Snapshot, t)
	}
	return r.openEarlier(ctx, t)
}

func beginsBefore(m *snapshot.Manifest, at delta.PointInTime) bool {
	return !at.Precedes(m.Contents.Index, m.Created)
}

// endsBefore reports whether a snapshot has no entry after the point in time. A copy takes time, and
// contains entries written meanwhile. The leader's clock may also be ahead.
func endsBefore(m *snapshot.Manifest, at delta.PointInTime) bool {
	if m.Committed != nil && at.Precedes(m.Contents.Index, m.Committed.Written) {
		return false
	}
	return !at.Precedes(m.Contents.Index, m.Created.Add(time.Duration(m.DurationMS)*time.Millisecond))
}

// openEnd opens the log up to the last shipped entry. Right after a recovery, the latest snapshot may
// belong to the ended history, because its indexes are higher. A newer snapshot then leads to later
// entries.
func (r *Reader) openEnd(ctx context.Context, latest *snapshot.Manifest) (*Opened, error) {
	o, err := r.follow(ctx, latest, delta.PointInTime{})
	if err != nil || o.chain == nil {
		return o, err
	}
	heads, err := r.basesBefore(ctx, latest, delta.PointInTime{Time: time.Now()})
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	if len(heads) == 0 || !heads[0].Created.After(o.chain.Time) || !heads[0].Created.After(latest.Created) {
		return o, nil
	}
	other, err := r.follow(ctx, heads[0], delta.PointInTime{})
	if err != nil {
		o.Notes = append(o.Notes, fmt.Sprintf("a newer snapshot may lead further, but cannot be read: %v", err))
		return o, nil
	}
	if other.Replayed != nil && other.Replayed.Time.After(heads[0].Created) {
		o, other = other, o
	}
	other.Close()
	return o, nil
}

// openAt fails unless the deltas lead from base to the point in time.
func (r *Reader) openAt(ctx context.Context, base *snapshot.Manifest, t Target) (*Opened, error) {
	o, err := r.follow(ctx, base, t.At)
	if err != nil {
		return nil, err
	}
	c := o.chain
	newest := t.Snapshot.Contents
	endsInLaterTerm := c.Last.Term > newest.Term && t.Snapshot.Committed != nil
	reachesNewest := c.Last.Term == newest.Term && c.Last.Index >= newest.Index
	nothingSince := base.Name == t.Snapshot.Name || endsInLaterTerm || reachesNewest
	if c.Complete || (c.Break == nil && t.At.Index == 0 && nothingSince) {
		return o, nil
	}
	why := cmp.Or(c.Break, fmt.Errorf("the shipped log ends at index %d, %s", c.Last.Index, units.Timestamp(c.Time)))
	return nil, errors.Join(shortChain{fmt.Errorf("%s: %w: %w", t.At, ErrNotRetained, why), c.Last}, o.Close())
}

// openEarlier opens a point in time before the latest snapshot. If no deltas reach that point, the
// snapshot's own log may still contain it.
func (r *Reader) openEarlier(ctx context.Context, t Target) (*Opened, error) {
	bases, err := r.basesBefore(ctx, t.Snapshot, t.At)
	if err != nil {
		return nil, err
	}
	var first error
	for _, base := range bases {
		o, err := r.openAt(ctx, base, t)
		if err == nil || errors.Is(err, snapshot.ErrStore) {
			return o, err
		}
		first = cmp.Or(first, err)
	}
	o, err := r.openInLog(ctx, t)
	if err != nil {
		return nil, cmp.Or(first, err)
	}
	state, err := o.stateAtPoint()
	if err == nil && state.Index > o.Manifest.Contents.Commit { // a later leader may have replaced that entry
		err = r.extend(ctx, o)
	}
	var short shortChain
	if err != nil || (errors.As(first, &short) && o.wasRolledBack(state, short.last)) {
		return nil, errors.Join(cmp.Or(first, err), o.Close())
	}
	if first != nil && o.Replayed == nil {
		o.Notes = append(o.Notes, fmt.Sprintf("reading the log in %s, where removals have no timestamp, because no deltas lead to that point in time: %v", o.Manifest.Name, first))
	}
	return o, nil
}

// wasRolledBack reports whether a recovery explains why the log was shorter at the point in time than
// a chain that ends at last. Within a timeline, a later leader may have replaced the end of that chain instead.
func (o *Opened) wasRolledBack(state *raftlog.State, last delta.Point) bool {
	replaced := o.Manifest.Committed != nil && o.Manifest.Contents.Term > last.Term
	return !replaced && max(state.Index, o.position.Last) < last.Index
}

// openInLog opens a snapshot whose own log may contain the point in time: the latest snapshot, or else
// the first snapshot after that point.
func (r *Reader) openInLog(ctx context.Context, t Target) (*Opened, error) {
	o, err := r.fetch(ctx, t.Snapshot, t.At)
	if err != nil {
		return nil, err
	}
	state, err := o.stateAtPoint()
	unusable := err == nil && t.Directory && (state.Index < o.own.RaftSnapshot().Index || !isManager(state, t.Snapshot.Contents.NodeID))
	if !unusable && !errors.Is(err, raftlog.ErrNotInLog) {
		return o, nil // any other error recurs in the caller
	}
	h, err := delta.ReadHistory(ctx, r.Store, t.Snapshot.Name.Cluster(), delta.HistoryOptions{Trusted: r.Trusted, Period: delta.AllTime})
	if err != nil {
		return nil, errors.Join(err, o.Close())
	}
	if timeline := h.Get(t.Snapshot.TimelineID()); timeline != nil {
		if i := slices.IndexFunc(timeline.Snapshots, func(m *snapshot.Manifest) bool { return !beginsBefore(m, t.At) }); i >= 0 && timeline.Snapshots[i].Name != t.Snapshot.Name {
			o.Close()
			return r.fetch(ctx, timeline.Snapshots[i], t.At)
		}
	}
	return o, nil
}

// basesBefore returns each manager's last good snapshot before a point in time, in the timeline of
// like, newest first. It falls back to snapshots that were in progress at that point.
func (r *Reader) basesBefore(ctx context.Context, like *snapshot.Manifest, at delta.PointInTime) ([]*snapshot.Manifest, error) {
	bases, err := r.newestThat(ctx, like, endsBefore, at)
	if err != nil || len(bases) > 0 {
		return bases, err
	}
	return r.newestThat(ctx, like, beginsBefore, at)
}

func (r *Reader) newestThat(ctx context.Context, like *snapshot.Manifest, fits func(*snapshot.Manifest, delta.PointInTime) bool, at delta.PointInTime) ([]*snapshot.Manifest, error) {
	newest, err := snapshot.NewestOfEach(ctx, r.Store, like.Name.Cluster()+"/", snapshot.NewestOptions{
		Trusted: r.Trusted, Now: at.Time, Fits: func(m *snapshot.Manifest) bool { return m.TimelineID() == like.TimelineID() && fits(m, at) },
	})
	var bases []*snapshot.Manifest
	for _, n := range newest {
		err = cmp.Or(err, n.Err)
		if n.Manifest != nil {
			bases = append(bases, n.Manifest)
		}
	}
	slices.SortFunc(bases, func(a, b *snapshot.Manifest) int { return b.Created.Compare(a.Created) })
	return bases, err
}

// stateAtPoint replays the log. A chain ends at the point in time by itself; the log of
// the snapshot may go further.
func (o *Opened) stateAtPoint() (*raftlog.State, error) {
	if o.endState != nil {
		return o.endState()
	}
	if err := o.openOwnLog(); err != nil {
		return nil, err
	}
	o.position = raftlog.Position{Index: o.at.Index, Last: o.at.Index}
	if !o.at.Time.IsZero() {
		var err error
		if o.position, err = o.PositionAt(o.own, o.at.Time); err != nil {
			return nil, err
		}
	}
	return o.own.State(raftlog.StateOptions{Through: o.position.Index})
}

// PositionAt is log.PositionAt for a log of this snapshot. If the snapshot was complete at t, so
// were its removals.
func (o *Opened) PositionAt(log *raftlog.Log, t time.Time) (raftlog.Position, error) {
	p, err := log.PositionAt(t)
	if !endsBefore(o.Manifest, delta.PointInTime{Time: t}) {
		return p, err
	}
	if errors.Is(err, raftlog.ErrNotInLog) { // the log was just compacted, and the leader's clock was ahead
		p.Last = o.Manifest.Contents.Index
		err = nil
	}
	p.Index = p.Last
	return p, err
}
