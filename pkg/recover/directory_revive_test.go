package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// revivalCase returns a run of the plan's method whose directory is in place.
func revivalCase(t *testing.T, o PlanOptions) (*run, *fakeSwarm) {
	t.Helper()
	s := newFakeSwarm(t, fixture.Autolock)
	opts := s.options(t.TempDir(), o)
	opts.Progress = func(string) {}
	j, err := newJournal(opts, planned(t, opts))
	require.NoError(t, err)
	r := newRun(opts, j)
	for _, step := range []func(context.Context) error{r.dir.stop, r.dir.prepare, r.dir.swap, r.dir.start} {
		require.NoError(t, step(t.Context()))
	}
	s.calls = nil
	return r, s
}

func TestRevive(t *testing.T) {
	force, rebuild := PlanOptions{Method: ForceNewCluster}, PlanOptions{Method: Rebuild}
	for _, c := range []struct {
		name   string
		plan   PlanOptions
		state  func(s *fakeSwarm)
		effect string
	}{
		{"forced", force, func(*fakeSwarm) {}, "force"},
		{"forced already", force, func(s *fakeSwarm) { s.lockKey(); s.state = StateActive }, ""},
		{"forced already and restarted", force, func(s *fakeSwarm) { s.lockKey(); s.state = StateLocked }, "unlock"},
		{"rebuilt", rebuild, func(*fakeSwarm) {}, "unlock"},
		{"rebuilt and unlocked already", rebuild, func(s *fakeSwarm) { s.state = StateActive }, ""},
		{"slow to answer", rebuild, func(s *fakeSwarm) { s.down = true; s.after(5*time.Second, func() { s.down = false }) }, "unlock"},
		{"slow to lead", rebuild, func(s *fakeSwarm) { s.state = StatePending; s.after(23*time.Second, func() { s.state = StateActive }) }, ""},
		{"an error that passes", rebuild, func(s *fakeSwarm) { s.state = StateError; s.after(8*time.Second, func() { s.state = StateActive }) }, ""},
		{"slow to lock the key", force, func(s *fakeSwarm) { s.state = StateActive; time.AfterFunc(2*time.Second, s.lockKey) }, ""},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, s := revivalCase(t, c.plan)
			c.state(s)
			if err := reviveLocked(t, r); err != nil {
				t.Error(err)
			}
			if !s.keyInfo().Locked || s.state != StateActive {
				t.Errorf("the key is locked: %v, the node %s", s.keyInfo().Locked, s.state)
			}
			if want := min(1, len(c.effect)); len(s.calls) != want || want == 1 && !strings.HasPrefix(s.calls[0], c.effect) {
				t.Errorf("calls %v, want %q", s.calls, c.effect)
			}
		})
	}
}

// dockerd gets more time if its log is large.
func TestReviveLargeLog(t *testing.T) {
	const held, takes = 240 << 20, 10 * time.Minute
	force, rebuild := PlanOptions{Method: ForceNewCluster}, PlanOptions{Method: Rebuild}
	for _, c := range []struct {
		name   string
		plan   PlanOptions
		held   int64
		state  func(s *fakeSwarm)
		failed bool
	}{
		{"slow to lead", rebuild, held, func(s *fakeSwarm) { s.state = StateError; s.after(takes, func() { s.state = StateActive }) }, false},
		{"slow to lead with a small log", rebuild, 0, func(s *fakeSwarm) { s.state = StateError; s.after(takes, func() { s.state = StateActive }) }, true},
		{"slow to unlock", rebuild, held, func(s *fakeSwarm) { s.slowUnlock = takes }, false},
		{"slow to unlock with a small log", rebuild, 0, func(s *fakeSwarm) { s.slowUnlock = takes }, true},
		{"slow to be forced", force, held, func(s *fakeSwarm) { s.slowForce = takes }, false},
		{"slow to be forced with a small log", force, 0, func(s *fakeSwarm) { s.slowForce = takes }, true},
		{"slow to lock the key", force, held, func(s *fakeSwarm) { s.state = StateActive; time.AfterFunc(takes, s.lockKey) }, false},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, s := revivalCase(t, c.plan)
			c.state(s)
			s.setLogSize(c.held)
			begin := time.Now()
			err := reviveLocked(t, r)
			switch {
			case !c.failed && err != nil:
				t.Error(err)
			case c.failed && (!errors.Is(err, ErrTimeout) || !strings.Contains(err.Error(), survivorLeads) || !strings.Contains(err.Error(), "1m30s")):
				t.Errorf("got %v", err)
			case c.failed && time.Since(begin) > 2*leaderTimeout:
				t.Errorf("after %v", time.Since(begin))
			}
		})
	}
}

// setLogSize makes the survivor's log look large.
func (s *fakeSwarm) setLogSize(bytes int64) {
	dir := filepath.Join(s.swarm.Dir, "raft", "large")
	if err := os.Mkdir(dir, 0o700); err != nil {
		s.t.Fatal(err)
	}
	for name, size := range map[string]int64{"1.snap": bytes, "1.wal": preallocatedSize} {
		file := filepath.Join(dir, name)
		if err := errors.Join(os.WriteFile(file, nil, 0o600), os.Truncate(file, size)); err != nil {
			s.t.Fatal(err)
		}
	}
}

func reviveLocked(t *testing.T, r *run) error {
	if err := r.dir.revive(t.Context()); err != nil {
		return err
	}
	return r.verifier.awaitLocked(t.Context())
}

func TestReviveFails(t *testing.T) {
	wrong, err := unlock.GenerateKey()
	require.NoError(t, err)
	for _, c := range []struct {
		name  string
		plan  PlanOptions
		state func(r *run, s *fakeSwarm)
		want  error
		text  string
	}{
		{"a wrong key", PlanOptions{Method: Rebuild}, func(r *run, _ *fakeSwarm) { r.o.Gather.Key = wrong }, unlock.ErrWrongKey, ""},
		{"outside of the swarm", PlanOptions{Method: Rebuild}, func(_ *run, s *fakeSwarm) { s.state = StateInactive }, errNoSwarm, ""},
		{"forced in vain", PlanOptions{Method: ForceNewCluster}, func(_ *run, s *fakeSwarm) {
			s.hook = func(_ string, after bool) error {
				if after {
					s.state = StateInactive
				}
				return nil
			}
		}, errNoSwarm, ""},
		{"refused", PlanOptions{Method: ForceNewCluster}, func(_ *run, s *fakeSwarm) { s.lockKey() }, nil, "encrypted"},
		{"never up", PlanOptions{Method: Rebuild}, func(_ *run, s *fakeSwarm) { s.down = true }, ErrTimeout, survivorLeads},
		{"an error that stays", PlanOptions{Method: Rebuild}, func(_ *run, s *fakeSwarm) { s.state = StateError }, ErrTimeout, StateError},
		{"the key stays open", PlanOptions{Method: ForceNewCluster}, func(_ *run, s *fakeSwarm) { s.state = StateActive }, ErrTimeout, nodeKeyLocked},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, s := revivalCase(t, c.plan)
			c.state(r, s)
			err := reviveLocked(t, r)
			if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) {
				t.Errorf("got %v", err)
			}
			if s.count("force") > 1 || s.count("unlock") > 1 {
				t.Errorf("calls %v", s.calls)
			}
		})
	}
}

// The request repeats the settings that force-new-cluster would overwrite.
func TestForceRequest(t *testing.T) {
	bubble(t, "request", func(t *testing.T) {
		r, s := revivalCase(t, PlanOptions{Method: ForceNewCluster})
		require.NoError(t, r.dir.revive(t.Context()))
		if want := "force 10.99.0.13:2377 autolock=true"; fmt.Sprint(s.calls) != "["+want+"]" {
			t.Errorf("calls %v", s.calls)
		}
	})
}

func TestPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin, asked := time.Now(), 0
		ask := func() (bool, error) {
			asked++
			return asked == 5, nil
		}
		if err := poll(t.Context(), time.Minute, "five", ask); err != nil || asked != 5 || time.Since(begin) != 4*await.Interval {
			t.Errorf("%v, asked %d times in %v", err, asked, time.Since(begin))
		}
		if err := poll(t.Context(), 0, "at once", func() (bool, error) { return true, nil }); err != nil {
			t.Errorf("no time: %v", err)
		}
		if err := poll(t.Context(), time.Minute, "fault", func() (bool, error) { return false, errFault }); !errors.Is(err, errFault) {
			t.Errorf("got %v", err)
		}
		never := func() (bool, error) { return false, nil }
		begin = time.Now()
		err := poll(t.Context(), time.Minute, "it is there", never)
		if !errors.Is(err, ErrTimeout) || !strings.Contains(err.Error(), "it is there") || time.Since(begin) != time.Minute {
			t.Errorf("%v after %v", err, time.Since(begin))
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := poll(ctx, time.Minute, "x", never); !errors.Is(err, context.DeadlineExceeded) || errors.Is(err, ErrTimeout) {
			t.Errorf("the caller's own timeout: %v", err)
		}
	})
}
