package delta

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Timeline describes a store's snapshots and deltas of one timeline.
type Timeline struct {
	snapshot.Timeline
	// Last is its highest index, and Until the time of its last write.
	Last  uint64    `json:"last_index"`
	Until time.Time `json:"until"`
	// Snapshots are the good snapshots that were read, oldest first. There is at least one.
	Snapshots []*snapshot.Manifest `json:"-"`

	deltas    []Stored          // those after the newest snapshot, sorted byFirst
	merged    []Stored          // all that end at the commit index of the newest snapshot, or later
	ends      []witness         // the newest entries whose digests are known
	modified  time.Time         // when the store got its newest object, by the store's clock
	junctions []Point           // see addJunctions
	includes  map[string]uint64 // see snapshot.Committed.Includes
	known     bool              // it has a snapshot of HistoryOptions.Known
	accepted  time.Time         // when an operator last accepted the breaks for it
	activity  []activity        // in no order
}

// Accepted returns when the breaks were last accepted with one of the timeline's snapshots, or zero.
// It is also zero for the only timeline of a history. See snapshot.AcceptBreaks.
func (t *Timeline) Accepted() time.Time { return t.accepted }

// begin returns the time after which clock skew cannot explain a write to an earlier timeline.
func (t *Timeline) begin() time.Time { return later(t.Started, t.Follows) }

// Newest returns the newest snapshot.
func (t *Timeline) Newest() *snapshot.Manifest { return t.Snapshots[len(t.Snapshots)-1] }

// Reach returns the last index that a recovery from the newest snapshot reaches. See [Reach].
func (t *Timeline) Reach() uint64 {
	base := *t.Newest()
	deltas := slices.Clone(t.deltas)
	if t.hasLeadership(base.Contents.Term + 1) { // that leader may have replaced the snapshot's tail
		base.Contents.Index = min(base.Contents.Index, base.Contents.Commit)
	}
	for _, p := range t.junctions { // the deltas of a deposed leader do not fill a hole
		for i, d := range deltas {
			if d.Leadership < p.Term {
				deltas[i].Last = min(d.Last, p.Index-1)
			}
		}
	}
	return Reach(&base, deltas)
}

// Reaches reports whether a recovery from the newest snapshot reaches an entry.
func (t *Timeline) Reaches(p Point) bool { return t.Reach() >= p.Index && t.hasLeadership(p.Term) }

// History is the timelines of one cluster in one store, in the order in which they began.
// Its methods may be called concurrently.
type History struct {
	Timelines []*Timeline

	store   snapshot.Store
	cluster string
}

// HistoryOptions control how much ReadHistory reads. All fields are optional.
type HistoryOptions struct {
	Trusted []string
	// Now excludes snapshots from the future.
	Now time.Time
	// Period is how far back from the newest snapshot manifests are read. The newest good manifest of
	// each manager is always read. While a timeline is younger than RivalPeriod, at least that period
	// is read, because a copy of a manager hides the newest snapshot of the original.
	Period time.Duration
	// Known are manifests that are included even if the store lacks them.
	Known []*snapshot.Manifest
	// Cache keeps manifests from one call to the next, as long as the store has them. Calls that
	// share it must not overlap, and must read the same cluster and trust the same signers.
	Cache map[snapshot.Name]*snapshot.Manifest
	// Listed is the result of snapshot.Entries for the whole cluster, if the caller has it.
	Listed []snapshot.Entry
	// Loaded manifests are not read again. Those that have failed to load are left out.
	Loaded []snapshot.Loaded
}

const (
	// RivalPeriod is how long a timeline must continue alone before [History.Latest] ignores a
	// timeline that was live at the same time.
	RivalPeriod = 7 * 24 * time.Hour
	// AllTime is the HistoryOptions.Period that reads every manifest.
	AllTime time.Duration = 1<<63 - 1
)

// ReadHistory reads the manifests of a cluster, and the end of each timeline's shipped log. It needs
// no identity. A nil store is an empty one. It may return snapshot.ErrNewerFormat, or an error from
// the store or from parsing Trusted.
func ReadHistory(ctx context.Context, s snapshot.Store, cluster string, o HistoryOptions) (*History, error) {
	h := &History{store: s, cluster: cluster}
	entries := o.Listed
	var manifests []*snapshot.Manifest
	var err error
	if s != nil && entries == nil {
		if entries, err = snapshot.Entries(ctx, s, cluster+"/"); err != nil {
			return nil, err
		}
	}
	if s != nil {
		o.updateCache(entries)
		if manifests, err = o.readManifests(ctx, s, entries); err != nil {
			return nil, err
		}
	}
	for _, m := range o.Known {
		if m.Name.Cluster() == cluster && !slices.ContainsFunc(manifests, func(other *snapshot.Manifest) bool { return other.Name == m.Name }) {
			manifests = append(manifests, m)
		}
	}
	h.Timelines = groupByTimeline(manifests)
	for _, t := range h.Timelines {
		t.addSnapshots(entries)
		t.addActivity(t.Snapshots, entries)
		t.known = slices.ContainsFunc(o.Known, func(m *snapshot.Manifest) bool { return m.Name.Cluster() == cluster && m.TimelineID() == t.ID })
		if s != nil {
			if err := t.addDeltas(ctx, s, o.Trusted); err != nil {
				return nil, err
			}
		}
	}
	if s == nil || len(h.Timelines) < 2 {
		return h, nil
	}
	if err := h.readActivity(ctx, o, entries); err != nil {
		return nil, err
	}
	return h, h.readAcceptance(ctx, o, entries)
}

func (o *HistoryOptions) updateCache(entries []snapshot.Entry) {
	stored := map[snapshot.Name]bool{}
	for _, e := range entries {
		stored[e.Name] = true
	}
	maps.DeleteFunc(o.Cache, func(name snapshot.Name, _ *snapshot.Manifest) bool { return !stored[name] })
	if o.Cache == nil {
		o.Cache = map[snapshot.Name]*snapshot.Manifest{}
	}
	for _, l := range o.Loaded {
		o.Cache[l.Name] = nil
		if l.Err == nil {
			o.Cache[l.Name] = l.Manifest
		}
	}
}

func (o HistoryOptions) readManifests(ctx context.Context, s snapshot.Store, entries []snapshot.Entry) (all []*snapshot.Manifest, err error) {
	entries = slices.DeleteFunc(slices.Clone(entries), func(e snapshot.Entry) bool {
		if !e.Manifest || !e.Archive || e.Bad {
			return true
		}
		isFromFuture := !o.Now.IsZero() && e.Name.Time().After(o.Now.Add(maxClockSkew))
		return isFromFuture
	})
	slices.SortStableFunc(entries, func(a, b snapshot.Entry) int { return b.Name.Time().Compare(a.Name.Time()) })
	// Each round selects the snapshots to read based on the good snapshots found so far, so that
	// forged snapshots cannot hide good ones.
	var newest time.Time
	for found, quota := map[string]bool{}, 1; ; quota = min(4*quota, maxRequests) {
		var wanted []snapshot.Entry
		asked := map[string]int{}
		entries = slices.DeleteFunc(entries, func(e snapshot.Entry) bool {
			node := e.Name.Node()
			take := (!found[node] && asked[node] < quota) || (!newest.IsZero() && newest.Sub(e.Name.Time()) < o.Period)
			if take {
				wanted, asked[node] = append(wanted, e), asked[node]+1
			}
			return take
		})
		if len(wanted) == 0 {
			return all, nil
		}
		good, err := o.load(ctx, s, wanted)
		if err != nil {
			return nil, err
		}
		for _, m := range good {
			all, found[m.Name.Node()], newest = append(all, m), true, later(newest, m.Name.Time())
			if m.Timeline != nil && m.Created.Sub(m.Timeline.Started) < RivalPeriod {
				o.Period = max(o.Period, RivalPeriod)
			}
		}
	}
}

// load leaves out the snapshots that are not good.
func (o HistoryOptions) load(ctx context.Context, s snapshot.Store, entries []snapshot.Entry) (good []*snapshot.Manifest, err error) {
	cache := o.Cache
	var names []snapshot.Name
	for _, e := range entries {
		if _, known := cache[e.Name]; !known {
			names = append(names, e.Name)
		}
	}
	for _, l := range snapshot.LoadAll(ctx, s, names, o.Trusted) {
		if l.Err != nil && !isUnusable(l.Err) {
			return nil, l.Err
		}
		cache[l.Name] = l.Manifest
	}
	for _, e := range entries {
		if m := cache[e.Name]; m != nil && m.SealedSize == e.Size {
			good = append(good, m)
		}
	}
	return good, nil
}

// isUnusable reports whether an error means that there is no good snapshot, in a store that works.
func isUnusable(err error) bool {
	return slices.ContainsFunc([]error{snapshot.ErrNotExist, snapshot.ErrUntrusted, snapshot.ErrMalformed, snapshot.ErrMismatch},
		func(target error) bool { return errors.Is(err, target) })
}

func groupByTimeline(manifests []*snapshot.Manifest) (all []*Timeline) {
	for _, m := range slices.SortedFunc(slices.Values(manifests), byCreation) {
		i := slices.IndexFunc(all, func(t *Timeline) bool { return t.ID == m.TimelineID() })
		if i < 0 {
			i, all = len(all), append(all, &Timeline{Timeline: *cmp.Or(m.Timeline, &snapshot.Timeline{ID: snapshot.InitialTimeline})})
		}
		all[i].Snapshots = append(all[i].Snapshots, m)
	}
	slices.SortStableFunc(all, func(a, b *Timeline) int { return a.Follows.Compare(b.Follows) })
	return all
}

func byCreation(a, b *snapshot.Manifest) int {
	return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.Name, b.Name))
}

func (t *Timeline) addSnapshots(entries []snapshot.Entry) {
	t.Until = t.Started
	t.includes = map[string]uint64{}
	for i, m := range t.Snapshots {
		t.Last = max(t.Last, m.Contents.Index)
		// A backup does not show that the timeline is live: a manager without a quorum is backed up
		// too.
		switch {
		case m.Committed != nil:
			t.Until = later(t.Until, m.Committed.Written)
			for id, last := range m.Committed.Includes {
				t.includes[id] = max(t.includes[id], last)
			}
		case !m.Unmarked || i == 0:
			t.Until = later(t.Until, m.Created)
		}
		// Older snapshots without a digest may belong to several histories.
		if newer := len(t.Snapshots) - 1 - i; newer == 0 || (newer == 1 && m.Committed != nil) {
			t.ends = append(t.ends, snapshotWitness(m))
		}
	}
	if i := slices.IndexFunc(entries, func(e snapshot.Entry) bool { return e.Name == t.Newest().Name }); i >= 0 {
		t.modified = entries[i].Modified
	}
}

// addDeltas lists the deltas after the newest snapshot, and reads the header of the last one.
func (t *Timeline) addDeltas(ctx context.Context, s snapshot.Store, trusted []string) (err error) {
	base := t.Newest()
	if t.merged, err = listKind(ctx, s, LogOf(base), true, base.Contents.Commit, PointInTime{}); err != nil {
		return err
	}
	if t.deltas, err = listAfter(ctx, s, base, slices.Clone(t.merged)); err != nil {
		return err
	}
	lastFirst := slices.SortedStableFunc(slices.Values(t.deltas), func(a, b Stored) int {
		return cmp.Or(cmp.Compare(b.Leadership, a.Leadership), cmp.Compare(b.Last, a.Last))
	})
	for _, d := range lastFirst[:min(len(lastFirst), maxRequests)] {
		header, err := loadHeader(ctx, s, d.Name, trusted)
		if errors.Is(err, snapshot.ErrStore) {
			return err
		}
		if err == nil {
			t.ends = append(t.ends, deltaWitnesses(d.Name, header)...)
			t.activity = append(t.activity, deltaActivity(d))
			t.Last, t.Until, t.modified = max(t.Last, d.Last), later(t.Until, d.Until), later(t.modified, d.Modified)
			break
		}
	}
	return t.addJunctions(ctx, s, trusted)
}

// addJunctions reads the entry before each delta that continues only the deltas of earlier leaders.
func (t *Timeline) addJunctions(ctx context.Context, s snapshot.Store, trusted []string) error {
	var reach, leadership uint64 // of the latest leadership so far
	for _, d := range t.deltas {
		startsLeadership := d.Leadership > leadership
		followsGap := d.Leadership == leadership && d.First > reach+1
		if leadership > 0 && (startsLeadership || followsGap) && len(t.junctions) < maxRequests {
			header, err := loadHeader(ctx, s, d.Name, trusted)
			if errors.Is(err, snapshot.ErrStore) {
				return err
			}
			if err == nil && header.Prev.Index > 0 {
				t.junctions = append(t.junctions, header.Prev)
			}
		}
		if d.Leadership > leadership {
			reach = d.Last
			leadership = d.Leadership
		} else if d.Leadership == leadership {
			reach = max(reach, d.Last)
		}
	}
	return nil
}

// listAfter lists the deltas that may continue a snapshot, sorted byFirst. It skips the small deltas
// that merged deltas cover.
func listAfter(ctx context.Context, s snapshot.Store, base *snapshot.Manifest, merged []Stored) ([]Stored, error) {
	log := LogOf(base)
	from := base.Contents.Commit
	slices.SortStableFunc(merged, byFirst)
	if reach := Reach(base, merged); reach > base.Contents.Index {
		from = reach
	}
	small, err := listKind(ctx, s, log, false, from, PointInTime{})
	all := slices.DeleteFunc(append(merged, small...), func(d Stored) bool { return !d.mayFollow(base) })
	return slices.SortedStableFunc(slices.Values(all), byFirst), err
}

// readAcceptance reads the keep markers. Their snapshots may be older than o.Period.
func (h *History) readAcceptance(ctx context.Context, o HistoryOptions, entries []snapshot.Entry) error {
	if !slices.ContainsFunc(entries, func(e snapshot.Entry) bool { return e.Protected }) {
		return nil
	}
	markers, err := snapshot.Protections(ctx, h.store, h.cluster+"/")
	if errors.Is(err, snapshot.ErrStore) {
		return err
	}
	accepted := map[snapshot.Name]time.Time{}
	for _, marker := range markers {
		isFromFuture := !o.Now.IsZero() && marker.At.After(o.Now.Add(maxClockSkew))
		if marker.AcceptsBreaks && !isFromFuture {
			accepted[marker.Name] = marker.At
		}
	}
	marked := slices.DeleteFunc(slices.Clone(entries), func(e snapshot.Entry) bool { return accepted[e.Name].IsZero() })
	manifests, err := o.load(ctx, h.store, marked)
	for _, m := range manifests {
		if t := h.Get(m.TimelineID()); t != nil {
			t.accepted = later(t.accepted, accepted[m.Name])
		}
	}
	return err
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
