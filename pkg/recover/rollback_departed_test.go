package recover

import (
	"errors"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// rewindCase returns a rewind of m3 for which m1 and m2 have to leave the swarm.
func rewindCase(t *testing.T) (*fakeSwarm, RunOptions) {
	t.Helper()
	s := newFakeSwarm(t, fixture.Autolock)
	for _, d := range s.others {
		d.state, d.id = StateActive, s.oldID(d.name)
	}
	o := s.options(t.TempDir(), PlanOptions{})
	o.Gather.RewindTo = &Moment{Index: beforeRemoval(t, s.verified().Log)}
	members := s.verified().State.Members
	o.Gather.Prober = proberFunc(func(addr string) Answer { // they answer until they have left
		for _, m := range members {
			for _, d := range s.others {
				if m.Addr == addr && m.NodeID == d.id {
					return Answer{NodeID: m.NodeID}
				}
			}
		}
		return Answer{}
	})
	return s, o
}

func nextOfRewind(s *fakeSwarm) string {
	return "swarmdr recover plan --dir " + s.swarm.Dir + " --manager m1=ssh://m1 --manager m2=ssh://m2"
}

// The rollback of a rewind reports which managers do not come back with the old directory.
func TestRollbackOfRewindReportsDeparted(t *testing.T) {
	bubble(t, "all have left", func(t *testing.T) {
		s, o := rewindCase(t)
		before := fingerprint(t, s.swarm.Dir)
		s.hook = failOn("start")
		j, err := Run(t.Context(), planned(t, o).Token, o)
		if !errors.Is(err, errFault) || !j.Revocable() {
			t.Fatalf("%v, %v", j.Revocable(), err)
		}
		s.hook = nil
		want := &Departed{Left: []string{"m1", "m2"}, Voters: 3, Remain: 1, Needed: 2, Survivor: "m3", Next: nextOfRewind(s)}
		if d := j.Departed(); !reflect.DeepEqual(d, want) {
			t.Errorf("before it: %+v", d)
		}
		if _, err := rollback(t, s, j, o); err != nil {
			t.Fatal(err)
		}
		j, err = OpenJournal(o.StateDir)
		if err != nil || !reflect.DeepEqual(j.Undo.Departed, want) {
			t.Errorf("after it: %+v, %v", j.Undo.Departed, err)
		}
		if fingerprint(t, s.swarm.Dir) != before {
			t.Error("the old directory is not as it was")
		}
		if got := want.String(); got != "m1 and m2 have left the swarm. With its old directory, m3 has no quorum: at most 1 of 3 managers remain, and the quorum is 2" {
			t.Errorf("%q", got)
		}
		wantNextPlan(t, o)
	})
}

// wantNextPlan carries out the command that the rollback recommends.
func wantNextPlan(t *testing.T, o RunOptions) {
	t.Helper()
	o.Gather.RewindTo = nil
	p := planned(t, o)
	if p.Situation != QuorumLost || p.Token == "" {
		t.Fatalf("%s, token %q", p.Situation, p.Token)
	}
	if _, err := Run(t.Context(), p.Token, o); err != nil {
		t.Error(err)
	}
}

// The rewind is killed while the second manager leaves. That manager may have left or
// not.
func TestRollbackOfRewindKilledWhileTheyLeave(t *testing.T) {
	bubble(t, "killed", func(t *testing.T) {
		s, o := rewindCase(t)
		killedAt(t, s, "leave m2", func() error {
			_, err := Run(t.Context(), planned(t, o).Token, o)
			return err
		})
		j, err := OpenJournal(o.StateDir)
		require.NoError(t, err)
		want := &Departed{Left: []string{"m1"}, Leaving: "m2", Voters: 3, Remain: 2, Needed: 2, Survivor: "m3", Next: nextOfRewind(s)}
		if j, err = rollback(t, s, j, o); err != nil || !reflect.DeepEqual(j.Undo.Departed, want) {
			t.Errorf("%+v, %v", j, err)
		}
		if got := want.String(); got != "m1 has left the swarm, and m2 was about to leave the swarm. If it has left, m3 has no quorum with its old directory: the quorum is 2 of 3" {
			t.Errorf("%q", got)
		}
	})
}

// killedAt runs until a kill right before that effect.
func killedAt(t *testing.T, s *fakeSwarm, effect string, run func() error) {
	t.Helper()
	points, reached := 0, false
	s.hook = func(call string, _ bool) error {
		points++
		if reached = reached || call == effect; reached {
			panic(killed{})
		}
		return nil
	}
	defer func() {
		s.hook = nil
		if cause := recover(); cause != (killed{}) {
			t.Fatalf("not killed at %s after %d points: %v", effect, points, cause)
		}
	}()
	t.Errorf("it ended: %v", run())
}

// A rewind that fails undoes itself, and reports what it cannot undo.
func TestFailedRewindReportsDeparted(t *testing.T) {
	bubble(t, "failed", func(t *testing.T) {
		s, o := rewindCase(t)
		var messages []string
		o.Progress = func(text string) { messages = append(messages, text) }
		s.hook = failOn("leave m2")
		if _, err := Run(t.Context(), planned(t, o).Token, o); !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		s.hook = nil
		if !slices.ContainsFunc(messages, func(text string) bool {
			return strings.HasPrefix(text, "m1 has left the swarm, and m2 was about to") && strings.HasSuffix(text, ". Next, run: `"+nextOfRewind(s)+"`")
		}) {
			t.Errorf("reported %q", messages)
		}
	})
}

func TestDeparted(t *testing.T) {
	five := []Peer{{NodeID: "id-m2", Hostname: "m2"}, {NodeID: "id-m3", Hostname: "m3"}, {NodeID: "id-m4", Hostname: "m4"}, {NodeID: "id-m5", Hostname: "m5"}}
	steps := []Step{{Kind: StepPrepare}, {Kind: StepLeaveForRewind, Target: "m2"}, {Kind: StepLeaveForRewind, Target: "m3"}, {Kind: StepSwap}}
	for name, c := range map[string]struct {
		done   int
		fences []Fence
		text   string
	}{
		"nobody yet":             {done: 0},
		"about to":               {1, nil, "m2 was about to leave the swarm. At most 5 of 5 managers remain, and the quorum is 3"},
		"a quorum is left":       {3, nil, "m2 and m3 have left the swarm. At most 3 of 5 managers remain, and the quorum is 3"},
		"one is given up":        {3, []Fence{{Name: "m5", NodeID: "id-m5", By: FencedConfirmed}}, "m2 and m3 have left the swarm. With its old directory, m1 has no quorum: at most 2 of 5 managers remain, and the quorum is 3"},
		"one is held":            {3, []Fence{{Name: "m5", NodeID: "id-m5", By: FencedAgent}}, "m2 and m3 have left the swarm. At most 3 of 5 managers remain, and the quorum is 3"},
		"it was unreachable too": {3, []Fence{{Name: "m3", NodeID: "id-m3", By: FencedLeft}}, "m2 and m3 have left the swarm. At most 3 of 5 managers remain, and the quorum is 3"},
	} {
		t.Run(name, func(t *testing.T) {
			j := &Journal{Plan: Plan{Evidence: Evidence{Hostname: "m1", Peers: five}, Fences: c.fences, Steps: steps}}
			for i := range c.done {
				j.Done = append(j.Done, Done{Step: i})
			}
			d := j.Departed()
			if c.text == "" {
				if d != nil {
					t.Errorf("got %s", d)
				}
				return
			}
			if d == nil || d.String() != c.text {
				t.Errorf("got %v", d)
			}
		})
	}
}

// A manager that was in no swarm when the plan was made has left already. A manager whose log was
// discarded has to be named again.
func TestDepartedBeforeThePlan(t *testing.T) {
	j := &Journal{Plan: Plan{
		Evidence: Evidence{Hostname: "m1", Dir: "/data/swarm",
			Peers:    []Peer{{NodeID: "id-m2", Hostname: "m2"}, {NodeID: "id-m3", Hostname: "m3"}},
			Managers: []Manager{{Name: "m2", Host: "ssh://m2", NodeID: "id-m2", Status: Status{State: StateInactive}}}},
		Fences: []Fence{{Name: "m2", NodeID: "id-m2", By: FencedLeft}, {Name: "m3", NodeID: "id-m3", By: FencedConfirmed}},
		Steps:  []Step{{Kind: StepPrepare}, {Kind: StepLeaveForRewind, Target: "m2"}},
	}}
	d := j.Departed()
	if d == nil || len(d.Left) != 1 || d.Leaving != "" || d.Remain != 1 || d.Next != "swarmdr recover plan --dir /data/swarm --manager m2=ssh://m2 --fenced m3" {
		t.Errorf("got %+v", d)
	}
}

// A dockerd in another swarm does not have to leave it, even if it reports no cluster.
func TestRewindRefusesUnexpectedDaemon(t *testing.T) {
	bubble(t, "stranger", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		m1.state, m1.id = StatePending, "x"
		if err := r.joiner.leaveRewound(t.Context(), "m1"); !errors.Is(err, ErrOtherSwarm) || len(s.calls) > 0 {
			t.Errorf("got %v after %v", err, s.calls)
		}
	})
}
