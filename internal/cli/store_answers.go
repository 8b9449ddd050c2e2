package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// answers queries all stores concurrently. The error covers the stores that failed.
func answers[T any](stores []snapshot.Store, ask func(snapshot.Store) (T, error)) (said []T, failed error) {
	all, errs := make([]T, len(stores)), make([]error, len(stores))
	var asking sync.WaitGroup
	for i, store := range stores {
		asking.Go(func() { all[i], errs[i] = ask(store) })
	}
	asking.Wait()
	for i, err := range errs {
		if err == nil {
			said = append(said, all[i])
		}
	}
	return said, errors.Join(errs...)
}

// newestIn asks all stores for a time and returns the latest, or the zero time if there
// is none. It ignores stores that fail, unless all do.
func newestIn(stores []snapshot.Store, ask func(snapshot.Store) (time.Time, error)) (newest time.Time, err error) {
	times, failed := answers(stores, ask)
	if len(times) == 0 {
		return newest, failed
	}
	if failed != nil {
		slog.Warn("some stores cannot be listed", "err", failed)
	}
	for _, at := range times {
		if at.After(newest) {
			newest = at
		}
	}
	return newest, nil
}

// held lists the newest snapshots in one store. unread says why others were unreadable.
type held struct {
	snapshots []health.Snapshot
	unread    error
}

// heldIn lists the newest complete snapshot of each manager.
func heldIn(ctx context.Context, store snapshot.Store, prefix string, trusted []string) (held, error) {
	newest, err := snapshot.NewestOfEach(ctx, store, prefix, snapshot.NewestOptions{Trusted: trusted, Now: time.Now(), Bad: true})
	if err != nil {
		return held{}, err
	}
	h, unread := held{}, []error(nil)
	for _, n := range newest {
		unread = append(unread, unreadIn(n)...)
		if n.Manifest != nil {
			h.snapshots = append(h.snapshots, healthSnapshot(n.Entry, n.Manifest))
		}
	}
	h.unread = errors.Join(unread...)
	return h, nil
}

func unreadIn(n snapshot.Newest) []error {
	var unread []error
	for _, p := range n.Passed {
		unread = append(unread, fmt.Errorf("%s: %w", p.Name, p))
	}
	if n.Err != nil {
		unread = append(unread, n.Err)
	}
	return unread
}

// newestTime returns the time of the newest snapshot of any manager, or the zero time.
// It logs which ones do not count.
func newestTime(ctx context.Context, store snapshot.Store, prefix string, o snapshot.NewestOptions) (newest time.Time, err error) {
	all, err := snapshot.NewestOfEach(ctx, store, prefix, o)
	for _, n := range all {
		for _, e := range unreadIn(n) {
			slog.Warn("a snapshot does not count", "store", store.URL(), "err", e)
		}
		if n.Manifest != nil && n.Entry.Name.Time().After(newest) {
			newest = n.Entry.Name.Time()
		}
	}
	return newest, err
}

// newestOf returns the newest snapshot of each manager. Of two copies it prefers the
// good one.
func newestOf(all []held) (newest []health.Snapshot, unread error) {
	var every []health.Snapshot
	for _, h := range all {
		every, unread = append(every, h.snapshots...), errors.Join(unread, h.unread)
	}
	slices.SortStableFunc(every, func(a, b health.Snapshot) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.Proof, a.Proof)) // proven before bad
	})
	for _, s := range every {
		if !slices.ContainsFunc(newest, func(n health.Snapshot) bool { return n.NodeID == s.NodeID }) {
			newest = append(newest, s)
		}
	}
	return newest, unread
}
