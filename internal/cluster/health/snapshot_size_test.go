package health

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestSnapshotMeter(t *testing.T) {
	dir := t.TempDir()
	snap := filepath.Join(dir, "raft", "snap-v3-encrypted", "1-1.snap")
	require.NoError(t, os.MkdirAll(filepath.Dir(snap), 0o700))
	var meter snapshotMeter
	for _, c := range []struct {
		name                     string
		log, stored, state, want int64 // MiB
	}{
		{"a small log needs no replay", 2, 0, 1, 2},
		{"a long log of a small state", 20, 1, 1, 1},
		{"the replay is cached", 20, 1, 2, 1},
		{"the next raft snapshot is large", 25, 1, 6, 6},
		{"only the present one is large", 30, 5, 1, 5},
		{"the log cannot be decrypted", 35, 1, 0, 0},
	} {
		require.NoError(t, os.WriteFile(snap, make([]byte, c.stored<<20), 0o600))
		replay := func(context.Context) (Members, error) { return Members{StateBytes: c.state << 20}, nil }
		if got := meter.measure(t.Context(), dir, c.log<<20, replay); got != c.want<<20 {
			t.Errorf("%s: got %d bytes, want %d MiB", c.name, got, c.want)
		}
	}
}
