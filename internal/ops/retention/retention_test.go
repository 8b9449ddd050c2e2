package retention

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// Retained snapshots must not lose their locks while a refused plan goes unnoticed.
func TestLocksOfARefusedPlan(t *testing.T) {
	s := snapshottest.NewMem()
	for hours := range 5 {
		name := snapshot.NewName("c", "n", time.Now().Add(-time.Duration(hours)*time.Hour))
		for _, object := range []string{name.Archive(), name.Manifest()} {
			require.NoError(t, s.Put(t.Context(), object, func(io.Writer) error { return nil }))
		}
	}
	x := expirer{cfg: config.Config{StateDir: t.TempDir()}, Options: Options{Keep: config.Retention{Last: 2}, Delete: true}}
	e, err := x.expire(t.Context(), s, time.Hour)
	shrink := (*snapshot.ShrinkError)(nil)
	if !errors.As(err, &shrink) || e.Done != nil || len(e.Extended) != 2 {
		t.Errorf("got %+v, %v", e, err)
	}
}

// rig is a generated swarm, a directory store and a host that uses both.
type rig struct {
	*deltatest.Writer
	swarm *swarmgen.Swarm
	host  *host.Host
}

func newRig(t *testing.T) rig {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{})
	w := deltatest.New(t, s.Dir)
	cfg := config.Config{StateDir: t.TempDir(), SwarmDir: s.Dir, Stores: []config.Store{{URL: w.Store.URL()}}}
	return rig{w, s, host.New(cfg, host.Options{})}
}

func (r rig) wantSnapshots(t *testing.T, want ...snapshot.Name) {
	t.Helper()
	got, err := snapshot.List(t.Context(), r.Store, "")
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("the store has %v, want %v: %v", got, want, err)
	}
}

func TestBaseOfTheShippedLogStays(t *testing.T) {
	for _, shipped := range []bool{true, false} {
		t.Run(fmt.Sprint("shipped=", shipped), func(t *testing.T) {
			r := newRig(t)
			base := r.Backup()
			r.swarm.Secret("later", []byte("later"))
			if shipped {
				r.Ship(base.Contents.Index)
			}
			newest := r.Backup()
			_, err := Expire(t.Context(), r.host, Options{Keep: config.Retention{Last: 1}, Delete: true})
			require.NoError(t, err)
			if !shipped {
				r.wantSnapshots(t, newest.Name)
				return
			}
			r.wantSnapshots(t, base.Name, newest.Name)
			if n, err := delta.Check(t.Context(), r.Store, base, nil); n != 1 || err != nil {
				t.Errorf("%d deltas follow the base, want 1: %v", n, err)
			}
		})
	}
}

func TestOnlyANewPolicyNeedsAllowShrink(t *testing.T) {
	r := newRig(t)
	backUp := func() []snapshot.Name { return []snapshot.Name{r.Backup().Name, r.Backup().Name, r.Backup().Name} }
	o := Options{Keep: config.Retention{Last: 1}, Delete: true}
	names := backUp()
	shrink := (*snapshot.ShrinkError)(nil)
	if _, err := Expire(t.Context(), r.host, o); !errors.As(err, &shrink) {
		t.Fatalf("got %v, want a ShrinkError", err)
	}
	r.wantSnapshots(t, names...)

	confirmed := o
	confirmed.AllowShrink = true
	_, err := Expire(t.Context(), r.host, confirmed)
	require.NoError(t, err)

	names = backUp()
	_, err = Expire(t.Context(), r.host, o)
	require.NoError(t, err)
	r.wantSnapshots(t, names[2])
}
