package recover

import (
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestDuplicateOf(t *testing.T) {
	p := &Plan{Steps: []Step{{Kind: StepPromote, Target: "w1"}}}
	worker := Node{ID: "id-w", Hostname: "w1", Host: "10.0.0.101"}
	for _, c := range []struct {
		name, want string
		n          Node
	}{
		{"a manager's vote at the worker's address", "w1", Node{ID: "id-m1", Hostname: "m1", Voter: true, Addr: "10.0.0.101:2377"}},
		{"the worker's own", "", Node{ID: "id-w", Hostname: "w1", Voter: true, Addr: "10.0.0.101:2377"}},
		{"at its own address", "", Node{ID: "id-m1", Hostname: "m1", Voter: true, Addr: "10.0.0.11:2377"}},
		{"no vote", "", Node{ID: "id-m1", Hostname: "m1"}},
	} {
		if got := p.duplicateOf([]Node{worker, c.n}, c.n); got != c.want {
			t.Errorf("%s: %q", c.name, got)
		}
	}
}

// During its promotion w1 gets the node ID under which m1 has joined.
func TestResolveDuplicates(t *testing.T) {
	bubble(t, "the worker keeps the id", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		r.journal.Plan.Evidence.Managers = r.journal.Plan.Evidence.Managers[:1]
		r.journal.Plan.Evidence.Workers = []Worker{{NodeID: "id-w", Hostname: "w1"}}
		r.journal.Plan.Steps = []Step{{Kind: StepRejoin, Target: "m1"}, {Kind: StepPromote, Target: "w1"}, {Kind: StepVerify}}
		r.journal.Done = nil
		s.joined = []Node{{ID: "id-w", Hostname: "w1", Host: "10.0.0.101", Ready: true}}
		s.hook = func(call string, after bool) error {
			if call == "promote id-w" && after {
				s.joined[0] = Node{ID: "id-w", Hostname: "w1", Host: "10.0.0.101", Manager: true, Down: true}
				s.joined[1].Hostname, s.joined[1].Addr = "w1", "10.0.0.101:2377"
				m1.id, m1.state = "new-m1", StatePending
			}
			if call == "leave m1" && !after { // w1 is that voter
				s.joined[1].ID = "now-w1's"
			}
			return nil
		}
		require.NoError(t, r.runSteps(t.Context()))
		want := "join m1,dress new-m1 map[] active,remove m1,promote id-w,leave m1,join m1,dress new-m1 map[] active"
		if got := strings.Join(s.calls, ","); !strings.HasPrefix(got, want) || r.journal.Finished.IsZero() {
			t.Errorf("calls %s", got)
		}
	})
	bubble(t, "the quorum hangs on it", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		r.journal.Plan.Steps = []Step{{Kind: StepRejoin, Target: "m1"}, {Kind: StepPromote, Target: "w1"}}
		r.journal.Done = []Done{{Step: 0}}
		m1.id, m1.state = "new-m1", StateActive
		s.joined = []Node{{ID: "id-w", Hostname: "w1", Host: "10.0.0.101"}, {ID: "new-m1", Hostname: "m1", Addr: "10.0.0.101:2377", Manager: true, Voter: true}}
		for _, reachable := range []bool{false, true} {
			s.joined[1].Reachable = reachable
			nodes, err := r.view.nodes(t.Context())
			require.NoError(t, err)
			if err := r.joiner.resolveDuplicates(t.Context(), nodes); errors.Is(err, errReopened) != reachable {
				t.Errorf("reachable %v: %v", reachable, err)
			}
		}
	})
}

// In a swarm with a quorum, the plan has no step that joined m1.
func TestDuplicateOfAnother(t *testing.T) {
	bubble(t, "told", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		r.journal.Plan.Steps = []Step{{Kind: StepPromote, Target: "w1"}}
		m1.id, m1.state = "id-m1", StateActive
		s.joined = []Node{{ID: "id-w", Hostname: "w1", Host: "10.0.0.101"}, {ID: "id-m1", Hostname: "m1", Addr: "10.0.0.101:2377", Manager: true, Voter: true, Reachable: true}}
		if err := r.joiner.promote(t.Context(), "w1"); !errors.Is(err, ErrDuplicateNodeID) || errors.Is(err, errReopened) || !strings.Contains(err.Error(), "manager m1") {
			t.Errorf("got %v", err)
		}
	})
}

// The worker with the vote of m1 has crashed, and the quorum is lost.
func TestRestartWithoutDuplicate(t *testing.T) {
	bubble(t, "no leader", func(t *testing.T) {
		r, s := aloneCase(t)
		r.journal.Plan.Steps = append(r.journal.Plan.Steps, Step{Kind: StepPromote, Target: "w1"})
		r.journal.Done = append(r.journal.Done, Done{Step: 2})
		voter, err := otherVoter(s.verified())
		require.NoError(t, err)
		s.others["m1"].state, s.others["m1"].id = StatePending, voter.NodeID
		require.NoError(t, r.joiner.restartSurvivor(t.Context()))
		if got := strings.Join(s.calls, ","); got != "stop,start,unlock" || len(s.verified().State.Members) != 1 {
			t.Errorf("calls %s, members %v", got, s.verified().State.Members)
		}
		if r.hasRejoined("m1") || r.journal.isNext(r.plan().Steps[3]) {
			t.Error("m1 is not joined again")
		}
	})
}
