package recover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

// stalledDaemon simulates m1 with a copy of the swarm that shows no new write until a given time and
// number of joins. A real dockerd cannot be brought into that state quickly enough.
type stalledDaemon struct {
	*fakeDaemon
	until time.Time
	joins int
	slow  bool // it shows other changes meanwhile
}

func (d stalledDaemon) Witness(ctx context.Context, write func(context.Context) (string, error)) error {
	for d.swarm.count("join m1") < d.joins || time.Now().Before(d.until) {
		if _, err := write(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			if d.slow {
				return fmt.Errorf("%w: %w", ErrCatchingUp, context.Cause(ctx))
			}
			return context.Cause(ctx)
		case <-time.After(3 * time.Second):
		}
	}
	return d.fakeDaemon.Witness(ctx, write)
}

// fullSwarm accepts no write until the given time.
type fullSwarm struct {
	quickSwarm
	until time.Time
}

func (s fullSwarm) WriteProof(ctx context.Context) (string, error) {
	if time.Now().Before(s.until) {
		<-ctx.Done()
		return "", context.Cause(ctx)
	}
	return s.quickSwarm.WriteProof(ctx)
}

const (
	joinedOnce  = "join m1,dress new-m1 map[] active,remove m1"
	joinedTwice = "join m1,demote ,remove ,leave m1," + joinedOnce
)

// stalledCase returns a run in which m1 is about to join, after another manager.
func stalledCase(t *testing.T) (*run, *fakeSwarm, *stalledDaemon) {
	r, s, m1 := rejoinCase(t)
	r.o.Wait = longWait
	s.joined = []Node{{ID: "new-m2", Hostname: "m2", Manager: true, Voter: true, Reachable: true}}
	s.hook = func(call string, after bool) error {
		if after && strings.HasPrefix(call, "demote") {
			s.joined = slices.DeleteFunc(s.joined, func(n Node) bool { return n.ID == "new-m1" })
		}
		return nil
	}
	r.o.Gather.Survivor = quickly(s)
	d := &stalledDaemon{fakeDaemon: m1}
	r.o.Gather.Managers[0].Daemon = d
	return r, s, d
}

// A manager that is active and reachable but shows no new write has to join again. A slow
// one only needs more time.
func TestRejoinOfAStalledManager(t *testing.T) {
	const slow = 3 * stuckTimeout
	position := func(r *run, index func() uint64) {
		r.o.Gather.Managers[0].Position = func(context.Context) (*Position, error) { return &Position{Index: index()}, nil }
	}
	for _, c := range []struct {
		name string
		make func(r *run, s *fakeSwarm, d *stalledDaemon)
		want string
		err  error
	}{
		{"still", func(_ *run, _ *fakeSwarm, d *stalledDaemon) { d.joins = 2 }, joinedTwice, nil},
		{"still, as its log says", func(r *run, _ *fakeSwarm, d *stalledDaemon) {
			d.joins = 2
			position(r, func() uint64 { return 7 })
		}, joinedTwice, nil},
		{"still again and again", func(_ *run, _ *fakeSwarm, d *stalledDaemon) { d.joins = 3 },
			"join m1,demote ,remove ,leave m1,join m1", ErrStuck},
		{"slow", func(_ *run, _ *fakeSwarm, d *stalledDaemon) { d.slow, d.until = true, time.Now().Add(slow) }, joinedOnce, nil},
		{"slow, as its log says", func(r *run, _ *fakeSwarm, d *stalledDaemon) {
			d.until = time.Now().Add(slow)
			position(r, func() uint64 { return uint64(time.Now().Unix()) })
		}, joinedOnce, nil},
		{"stalled for less", func(_ *run, _ *fakeSwarm, d *stalledDaemon) { d.until = time.Now().Add(stuckTimeout * 2 / 3) }, joinedOnce, nil},
		{"no write is taken", func(r *run, s *fakeSwarm, d *stalledDaemon) {
			d.until = time.Now().Add(slow)
			r.o.Gather.Survivor = fullSwarm{quickly(s), d.until}
		}, joinedOnce, nil},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, s, d := stalledCase(t)
			c.make(r, s, d)
			began := time.Now()
			if err := r.joiner.rejoin(t.Context(), "m1"); !errors.Is(err, c.err) || errors.Is(err, ErrTimeout) {
				t.Errorf("%v, want %v", err, c.err)
			}
			if got := strings.Join(s.calls, ","); got != c.want {
				t.Errorf("calls %s, want %s", got, c.want)
			}
			if took := time.Since(began); s.count("demote") > 0 && (took < stuckTimeout || took > longWait) {
				t.Errorf("timed out after %s", took)
			}
			if s.testWrites > 0 {
				t.Errorf("%d test writes are left", s.testWrites)
			}
		})
	}
}

// The join of a killed run has just succeeded, and the manager is stuck.
func TestRejoinAfterAnotherJoinThatIsStuck(t *testing.T) {
	bubble(t, "joined", func(t *testing.T) {
		r, s, d := stalledCase(t)
		d.joins = 2
		dropped := s.hook
		s.hook = func(call string, after bool) error {
			if call == "join m1" && !after && s.count("join") == 0 {
				d.asVoter("new-m1")
			}
			return dropped(call, after)
		}
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if got := strings.Join(s.calls, ","); got != joinedTwice {
			t.Errorf("calls %s, want %s", got, joinedTwice)
		}
	})
}

// stalledManager simulates m2 in a swarm with a quorum. It shows no write until it joins again.
type stalledManager struct{ fakeManager }

func (m stalledManager) Witness(ctx context.Context, write func(context.Context) (string, error)) error {
	if slices.Contains(m.f.calls, "join m2") {
		return m.fakeManager.Witness(ctx, write)
	}
	if _, err := write(ctx); err != nil {
		return err
	}
	<-ctx.Done()
	return context.Cause(ctx)
}

func TestJoinAsNewOfAStalledManager(t *testing.T) {
	bubble(t, "active and reachable", func(t *testing.T) {
		f := newFakeManagers(t)
		f.rejoined("m2", StateActive)
		r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2", Addr: "m2:2377"})
		r.o.Wait = longWait
		for i, d := range r.o.Gather.Managers {
			if d.Name == "m2" {
				r.o.Gather.Managers[i].Daemon = stalledManager{d.Daemon.(fakeManager)}
			}
		}
		if err := r.joiner.joinAsNew(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "demote new-m2, remove new-m2, leave m2, join m2")
		if f.testWrites > 0 {
			t.Errorf("%d test writes are left", f.testWrites)
		}
	})
}

// A large raft snapshot takes long to send, and nothing shows before it is complete.
func TestStallTimeout(t *testing.T) {
	for _, c := range []struct {
		bytes int64
		want  time.Duration
	}{
		{0, stuckTimeout}, {64 << 20, stuckTimeout}, {1 << 30, witnessTimeout + 512*time.Second},
	} {
		dir := t.TempDir()
		for _, name := range []string{"raft/snap-v3-encrypted/1-2.snap", "raft/wal-v3-encrypted/0-0.wal"} {
			if err := errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o700),
				os.WriteFile(filepath.Join(dir, name), nil, 0o600),
				os.Truncate(filepath.Join(dir, name), c.bytes/2)); err != nil {
				t.Fatal(err)
			}
		}
		r := newRun(RunOptions{}, &Journal{Plan: Plan{Evidence: Evidence{Dir: dir}}})
		if got := r.joiner.stallTimeout(); got != c.want {
			t.Errorf("%d bytes: %s, want %s", c.bytes, got, c.want)
		}
	}
}
