package raftlog_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func TestOldestSegmentBeginsInReplacedTail(t *testing.T) {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{SegmentBytes: 8 << 10})
	from := s.Index() + 1
	s.Uncommitted(func() {
		s.Secret("fills-the-first-segment", make([]byte, 8<<10))
		s.Secrets("lost", 2)
	})
	s.Overwrite(from)
	s.Secrets("won", 4)
	s.Snapshot(0)
	s.Secrets("after", 2)
	s.Close()
	if first, _ := filepath.Glob(filepath.Join(s.WALDir(), "0000000000000000-*.wal")); len(first) > 0 {
		t.Fatal("the first segment was not removed")
	}
	dir, err := snapshot.VerifyDir(os.DirFS(s.Dir), unlock.Key{})
	require.NoError(t, err)
	if secrets := len(dir.State.OfKind(raftlog.KindSecret)); dir.Log.FirstIndex() != from || dir.State.Index != s.Index() || secrets != 6 {
		t.Errorf("entries %d to %d and %d secrets, want %d to %d and 6", dir.Log.FirstIndex(), dir.State.Index, secrets, from, s.Index())
	}
	next := from
	for e, err := range dir.Log.PlainEntries(0) {
		require.NoError(t, err)
		if e.Index != next {
			t.Fatalf("entry %d, want %d", e.Index, next)
		}
		next++
	}
}
