package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/pitr"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// compareTimeout limits each wait for a store while the stores are compared.
const compareTimeout = 20 * time.Second

// Candidate is a store from which a point in time can be read.
type Candidate struct {
	Store snapshot.Store
	// Latest selects the snapshot in this store. It names the timeline if the store's own history
	// may select a different one.
	Latest Latest
	// URL is as in the configuration. It is empty if the stores were not compared.
	URL string

	config  config.Store
	cluster string
	history *delta.History
	reach   uint64
	until   time.Time // time of the timeline's last write
	err     error
	skipped []string // warnings about the other stores and timelines
}

// Candidates returns the stores to read a snapshot from, the best first. For snapshot.Latest and
// several stores, it orders the stores by how close they get to at, and warns about unreachable
// stores. Otherwise, or if all are unreachable, it returns the first store. Errors are those of Store
// and delta.History.Choose.
func (h *Host) Candidates(ctx context.Context, name string, of Latest, at delta.PointInTime) ([]Candidate, error) {
	if name == snapshot.Latest && len(h.StoreConfigs()) > 1 {
		o, err := h.findOptions(ctx, of)
		if err != nil {
			return nil, err
		}
		if all := h.readHistories(ctx, o, !at.IsZero() || of.Timeline != ""); len(all) > 0 {
			if all, err = rank(ctx, all, of, at); err != nil || len(all) > 0 {
				return all, err
			}
		}
	}
	return h.firstStore(of)
}

func (h *Host) firstStore(of Latest) ([]Candidate, error) {
	store, err := h.Store()
	return []Candidate{{Store: store, Latest: of}}, err
}

// readHistories returns the stores that have the cluster that o selects in the first store with any
// snapshot. It returns none if o is ambiguous there.
func (h *Host) readHistories(ctx context.Context, o snapshot.FindOptions, past bool) []Candidate {
	options := delta.HistoryOptions{Trusted: o.Trusted, Now: o.Now, Period: delta.RivalPeriod}
	o.Timeline = ""
	if past {
		options.Period = delta.AllTime
	}
	read := func(ctx context.Context, c *Candidate, o snapshot.FindOptions) (err error) {
		if c.Store, err = h.OpenMounted(c.config); err != nil {
			return err
		}
		found, err := snapshot.Find(ctx, c.Store, snapshot.Latest, o)
		if err != nil {
			return err
		}
		c.cluster = found.Name.Cluster()
		c.history, err = delta.ReadHistory(ctx, c.Store, c.cluster, options)
		return err
	}
	var all []Candidate
	for _, c := range h.StoreConfigs() {
		all = append(all, Candidate{config: c, URL: c.URL})
	}
	queryAll(ctx, all, func(ctx context.Context, c *Candidate) error { return read(ctx, c, o) })
	answers := func(c Candidate) bool { return c.err == nil || errors.Is(c.err, snapshot.ErrSeveralClusters) }
	i := slices.IndexFunc(all, answers)
	if i < 0 || all[i].err != nil {
		return nil
	}
	same := o
	same.Cluster = all[i].cluster
	queryAll(ctx, all, func(ctx context.Context, c *Candidate) error {
		if c.cluster == same.Cluster || !answers(*c) {
			return c.err
		}
		return read(ctx, c, same)
	})
	return withoutFailed(all)
}

// queryAll queries the stores concurrently and records their errors.
func queryAll(ctx context.Context, all []Candidate, ask func(context.Context, *Candidate) error) {
	var waiting sync.WaitGroup
	for i, c := range all {
		waiting.Go(func() {
			ctx, cancel := context.WithTimeoutCause(ctx, compareTimeout, fmt.Errorf("%s did not respond within %s", c.config.URL, compareTimeout))
			defer cancel()
			answer, err := await.OrAbandon(ctx, func(ctx context.Context) (*Candidate, error) { return &c, ask(ctx, &c) })
			if answer != nil {
				all[i] = *answer
			}
			if all[i].err = err; err != nil && ctx.Err() != nil {
				all[i].err = context.Cause(ctx)
			}
		})
	}
	waiting.Wait()
}

func withoutFailed(all []Candidate) (rest []Candidate) {
	var skipped []string
	for _, c := range all {
		if c.err != nil {
			skipped = append(skipped, "skipped a store: "+c.err.Error())
			slog.Warn(skipped[len(skipped)-1])
		}
	}
	for _, c := range all {
		if c.err == nil {
			c.skipped = slices.Concat(c.skipped, skipped)
			rest = append(rest, c)
		}
	}
	return rest
}

// rank chooses the timeline from all stores together, and returns the stores that have it.
func rank(ctx context.Context, all []Candidate, of Latest, at delta.PointInTime) ([]Candidate, error) {
	var histories []*delta.History
	for _, c := range all {
		histories = append(histories, c.history)
	}
	union := delta.Union(histories)
	chosen, err := union.Choose(of.Timeline, at)
	if err != nil || chosen == nil {
		return nil, err
	}
	var notes []string
	if of.Timeline == "" { // the store that is read may lack the other timeline
		notes = union.Explain(chosen, at)
	}
	for _, note := range notes {
		slog.Warn(note)
	}
	all = slices.DeleteFunc(all, func(c Candidate) bool { return c.history.Get(chosen.ID) == nil })
	queryAll(ctx, all, func(ctx context.Context, c *Candidate) (err error) {
		t := c.history.Get(chosen.ID)
		c.Latest = of
		c.until = t.Until
		c.Latest.Cluster = c.cluster
		if alone, _ := c.history.Choose(of.Timeline, at); alone != t || len(notes) > 0 {
			c.Latest.Timeline = t.ID
			c.skipped = slices.Concat(c.skipped, notes)
		}
		c.reach, err = c.history.ReachTowards(ctx, t, at)
		return err
	})
	all = withoutFailed(all)
	slices.SortStableFunc(all, func(a, b Candidate) int { return cmp.Compare(b.reach, a.reach) })
	return all, nil
}

// Announce reports which store is read, if there was a choice.
func (h *Host) Announce(c Candidate) {
	if c.URL != "" {
		h.Noticef("The stores were compared, and %s is used.", c.Store.URL())
	}
}

// OpenFurthest opens a snapshot in the first of its Candidates. Object names do not reveal damage, so
// if that store fails or its chain is broken, it tries the stores that may reach further. It returns
// the first error if all stores fail. It ignores reader.Store.
func (h *Host) OpenFurthest(ctx context.Context, reader pitr.Reader, r SnapshotRef) (best *OpenedSnapshot, err error) {
	all, err := h.firstStore(r.Latest)
	if r.Shipped {
		all, err = h.Candidates(ctx, r.Name, r.Latest, r.At)
	}
	if err != nil {
		return nil, err
	}
	var failed []error
	for _, c := range all {
		if best != nil && (best.Break == nil || c.reach <= lastIndex(best.Opened)) {
			break
		}
		opened, err := h.openIn(ctx, c, reader, r)
		switch {
		case err != nil:
			failed = append(failed, err)
		case best == nil:
			best = opened
		case lastIndex(opened.Opened) > lastIndex(best.Opened):
			failed = append(failed, fmt.Errorf("%s: %w", best.Store.URL(), best.Break))
			best.Close()
			best = opened
		default:
			opened.Close()
		}
	}
	if best == nil {
		return nil, failed[0]
	}
	for _, err := range failed {
		best.Notes = append(best.Notes, fmt.Sprintf("another store was tried: %v", err))
	}
	h.Announce(best.Candidate)
	return best, nil
}

func (h *Host) openIn(ctx context.Context, c Candidate, reader pitr.Reader, r SnapshotRef) (*OpenedSnapshot, error) {
	found, err := h.FindSnapshot(ctx, c.Store, r.Name, c.Latest, r.At)
	if err != nil {
		return nil, err
	}
	m, _, err := snapshot.Load(ctx, c.Store, found.Name, reader.Trusted)
	if err != nil {
		return nil, err
	}
	reader.Store = c.Store
	opened, err := reader.Open(ctx, pitr.Target{Snapshot: m, Latest: r.Shipped && r.Name == snapshot.Latest, At: r.At, Directory: r.Directory})
	if err != nil {
		return nil, err
	}
	return &OpenedSnapshot{opened, c, slices.Concat(h.kitWarnings(), c.skipped, found.Notes)}, nil
}

func lastIndex(o *pitr.Opened) uint64 {
	if o.Replayed != nil {
		return o.Replayed.Index
	}
	return o.Manifest.Contents.Index
}

// historyStore returns the store in which to search the log. A store that was added later lacks the
// older history, so the first up-to-date store in the configuration is used.
func (h *Host) historyStore(ctx context.Context, of Latest) (Candidate, error) {
	const maxLag = time.Minute
	all, err := h.Candidates(ctx, snapshot.Latest, of, delta.PointInTime{})
	if errors.Is(err, delta.ErrSeveralTimelines) { // a search covers all timelines
		all, err = h.firstStore(of)
	}
	if err != nil {
		return Candidate{}, err
	}
	for _, store := range h.StoreConfigs() {
		if i := slices.IndexFunc(all, func(c Candidate) bool { return c.URL == store.URL && all[0].until.Sub(c.until) < maxLag }); i >= 0 {
			h.Announce(all[i])
			return all[i], nil
		}
	}
	return all[0], nil
}
