package recover

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// lostAgentsCase is lostCase with unreachable old managers that have agents.
func lostAgentsCase(t *testing.T) (*fakeSwarm, *fakeAgents, *snapshot.VerifiedDir, RunOptions) {
	t.Helper()
	s := newFakeSwarm(t, fixture.Autolock)
	a := newFakeAgents(s)
	before, source := s.lose(t)
	o := s.lostOptions(t.TempDir(), source, PlanOptions{})
	o.Gather.Agents = a
	return s, a, before, o
}

// movedCase is lostAgentsCase on a new host. The snapshot's manager, m3, has an agent
// too.
func movedCase(t *testing.T) (*fakeSwarm, *fakeAgents, *snapshot.VerifiedDir, RunOptions) {
	t.Helper()
	s := newFakeSwarm(t, fixture.Autolock)
	s.others["m3"] = &fakeDaemon{swarm: s, name: "m3"}
	a := newFakeAgents(s)
	before, source := s.lose(t)
	source.Addrs = []netip.Addr{netip.MustParseAddr("10.98.0.3")}
	o := s.lostOptions(t.TempDir(), source, PlanOptions{Advertise: "10.98.0.3"})
	o.Gather.Agents = a
	return s, a, before, o
}

// Every held manager joins again in the end, wherever the run was killed.
func TestAllLostWithAgentsKilledAnywhere(t *testing.T) {
	killedAnywhere(t, 25, func(t *testing.T) (*fakeSwarm, RunOptions, func(*Journal)) {
		s, a, before, o := lostAgentsCase(t)
		return s, o, func(j *Journal) {
			s.wantRestored(t, j, before)
			if held, stopped := slices.Index(s.calls, "hold m2"), slices.Index(s.calls, "stop"); len(a.held) > 0 || held < 0 || held > stopped {
				t.Errorf("held %v\n%s", a.held, strings.Join(s.calls, "\n"))
			}
		}
	})
}

// Another host takes the identity of the snapshot's manager. That manager stays stopped
// and starts only after a rollback.
func TestAllLostHoldsTheDuplicate(t *testing.T) {
	bubble(t, "recovered", func(t *testing.T) {
		s, a, before, o := movedCase(t)
		j, err := Run(t.Context(), planned(t, o).Token, o)
		require.NoError(t, err)
		s.wantRestored(t, j, before)
		held := j.Plan.Held()
		if !slices.Equal(a.held, []string{"m3"}) || len(held) != 1 || held[0].Return != returnsDuplicateHeld {
			t.Errorf("held %v, reported %+v", a.held, held)
		}
	})
	bubble(t, "taken back", func(t *testing.T) {
		s, a, _, o := movedCase(t)
		s.hook = failOn("leave m1")
		j, err := Run(t.Context(), planned(t, o).Token, o)
		if !errors.Is(err, errFault) || !slices.Contains(a.held, "m3") {
			t.Fatalf("held %v, %v", a.held, err)
		}
		s.hook = nil
		back := RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir, Agents: a}
		if _, err := Rollback(t.Context(), j.Plan.Token, back); err != nil || len(a.held) > 0 {
			t.Errorf("held %v, %v", a.held, err)
		}
	})
}

// The snapshot is refused if an agent reports a newer log, even the agent of the snapshot's manager.
func TestPlanAllLostUsesAgentReports(t *testing.T) {
	for _, name := range []string{"m2", "m3"} {
		bubble(t, name, func(t *testing.T) {
			_, a, before, o := movedCase(t)
			report := a.report[name]
			report.Leads = true
			if _, err := NewPlan(gather(t, o.Gather), o.Plan); !errors.Is(err, ErrQuorumAlive) {
				t.Errorf("a leader: %v", err)
			}
			report.Leads, report.Term, report.Index = false, before.Contents.Term, before.Contents.Index+2
			e := gather(t, o.Gather)
			if _, err := NewPlan(e, o.Plan); !errors.Is(err, ErrBehind) || !strings.Contains(err.Error(), "2 entries ahead. Run the recovery on "+name+", without a snapshot") {
				t.Errorf("a newer log: %v", err)
			}
			o.Plan.Behind = []string{name}
			if p, err := NewPlan(e, o.Plan); err != nil || p.Token == "" || p.KnownLost() != 2 {
				t.Errorf("a newer log that is discarded: %v", err)
			}
		})
	}
}
