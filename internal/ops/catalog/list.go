package catalog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Listing describes a store's snapshots with a given prefix, and their clusters.
type Listing struct {
	// Entries are the snapshots that have a manifest.
	Entries []snapshot.Entry
	// Manifests are the manifests that can be loaded, and Unloadable has the errors of the others: a
	// damaged or forged manifest must not hide the rest.
	Manifests  map[snapshot.Name]*snapshot.Manifest
	Unloadable error
	// Points has the name of each snapshot that is a point.
	Points map[snapshot.Name]string
	// Hostnames maps node IDs to host names.
	Hostnames map[string]string
	// Timelines are ordered by cluster, then by their start.
	Timelines []*Timeline
	Warnings  []string
}

// Timeline is a timeline with its shipped log.
type Timeline struct {
	delta.Timeline
	// Latest is true for the timeline that a recovery uses by default. Ended is false for that
	// timeline and for the timelines that compete with it.
	Latest bool `json:"latest"`
	Ended  bool `json:"ended"`
	// Mixed is true if an older swarmdr has stored several histories in it.
	Mixed   bool   `json:"mixed,omitempty"`
	Cluster string `json:"-"`
	// Chains are the gapless runs of deltas, oldest first.
	Chains []delta.Span `json:"-"`
}

// List reads the manifests of the snapshots whose names begin with prefix, and the timelines of
// their clusters. Unless all is set, it may leave out the older manifests of a large store.
func (c *Catalog) List(ctx context.Context, prefix string, all bool) (*Listing, error) {
	entries, err := snapshot.Entries(ctx, c.store, prefix)
	if err != nil {
		return nil, err
	}
	l := &Listing{
		Entries:   slices.DeleteFunc(entries, func(e snapshot.Entry) bool { return !e.Manifest }),
		Manifests: map[snapshot.Name]*snapshot.Manifest{}, Hostnames: map[string]string{},
	}
	if l.Points, err = c.readPoints(ctx, l.Entries); err != nil {
		l.Warnings = append(l.Warnings, fmt.Sprintf("cannot read the names of all points: %v", err))
	}
	var names []snapshot.Name
	var clusters []string
	for _, e := range l.Entries {
		names, clusters = append(names, e.Name), append(clusters, e.Name.Cluster())
	}
	var failed errlist.List
	loaded := c.loadManifests(ctx, names, all)
	for _, one := range loaded {
		failed.Add(one.Err)
		if one.Err == nil {
			l.Manifests[one.Name], l.Hostnames[one.Name.Node()] = one.Manifest, one.Manifest.Hostname
		}
	}
	l.Unloadable = failed.Err()
	for _, cluster := range slices.Compact(clusters) {
		o := delta.HistoryOptions{Trusted: c.trusted, Now: time.Now(), Period: delta.AllTime, Loaded: loaded}
		if strings.HasPrefix(cluster+"/", prefix) {
			o.Listed = slices.DeleteFunc(slices.Clone(l.Entries), func(e snapshot.Entry) bool { return e.Name.Cluster() != cluster })
		}
		h, err := delta.ReadHistory(ctx, c.store, cluster, o)
		if err != nil {
			l.Warnings = append(l.Warnings, fmt.Sprintf("cannot read the timelines of cluster %s: %v", cluster, err))
		} else if err := l.addHistory(ctx, cluster, h); err != nil {
			return nil, err
		}
	}
	return l, nil
}

func (c *Catalog) readPoints(ctx context.Context, entries []snapshot.Entry) (map[snapshot.Name]string, error) {
	if !slices.ContainsFunc(entries, func(e snapshot.Entry) bool { return e.Protected }) {
		return nil, nil
	}
	markers, err := snapshot.Points(ctx, c.store, "")
	points := map[snapshot.Name]string{}
	for _, m := range markers {
		points[m.Name] = m.Point
	}
	return points, err
}

// enoughManifests is how many of the newest manifests List reads to look for timelines.
const enoughManifests = 500

var errNotRead = errors.New("the manifest was not read")

// loadManifests reads the older manifests only if all is set, or a newer manifest shows a fork. The
// newest of each manager counts as newer. names are in the order of a listing.
func (c *Catalog) loadManifests(ctx context.Context, names []snapshot.Name, all bool) []snapshot.Loaded {
	if all || len(names) <= enoughManifests {
		return snapshot.LoadAll(ctx, c.store, names, c.trusted)
	}
	var times []time.Time
	for _, name := range names {
		times = append(times, name.Time())
	}
	since := slices.SortedFunc(slices.Values(times), time.Time.Compare)[len(times)-enoughManifests]
	var newer, older []snapshot.Name
	for i, name := range names {
		if times[i].Before(since) && i+1 < len(names) && names[i+1].Node() == name.Node() {
			older = append(older, name)
		} else {
			newer = append(newer, name)
		}
	}
	loaded := snapshot.LoadAll(ctx, c.store, newer, c.trusted)
	if slices.ContainsFunc(loaded, func(l snapshot.Loaded) bool { return l.Err == nil && l.Manifest.Timeline != nil }) {
		return append(loaded, snapshot.LoadAll(ctx, c.store, older, c.trusted)...)
	}
	for _, name := range older {
		loaded = append(loaded, snapshot.Loaded{Name: name, Err: errNotRead})
	}
	return loaded
}

func (l *Listing) addHistory(ctx context.Context, cluster string, h *delta.History) error {
	latest, err := h.Latest()
	if err != nil {
		l.Warnings = append(l.Warnings, fmt.Sprintf("in cluster %s, %v", cluster, err))
	}
	unended := h.Unended()
	for _, t := range h.Timelines {
		one := &Timeline{Timeline: *t, Cluster: cluster, Latest: t == latest, Ended: !slices.Contains(unended, t)}
		if one.Chains, err = h.Spans(ctx, t); err != nil {
			return err
		}
		if why := one.whyMixed(); why != "" {
			one.Mixed = true
			l.Warnings = append(l.Warnings, fmt.Sprintf("an older swarmdr has stored several histories of cluster %s in timeline %s, so a point in time there can be ambiguous: %s", cluster, t.ID, why))
		}
		l.Timelines = append(l.Timelines, one)
	}
	return nil
}

// whyMixed returns "" unless objects from before timelines existed contradict each other.
func (t *Timeline) whyMixed() string {
	old := slices.DeleteFunc(slices.Clone(t.Snapshots), func(m *snapshot.Manifest) bool { return m.Committed != nil || m.Timeline != nil })
	if len(old) == 0 {
		return ""
	}
	breaks := snapshot.Chain(old)
	if i := slices.IndexFunc(breaks, snapshot.Break.Grave); i >= 0 {
		return fmt.Sprintf("%s does not continue %s", breaks[i].Names[1], breaks[i].Names[0])
	}
	for i, later := range t.Chains {
		for _, earlier := range t.Chains[:i] {
			if first := max(earlier.First, later.First); first <= min(earlier.Last, later.Last) {
				return fmt.Sprintf("two chains of deltas contain index %d", first)
			}
		}
	}
	return ""
}

// HasForks reports whether there is a timeline other than the initial one.
func (l *Listing) HasForks() bool {
	return slices.ContainsFunc(l.Timelines, func(t *Timeline) bool { return t.ID != snapshot.InitialTimeline })
}

// TimelineOf returns nil if a snapshot's timeline has no good snapshot, or if there are forks and
// its manifest cannot be loaded.
func (l *Listing) TimelineOf(name snapshot.Name) *Timeline {
	m := l.Manifests[name]
	for _, t := range l.Timelines {
		if t.Cluster != name.Cluster() {
			continue
		}
		if (m != nil && t.ID == m.TimelineID()) || (m == nil && !l.HasForks()) {
			return t
		}
	}
	return nil
}

// ChainAfter returns the first chain of a snapshot's timeline that ends after it was taken, or nil.
func (l *Listing) ChainAfter(name snapshot.Name) *delta.Span {
	if t := l.TimelineOf(name); t != nil {
		for _, span := range t.Chains {
			if !span.Until.Before(name.Time()) {
				return &span
			}
		}
	}
	return nil
}
