package nodedir

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/swarmstate"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// swarmToHold has a service with one task on the manager and lost tasks of 100 kB on another
// node. The tail of its log creates a secret, and scales the service to 99.
func swarmToHold(t *testing.T, lost int) (Recovered, workload.Guard) {
	s := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{})
	s.Update(func(tx store.Tx) error {
		return store.CreateService(tx, &api.Service{ID: "db", Spec: api.ServiceSpec{Annotations: api.Annotations{Name: "db"}}})
	})
	for i := range 1 + lost {
		task := &api.Task{ID: strconv.Itoa(i), ServiceID: "db", NodeID: s.NodeID(), DesiredState: api.TaskStateRunning, Status: api.TaskStatus{State: api.TaskStateRunning}}
		if i > 0 {
			task.NodeID, task.Annotations.Labels = "lost", map[string]string{"large": strings.Repeat("x", 100<<10)}
		}
		s.Update(func(tx store.Tx) error { return store.CreateTask(tx, task) })
	}
	s.Uncommitted(func() {
		s.Secrets("tail", 1)
		s.Update(func(tx store.Tx) error {
			db := store.GetService(tx, "db")
			db.Spec.Mode = &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 99}}
			return store.UpdateService(tx, db)
		})
	})
	s.Close()
	old, err := snapshot.VerifyDir(os.DirFS(s.Dir), unlock.Key{})
	require.NoError(t, err)
	g := workload.Guard{ServiceID: "db", Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "db"}, Present: []workload.Home{{NodeID: s.NodeID()}}}
	return Recovered{Source: os.DirFS(s.Dir), Proof: old, Address: old.Contents.Address, Repairs: swarmstate.Repairs{Guards: []workload.Guard{g}}}, g
}

func TestHoldsInTheNewLog(t *testing.T) {
	for lost, entries := range map[int]uint64{1: 1, 25: 3} {
		r, g := swarmToHold(t, lost)
		for _, r.DiscardTail = range []bool{false, true} {
			kept, err := r.keptState()
			require.NoError(t, err)
			t.Run(fmt.Sprintf("forced, %d lost tasks, discard %v", lost, r.DiscardTail), func(t *testing.T) {
				if p := wantHeld(t, r, r.WriteForced, g, lost); p.Contents.Index != kept.Index+entries {
					t.Errorf("the log ends at %d, want %d entries after %d", p.Contents.Index, entries, kept.Index)
				}
			})
			t.Run(fmt.Sprintf("rebuilt, %d lost tasks, discard %v", lost, r.DiscardTail), func(t *testing.T) {
				rebuilt := r // a rebuild changes the state that it is given
				rebuilt.Proof, err = snapshot.VerifyDir(r.Source, unlock.Key{})
				require.NoError(t, err)
				wantHeld(t, rebuilt, rebuilt.WriteRebuilt, g, lost)
			})
		}
	}
}

func wantHeld(t *testing.T, r Recovered, write func(string) error, g workload.Guard, lost int) *snapshot.VerifiedDir {
	t.Helper()
	dst := filepath.Join(t.TempDir(), "new")
	require.NoError(t, write(dst))
	p, err := snapshot.VerifyDir(os.DirFS(dst), unlock.Key{})
	require.NoError(t, err)
	if c := p.Contents; c.Commit != c.Index || len(p.State.Refused) > 0 || (c.Objects["secret"] == 0) != r.DiscardTail {
		t.Errorf("%v, commit %d of %d, refused %v", c.Objects, c.Commit, c.Index, p.State.Refused)
	}
	swarm, err := workload.Decode(p.State.Objects())
	require.NoError(t, err)
	db := swarm.Services[0]
	if _, held := db.Hold(); !held || len(db.Constraints) != 1 || (db.Replicas == 0) != r.DiscardTail {
		t.Errorf("the service is %+v", db)
	}
	if labels := swarm.Nodes[0].Labels; labels[g.NodeLabel] != workload.DataLabelValue {
		t.Errorf("the node has the labels %v", labels)
	}
	states := map[string]int{}
	for _, task := range swarm.Tasks {
		states[task.State]++
	}
	if states["running"] != 1 || states["rejected"] != lost {
		t.Errorf("the tasks are %v", states)
	}
	require.NoError(t, raftlog.Amend(dst, p.NodeKey.DEKs(), p.NodeKey.DEKs(), nil)) // etcd reads it too
	return p
}
