package snapshot_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// An unreadable file does not count as empty, so dockerd is not stopped for such a backup.
func TestDataSize(t *testing.T) {
	dir := t.TempDir()
	segment, loop := filepath.Join(dir, "0.wal"), filepath.Join(dir, "loop")
	require.NoError(t, os.WriteFile(segment, append([]byte("record"), make([]byte, 1<<20)...), 0o600))
	require.NoError(t, os.Symlink(loop, loop))
	if size, err := snapshot.DataSize(segment); err != nil || size < 6 || size > 1<<14 {
		t.Errorf("a segment of a few bytes: %d, %v", size, err)
	}
	for _, none := range []string{dir, filepath.Join(dir, "gone")} {
		if size, err := snapshot.DataSize(none); size != 0 || err != nil {
			t.Errorf("%s: %d, %v", none, size, err)
		}
	}
	if _, err := snapshot.DataSize(loop); !errors.Is(err, unix.ELOOP) {
		t.Errorf("not to be opened: %v", err)
	}
}

// Closed segments and raft snapshots are not copied, but they are in the
// archive.
func TestRequiredSpace(t *testing.T) {
	swarm := fixture.Copy(t, fixture.Plain)
	before, err := snapshot.RequiredSpace(swarm.Dir, snapshot.Hot)
	require.NoError(t, err)
	raft := filepath.Join(swarm.Dir, "raft", "snap-v3-encrypted", "0000000000000001-0000000000000001.snap")
	if err := errors.Join(os.MkdirAll(filepath.Dir(raft), 0o700), os.WriteFile(raft, make([]byte, 1<<20), 0o600)); err != nil {
		t.Fatal(err)
	}
	after, err := snapshot.RequiredSpace(swarm.Dir, snapshot.Hot)
	if err != nil || after.Archive < before.Archive+1<<20 || after.Copy > before.Copy+1<<14 {
		t.Errorf("%+v before, %+v after a raft snapshot of 1 MiB, %v", before, after, err)
	}
	if before.Copy > 1<<20 { // a segment has 64 MB
		t.Errorf("zeros are counted: %+v", before)
	}
}
