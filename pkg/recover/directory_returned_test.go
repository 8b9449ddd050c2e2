package recover

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// The other managers come back while the new directory is prepared. Nothing is changed, and this
// manager forms a quorum with them again.
func TestRunSeesWhoReturns(t *testing.T) {
	bubble(t, "back", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		before := fingerprint(t, s.swarm.Dir)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		s.hook = func(call string, _ bool) error {
			s.peersBack = s.peersBack || call == "stop"
			return nil
		}
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrQuorumAlive) {
			t.Errorf("got %v", err)
		}
		if fingerprint(t, s.swarm.Dir) != before || s.down || s.state != StateActive {
			t.Errorf("down %v, %s, or the directory was changed", s.down, s.state)
		}
	})
}

// A locked dockerd gets no key while there is no majority: the call would hang.
func TestRunRolledBackStaysLocked(t *testing.T) {
	bubble(t, "alone", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		token := planned(t, o).Token
		messages := ""
		o.Progress = func(text string) { messages += text + "\n" }
		s.hook = func(call string, after bool) error {
			if call == "stop" && after {
				return errFault
			}
			return nil
		}
		if _, err := Run(t.Context(), token, o); !errors.Is(err, errFault) {
			t.Errorf("got %v", err)
		}
		if slices.Contains(s.calls, "unlock") || !strings.Contains(messages, "run `swarmdr key unlock`") {
			t.Errorf("calls %v, reported %s", s.calls, messages)
		}
	})
}

// A recovery that got stuck after managers had joined does not block the next one.
func TestRunSupersedes(t *testing.T) {
	stuck := func(t *testing.T) (*fakeSwarm, RunOptions, *Journal) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{})
		s.hook = failOn("join m2")
		first, err := Run(t.Context(), planned(t, o).Token, o)
		if !errors.Is(err, errFault) || !first.hasJoined() {
			t.Fatal(err)
		}
		s.hook = nil
		return s, o, first
	}
	bubble(t, "no plan of now", func(t *testing.T) {
		_, o, first := stuck(t)
		if _, err := Run(t.Context(), "aaaaaaaaaa", o); errors.Is(err, ErrUnfinished) || err == nil {
			t.Errorf("another one: %v", err)
		}
		if j, err := OpenJournal(o.StateDir); err != nil || j.Plan.Token != first.Plan.Token {
			t.Errorf("the journal is of %+v, %v", j, err)
		}
	})
	bubble(t, "the quorum is lost again", func(t *testing.T) {
		s, o, first := stuck(t)
		s.joined, s.state = nil, StateLocked
		o.Gather.Managers, o.Plan = nil, PlanOptions{Method: Rebuild, Fenced: []string{"m1", "m2"}}
		next, err := Run(t.Context(), planned(t, o).Token, o)
		if err != nil || next.Finished.IsZero() || next.Aside == first.Aside || !pathExists(first.Aside) {
			t.Errorf("%+v, %v", next, err)
		}
		if kept, err := filepath.Glob(filepath.Join(o.StateDir, "recover.json.*")); err != nil || len(kept) != 1 {
			t.Errorf("kept %v, %v", kept, err)
		}
	})
}

// The disk is lost again, and the same snapshot has to be used.
func TestRunTwiceFromOneSnapshot(t *testing.T) {
	bubble(t, "again", func(t *testing.T) {
		s, _, source := lostCase(t)
		o := s.lostOptions(t.TempDir(), source, PlanOptions{})
		token := planned(t, o).Token
		for range 2 {
			if _, err := Run(t.Context(), token, o); err != nil || !slices.Contains(s.calls, "join m2") {
				t.Fatalf("%v after %v", err, s.calls)
			}
			s.wipe()
		}
	})
}

// Managers that were joined manually count too.
func TestRollbackAfterJoinsByHand(t *testing.T) {
	bubble(t, "by hand", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Autolock)
		o := s.options(t.TempDir(), PlanOptions{Fenced: []string{"m1", "m2"}})
		o.Gather.Managers = nil
		j, err := Run(t.Context(), planned(t, o).Token, o)
		require.NoError(t, err)
		s.others["m1"].asVoter("new-m1")
		s.calls = nil
		if _, err := rollback(t, s, j, o); !errors.Is(err, ErrJoined) || len(s.calls) > 0 {
			t.Errorf("got %v after %v", err, s.calls)
		}
	})
}

// No dockerd starts with the old directory. It is restored anyway, and another recovery can begin.
func TestRollbackToWhatDoesNotStart(t *testing.T) {
	bubble(t, "does not start", func(t *testing.T) {
		s, j, o, before := undoCase(t, PlanOptions{})
		s.hook = failOn("start")
		for range 2 {
			if _, err := rollback(t, s, j, o); !errors.Is(err, ErrLeftDown) || fingerprint(t, s.swarm.Dir) != before {
				t.Errorf("got %v, or not as it was", err)
			}
		}
		s.hook = nil
		if _, err := Run(t.Context(), planned(t, o).Token, o); err != nil {
			t.Errorf("got %v", err)
		}
	})
}

// If no dockerd answers, the log shows which managers were joined manually.
func TestHasUnexpectedVoters(t *testing.T) {
	s := newFakeSwarm(t, fixture.Autolock)
	j := &Journal{Plan: *planned(t, s.options(t.TempDir(), PlanOptions{}))}
	if j.hasUnexpectedVoters(s.swarm.Key) {
		t.Error("all were planned with")
	}
	j.Plan.Evidence.Peers = j.Plan.Evidence.Peers[1:]
	if !j.hasUnexpectedVoters(s.swarm.Key) {
		t.Error("one was not")
	}
}

// proberFunc answers by address.
type proberFunc func(addr string) Answer

func (f proberFunc) Probe(_ context.Context, addrs []string) []Answer {
	all := make([]Answer, len(addrs))
	for i, addr := range addrs {
		all[i] = f(addr)
	}
	return all
}

// The manager whose identity this host takes comes back while its snapshot is unpacked.
func TestRunSeesTheDuplicate(t *testing.T) {
	bubble(t, "back", func(t *testing.T) {
		s, _, _, o := movedCase(t)
		token, back := planned(t, o).Token, false
		s.hook = func(call string, _ bool) error {
			back = back || call == "stop"
			return nil
		}
		original := planned(t, o).Evidence.Snapshot.Manager
		o.Gather.Prober = proberFunc(func(addr string) Answer {
			if back && addr == original.Addr {
				return Answer{NodeID: original.NodeID}
			}
			return Answer{}
		})
		if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrSharedID) || s.down {
			t.Errorf("down %v, %v", s.down, err)
		}
	})
}

// A healthy worker needs no repair.
func TestBrokenHereIsNoWorker(t *testing.T) {
	e := &Evidence{Serving: &Serving{Self: "id-w", Nodes: []Node{{ID: "id-w", Hostname: "w1", Ready: true}}}, DirError: "it is a worker's"}
	if b, err := e.brokenHere(PlanOptions{}); !errors.Is(err, ErrNotVoter) {
		t.Errorf("got %+v, %v", b, err)
	}
}
