package engine_test

import (
	"errors"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// TestLeaseStore checks that a real swarm meets the contract of lease.Store.
func TestLeaseStore(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	l := startLab(t, lab.Options{Managers: 3})
	var all []*engine.Client
	for _, m := range members(t, l) {
		all = append(all, m.engine)
	}
	t.Run("labels", func(t *testing.T) { testLabels(t, all[0], all[1]) })
	t.Run("one of many updates", func(t *testing.T) { testRacingUpdates(t, all) })
	t.Run("lease", func(t *testing.T) { testRacingLease(t, all) })
}

func testLabels(t *testing.T, a, b *engine.Client) {
	ctx := t.Context()
	want := func(what string, got, want error) {
		t.Helper()
		if !errors.Is(got, want) {
			t.Errorf("%s: %v, want %v", what, got, want)
		}
	}
	_, err := a.ReadLabels(ctx, "labels")
	want("read of none", err, lease.ErrNotExist)
	want("update of none", a.UpdateLabels(ctx, lease.Object{ID: "none", Name: "labels"}), lease.ErrNotExist)
	want("create", a.CreateLabels(ctx, "labels", map[string]string{"x": "1"}), nil)
	want("create again", b.CreateLabels(ctx, "labels", map[string]string{"x": "2"}), lease.ErrConflict)
	first, err := b.ReadLabels(ctx, "labels")
	want("read", err, nil)
	if first.Labels["x"] != "1" || first.ID == "" || first.Version == 0 || first.Name != "labels" {
		t.Errorf("%+v", first)
	}
	next := first
	next.Labels = map[string]string{"y": "2"}
	want("update", b.UpdateLabels(ctx, next), nil)
	want("update of an old version", a.UpdateLabels(ctx, first), lease.ErrConflict)
	second, err := a.ReadLabels(ctx, "labels")
	want("read", err, nil)
	if !maps.Equal(second.Labels, next.Labels) || second.Version <= first.Version || second.ID != first.ID {
		t.Errorf("%+v after %+v", second, first)
	}
}

// All managers update concurrently, in several rounds. Exactly one update of each version succeeds.
func testRacingUpdates(t *testing.T, all []*engine.Client) {
	require.NoError(t, all[0].CreateLabels(t.Context(), "racing", nil))
	for range 20 {
		o, err := all[0].ReadLabels(t.Context(), "racing")
		require.NoError(t, err)
		errs := make([]error, len(all))
		var racing sync.WaitGroup
		for i, c := range all {
			racing.Go(func() { errs[i] = c.UpdateLabels(t.Context(), o) })
		}
		racing.Wait()
		won := 0
		for _, err := range errs {
			if err == nil {
				won++
			} else if !errors.Is(err, lease.ErrConflict) {
				t.Fatal(err)
			}
		}
		if won != 1 {
			t.Fatalf("%d updates of one version: %v", won, errs)
		}
	}
}

func testRacingLease(t *testing.T, all []*engine.Client) {
	begin := time.Now()
	leases, errs := make([]*lease.Lease, len(all)), make([]error, len(all))
	var racing sync.WaitGroup
	for i, c := range all {
		racing.Go(func() {
			leases[i], errs[i] = lease.Acquire(t.Context(), c, lease.Options{Owner: string(rune('a' + i)), TTL: 3 * time.Second})
		})
	}
	racing.Wait()
	winner := -1
	for i, err := range errs {
		if err == nil && winner < 0 {
			winner = i
		} else if !errors.Is(err, lease.ErrHeld) {
			t.Errorf("%d: %v", i, err)
		}
	}
	if winner < 0 {
		t.Fatal("nobody has it")
	}
	next, err := lease.Acquire(t.Context(), all[0], lease.Options{Owner: "next", TTL: time.Minute, Wait: time.Minute})
	if err != nil || time.Since(begin) < 3*time.Second {
		t.Errorf("taken over after %v: %v", time.Since(begin), err)
	}
	if err := leases[winner].Renew(t.Context()); !errors.Is(err, lease.ErrLost) {
		t.Errorf("the former holder renews: %v", err)
	}
	if err := next.Release(t.Context()); err != nil {
		t.Error(err)
	}
}
