package verify

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/deltatest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// rig is an autolocked swarm with one snapshot, and the options that decrypt it.
type rig struct {
	*deltatest.Writer
	t       *testing.T
	swarm   *swarmgen.Swarm
	host    *host.Host
	options Options
	first   *snapshot.Manifest
}

func newRig(t *testing.T) *rig {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{Autolock: true})
	r := &rig{Writer: deltatest.New(t, s.Dir), t: t, swarm: s}
	r.host = host.New(config.Config{StateDir: t.TempDir(), SwarmDir: s.Dir, Stores: []config.Store{{URL: r.Store.URL()}}}, host.Options{})
	r.options.Identities.Files = []string{r.IdentityFile}
	var err error
	r.Key, err = unlock.ParseKey(s.UnlockKey())
	keyFile := filepath.Join(t.TempDir(), "unlock.key")
	require.NoError(t, errors.Join(err, os.WriteFile(keyFile, []byte(s.UnlockKey()), 0o600)))
	r.options.Keys.Files = []string{keyFile}
	r.first = r.Backup()
	return r
}

func (r *rig) verifyLatest() (*Result, error) {
	return Snapshot(r.t.Context(), r.host, r.options, snapshot.Latest, host.Latest{}, delta.PointInTime{})
}

func TestDamagedDeltaDoesNotMarkTheSnapshot(t *testing.T) {
	r := newRig(t)
	r.options.Mark = true
	r.swarm.Secret("later", []byte("later"))
	shipped := r.Ship(r.first.Contents.Index)
	got, err := r.verifyLatest()
	if err != nil || got.ReplayedTo == nil || got.ReplayedTo.Index != shipped.Last {
		t.Fatalf("got %+v, %v; want a replay to index %d", got, err, shipped.Last)
	}

	r.Damage(shipped)
	if got, err = r.verifyLatest(); err == nil || got.Error == "" || got.Marked {
		t.Errorf("got %+v, %v; want an error and no bad marker", got, err)
	}
}

func TestMissingKeyFailsOnlyForTheNewest(t *testing.T) {
	r := newRig(t)
	newest := r.Backup()
	r.options.Keys.Files = nil
	results, err := Stores(t.Context(), r.host, r.options, nil)
	if !errors.Is(err, unlock.ErrLocked) || len(results) != 1 || results[0].NeedKey != 2 {
		t.Fatalf("got %+v, %v; want two snapshots that need a key", results, err)
	}
	for _, got := range results[0].Snapshots {
		if failed := got.Error != ""; failed != (got.Name == newest.Name) || got.NeedsKey != r.Key.Fingerprint() {
			t.Errorf("got %+v", got)
		}
	}
}

func TestFailingStoreDoesNotStopTheOthers(t *testing.T) {
	r := newRig(t)
	results, err := Stores(t.Context(), r.host.WithStores("file:///dev/null", r.Store.URL()), r.options, nil)
	if !errors.Is(err, snapshot.ErrStore) || len(results) != 2 {
		t.Fatalf("got %+v, %v; want two results and ErrStore", results, err)
	}
	if good := results[1]; results[0].Error == "" || good.Error != "" || len(good.Snapshots) != 1 || !good.Snapshots[0].Replayed {
		t.Errorf("got %+v and %+v", results[0], good)
	}
}
