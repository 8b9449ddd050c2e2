package raftlog_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// After Repair, every directory that dockerd can leave behind can be started. After KeepTail all its
// entries are also committed. Neither loses an entry.
func TestRepair(t *testing.T) {
	for _, c := range swarmgen.Cases() {
		t.Run(c.Name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "swarm")
			want := c.Build(t, dir)
			if want.Warns(swarmgen.PlaintextLog) || want.Warns(swarmgen.FileWithoutMarker) {
				return // dockerd migrates a plaintext log, and accepts a raft snapshot without a marker
			}
			require.NoError(t, raftlog.Repair(dir))
			l := opened(t, dir, want)
			if st := l.HardState(); st.Commit != max(want.Commit, l.RaftSnapshot().Index) {
				t.Errorf("commit %d, want %d", st.Commit, max(want.Commit, l.RaftSnapshot().Index))
			}
			require.NoError(t, raftlog.KeepTail(dir))
			l = opened(t, dir, want)
			if st := l.HardState(); st.Commit != want.Last {
				t.Errorf("commit %d, want %d", st.Commit, want.Last)
			}
		})
	}
}

func opened(t *testing.T, dir string, want swarmgen.Expect) *raftlog.Log {
	t.Helper()
	l, err := raftlog.Open(os.DirFS(dir), keysOf(t, dir, want.UnlockKey))
	require.NoError(t, err)
	if l.Torn() != nil || l.LastIndex() != want.Last {
		t.Errorf("torn %+v, last %d, want %d", l.Torn(), l.LastIndex(), want.Last)
	}
	sameContent(t, replay(t, l, raftlog.StateOptions{}), want.State)
	return l
}
