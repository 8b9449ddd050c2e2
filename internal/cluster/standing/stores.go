package standing

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// stored is the evidence in one store.
type stored struct {
	recoveries []replacement.Recovery
	accepted   time.Time
}

// readStores returns false if a store could have evidence, and none answers.
func (c *check) readStores(ctx context.Context, timeout time.Duration) (isRead bool) {
	if c.Anchor == "" || c.Presence.Since.IsZero() {
		return true
	}
	stores, err := c.host.Stores()
	if err != nil {
		slog.Info("cannot search the stores for a recovery", "err", err)
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, store := range stores {
		wg.Go(func() {
			found, err := c.readStore(ctx, store)
			if err != nil {
				slog.Info("cannot search a store for a recovery", "store", store.URL(), "err", err)
				return
			}
			mu.Lock()
			defer mu.Unlock()
			isRead = true
			c.evidence.Recoveries = append(c.evidence.Recoveries, found.recoveries...)
			c.evidence.Accepted = later(c.evidence.Accepted, found.accepted)
			if len(found.recoveries) > 0 { // a store that hangs must not delay the verdict
				time.AfterFunc(managerTimeout, cancel)
			}
		})
	}
	wg.Wait()
	return isRead
}

// readStore reads only the snapshots since the first silence, unless it finds a recovery among them.
func (c *check) readStore(ctx context.Context, store snapshot.Store) (found stored, err error) {
	entries, err := snapshot.Entries(ctx, store, c.cluster+"/")
	silences := c.evidence.Presence.Suspect(time.Now())
	recent := slices.DeleteFunc(slices.Clone(entries), func(e snapshot.Entry) bool {
		return len(silences) == 0 || e.Name.Time().Before(silences[0].From)
	})
	if err != nil || len(recent) == 0 {
		return found, err
	}
	o := delta.HistoryOptions{Listed: recent, Period: delta.AllTime, Cache: map[snapshot.Name]*snapshot.Manifest{}}
	if o.Trusted, err = SignersOfKit(ctx, c.host, store, c.cluster, c.Anchor); err != nil {
		return found, err
	}
	history, err := delta.ReadHistory(ctx, store, c.cluster, o)
	if err != nil || len(c.laterRecoveries(history)) == 0 {
		return found, err
	}
	o.Listed = entries
	if history, err = delta.ReadHistory(ctx, store, c.cluster, o); err != nil {
		return found, err
	}
	found.recoveries = c.laterRecoveries(history)
	var last time.Time
	for _, t := range history.Timelines {
		last = later(last, t.Accepted())
	}
	if slices.ContainsFunc(history.Timelines, func(t *delta.Timeline) bool { return c.isOwn(t) && t.Accepted().Equal(last) }) {
		found.accepted = last
	}
	return found, nil
}

// SignersOfKit includes the managers of a recovered swarm, which this host has never met. It never returns an empty list, which
// would trust anybody.
func SignersOfKit(ctx context.Context, h *host.Host, store snapshot.Store, cluster, anchor string) ([]string, error) {
	ledger, err := kit.Read(ctx, store, cluster, anchor)
	if err != nil {
		return nil, err
	}
	revoked, err := h.RevokedSigners()
	return slices.DeleteFunc(ledger.Trusted(), func(s string) bool { return s != anchor && slices.Contains(revoked, s) }), err
}

func (c *check) isOwn(t *delta.Timeline) bool {
	return cmp.Or(t.Recovery, snapshot.InitialTimeline) == c.evidence.Timeline.ID
}

func (c *check) laterRecoveries(h *delta.History) (all []replacement.Recovery) {
	for _, t := range h.Timelines {
		if t.ID != t.Recovery || c.isOwn(t) || !t.Started.After(c.evidence.Timeline.Started) {
			continue
		}
		all = append(all, replacement.Recovery{
			Fork:        workload.Fork{ID: t.ID, Started: t.Started},
			Hostname:    t.Newest().Hostname,
			IsRehearsal: slices.ContainsFunc(h.Timelines, func(own *delta.Timeline) bool { return c.isOwn(own) && own.RanAt(t.Started) }),
		})
	}
	return all
}
