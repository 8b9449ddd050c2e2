package raftlog_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

func followed(t *testing.T) (*swarmgen.Swarm, *raftlog.Follower) {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{SegmentBytes: 16 << 10})
	s.Secrets("first", 3)
	f := raftlog.Follow(s.Dir)
	t.Cleanup(f.Close)
	wantUpdate(t, f, 1, s.Index())
	return s, f
}

func wantUpdate(t *testing.T, f *raftlog.Follower, first, last uint64) {
	t.Helper()
	changed, err := f.Update()
	require.NoError(t, err)
	if changed != first || f.End().Index != last {
		t.Fatalf("entries %d to %d changed, want %d to %d", changed, f.End().Index, first, last)
	}
	for index := f.FirstIndex(); index <= last; index++ {
		_, err := f.Entry(index)
		require.NoError(t, err)
	}
}

func TestFollowerSeesReplacedAndTornEntries(t *testing.T) {
	s, f := followed(t)
	kept := s.Index()
	wantUpdate(t, f, 0, kept)
	s.Uncommitted(func() { s.Secrets("doomed", 4) })
	wantUpdate(t, f, kept+1, kept+4)
	s.Overwrite(kept + 2)
	s.Secrets("instead", 1)
	wantUpdate(t, f, kept+2, s.Index())
	whole := s.Index()
	s.Uncommitted(func() { s.Secret("torn", make([]byte, 3000)) })
	s.Torn(swarmgen.TearEnd)
	wantUpdate(t, f, 0, whole)
	wantUpdate(t, f, 0, whole)
}

func TestFollowerKeepsRemovedSegmentsUntilRelease(t *testing.T) {
	s, f := followed(t)
	next := s.Index() + 1
	for _, name := range []string{"a", "b", "c", "d", "e", "f"} {
		s.Secret(name, make([]byte, 10<<10))
	}
	wantUpdate(t, f, next, s.Index())
	s.Snapshot(0)
	wantUpdate(t, f, 0, s.Index())
	removed, kept := f.Removed()
	if removed == 0 || f.FirstIndex() != 1 {
		t.Fatalf("%d segments are removed, the first entry is %d", removed, f.FirstIndex())
	}
	f.Release()
	if _, err := f.Entry(kept - 1); !errors.Is(err, raftlog.ErrNotInLog) || f.FirstIndex() != kept {
		t.Errorf("after the release the first entry is %d, want %d: %v", f.FirstIndex(), kept, err)
	}
	s.Secrets("later", 1)
	wantUpdate(t, f, s.Index(), s.Index())
}

func TestFollowerNoticesASwappedDirectory(t *testing.T) {
	s, f := followed(t)
	s.Close()
	require.NoError(t, os.Rename(s.Dir, s.Dir+".old"))
	require.NoError(t, os.CopyFS(s.Dir, os.DirFS(s.Dir+".old")))
	if _, err := f.Update(); !errors.Is(err, raftlog.ErrReplaced) {
		t.Errorf("got %v", err)
	}
}
