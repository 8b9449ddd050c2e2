package recover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// namelessNode returns the node that a join leaves if it is interrupted before the node
// has a name.
func namelessNode(id string) Node { return Node{ID: id, Manager: true} }

// rejoinedRun returns a run in which m2 has joined the swarm of m1 and m3 again, and its old
// node remains.
func rejoinedRun(t *testing.T) (*fakeManagers, *run) {
	f := newFakeManagers(t)
	f.rejoined("m2", StateActive)
	r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2"})
	r.plan().Evidence.Serving.Nodes = newFakeManagers(t).nodes
	return f, r
}

const labelsRestored = "dress new-m2 drain, remove id-m2"

func TestFinishJoinRemovesWhatAJoinHasLeft(t *testing.T) {
	bubble(t, "left", func(t *testing.T) {
		f, r := rejoinedRun(t)
		f.nodes = append(f.nodes, namelessNode("half"))
		began := time.Now()
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, labelsRestored+", remove half")
		if waited := time.Since(began); waited < namelessTimeout {
			t.Errorf("removed after %s, while it might still join", waited)
		}
	})
	bubble(t, "left under its name", func(t *testing.T) {
		f, r := rejoinedRun(t)
		f.nodes = append(f.nodes, Node{ID: "half", Manager: true, Ready: true, Hostname: "m2"})
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, labelsRestored+", remove half")
	})
	bubble(t, "left with a vote", func(t *testing.T) {
		f, r := rejoinedRun(t)
		f.nodes = append(f.nodes, Node{ID: "half", Hostname: "m2", Manager: true, Voter: true, Down: true})
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, labelsRestored+", demote half, remove half")
	})
	bubble(t, "left with a vote before it had a name", func(t *testing.T) {
		f, r := rejoinedRun(t)
		i := slices.IndexFunc(f.nodes, func(n Node) bool { return n.ID == "new-m2" })
		f.nodes = append(f.nodes, Node{ID: "half", Addr: f.nodes[i].Addr, Manager: true, Voter: true, Down: true})
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, labelsRestored+", demote half, remove half")
	})
	bubble(t, "the old node is gone already", func(t *testing.T) {
		f, r := rejoinedRun(t)
		f.nodes = append(f.nodes[:1], f.nodes[2:]...)
		f.nodes = append(f.nodes, namelessNode("half"), namelessNode("quarter"))
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "remove half, remove quarter")
	})
}

// A node that may not be left from this recovery is not removed.
func TestFinishJoinLeavesOthersAlone(t *testing.T) {
	for name, node := range map[string]Node{
		"a worker that joins":      {ID: "x"},
		"a voter whose name lacks": {ID: "x", Manager: true, Voter: true},
		"one that is up":           {ID: "x", Manager: true, Ready: true},
		"a ghost that has a name":  {ID: "x", Manager: true, Hostname: "m9"},
	} {
		bubble(t, name, func(t *testing.T) {
			f, r := rejoinedRun(t)
			f.nodes = append(f.nodes, node)
			if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
				t.Error(err)
			}
			f.wantCalls(t, labelsRestored)
		})
	}
	bubble(t, "one from before the plan", func(t *testing.T) {
		f, r := rejoinedRun(t)
		f.nodes = append(f.nodes, namelessNode("before"))
		r.plan().Evidence.Serving.Nodes = append(r.plan().Evidence.Serving.Nodes, namelessNode("before"))
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, labelsRestored)
	})
}

// otherJoin simulates a manager of a swarm to which somebody else joins a host at the same time. The new
// node gets its name after some time.
type otherJoin struct {
	fakeManager
	named time.Time
}

func (j otherJoin) Nodes(ctx context.Context) ([]Node, error) {
	n := namelessNode("theirs")
	if !time.Now().Before(j.named) {
		n.Hostname, n.Ready = "m4", true
	}
	nodes, err := j.fakeManager.Nodes(ctx)
	return append(nodes, n), err
}

func TestFinishJoinLeavesAJoinUnderWayAlone(t *testing.T) {
	bubble(t, "slow", func(t *testing.T) {
		f, r := rejoinedRun(t)
		r.o.Gather.Survivor = otherJoin{fakeManager{f: f, name: "m1"}, time.Now().Add(20 * time.Second)}
		if err := r.joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, labelsRestored)
	})
}

func TestRejoinRemovesWhatAJoinHasLeft(t *testing.T) {
	bubble(t, "left", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.joined = append(s.joined, namelessNode("half"))
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if !strings.Contains(strings.Join(s.gone, ","), "half") {
			t.Errorf("removed %v", s.gone)
		}
	})
}

// A dockerd that holds its own port leaves the swarm and does not join. The join would only leave a
// node object.
func TestPortHeld(t *testing.T) {
	broken := Broken{Hostname: "m2", NodeID: "id-m2", Addr: "m2:2377"}
	for name, step := range map[string]func(*joiner, context.Context, string) error{
		"leave": (*joiner).leaveBroken, "join": (*joiner).joinAsNew,
	} {
		bubble(t, name, func(t *testing.T) {
			f := newFakeManagers(t)
			f.nodes[1].Voter, f.nodes[1].Down, f.state["m2"], f.portHeld = false, true, StateError, "m2"
			r := f.run("m1", broken)
			if err := step(r.joiner, t.Context(), "m2"); !errors.Is(err, ErrPortHeld) || !strings.Contains(err.Error(), "m2") {
				t.Errorf("%v", err)
			}
			f.wantCalls(t, "leave m2")
			if err := r.joiner.joinAsNew(t.Context(), "m2"); !errors.Is(err, ErrPortHeld) {
				t.Errorf("without a restart: %v", err)
			}
			f.portHeld = "" // restarted
			if err := r.joiner.joinAsNew(t.Context(), "m2"); err != nil {
				t.Error(err)
			}
			f.wantCalls(t, "leave m2, join m2")
		})
	}
}
