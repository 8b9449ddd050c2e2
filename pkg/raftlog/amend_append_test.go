package raftlog

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Appending reads only the segment with the last entry, not a log of hundreds of
// megabytes.
func TestAppendReadsOnlyTheEnd(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "wal")
	last := segmentedLog(t, dir)
	segments, err := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err != nil || len(segments) < 4 {
		t.Fatalf("%d segments, %v", len(segments), err)
	}
	for _, old := range segments[:len(segments)-2] {
		require.NoError(t, os.Remove(old))
	}
	next := raftpb.Entry{Term: 1, Index: last + 1, Data: []byte("amended")}
	require.NoError(t, appendEntry(dir, 1, raftpb.HardState{Term: 1, Commit: last + 1}, next))
	w, err := wal.OpenForRead(nil, dir, walpb.Snapshot{Index: last, Term: 1})
	require.NoError(t, err)
	defer w.Close()
	_, st, entries, err := w.ReadAll()
	if err != nil && !errors.Is(err, wal.ErrSnapshotNotFound) {
		t.Fatal(err)
	}
	if len(entries) != 1 || entries[0].Index != last+1 || string(entries[0].Data) != "amended" || st.Commit != last+1 {
		t.Errorf("the entries after %d are %v, commit %d", last, entries, st.Commit)
	}
}

// segmentedLog writes a log of several segments and returns the index of its
// last entry.
func segmentedLog(t *testing.T, dir string) uint64 {
	t.Helper()
	w, err := wal.Create(nil, dir, nil)
	require.NoError(t, err)
	defer w.Close()
	data := make([]byte, wal.SegmentSizeBytes/4)
	const last = 18
	for i := uint64(1); i <= last; i++ {
		if err := w.Save(raftpb.HardState{Term: 1, Commit: i}, []raftpb.Entry{{Term: 1, Index: i, Data: data}}); err != nil {
			t.Fatal(err)
		}
	}
	return last
}
