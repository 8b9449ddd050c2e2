package recover

import (
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const otherAddr = "10.0.0.12:2377"

// aloneCase returns a run that continues: the survivor has no leader, and m1 has a vote.
func aloneCase(t *testing.T, more ...string) (*run, *fakeSwarm) {
	t.Helper()
	gen := swarmgen.New(t, filepath.Join(t.TempDir(), "swarm"), swarmgen.Options{Autolock: true})
	gen.Secrets("kept", 3)
	gen.Join("m1", otherAddr)
	gen.Worker("w1", "10.0.0.12")
	for i, name := range more {
		gen.Join(name, strings.Replace(otherAddr, "12", []string{"13", "14"}[i], 1))
	}
	gen.Secrets("kept-too", 3)
	gen.Close()
	key, err := unlock.ParseKey(gen.UnlockKey())
	require.NoError(t, err)
	s := &fakeSwarm{t: t, swarm: &fixture.Swarm{Dir: gen.Dir, Key: key}, state: StatePending, others: map[string]*fakeDaemon{}}
	for _, name := range []string{"m1", "m2"} {
		s.others[name] = &fakeDaemon{swarm: s, name: name, state: StateInactive}
	}
	state := t.TempDir()
	steps := []Step{{Kind: StepStart}, {Kind: StepRevive}, {Kind: StepRejoin, Target: "m1"}}
	evidence := Evidence{Dir: gen.Dir, Contents: s.verified().Contents, Managers: []Manager{{Name: "m1", Addr: otherAddr}}}
	j := &Journal{Plan: Plan{Token: "token", Evidence: evidence, Steps: steps}, Done: []Done{{Step: 0}, {Step: 1}}, path: journalPath(state)}
	o := s.options(state, PlanOptions{})
	o.Progress = func(string) {}
	return newRun(o, j), s
}

// The survivor crashed when m1 had a vote but no log.
func TestRestartBecomesOnlyVoter(t *testing.T) {
	for _, state := range []string{StateInactive, StateError, StatePending, StateLocked} {
		bubble(t, state, func(t *testing.T) {
			r, s := aloneCase(t)
			s.others["m1"].state = state
			before := versionsByKind(s.verified().State)
			require.NoError(t, r.joiner.restartSurvivor(t.Context()))
			now := s.verified()
			if len(now.State.Members) != 1 || now.State.Members[0].NodeID != now.Contents.NodeID {
				t.Errorf("members %v", now.State.Members)
			}
			if !reflect.DeepEqual(before, versionsByKind(now.State)) {
				t.Error("the objects differ")
			}
			if s.state != StateActive || s.others["m1"].state != StateInactive {
				t.Errorf("the survivor is %s, m1 %s", s.state, s.others["m1"].state)
			}
			if _, err := os.Stat(r.newDir()); !os.IsNotExist(err) {
				t.Error("a directory is left beside")
			}
		})
	}
}

// m1 got a vote and exited without a log. There is no leader while the run waits.
func TestRejoinBecomesOnlyVoter(t *testing.T) {
	bubble(t, "no leader", func(t *testing.T) {
		r, s := aloneCase(t)
		s.others["m1"].state = StateError
		m, d, err := r.namedManager("m1")
		require.NoError(t, err)
		require.NoError(t, r.joiner.joinWithRetry(t.Context(), "m1", d, func() error { return r.joiner.joinOnce(t.Context(), m, d) }))
		if got := strings.Join(s.calls, ","); got != "leave m1,stop,start,unlock,join m1" {
			t.Errorf("calls %s", got)
		}
	})
}

// If the swarm has moved, dockerd chose the address of m1.
func TestRestartBecomesOnlyVoterWithoutAddress(t *testing.T) {
	bubble(t, "moved", func(t *testing.T) {
		r, s := aloneCase(t)
		r.journal.Plan.Evidence.Managers = []Manager{{Name: "m2"}, {Name: "m1"}}
		s.others["m1"].state = StatePending
		require.NoError(t, r.joiner.restartSurvivor(t.Context()))
		if got := strings.Join(s.calls, ","); got != "leave m1,stop,start,unlock" || len(s.verified().State.Members) != 1 {
			t.Errorf("calls %s", got)
		}
	})
}

// The first new voter was a worker whose dockerd cannot be reached. The run waits for it if it became
// a manager.
func TestRestartWithoutThePromoted(t *testing.T) {
	for name, c := range map[string]struct {
		change func(r *run, s *fakeSwarm)
		alone  bool
	}{
		"it has no log":       {func(*run, *fakeSwarm) {}, true},
		"it answers":          {func(_ *run, s *fakeSwarm) { s.peersBack = true }, false},
		"it was one already":  {func(r *run, _ *fakeSwarm) { r.journal.Done = append(r.journal.Done, Done{Step: 2}) }, false},
		"it is somebody else": {func(r *run, _ *fakeSwarm) { r.journal.Plan.Steps[2].Target = "w9" }, false},
	} {
		bubble(t, name, func(t *testing.T) {
			r, s := aloneCase(t)
			r.journal.Plan.Evidence.Managers = nil
			r.journal.Plan.Steps[2].Kind = StepPromote
			c.change(r, s)
			err := r.joiner.restartSurvivor(t.Context())
			if (err == nil) != c.alone || c.alone != (len(s.verified().State.Members) == 1) || !c.alone && len(s.calls) > 0 {
				t.Errorf("%v, calls %v", err, s.calls)
			}
		})
	}
}

// A rollback works the same after the survivor became the only member again.
func TestRollbackOfOnlyVoter(t *testing.T) {
	bubble(t, "alone", func(t *testing.T) {
		s, j, o, before := undoCase(t, PlanOptions{Method: Rebuild})
		r := newRun(o, j)
		verified := s.verified()
		dir, beside := j.Plan.Evidence.Dir, j.newDir()
		require.NoError(t, nodedir.WriteSingleVoter(dir, beside, verified))
		require.NoError(t, r.dir.replace(beside, dir))
		undone, err := rollback(t, s, j, o)
		require.NoError(t, err)
		if fingerprint(t, dir) != before || !pathExists(undone.Undo.Kept) {
			t.Errorf("the old directory is not in its place; kept %q", undone.Undo.Kept)
		}
	})
}

// The run is killed right before the second such directory is put in place.
func TestRollbackWhileBecomingOnlyVoter(t *testing.T) {
	bubble(t, "killed", func(t *testing.T) {
		s, j, o, before := undoCase(t, PlanOptions{Method: Rebuild})
		r := newRun(o, j)
		dir, beside := j.Plan.Evidence.Dir, j.newDir()
		require.NoError(t, nodedir.WriteSingleVoter(dir, beside, s.verified()))
		require.NoError(t, r.dir.replace(beside, dir))
		placed, err := inode(dir)
		require.NoError(t, err)
		require.NoError(t, nodedir.WriteSingleVoter(dir, beside, s.verified()))
		require.NoError(t, j.notePlaced(beside))
		undone, err := rollback(t, s, j, o)
		require.NoError(t, err)
		if fingerprint(t, dir) != before {
			t.Error("the old directory is not in its place")
		}
		if kept, err := inode(undone.Undo.Kept); err != nil || kept != placed || pathExists(beside) {
			t.Errorf("another directory is kept, or one is left beside: %v", err)
		}
	})
}

// A run that was killed after the exchange leaves the old directory behind. The next run removes it.
func TestRestartRemovesWhatIsBeside(t *testing.T) {
	bubble(t, "beside", func(t *testing.T) {
		r, s := aloneCase(t)
		s.state = StateActive
		require.NoError(t, os.MkdirAll(filepath.Join(r.newDir(), "raft"), 0o700))
		if err := r.joiner.restartSurvivor(t.Context()); err != nil || len(s.calls) > 0 {
			t.Errorf("%v, calls %v", err, s.calls)
		}
		if _, err := os.Stat(r.newDir()); !os.IsNotExist(err) {
			t.Error("it is left")
		}
	})
}

// m1 is locked, because its host rebooted too.
func TestRestartUnlocksTheOther(t *testing.T) {
	bubble(t, "locked", func(t *testing.T) {
		r, s := aloneCase(t)
		s.others["m1"].state = StateLocked
		r.journal.Done = append(r.journal.Done, Done{Step: 2})
		s.hook = func(call string, after bool) error {
			if call == "unlock m1" && after {
				s.state = StateActive
			}
			return nil
		}
		if err := r.joiner.restartSurvivor(t.Context()); err != nil || strings.Join(s.calls, ",") != "unlock m1" {
			t.Errorf("%v, calls %v", err, s.calls)
		}
	})
}

// Nothing is stopped and no manager leaves if the other manager's log may be needed.
func TestRestartLeavesTheOther(t *testing.T) {
	for name, c := range map[string]struct {
		more  []string
		state func(r *run, m1 *fakeDaemon)
		want  error
	}{
		"it does not answer":   {nil, func(_ *run, m1 *fakeDaemon) { m1.down = true }, errVoterUnreachable},
		"it was joined before": {nil, func(r *run, _ *fakeDaemon) { r.journal.Done = append(r.journal.Done, Done{Step: 2}) }, ErrTimeout},
		"there are two":        {[]string{"m2"}, func(*run, *fakeDaemon) {}, ErrStillLeaderless},
		"it is not named":      {nil, func(r *run, _ *fakeDaemon) { r.journal.Plan.Evidence.Managers = nil }, ErrNotSpecified},
	} {
		bubble(t, name, func(t *testing.T) {
			r, s := aloneCase(t, c.more...)
			c.state(r, s.others["m1"])
			err := r.joiner.restartSurvivor(t.Context())
			if !errors.Is(err, c.want) || len(s.calls) > 0 {
				t.Errorf("%v, calls %v", err, s.calls)
			}
		})
	}
}

// If one of two voters has the longer log and the other one stands for election first,
// they need a third round (seen on Docker 20.10.24: 62 s after a power loss).
func TestRestartAwaitsSlowElections(t *testing.T) {
	bubble(t, "slow", func(t *testing.T) {
		r, s := aloneCase(t)
		r.journal.Done = append(r.journal.Done, Done{Step: 2})
		s.after(time.Minute, func() { s.state = StateActive })
		if err := r.joiner.restartSurvivor(t.Context()); err != nil || len(s.calls) > 0 {
			t.Errorf("%v, calls %v", err, s.calls)
		}
	})
}
