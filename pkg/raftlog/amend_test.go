package raftlog_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/raft/storage"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// In every directory that dockerd can leave behind, the test drains a node and removes a task. Nothing
// else changes.
func TestAmend(t *testing.T) {
	amended := 0
	for _, c := range swarmgen.Cases() {
		t.Run(c.Name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "swarm")
			want := c.Build(t, dir)
			if want.Warns(swarmgen.PlaintextLog) || want.Warns(swarmgen.FileWithoutMarker) {
				return
			}
			require.NoError(t, raftlog.KeepTail(dir))
			keys := keysOf(t, dir, want.UnlockKey)
			l, err := raftlog.Open(os.DirFS(dir), keys)
			require.NoError(t, err)
			before := replay(t, l, raftlog.StateOptions{})
			nodes, tasks := before.OfKind(raftlog.KindNode), before.OfKind(raftlog.KindTask)
			if len(nodes) == 0 || len(tasks) == 0 {
				return
			}
			amended++
			drained := drain(t, before, nodes[0].ID)
			require.NoError(t, raftlog.Amend(dir, keys, keys.(raftlog.Encrypter), []raftlog.Action{{Op: raftlog.Update, Object: drained}, {Op: raftlog.Remove, Object: tasks[0]}}))

			l, err = raftlog.Open(os.DirFS(dir), keys)
			require.NoError(t, err)
			if l.LastIndex() != want.Last+1 || l.HardState().Commit != l.LastIndex() {
				t.Errorf("it ends at %d, commit %d, want %d", l.LastIndex(), l.HardState().Commit, want.Last+1)
			}
			after := replay(t, l, raftlog.StateOptions{})
			changes := raftlog.Diff(before, after)
			if len(changes) != 2 || changes[0].After.ID != nodes[0].ID || changes[1].Op != raftlog.Remove || changes[1].Before.ID != tasks[0].ID {
				t.Errorf("changes %v", changes)
			}
			node, err := after.Node(nodes[0].ID)
			require.NoError(t, err)
			if node.Spec.Availability != api.NodeAvailabilityDrain {
				t.Errorf("availability %v", node.Spec.Availability)
			}
		})
	}
	if amended < 3 {
		t.Errorf("%d directories were amended", amended)
	}
}

func drain(t *testing.T, st *raftlog.State, id string) raftlog.Object {
	t.Helper()
	node, err := st.Node(id)
	require.NoError(t, err)
	node.Spec.Availability = api.NodeAvailabilityDrain
	o, err := raftlog.NewObject(node)
	require.NoError(t, err)
	return o
}

// dockerd reads the new entry like one of its own.
func TestEngineReadsTheAmendedLog(t *testing.T) {
	m, st := grown(t)
	m.stop()
	dir, last := m.dir, st.Index
	require.NoError(t, raftlog.Amend(dir, m.crypter(), m.crypter(), []raftlog.Action{{Op: raftlog.Update, Object: drain(t, st, m.self.NodeID)}}))
	logger := &storage.EncryptedRaftLogger{StateDir: filepath.Join(dir, "raft"), EncryptionKey: m.keys[len(m.keys)-1]}
	_, data, err := logger.BootstrapFromDisk(t.Context(), m.keys[:len(m.keys)-1]...)
	require.NoError(t, err)
	defer logger.Close(context.Background())
	entry := data.Entries[len(data.Entries)-1]
	var r api.InternalRaftRequest
	require.NoError(t, r.Unmarshal(entry.Data))
	if entry.Index != last+1 || data.HardState.Commit != last+1 || len(r.Action) != 1 || r.Action[0].GetNode().GetID() != m.self.NodeID {
		t.Errorf("index %d, commit %d, actions %v", entry.Index, data.HardState.Commit, r.Action)
	}
}

func TestAmendRefuses(t *testing.T) {
	m, st := grown(t)
	m.open()
	secret := st.OfKind(raftlog.KindSecret)[0]
	for _, bad := range []raftlog.Action{{Op: "mend", Object: secret}, {Op: raftlog.Remove}} {
		if err := raftlog.Amend(m.dir, m.crypter(), m.crypter(), []raftlog.Action{bad}); err == nil {
			t.Errorf("%v was accepted", bad)
		}
	}
	if l := m.open(); l.LastIndex() != st.Index {
		t.Errorf("the log ends at %d, want %d", l.LastIndex(), st.Index)
	}
}
