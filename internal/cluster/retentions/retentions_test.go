package retentions_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/retentions"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// swarm is a fake, so that it can lose its quorum at once. TestRetentionOfTwoManagers has real managers.
type swarm struct {
	managers []engine.Node
	object   lease.Object
	err      error
}

type manager struct {
	*swarm
	id string
}

func (m manager) Status(context.Context) (engine.Status, error) {
	return engine.Status{NodeID: m.id}, nil
}

func (s *swarm) Managers(context.Context) ([]engine.Node, error) { return s.managers, s.err }

func (s *swarm) ReadLabels(context.Context, string) (lease.Object, error) {
	if s.object.ID == "" {
		return s.object, lease.ErrNotExist
	}
	return s.object, nil
}

func (s *swarm) CreateLabels(ctx context.Context, name string, labels map[string]string) error {
	return s.UpdateLabels(ctx, lease.Object{ID: name, Labels: labels})
}

func (s *swarm) UpdateLabels(_ context.Context, o lease.Object) error {
	o.Version++
	s.object = o
	return nil
}

func TestLongest(t *testing.T) {
	const year = config.Duration(365 * 24 * time.Hour)
	s := &swarm{managers: []engine.Node{{NodeID: "a", Hostname: "m1"}, {NodeID: "b", Hostname: "m2"}, {NodeID: "c", Hostname: "m3"}}}
	long := config.Config{StateDir: t.TempDir(), Retention: config.Retention{Last: 2, Within: year}}
	short := config.Config{StateDir: t.TempDir(), Retention: config.Retention{Last: 12}}
	short.Volumes.Retention = config.Retention{Daily: 7}
	unset := config.Config{StateDir: t.TempDir()}
	for range 2 {
		for i, c := range []config.Config{long, short, unset} {
			require.NoError(t, retentions.Publish(t.Context(), manager{s, s.managers[i].NodeID}, c))
		}
	}
	if s.object.Version != 2 {
		t.Errorf("two retentions have taken %d writes", s.object.Version)
	}

	wantOnM2 := func(when string, want retentions.Entry) {
		if got, err := retentions.Longest(t.Context(), manager{s, "b"}, short); err != nil || got != want {
			t.Errorf("%s: got %+v and %v, want %+v", when, got, err, want)
		}
	}
	both := retentions.Entry{Snapshots: config.Retention{Last: 12, Within: year}, Data: config.Retention{Last: 2, Daily: 7, Within: year}}
	wantOnM2("with a quorum", both)
	s.err = engine.ErrNoLeader
	wantOnM2("without a quorum", both)
	s.err = nil
	if got, _ := retentions.Longest(t.Context(), manager{s, "c"}, unset); got != (retentions.Entry{}) {
		t.Errorf("a manager without a retention would expire by %+v", got)
	}
	s.managers = slices.Delete(s.managers, 0, 1)
	wantOnM2("after m1 has left", retentions.Of(short))
}

func TestLongestForRemovedServices(t *testing.T) {
	const day = 24 * time.Hour
	for _, c := range []struct{ own, other, want time.Duration }{{day, 0, 0}, {0, day, 0}, {day, 2 * day, 2 * day}, {2 * day, day, 2 * day}} {
		s := &swarm{managers: []engine.Node{{NodeID: "a"}, {NodeID: "b"}}}
		with := func(limit time.Duration) config.Config {
			return config.Config{StateDir: t.TempDir(), Retention: config.Retention{Last: 1}, Volumes: config.Volumes{ExpireRemoved: config.Duration(limit)}}
		}
		require.NoError(t, retentions.Publish(t.Context(), manager{s, "b"}, with(c.other)))
		if got, err := retentions.Longest(t.Context(), manager{s, "a"}, with(c.own)); err != nil || got.ExpireRemoved != c.want {
			t.Errorf("%v beside %v: got %v and %v, want %v", c.own, c.other, got.ExpireRemoved, err, c.want)
		}
	}
}
