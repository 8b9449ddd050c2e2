package recover

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

func rollback(t *testing.T, s *fakeSwarm, j *Journal, o RunOptions) (*Journal, error) {
	return Rollback(t.Context(), j.Plan.Token, RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir, Key: s.swarm.Key})
}

// undoCase returns a recovery that failed when the first manager was to join.
func undoCase(t *testing.T, plan PlanOptions) (s *fakeSwarm, j *Journal, o RunOptions, before string) {
	t.Helper()
	s = newFakeSwarm(t, fixture.Autolock)
	before = fingerprint(t, s.swarm.Dir)
	o = s.options(t.TempDir(), plan)
	s.hook = failOn("join m1")
	j, err := Run(t.Context(), planned(t, o).Token, o)
	if !errors.Is(err, errFault) || !j.Revocable() {
		t.Fatalf("%v, %v", j.Revocable(), err)
	}
	s.hook, s.calls = nil, nil
	return s, j, o, before
}

// The old directory is restored byte for byte. The recovered one is kept, with its key
// locked. A new recovery can begin.
func TestRollback(t *testing.T) {
	for name, plan := range methods() {
		bubble(t, name, func(t *testing.T) {
			s, j, o, before := undoCase(t, plan)
			for range 2 {
				undone, err := rollback(t, s, j, o)
				if err != nil || undone.Undo.Finished.IsZero() || undone.Revocable() {
					t.Fatalf("%+v, %v", undone, err)
				}
				j = undone
			}
			if got := strings.Join(s.calls, ","); got != "stop,start" {
				t.Errorf("calls %s", got)
			}
			if fingerprint(t, s.swarm.Dir) != before {
				t.Error("the old directory is not as it was")
			}
			s.wantBeside(t, filepath.Base(j.Undo.Kept))
			wantLockedKey(t, j.Undo.Kept)
			if _, err := Run(t.Context(), planned(t, o).Token, o); err != nil {
				t.Error(err)
			}
		})
	}
}

// Two rollbacks within a second keep both recovered directories.
func TestRollbackTwiceInASecond(t *testing.T) {
	bubble(t, "twice", func(t *testing.T) {
		s, j, o, _ := undoCase(t, PlanOptions{Method: Rebuild})
		for range 2 {
			undone, err := rollback(t, s, j, o)
			require.NoError(t, err)
			if _, err := os.Stat(undone.Undo.Kept); err != nil {
				t.Error(err)
			}
			time.Sleep(time.Millisecond)
			s.hook = failOn("join m1")
			if j, err = Run(t.Context(), planned(t, o).Token, o); !errors.Is(err, errFault) {
				t.Fatal(err)
			}
			s.hook = nil
		}
	})
}

func wantLockedKey(t *testing.T, dir string) {
	t.Helper()
	file, err := os.ReadFile(filepath.Join(dir, nodecert.KeyFile))
	if err != nil || !strings.Contains(string(file), "ENCRYPTED") {
		t.Errorf("the node key in %s is unencrypted: %v", dir, err)
	}
}

// A recovery stops anywhere, and then a rollback is killed anywhere. The next rollback
// finishes.
func TestRollbackKilledAnywhere(t *testing.T) {
	for _, at := range []string{"start", "force", "join m1"} {
		for n := 1; ; n += stride() {
			reached := false
			bubble(t, fmt.Sprintf("%s/%d", at, n), func(t *testing.T) {
				s := newFakeSwarm(t, fixture.Autolock)
				before := fingerprint(t, s.swarm.Dir)
				o := s.options(t.TempDir(), PlanOptions{Method: ForceNewCluster})
				s.hook = func(call string, _ bool) error {
					if strings.HasPrefix(call, at) {
						return errFault
					}
					return nil
				}
				j, err := Run(t.Context(), planned(t, o).Token, o)
				if !errors.Is(err, errFault) {
					t.Fatal(err)
				}
				s.state = StateActive // so that it lists its voters
				reached, err = runKilled(s, n, func() error {
					_, err := rollback(t, s, j, o)
					return err
				})
				require.NoError(t, err)
				j, err = rollback(t, s, j, o)
				if err != nil || fingerprint(t, s.swarm.Dir) != before {
					t.Errorf("not as it was: %v", err)
				}
				s.wantBeside(t, filepath.Base(j.Undo.Kept))
				wantLockedKey(t, j.Undo.Kept)
			})
			if !reached {
				break
			}
		}
	}
}

func TestRollbackRefuses(t *testing.T) {
	for _, c := range []struct {
		name  string
		state func(s *fakeSwarm, j *Journal)
		want  error
	}{
		{"a manager joined", func(_ *fakeSwarm, j *Journal) {
			for i, step := range j.Plan.Steps {
				if step.Kind == StepRejoin {
					j.Done = append(j.Done, Done{Step: i})
				}
			}
		}, ErrJoined},
		{"a voter, not noted yet", func(s *fakeSwarm, _ *Journal) { s.others["m1"].asVoter("new-m1") }, ErrJoined},
		{"it does not say", func(s *fakeSwarm, _ *Journal) { s.state = StatePending }, ErrJoined},
		{"another token", func(_ *fakeSwarm, j *Journal) { j.Plan.Token = "other" }, ErrEvidenceChanged},
	} {
		bubble(t, c.name, func(t *testing.T) {
			s, j, o, _ := undoCase(t, PlanOptions{})
			token := j.Plan.Token
			c.state(s, j)
			require.NoError(t, j.save())
			j.Plan.Token = token
			if _, err := rollback(t, s, j, o); !errors.Is(err, c.want) {
				t.Errorf("got %v", err)
			}
			if len(s.calls) > 0 {
				t.Errorf("calls %v", s.calls)
			}
		})
	}
}

// A recovery is killed between the two renames of its swap. The recovered directory is kept anyway.
func TestRollbackAmidSwap(t *testing.T) {
	bubble(t, "amid", func(t *testing.T) {
		s, j, o, before := undoCase(t, PlanOptions{})
		require.NoError(t, os.Rename(j.Aside, j.newDir()))
		j, err := rollback(t, s, j, o)
		if err != nil || fingerprint(t, s.swarm.Dir) != before {
			t.Fatalf("not as it was: %v", err)
		}
		s.wantBeside(t, filepath.Base(j.Undo.Kept))
		wantLockedKey(t, j.Undo.Kept)
	})
}

// Run does not start during a rollback.
func TestRunRefusesWhileUndoing(t *testing.T) {
	bubble(t, "undoing", func(t *testing.T) {
		s, j, o, _ := undoCase(t, PlanOptions{})
		s.hook = failOn("stop")
		if _, err := rollback(t, s, j, o); !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		s.hook = nil
		if _, err := Run(t.Context(), j.Plan.Token, o); !errors.Is(err, ErrUndoing) {
			t.Errorf("got %v", err)
		}
	})
}

// After the rollback, a new host has no swarm directory, as before.
func TestRollbackOfAllLost(t *testing.T) {
	bubble(t, "all lost", func(t *testing.T) {
		s, _, source := lostCase(t)
		o := s.lostOptions(t.TempDir(), source, PlanOptions{})
		s.hook = failOn("join m1")
		j, err := Run(t.Context(), planned(t, o).Token, o)
		if !errors.Is(err, errFault) {
			t.Fatal(err)
		}
		s.hook = nil
		if j, err = rollback(t, s, j, o); err != nil {
			t.Fatal(err)
		}
		entries, err := os.ReadDir(s.swarm.Dir)
		if err != nil || len(entries) > 0 || s.state != StateInactive {
			t.Errorf("%v, %v, %s", entries, err, s.state)
		}
		s.wantBeside(t, filepath.Base(j.Undo.Kept))
	})
}
