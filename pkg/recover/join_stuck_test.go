package recover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"
)

// longWait is longer than stuckTimeout, as in the command.
const longWait = 10 * time.Minute

// stuckOnce lets the first join of dockerd end as a pending voter.
func stuckOnce(s *fakeSwarm, m1 *fakeDaemon) {
	s.hook = func(call string, after bool) error {
		switch {
		case call == "join m1" && after && s.count("join") == 1:
			m1.state = StatePending
		case strings.HasPrefix(call, "demote") && after:
			s.joined = slices.DeleteFunc(s.joined, func(n Node) bool { return n.ID == "new-m1" })
		}
		return nil
	}
}

// quickSwarm reads its directory only once.
type quickSwarm struct {
	*fakeSwarm
	old []Node
}

func quickly(s *fakeSwarm) quickSwarm {
	nodes, err := s.Nodes(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	return quickSwarm{s, nodes[len(s.joined):]}
}

func (q quickSwarm) Nodes(context.Context) ([]Node, error) {
	return slices.Concat(q.joined, q.old), nil
}

// A manager that joined while the leader was lost has to join again. It does not leave
// while it has a vote.
func TestRejoinOfAStuckManager(t *testing.T) {
	bubble(t, "once", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		r.o.Wait = longWait
		s.joined = []Node{{ID: "new-m2", Hostname: "m2", Manager: true, Voter: true, Reachable: true}}
		stuckOnce(s, m1)
		r.o.Gather.Survivor = quickly(s)
		began := time.Now()
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		want := "join m1,demote ,remove ,leave m1,join m1,dress new-m1 map[] active,remove m1"
		if got := strings.Join(s.calls, ","); got != want {
			t.Errorf("calls %s, want %s", got, want)
		}
		if waited := time.Since(began); waited < stuckTimeout {
			t.Errorf("timed out after %s", waited)
		}
	})
}

// stuckManager simulates m2, which answers too late for Status. It becomes active at a given time or
// never.
type stuckManager struct {
	fakeManager
	up time.Time
}

func (m stuckManager) Status(ctx context.Context) (Status, error) {
	st, err := m.PatientStatus(ctx)
	if st.State == StatePending {
		return Status{}, ErrTimeout
	}
	return st, err
}

func (m stuckManager) PatientStatus(ctx context.Context) (Status, error) {
	if !m.up.IsZero() && !time.Now().Before(m.up) {
		m.f.state[m.name] = StateActive
	}
	st, err := m.fakeManager.Status(ctx)
	if st.State == StatePending {
		st.NodeID = "new-m2"
	}
	return st, err
}

func (m stuckManager) Leave(ctx context.Context) error {
	if slices.ContainsFunc(m.f.nodes, func(n Node) bool { return n.ID == "new-m2" && n.Voter }) {
		return errors.New("a voter was made to leave")
	}
	return m.fakeManager.Leave(ctx)
}

// stuckCase returns a run in which m2 has already joined and is stuck.
func stuckCase(t *testing.T, up time.Time) (*fakeManagers, *run) {
	f := newFakeManagers(t)
	f.rejoined("m2", StatePending)
	r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2", Addr: "m2:2377"})
	r.o.Wait = longWait
	for i, d := range r.o.Gather.Managers {
		if d.Name == "m2" {
			r.o.Gather.Managers[i].Daemon = stuckManager{d.Daemon.(fakeManager), up}
		}
	}
	return f, r
}

func TestJoinAsNewOfAStuckManager(t *testing.T) {
	bubble(t, "once", func(t *testing.T) {
		f, r := stuckCase(t, time.Time{})
		if err := r.joiner.joinAsNew(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "demote new-m2, remove new-m2, leave m2, join m2")
	})
	bubble(t, "again and again", func(t *testing.T) {
		f, r := stuckCase(t, time.Time{})
		f.joinsAs = StatePending
		if err := r.joiner.joinAsNew(t.Context(), "m2"); !errors.Is(err, ErrStuck) {
			t.Errorf("%v", err)
		}
		f.wantCalls(t, "demote new-m2, remove new-m2, leave m2, join m2")
	})
	bubble(t, "slow", func(t *testing.T) {
		f, r := stuckCase(t, time.Now().Add(stuckTimeout/2))
		if err := r.joiner.joinAsNew(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "")
	})
	bubble(t, "the others are no majority", func(t *testing.T) {
		f, r := stuckCase(t, time.Time{})
		f.state["m3"] = ""
		if err := r.joiner.joinAsNew(t.Context(), "m2"); !errors.Is(err, ErrCostsQuorum) {
			t.Errorf("%v", err)
		}
		f.wantCalls(t, "")
	})
}
