package raftlog_test

import (
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"

	"go.etcd.io/raft/v3/raftpb"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// sameEnd compares end with the result of reading the whole log.
func sameEnd(t *testing.T, m *manager, end raftlog.End) {
	t.Helper()
	l, err := raftlog.Open(m.fsys(), nil)
	require.NoError(t, err)
	if end.Index != l.LastIndex() || end.Term != l.LastTerm() || end.HardState != l.HardState() || end.Self != l.Self() {
		t.Fatalf("end %+v, but the log ends at %d of term %d with %+v, %+v", end, l.LastIndex(), l.LastTerm(), l.HardState(), l.Self())
	}
}

// TestReadEndFollows calls ReadEnd while a manager writes several segments,
// changes terms, replaces entries and takes raft snapshots.
func TestReadEndFollows(t *testing.T) {
	m := newManager(t)
	m.found()
	r := rand.New(rand.NewPCG(3, 4))
	end := raftlog.End{}
	for step := range 150 / sparse(3) {
		m.churn(r.IntN(30), uint64(100+step))
		switch r.IntN(8) {
		case 0:
			m.term++
		case 1:
			m.flush()
			m.replace(r.Uint64N(10))
		case 2:
			m.snapshot(2)
		}
		m.flush()
		var err error
		end, err = raftlog.ReadEnd(m.fsys(), end)
		require.NoError(t, err)
		sameEnd(t, m, end)
		fresh, err := raftlog.ReadEnd(m.fsys(), raftlog.End{})
		require.NoError(t, err)
		if fresh.Index != end.Index || fresh.Term != end.Term || fresh.Bytes != end.Bytes {
			t.Fatalf("fresh read %+v, continued read %+v", fresh, end)
		}
	}
}

// replace writes the last n entries again, in a new term.
func (m *manager) replace(n uint64) {
	m.term++
	m.index -= min(n, m.index-2)
	m.commit = min(m.commit, m.index)
	m.entry(raftpb.EntryNormal, nil)
}

// A recovery replaces the log. The position in the old log must be discarded.
func TestReadEndOfAnotherLog(t *testing.T) {
	long, short := newManager(t), newManager(t)
	long.found()
	long.churn(60, 1)
	short.found()
	long.stop()
	short.stop()
	end, err := raftlog.ReadEnd(long.fsys(), raftlog.End{})
	require.NoError(t, err)
	for _, name := range names(t, long.fsys(), segments) {
		require.NoError(t, os.Remove(filepath.Join(long.dir, name)))
	}
	require.NoError(t, os.CopyFS(filepath.Join(long.dir, "raft"), os.DirFS(filepath.Join(short.dir, "raft"))))
	end, err = raftlog.ReadEnd(long.fsys(), end)
	require.NoError(t, err)
	sameEnd(t, long, end)
}

func TestReadEndLeavesATornRecordOut(t *testing.T) {
	m := newManager(t)
	m.found()
	m.stop()
	found := names(t, m.fsys(), segments)
	name := filepath.Join(m.dir, found[len(found)-1])
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	frames := framesOf(content)
	require.NoError(t, os.Truncate(name, int64(end(frames[len(frames)-1])-9)))
	got, err := raftlog.ReadEnd(m.fsys(), raftlog.End{})
	require.NoError(t, err)
	sameEnd(t, m, got)
}

func TestReadEndErrors(t *testing.T) {
	if _, err := raftlog.ReadEnd(os.DirFS(t.TempDir()), raftlog.End{}); !errors.Is(err, raftlog.ErrNotSwarmDir) {
		t.Errorf("an empty directory: %v", err)
	}
	m := newManager(t)
	m.found()
	m.stop()
	found := names(t, m.fsys(), segments)
	name := filepath.Join(m.dir, found[len(found)-1])
	content, err := os.ReadFile(name)
	require.NoError(t, err)
	content[framesOf(content)[2].offset+20] ^= 0xff
	require.NoError(t, os.WriteFile(name, content, 0o600))
	damage := (*raftlog.DamageError)(nil)
	if _, err := raftlog.ReadEnd(m.fsys(), raftlog.End{}); !errors.As(err, &damage) || damage.Offset == 0 {
		t.Errorf("a damaged segment: %v", err)
	}
}

// An archive cannot seek, and returns its files in pieces.
func TestReadEndOfAnArchive(t *testing.T) {
	m := newManager(t)
	m.found()
	m.churn(80, 7)
	m.stop()
	end, err := raftlog.ReadEnd(plainFS{m.fsys()}, raftlog.End{})
	require.NoError(t, err)
	sameEnd(t, m, end)
}
