package health

import (
	"io"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// storeOf returns a store with a snapshot of manager n for each age and signer. A negative age is in
// the future.
func storeOf(t *testing.T, snapshots map[time.Duration]string) snapshot.Store {
	t.Helper()
	store := snapshottest.NewMem()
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

// Future-dated and forged snapshots neither hide a manager's real backups nor suppress the alert about
// missing backups.
func TestNewestThatCounts(t *testing.T) {
	own, verifier, err := snapshot.GenerateSigner("own")
	require.NoError(t, err)
	intruder, _, err := snapshot.GenerateSigner("intruder")
	require.NoError(t, err)
	stored := map[time.Duration]string{30 * time.Hour: own, 40 * time.Hour: own, -1000 * time.Hour: own}
	for i := range 20 {
		stored[time.Duration(i+1)*time.Minute] = intruder
	}
	store, trusted := storeOf(t, stored), []string{verifier}
	day := func(at time.Time) bool { return time.Since(at).Round(time.Hour) == 30*time.Hour }

	if at, err := NewestTime(t.Context(), store, "c/n/", snapshot.NewestOptions{Trusted: trusted, Now: time.Now()}); err != nil || !day(at) {
		t.Errorf("the newest is of %v, %v", at, err)
	}
	h, err := listNewest(t.Context(), store, "c/", trusted, nil)
	if err != nil || len(h.snapshots) != 1 || !day(h.snapshots[0].At) {
		t.Errorf("reported are %+v, %v", h.snapshots, err)
	}
	if h.unread == nil || !strings.Contains(h.unread.Error(), "future") || !strings.Contains(h.unread.Error(), "and 19 older ones") {
		t.Errorf("the ignored snapshots are reported as %v", h.unread)
	}
}
