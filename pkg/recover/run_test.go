package recover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// methods returns the kinds of recovery.
func methods() map[string]PlanOptions {
	return map[string]PlanOptions{
		"force-new-cluster":         {Method: ForceNewCluster},
		"force-new-cluster discard": {Method: ForceNewCluster, DiscardTail: true},
		"rebuild":                   {Method: Rebuild},
		"rebuild discard":           {Method: Rebuild, DiscardTail: true},
		"readdress":                 {Advertise: "10.98.0.3"},
	}
}

// Polling takes no time, because it happens in a bubble with a clock of its own. The
// bubble begins in the year 2000. recordedAt is a time at which the certificates in the
// recordings are valid.
var recordedAt = time.Date(2026, 11, 21, 0, 0, 0, 0, time.UTC)

func bubble(t *testing.T, name string, test func(t *testing.T)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			time.Sleep(time.Until(recordedAt))
			test(t)
		})
	})
}

func TestRun(t *testing.T) {
	for name, plan := range methods() {
		bubble(t, name, func(t *testing.T) {
			s, stateDir := newFakeSwarm(t, fixture.Autolock), t.TempDir()
			before := s.verified()
			o := s.options(stateDir, plan)
			var messages []string
			o.Progress = func(text string) { messages = append(messages, text) }
			p := planned(t, o)
			j, err := Run(t.Context(), p.Token, o)
			require.NoError(t, err)
			s.wantRecovered(t, j, before)
			wantOnce(t, s)
			if n := len(j.Plan.Steps); !strings.HasPrefix(messages[0], fmt.Sprintf("[1/%d] stop", n)) || len(messages) < n {
				t.Errorf("reported %q", messages)
			}
			again, err := Run(t.Context(), p.Token, o)
			if err != nil || len(again.Done) != len(j.Done) {
				t.Errorf("a second run: %+v, %v", again, err)
			}
			wantOnce(t, s)
		})
	}
}

// wantRecovered checks the result that every recovery must have.
func (s *fakeSwarm) wantRecovered(t *testing.T, j *Journal, before *snapshot.VerifiedDir) {
	t.Helper()
	if j.Finished.IsZero() || len(j.Done) != len(j.Plan.Steps) {
		t.Errorf("unfinished: %+v", j.Done)
	}
	p, want := s.verified(), before.Contents
	if s.state != StateActive || s.down || !s.keyInfo().Locked {
		t.Errorf("the survivor is %s, down %v, locked %v", s.state, s.down, s.keyInfo().Locked)
	}
	if p.Contents.NodeID != want.NodeID || p.Contents.ClusterID != want.ClusterID {
		t.Errorf("%+v", p.Contents)
	}
	secrets := want.Objects["secret"]
	if j.Plan.DiscardTail {
		secrets-- // the last one is the tail
	}
	if p.Contents.Objects["secret"] != secrets {
		t.Errorf("%d secrets, want %d", p.Contents.Objects["secret"], secrets)
	}
	if j.Plan.Method == ForceNewCluster && p.Contents.Commit != p.Contents.Index {
		t.Errorf("commit %d, index %d", p.Contents.Commit, p.Contents.Index)
	}
	s.wantAside(t, j, before)
	for _, name := range []string{"m1", "m2"} {
		d := s.others[name]
		if d.id != "new-"+name || d.join.Remote != j.Plan.Address || d.join.Token != "token" || !strings.HasPrefix(d.join.Advertise, "10.99.0.1") {
			t.Errorf("%s: %+v", name, d)
		}
	}
	if nodes, err := s.Nodes(t.Context()); err != nil || tallyOf(nodes).reachable != 3 || len(nodes) != 3 {
		t.Errorf("nodes %+v, %v", nodes, err)
	}
}

// wantAside checks that the old directory is complete, and that nothing else is next to the new one.
func (s *fakeSwarm) wantAside(t *testing.T, j *Journal, before *snapshot.VerifiedDir) {
	t.Helper()
	old, err := snapshot.VerifyDir(os.DirFS(j.Aside), s.swarm.Key)
	if err != nil || old.Contents.Index != before.Contents.Index || old.Contents.Commit != before.Contents.Commit {
		t.Errorf("aside: %+v, %v", old, err)
	}
	entries, err := os.ReadDir(filepath.Dir(s.swarm.Dir))
	if err != nil || len(entries) != 2 {
		t.Errorf("beside the swarm directory: %v, %v", entries, err)
	}
}

// wantOnce checks that no effect was repeated that must not be.
func wantOnce(t *testing.T, s *fakeSwarm) {
	t.Helper()
	for _, effect := range []string{"force", "unlock", "join m1", "join m2", "remove m1", "remove m2"} {
		if n := s.count(effect); n > 1 {
			t.Errorf("%s %d times: %v", effect, n, s.calls)
		}
	}
	if s.count("leave") > 0 {
		t.Errorf("left: %v", s.calls)
	}
}

func TestRunOrder(t *testing.T) {
	bubble(t, "force-new-cluster", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		runAll(t, s, PlanOptions{})
		want := []string{
			"stop", "start", "force 10.99.0.13:2377 autolock=true",
			"remove m1", "remove m2",
			"join m1", "dress new-m1 map[] active", "join m2", "dress new-m2 map[] active",
		}
		slices.Sort(s.calls[3:5]) // the log has them in the order of their raft IDs
		if !slices.Equal(s.calls, want) {
			t.Errorf("calls\n%s", strings.Join(s.calls, "\n"))
		}
	})
	bubble(t, "rebuild", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		runAll(t, s, PlanOptions{Method: Rebuild})
		if want := []string{"stop", "start", "unlock"}; !slices.Equal(s.calls[:3], want) || s.calls[5] != "join m1" {
			t.Errorf("calls\n%s", strings.Join(s.calls, "\n"))
		}
	})
}

func runAll(t *testing.T, s *fakeSwarm, plan PlanOptions) *Journal {
	t.Helper()
	o := s.options(t.TempDir(), plan)
	j, err := Run(t.Context(), planned(t, o).Token, o)
	require.NoError(t, err)
	return j
}

// A sole manager without autolock: no node rejoins.
func TestRunOfAnOnlyManager(t *testing.T) {
	for name, plan := range methods() {
		bubble(t, name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Plain)
			s.state = StateError
			o := s.options(t.TempDir(), plan)
			o.Gather.Managers = nil
			j, err := Run(t.Context(), planned(t, o).Token, o)
			if err != nil || j.Finished.IsZero() {
				t.Fatalf("%+v, %v", j, err)
			}
			if p := s.verified(); s.keyInfo().Locked || len(p.State.Members) != 1 || s.state != StateActive {
				t.Errorf("%+v, %s", p.Contents, s.state)
			}
		})
	}
}

// wantRolledBack checks that dockerd runs on the old directory and nothing else is left.
func (s *fakeSwarm) wantRolledBack(t *testing.T, o RunOptions) {
	t.Helper()
	if last := s.calls[len(s.calls)-1]; last != "start" || s.down {
		t.Errorf("dockerd is down: %v", s.calls)
	}
	if _, err := OpenJournal(o.StateDir); !errors.Is(err, ErrNoJournal) {
		t.Errorf("the journal is left: %v", err)
	}
	entries, err := os.ReadDir(filepath.Dir(s.swarm.Dir))
	if err != nil || len(entries) != 1 {
		t.Errorf("beside the swarm directory: %v, %v", entries, err)
	}
}

// An error before the new directory is in place undoes everything.
func TestRunRollsBack(t *testing.T) {
	at := func(point string, do func(s *fakeSwarm) error) func(*fakeSwarm) {
		return func(s *fakeSwarm) {
			s.hook = func(call string, after bool) error {
				if after && strings.HasPrefix(call, point) {
					return do(s)
				}
				return nil
			}
		}
	}
	fail := func(*fakeSwarm) error { return errFault }
	for name, c := range map[string]struct {
		fail func(*fakeSwarm)
		want error
	}{
		"stop":               {at("stop", fail), errFault},
		"swap":               {at("[3/", dropPrepared), fs.ErrNotExist},
		"the log is another": {at("stop", cutLog), ErrEvidenceChanged},
		"damage": {at("stop", func(s *fakeSwarm) error {
			return os.Remove(filepath.Join(s.swarm.Dir, nodecert.CertFile))
		}), snapshot.ErrIncomplete},
	} {
		bubble(t, name, func(t *testing.T) {
			s := newFakeSwarm(t, fixture.Autolock)
			o := s.options(t.TempDir(), PlanOptions{})
			o.Progress = s.progress
			token := planned(t, o).Token
			c.fail(s)
			if _, err := Run(t.Context(), token, o); !errors.Is(err, c.want) {
				t.Errorf("got %v", err)
			}
			s.hook = nil
			s.wantRolledBack(t, o)
		})
	}
}

func dropPrepared(s *fakeSwarm) error {
	dirs, err := filepath.Glob(s.swarm.Dir + ".swarmdr-new-*")
	if err != nil || len(dirs) != 1 {
		return fmt.Errorf("prepared %v: %w", dirs, err)
	}
	return os.RemoveAll(dirs[0])
}

// cutLog cuts the last record in half, so that the log ends one entry earlier.
func cutLog(s *fakeSwarm) error {
	segments, err := filepath.Glob(filepath.Join(s.swarm.Dir, "raft/wal-v3-encrypted/*.wal"))
	if err != nil || len(segments) != 1 {
		return fmt.Errorf("segments %v: %w", segments, err)
	}
	data, err := os.ReadFile(segments[0])
	if err != nil {
		return err
	}
	return os.Truncate(segments[0], int64(len(bytes.TrimRight(data, "\x00"))-100))
}

// After Ctrl-C while dockerd is down, the run starts dockerd again.
func TestRunInterrupted(t *testing.T) {
	bubble(t, "while it is stopped", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		ctx, cancel := context.WithCancel(t.Context())
		s.hook = func(call string, after bool) error {
			if call == "stop" && after {
				cancel()
				return ctx.Err()
			}
			return nil
		}
		if _, err := Run(ctx, token, o); !errors.Is(err, context.Canceled) || errors.Is(err, ErrLeftDown) {
			t.Errorf("got %v", err)
		}
		s.wantRolledBack(t, o)
	})
	bubble(t, "and it does not come up", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		ctx, cancel := context.WithCancel(t.Context())
		s.hook = func(call string, after bool) error {
			if call == "stop" && after {
				cancel()
				return ctx.Err()
			}
			return failOn("start")(call, after)
		}
		if _, err := Run(ctx, token, o); !errors.Is(err, context.Canceled) || !errors.Is(err, ErrLeftDown) || !errors.Is(err, errFault) {
			t.Errorf("got %v", err)
		}
	})
}

// The survivor's dockerd crashes during a step and stays down until it is started.
func TestRunRetries(t *testing.T) {
	bubble(t, "ended in a step", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		before, token := s.verified(), planned(t, o).Token
		s.hook = func(call string, after bool) error {
			if after && strings.HasPrefix(call, "dress new-m1") && s.count("dress new-m1") == 1 {
				s.down = true
				return errFault
			}
			return nil
		}
		j, err := Run(t.Context(), token, o)
		require.NoError(t, err)
		s.wantRecovered(t, j, before)
	})
}

func TestRunRefuses(t *testing.T) {
	bubble(t, "another token", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		if _, err := Run(t.Context(), "aaaaaaaaaa", o); !errors.Is(err, ErrEvidenceChanged) {
			t.Errorf("got %v", err)
		}
		wantUntouched(t, s, o)
	})
	bubble(t, "other options", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		o.Plan.DiscardTail = true
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrEvidenceChanged) {
			t.Errorf("got %v", err)
		}
		wantUntouched(t, s, o)
	})
	bubble(t, "what the plan refuses", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		s.others["m1"].state = StateLocked
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrRevivable) {
			t.Errorf("got %v", err)
		}
		wantUntouched(t, s, o)
	})
	bubble(t, "while another runs", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		lock, err := durable.Lock(t.Context(), filepath.Join(o.StateDir, "recover.lock"))
		require.NoError(t, err)
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrLocked) {
			t.Errorf("got %v", err)
		}
		wantUntouched(t, s, o)
		require.NoError(t, lock.Close())
	})
}

func wantUntouched(t *testing.T, s *fakeSwarm, o RunOptions) {
	t.Helper()
	if len(s.calls) > 0 {
		t.Errorf("calls %v", s.calls)
	}
	if _, err := OpenJournal(o.StateDir); !errors.Is(err, ErrNoJournal) {
		t.Errorf("a journal: %v", err)
	}
}

// A recovery that was interrupted before it changed anything is planned again. Here the
// lost managers have come back meanwhile.
func TestRunInterruptedEarly(t *testing.T) {
	bubble(t, "early", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		o.Progress = s.progress
		token := planned(t, o).Token
		if was, err := runKilled(s, 5, func() error { _, err := Run(t.Context(), token, o); return err }); !was || err != nil {
			t.Fatalf("killed %v, %v", was, err)
		}
		s.peersBack = true
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrQuorumAlive) {
			t.Errorf("got %v", err)
		}
		if _, err := OpenJournal(o.StateDir); !errors.Is(err, ErrNoJournal) {
			t.Errorf("the journal: %v", err)
		}
		if s.down {
			t.Error("dockerd was left down, and the majority is back")
		}
		if left, err := filepath.Glob(s.swarm.Dir + ".swarmdr-*"); err != nil || len(left) > 0 {
			t.Errorf("left %v, %v", left, err)
		}
	})
}

// A recovery that has begun is continued or finished, and never mixed with another.
func TestRunWithAnotherBegun(t *testing.T) {
	bubble(t, "begun", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		if was, err := runKilled(s, 9, func() error { _, err := Run(t.Context(), token, o); return err }); !was || err != nil {
			t.Fatalf("killed %v, %v", was, err)
		}
		calls := len(s.calls)
		_, err := Run(t.Context(), "aaaaaaaaaa", o)
		if !errors.Is(err, ErrUnfinished) || !strings.Contains(err.Error(), token) {
			t.Errorf("got %v", err)
		}
		if len(s.calls) != calls {
			t.Errorf("calls %v", s.calls[calls:])
		}
	})
}

// A directory that an earlier recovery with the same evidence renamed is kept, and is not mistaken for
// the current old directory.
func TestRunWithAnOldDirectoryInTheWay(t *testing.T) {
	bubble(t, "in the way", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		aside := s.swarm.Dir + ".swarmdr-old-" + token
		require.NoError(t, os.Mkdir(aside, 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(aside, "earlier"), nil, 0o600))
		j, err := Run(t.Context(), token, o)
		if err != nil || exists(j.Aside, "earlier") {
			t.Errorf("%s, %v", j.Aside, err)
		}
		if kept, err := filepath.Glob(aside + "-*/earlier"); err != nil || len(kept) != 1 {
			t.Errorf("kept %v, %v", kept, err)
		}
	})
}

// A kill during the copy leaves a part of it, with an unlocked key.
func TestRunWithAPartOfACopy(t *testing.T) {
	bubble(t, "part", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		before := s.verified()
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		part := s.swarm.Dir + ".swarmdr-new-" + token
		require.NoError(t, os.CopyFS(part, os.DirFS(s.swarm.Dir)))
		j, err := Run(t.Context(), token, o)
		require.NoError(t, err)
		s.wantRecovered(t, j, before)
	})
}

func TestRunUnknownStep(t *testing.T) {
	bubble(t, "of a newer version", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		p := planned(t, o)
		p.Steps = []Step{{Kind: StepSwap}, {Kind: "dance"}}
		j, err := newJournal(o, p)
		require.NoError(t, err)
		require.NoError(t, j.markDone(0))
		if _, err := Run(t.Context(), p.Token, o); err == nil || !strings.Contains(err.Error(), "dance") {
			t.Errorf("got %v", err)
		}
		if len(s.calls) > 0 {
			t.Errorf("calls %v", s.calls)
		}
	})
}

// If a dockerd does not start on the recovered directory, each run reports it as stopped. The same
// holds for the old directory.
func TestRunIsLeftDown(t *testing.T) {
	bubble(t, "", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		s.hook = failOn("start")
		for range 2 {
			if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrLeftDown) || !errors.Is(err, errFault) || !swapped(s) {
				t.Errorf("run: %v", err)
			}
		}
		back := RollbackOptions{Survivor: s, Control: s, StateDir: o.StateDir, Key: s.swarm.Key}
		if _, err := Rollback(t.Context(), token, back); !errors.Is(err, ErrLeftDown) {
			t.Errorf("rollback: %v", err)
		}
		s.hook = nil
		if _, err := Rollback(t.Context(), token, back); err != nil || s.down {
			t.Errorf("once it starts: %v, down %v", err, s.down)
		}
	})
}
