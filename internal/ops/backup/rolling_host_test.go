package backup

import (
	"context"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// storeOf returns a store with a snapshot of manager n for each signer and age. A negative age dates
// the snapshot in the future.
func storeOf(t *testing.T, snapshots map[time.Duration]string) snapshot.Store {
	t.Helper()
	store := file.New(t.TempDir())
	put := func(name, text string) {
		t.Helper()
		if err := store.Put(t.Context(), name, func(w io.Writer) error { _, err := io.WriteString(w, text); return err }); err != nil {
			t.Fatal(err)
		}
	}
	digest := strings.Repeat("0a", 32)
	for age, signer := range snapshots {
		name := snapshot.NewName("c", "n", time.Now().Add(-age))
		m := &snapshot.Manifest{
			Format: snapshot.FormatVersion, Name: name, Created: name.Time(), Mode: snapshot.Cold,
			Contents: snapshot.Contents{ClusterID: "c", NodeID: "n"}, Files: []snapshot.File{{Path: "x", SHA256: digest}},
			SealedSize: 1, SealedSHA256: digest,
		}
		signed, err := snapshot.SignManifest(m, signer)
		require.NoError(t, err)
		put(name.Manifest(), string(signed))
		put(name.Archive(), "x")
	}
	return store
}

// Neither a snapshot from the future nor forged ones make a manager count as backed up.
func TestNewestThatCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, verifier, err := snapshot.GenerateSigner("own")
		require.NoError(t, err)
		intruder, _, err := snapshot.GenerateSigner("intruder")
		require.NoError(t, err)
		stored := map[time.Duration]string{30 * time.Hour: own, 40 * time.Hour: own, -1000 * time.Hour: own}
		for i := range 20 {
			stored[time.Duration(i+1)*time.Minute] = intruder
		}
		h := host.New(config.Config{
			StateDir: t.TempDir(), Stores: []config.Store{{URL: storeOf(t, stored).URL()}}, TrustedSigners: []string{verifier},
		}, host.Options{})
		for newerThan, want := range map[time.Duration]string{29 * time.Hour: "n=done", 31 * time.Hour: "n=recent"} {
			f := newFakeSwarm("n*")
			o := f.options()
			o.Mode, o.NewerThan = snapshot.Hot, newerThan
			o.Newest = func(ctx context.Context, _ string) (time.Time, error) { return newestSnapshot(ctx, h, "c/n/", o.Mode) }
			r, err := f.roll(t, o)
			wantError(t, err, nil)
			wantStates(t, r, want)
		}
	})
}
