package recover

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// A host that was down when the plan was made turns out to be a locked manager of another
// swarm.
func TestRejoinRefusesUnexpectedDaemons(t *testing.T) {
	bubble(t, "locked", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		m1.name, m1.state = "elsewhere", StateLocked
		if err := r.joiner.rejoin(t.Context(), "m1"); !errors.Is(err, ErrOtherSwarm) || len(s.calls) > 0 {
			t.Errorf("%v after %v", err, s.calls)
		}
	})
}

// An object was removed from the recovered swarm, so the recovery can never finish.
// Another one replaces it.
func TestRunReplacesWhatCannotEnd(t *testing.T) {
	bubble(t, "an object is gone", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		o.Gather.Survivor = missingObjectSwarm{s}
		for range 2 {
			if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrObjectsMissing) {
				t.Fatalf("got %v", err)
			}
		}
		o.Gather.Survivor, s.state = s, StateLocked
		o.Gather.Managers, o.Plan = nil, PlanOptions{Method: Rebuild, Fenced: []string{"m1", "m2"}}
		if j, err := Run(t.Context(), planned(t, o).Token, o); err != nil || j.Finished.IsZero() {
			t.Errorf("%+v, %v", j, err)
		}
	})
}

// wipe has the effect of docker swarm leave --force on every host.
func (s *fakeSwarm) wipe() {
	entries, err := os.ReadDir(s.swarm.Dir)
	require.NoError(s.t, err)
	for _, e := range entries {
		require.NoError(s.t, os.RemoveAll(filepath.Join(s.swarm.Dir, e.Name())))
	}
	s.state, s.joined, s.gone, s.calls = StateInactive, nil, nil, nil
	for _, d := range s.others {
		d.state, d.id = StateInactive, ""
	}
}

// The operator abandoned a stuck recovery and begins again with the same snapshot.
func TestRunBeginsAgainAfterALeave(t *testing.T) {
	bubble(t, "left", func(t *testing.T) {
		s, before, source := lostCase(t)
		o := s.lostOptions(t.TempDir(), source, PlanOptions{})
		token := planned(t, o).Token
		s.hook = failOn("join m2")
		if _, err := Run(t.Context(), token, o); !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		s.hook = nil
		s.wipe()
		j, err := Run(t.Context(), token, o)
		if err != nil || !slices.Contains(s.calls, "join m1") || s.verified().Contents.NodeID != before.Contents.NodeID {
			t.Errorf("%+v, %v after %v", j, err, s.calls)
		}
	})
}

// All managers are lost again and the recovered log is damaged. That needs a new plan,
// not the finished one.
func TestTokenCoversTheLocalLog(t *testing.T) {
	bubble(t, "damaged", func(t *testing.T) {
		s, _, source := lostCase(t)
		o := s.lostOptions(t.TempDir(), source, PlanOptions{})
		token := planned(t, o).Token
		if _, err := Run(t.Context(), token, o); err != nil {
			t.Fatal(err)
		}
		segments, err := filepath.Glob(filepath.Join(s.swarm.Dir, "raft/wal-v3-encrypted/*.wal"))
		require.NoError(t, err)
		for _, path := range segments {
			require.NoError(t, os.Truncate(path, 5))
		}
		s.state, s.joined = StateError, nil
		for _, d := range s.others {
			d.state, d.id = StateInactive, ""
		}
		if again := planned(t, o); again.Token == token {
			t.Errorf("the same plan, with %+v there", again.Evidence.Snapshot)
		}
	})
}

// If dockerd's new key is unlocked, the rollback locks that key and keeps it. The old key cannot
// decrypt anything that was written since.
func TestRollbackKeepsTheCurrentKey(t *testing.T) {
	bubble(t, "in clear", func(t *testing.T) {
		s, j, o, _ := undoCase(t, PlanOptions{})
		open, err := s.verified().NodeKey.Strip()
		require.NoError(t, err)
		s.write(nodecert.KeyFile, open)
		back := RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir} // the log contains the key
		if j, err = Rollback(t.Context(), j.Plan.Token, back); err != nil {
			t.Fatal(err)
		}
		file, err := os.ReadFile(filepath.Join(j.Undo.Kept, nodecert.KeyFile))
		require.NoError(t, err)
		kept, err := unlock.OpenNodeKey(file, s.swarm.Key)
		if err != nil || !kept.Locked() || !kept.NeedsRotation() { // the old file needs no rotation
			t.Errorf("%v, %v", kept, err)
		}
	})
}

// A rollback that could not stop dockerd changed nothing, so managers that joined since
// count.
func TestRollbackInterruptedAsksAgain(t *testing.T) {
	bubble(t, "joined since", func(t *testing.T) {
		s, j, o, _ := undoCase(t, PlanOptions{})
		s.hook = failOn("stop")
		if _, err := rollback(t, s, j, o); !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		s.hook, s.calls = nil, nil
		s.others["m1"].asVoter("new-m1")
		if _, err := rollback(t, s, j, o); !errors.Is(err, ErrJoined) || len(s.calls) > 0 {
			t.Errorf("%v after %v", err, s.calls)
		}
	})
}

// Without the unlock key, the rollback cannot determine which managers have joined a locked manager.
func TestRollbackNeedsTheUnlockKey(t *testing.T) {
	bubble(t, "locked", func(t *testing.T) {
		s, j, o, _ := undoCase(t, PlanOptions{})
		j.Joining, s.state = false, StateLocked
		require.NoError(t, j.save())
		back := RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir}
		if _, err := Rollback(t.Context(), j.Plan.Token, back); !errors.Is(err, unlock.ErrLocked) || len(s.calls) > 0 {
			t.Errorf("%v after %v", err, s.calls)
		}
		if _, err := rollback(t, s, j, o); err != nil {
			t.Error(err)
		}
	})
}

// Prepared files, which include an unlocked key, are removed even if the recovery is never resumed.
func TestAbandon(t *testing.T) {
	bubble(t, "killed before the swap", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		before := s.verified()
		o := s.options(t.TempDir(), PlanOptions{})
		o.Progress = s.progress
		token := planned(t, o).Token
		if was, err := runKilled(s, 5, func() error { _, err := Run(t.Context(), token, o); return err }); !was || err != nil {
			t.Fatalf("killed %v, %v", was, err)
		}
		if left, err := filepath.Glob(s.swarm.Dir + ".swarmdr-new-*"); err != nil || len(left) != 1 {
			t.Fatalf("prepared %v, %v", left, err)
		}
		require.NoError(t, Abandon(t.Context(), o.StateDir))
		s.wantBeside(t)
		j, err := Run(t.Context(), token, o)
		require.NoError(t, err)
		s.wantRecovered(t, j, before)
		now := fingerprint(t, s.swarm.Dir)
		require.NoError(t, Abandon(t.Context(), o.StateDir))
		if fingerprint(t, s.swarm.Dir) != now || !pathExists(j.Aside) {
			t.Error("a finished recovery was touched")
		}
	})
	dir := t.TempDir()
	if err := Abandon(t.Context(), dir); err != nil || pathExists(filepath.Join(dir, "recover.lock")) {
		t.Errorf("without a recovery: %v, or it leaves a lock", err)
	}
}

// Somebody starts dockerd while the copy is made.
func TestSwapStopsWhatWasStarted(t *testing.T) {
	bubble(t, "started", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		o.Progress = func(text string) {
			if strings.HasPrefix(text, "[3/") {
				require.NoError(t, s.Start(t.Context()))
			}
		}
		if _, err := Run(t.Context(), token, o); err != nil || s.count("stop") != 2 {
			t.Errorf("%v after %v", err, s.calls)
		}
	})
}

// A manager that answered for the plan is unreachable before the swap. Somebody may be recovering it
// too.
func TestRunRefusesNewlyUnreachable(t *testing.T) {
	bubble(t, "unreachable", func(t *testing.T) {
		s, _, source := lostCase(t)
		o := s.lostOptions(t.TempDir(), source, PlanOptions{Fenced: []string{"m1", "m2"}})
		o.Gather.Managers = nil
		m1, unreachable := planned(t, o).Evidence.Peers[0], false
		o.Plan = PlanOptions{Behind: []string{m1.Hostname}, Fenced: slices.DeleteFunc(o.Plan.Fenced, func(name string) bool { return name == m1.Hostname })}
		o.Gather.Prober = proberFunc(func(addr string) Answer {
			if !unreachable && addr == m1.Addr {
				return Answer{NodeID: m1.NodeID}
			}
			return Answer{}
		})
		s.hook = func(call string, _ bool) error {
			unreachable = unreachable || call == "stop"
			return nil
		}
		if _, err := Run(t.Context(), planned(t, o).Token, o); !errors.Is(err, ErrEvidenceChanged) || s.down {
			t.Errorf("down %v, %v", s.down, err)
		}
	})
}

// The snapshot of another manager also lists this host's node, which the recovery has
// stopped.
func TestIsSelf(t *testing.T) {
	e := &Evidence{Engine: Status{NodeID: "id-1"}}
	if !e.isSelf("id-1") || e.isSelf("id-2") {
		t.Error("by its daemon")
	}
	e = &Evidence{Snapshot: &Fetched{Local: &Position{NodeID: "id-2"}}}
	if !e.isSelf("id-2") || e.isSelf("id-1") {
		t.Error("by its log")
	}
}

func TestJournalOfAnEarlierReleaseIsRefused(t *testing.T) {
	for name, stepsLeft := range map[string]int{"finished": 0, "unfinished": 1} {
		bubble(t, name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			o := s.options(t.TempDir(), PlanOptions{})
			j, err := Run(t.Context(), planned(t, o).Token, o)
			require.NoError(t, err)
			j.Args = nil
			j.Done = j.Done[:len(j.Done)-stepsLeft]
			if stepsLeft > 0 {
				j.Checked, j.Finished = time.Time{}, time.Time{}
			}
			require.NoError(t, j.save())

			s.calls = nil
			if _, err := Run(t.Context(), j.Plan.Token, o); !errors.Is(err, ErrEarlierRelease) || len(s.calls) > 0 {
				t.Errorf("got %v after %v", err, s.calls)
			}
			if stored, err := OpenJournal(o.StateDir); err != nil || len(stored.Done) != len(j.Done) {
				t.Errorf("the journal has become %+v, %v", stored, err)
			}
		})
	}
}
