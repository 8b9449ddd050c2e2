package recover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// fakeAgents simulates the agents of the other managers. A dockerd that they hold is down.
type fakeAgents struct {
	swarm          *fakeSwarm
	refuse         map[string]error     // errors of Ask and Hold, by host name
	report         map[string]*Position // the base of Ask's answers
	held           []string
	reportsRunning bool // report after a Hold that dockerd runs
	from           string
}

func newFakeAgents(s *fakeSwarm) *fakeAgents {
	a := &fakeAgents{swarm: s, refuse: map[string]error{}, report: map[string]*Position{}, from: s.oldID("m3")}
	for name, d := range s.others {
		d.state, d.id = StatePending, s.oldID(name)
		a.report[name] = &Position{Hostname: name, NodeID: d.id, ClusterID: s.verified().Contents.ClusterID, Term: 1, Index: 5}
	}
	return a
}

func (a *fakeAgents) position(name string) Position {
	p := *a.report[name]
	p.Stopped = a.swarm.others[name].down && !a.reportsRunning
	if slices.Contains(a.held, name) {
		p.Hold = &Hold{From: a.from}
	}
	return p
}

func (a *fakeAgents) Ask(_ context.Context, peers []Peer) []AgentAnswer {
	answers := make([]AgentAnswer, len(peers))
	for i, p := range peers {
		if answers[i].Err = a.refuse[p.Hostname]; answers[i].Err == nil {
			answers[i].Position = a.position(p.Hostname)
		}
	}
	return answers
}

func (a *fakeAgents) Hold(_ context.Context, p Peer, token string) (Position, error) {
	if err := a.refuse["hold "+p.Hostname]; err != nil {
		return Position{}, err
	}
	if token == "" {
		return Position{}, errors.New("no token")
	}
	err := a.swarm.effect("hold "+p.Hostname, func() error {
		a.swarm.others[p.Hostname].down = true
		if !slices.Contains(a.held, p.Hostname) {
			a.held = append(a.held, p.Hostname)
		}
		return nil
	})
	return a.position(p.Hostname), err
}

func (a *fakeAgents) Release(_ context.Context, p Peer, _ string) error {
	i := slices.Index(a.held, p.Hostname)
	if i < 0 {
		return nil
	}
	return a.swarm.effect("release "+p.Hostname, func() error {
		a.held = slices.Delete(a.held, i, i+1)
		a.swarm.others[p.Hostname].down = false
		return nil
	})
}

// agentsCase returns a survivor whose unreachable peers have agents.
func agentsCase(t testing.TB) (*fakeSwarm, *fakeAgents, RunOptions) {
	s := newFakeSwarm(t, fixture.Autolock)
	a := newFakeAgents(s)
	o := s.options(t.TempDir(), PlanOptions{})
	o.Gather.Agents = a
	return s, a, o
}

// The other dockerd processes are stopped before the survivor's is touched. Each starts again when it
// is its turn to join.
func TestRunHoldsByAgents(t *testing.T) {
	bubble(t, "both", func(t *testing.T) {
		s, a, o := agentsCase(t)
		before := s.verified()
		p := planned(t, o)
		j, err := Run(t.Context(), p.Token, o)
		require.NoError(t, err)
		slices.Sort(s.calls[:2]) // the log has them in the order of their raft IDs
		slices.Sort(s.calls[5:7])
		want := []string{
			"hold m1", "hold m2", "stop", "start", "force 10.99.0.13:2377 autolock=true", "remove m1", "remove m2",
			"release m1", "leave m1", "join m1", "dress new-m1 map[] active",
			"release m2", "leave m2", "join m2", "dress new-m2 map[] active",
		}
		if !slices.Equal(s.calls, want) {
			t.Errorf("calls\n%s", strings.Join(s.calls, "\n"))
		}
		if len(a.held) > 0 || len(j.Plan.Held()) > 0 {
			t.Errorf("held %v, %v", a.held, j.Plan.Held())
		}
		s.wantRecovered(t, j, before)
	})
}

// A manager that is not named stays stopped after the recovery, and the plan lists it.
func TestRunLeavesHeld(t *testing.T) {
	bubble(t, "m2", func(t *testing.T) {
		_, a, o := agentsCase(t)
		o.Gather.Managers = o.Gather.Managers[:1]
		j, err := Run(t.Context(), planned(t, o).Token, o)
		require.NoError(t, err)
		if held := j.Plan.Held(); !slices.Equal(a.held, []string{"m2"}) || len(held) != 1 || held[0].Name != "m2" {
			t.Errorf("held %v, reported %v", a.held, j.Plan.Held())
		}
	})
}

// If an agent refuses, or does not confirm, the run ends before it changes anything, and the other
// dockerd processes start again.
func TestRunUndoesHolds(t *testing.T) {
	for name, c := range map[string]struct {
		corrupt func(*fakeSwarm, *fakeAgents)
		want    error
	}{
		"a leader":            {func(_ *fakeSwarm, a *fakeAgents) { a.refuse["hold m2"] = ErrQuorumAlive }, ErrQuorumAlive},
		"another's":           {func(_ *fakeSwarm, a *fakeAgents) { a.refuse["hold m2"] = ErrHeld }, ErrHeld},
		"it does not confirm": {func(_ *fakeSwarm, a *fakeAgents) { a.reportsRunning = true }, ErrNotFenced},
		"a longer log": {func(s *fakeSwarm, a *fakeAgents) {
			s.hook = func(string, bool) error { a.report["m2"].Term = 1000; return nil }
		}, ErrBehind},
		"the engine": {func(s *fakeSwarm, _ *fakeAgents) { s.hook = failOn("stop") }, errFault},
	} {
		bubble(t, name, func(t *testing.T) {
			s, a, o := agentsCase(t)
			token := planned(t, o).Token
			c.corrupt(s, a)
			if _, err := Run(t.Context(), token, o); !errors.Is(err, c.want) {
				t.Errorf("got %v", err)
			}
			s.hook = nil
			if len(a.held) > 0 || s.others["m1"].down || s.others["m2"].down {
				t.Errorf("held %v: %v", a.held, s.calls)
			}
			s.wantRolledBack(t, o)
		})
	}
}

// A held dockerd runs because its host rebooted. It is released before it joins, otherwise its agent
// would stop it.
func TestRunReleasesWhoIsUp(t *testing.T) {
	bubble(t, "m1", func(t *testing.T) {
		s, a, o := agentsCase(t)
		s.hook = func(call string, after bool) error {
			if call == "remove m1" && after {
				s.others["m1"].down = false
			}
			return nil
		}
		if _, err := Run(t.Context(), planned(t, o).Token, o); err != nil {
			t.Fatal(err)
		}
		released, left := slices.Index(s.calls, "release m1"), slices.Index(s.calls, "leave m1")
		if len(a.held) > 0 || released < 0 || released > left {
			t.Errorf("held %v\n%s", a.held, strings.Join(s.calls, "\n"))
		}
	})
}

// An agent that does not answer at first, because its host boots, is asked again.
func TestRunAsksAgainToRelease(t *testing.T) {
	bubble(t, "m1", func(t *testing.T) {
		s, a, o := agentsCase(t)
		boots := 3
		s.hook = func(call string, after bool) error {
			if call != "release m1" || after || boots == 0 {
				return nil
			}
			boots--
			return errFault
		}
		if _, err := Run(t.Context(), planned(t, o).Token, o); err != nil || len(a.held) > 0 || boots > 0 {
			t.Errorf("%v: held %v, %d to go", err, a.held, boots)
		}
	})
}

// Managers that a killed run kept stopped stay stopped until they join.
func TestRunWithAgentsKilledAnywhere(t *testing.T) {
	killedAnywhere(t, 25, func(t *testing.T) (*fakeSwarm, RunOptions, func(*Journal)) {
		s, a, o := agentsCase(t)
		before := s.verified()
		return s, o, func(j *Journal) {
			s.wantRecovered(t, j, before)
			if len(a.held) > 0 {
				t.Errorf("held %v", a.held)
			}
		}
	})
}

// If a run was killed early and is not continued, all dockerd processes start again.
func TestRunInterruptedReleases(t *testing.T) {
	bubble(t, "the others are back", func(t *testing.T) {
		s, a, o := agentsCase(t)
		token := planned(t, o).Token
		if was, err := runKilled(s, 4, func() error { _, err := Run(t.Context(), token, o); return err }); !was || err != nil {
			t.Fatalf("killed %v, %v", was, err)
		}
		if len(a.held) == 0 {
			t.Fatal("nobody is held")
		}
		s.peersBack = true
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrQuorumAlive) {
			t.Errorf("got %v", err)
		}
		if len(a.held) > 0 {
			t.Errorf("held %v", a.held)
		}
	})
}

// The power loss hit the agents too, and they need a while to start.
func TestRunInterruptedWaitsForAgents(t *testing.T) {
	tier.Need(t, tier.Quick)
	bubble(t, "held", func(t *testing.T) {
		s, a, o := agentsCase(t)
		before := s.verified()
		o.Progress = s.progress
		token := planned(t, o).Token
		if was, err := runKilled(s, 4, func() error { _, err := Run(t.Context(), token, o); return err }); !was || err != nil || len(a.held) == 0 {
			t.Fatalf("killed %v, %v, held %v", was, err, a.held)
		}
		held := a.held[0]
		a.refuse[held] = errFault
		s.after(20*time.Second, func() { delete(a.refuse, held) })
		j, err := Run(t.Context(), token, o)
		require.NoError(t, err)
		s.wantRecovered(t, j, before)
	})
}

// The recovery remembers which managers it keeps stopped until they are released, however often it
// begins again.
func TestRunInterruptedReleasesInTheEnd(t *testing.T) {
	bubble(t, "the others are back", func(t *testing.T) {
		s, a, o := agentsCase(t)
		token := planned(t, o).Token
		again := func() error { _, err := Run(t.Context(), token, o); return err }
		if was, err := runKilled(s, 4, again); !was || err != nil || len(a.held) == 0 {
			t.Fatalf("killed %v, %v, held %v", was, err, a.held)
		}
		s.peersBack = true
		s.hook = failOn("release m1")
		if err := again(); !errors.Is(err, ErrLeftDown) || !slices.Contains(a.held, "m1") {
			t.Errorf("got %v, held %v", err, a.held)
		}
		if j, err := OpenJournal(o.StateDir); err != nil || j.Prepared != 0 || pathExists(j.newDir()) {
			t.Errorf("the journal still has the prepared directory: %+v, %v", j, err)
		}
		s.hook = nil
		if err := again(); !errors.Is(err, ErrManagerUnreachable) || len(a.held) > 0 { // once unlocked, it forms a quorum with the others
			t.Errorf("got %v, held %v", err, a.held)
		}
	})
}

// The agent of a held manager may be unreachable for a while.
func TestRollbackReleasesInTheEnd(t *testing.T) {
	bubble(t, "m2", func(t *testing.T) {
		s, a, o := agentsCase(t)
		s.hook = failOn("leave m1")
		j, err := Run(t.Context(), planned(t, o).Token, o)
		if !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		back := RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir, Agents: a}
		s.hook = failOn("release m2")
		if _, err := Rollback(t.Context(), j.Plan.Token, back); !errors.Is(err, ErrLeftDown) {
			t.Errorf("got %v", err)
		}
		s.hook, s.calls = nil, nil
		if _, err := Rollback(t.Context(), j.Plan.Token, back); err != nil || !slices.Equal(s.calls, []string{"release m2"}) {
			t.Errorf("calls %v, %v", s.calls, err)
		}
	})
}

func TestRollbackReleases(t *testing.T) {
	bubble(t, "both", func(t *testing.T) {
		s, a, o := agentsCase(t)
		s.hook = failOn("leave m1")
		j, err := Run(t.Context(), planned(t, o).Token, o)
		if !errors.Is(err, errFault) || len(a.held) != 1 {
			t.Fatalf("held %v, %v", a.held, err)
		}
		s.hook = nil
		back := RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir, Agents: a}
		if _, err := Rollback(t.Context(), j.Plan.Token, back); err != nil || len(a.held) > 0 {
			t.Errorf("held %v, %v", a.held, err)
		}
	})
}

// Agents report the log positions of their managers.
func TestGatherAsksAgents(t *testing.T) {
	bubble(t, "all", func(t *testing.T) {
		s, a, o := agentsCase(t)
		a.report["m2"].Term = 1000
		e := gather(t, o.Gather)
		if _, err := NewPlan(e, o.Plan); !errors.Is(err, ErrBehind) || !strings.Contains(err.Error(), "Run the recovery on m2") {
			t.Errorf("%v", err)
		}
		a.report["m2"].Term = 1
		a.refuse["m1"] = errors.New("no agent answers")
		a.report["m2"].NodeID = "id-other"
		e = gather(t, o.Gather)
		for _, p := range e.Peers {
			want := map[string]string{"m1": "no agent answers", "m2": "the agent belongs to node id-other"}[p.Hostname]
			if p.Agent != nil || p.AgentError != want {
				t.Errorf("%s: %+v, %q", p.Hostname, p.Agent, p.AgentError)
			}
		}
		if len(e.Others) > 0 || len(s.calls) > 0 {
			t.Errorf("%+v, %v", e.Others, s.calls)
		}
	})
}

func TestAddPosition(t *testing.T) {
	e := &Evidence{Others: []Position{{NodeID: "a", Term: 2, Index: 9}, {NodeID: "b", Term: 3, Index: 1}}}
	for _, p := range []Position{{NodeID: "a", Term: 2, Index: 10}, {NodeID: "b", Term: 2, Index: 50}, {NodeID: "c"}} {
		e.addPosition(p)
	}
	if len(e.Others) != 3 || e.Others[0].Index != 10 || e.Others[1].Term != 3 {
		t.Errorf("%+v", e.Others)
	}
}

// If a join gets no certificate, the error names the external CA.
func TestRejoinNamesTheCA(t *testing.T) {
	for name, c := range map[string]struct {
		outside bool
		id      string // its node ID: it has a certificate
		want    bool
	}{"external": {true, "", true}, "its own": {false, "", false}, "external, and signed": {true, "new-m1", false}} {
		bubble(t, name, func(t *testing.T) {
			r, s, m1 := rejoinCase(t)
			r.plan().Evidence.Certificate.AsksOutside = c.outside
			r.o.Gather.Survivor = quickly(s)
			s.hook = func(call string, after bool) error {
				if call == "join m1" && after {
					m1.state, m1.id = StatePending, c.id
					s.joined = nil
				}
				return nil
			}
			err := r.joiner.rejoin(t.Context(), "m1")
			if !errors.Is(err, ErrTimeout) || errors.Is(err, ErrCAUnavailable) != c.want {
				t.Errorf("%v", err)
			}
			if err := r.joiner.rejoin(t.Context(), "m1"); errors.Is(err, ErrCAUnavailable) != c.want {
				t.Errorf("again: %v", err)
			}
		})
	}
}

func TestHasQuorum(t *testing.T) {
	for _, c := range []struct {
		name     string
		duration time.Duration
		want     bool
	}{{"steps down", 17 * time.Second, false}, {"stays", time.Hour, true}} {
		bubble(t, c.name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			s.state = StateActive
			if got := HasQuorum(t.Context(), leading{s, time.Now().Add(c.duration)}); got != c.want {
				t.Errorf("follows %v", got)
			}
		})
	}
	bubble(t, "in no swarm", func(t *testing.T) {
		if HasQuorum(t.Context(), newFakeSwarm(t, fixture.Autolock).others["m1"]) {
			t.Error("it does not")
		}
	})
}
