package recover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// The host reboots after it has joined again and before its new node gets its labels.
func TestReplaceBrokenNodeUnlocks(t *testing.T) {
	bubble(t, "it has joined", func(t *testing.T) {
		f := newFakeManagers(t)
		f.rejoined("m2", StateLocked)
		if err := f.run("m2", Broken{Hostname: "m2", NodeID: "id-m2", Here: true}).joiner.finishJoin(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "unlock m2, dress new-m2 drain, remove id-m2")
	})
	bubble(t, "it has not, and is left alone", func(t *testing.T) {
		f := newFakeManagers(t)
		f.nodes[1].Down, f.state["m2"] = true, StateLocked
		err := f.run("m2", Broken{Hostname: "m2", NodeID: "id-m2", Here: true}).joiner.finishJoin(t.Context(), "m2")
		if !errors.Is(err, ErrEvidenceChanged) {
			t.Errorf("%v", err)
		}
		f.wantCalls(t, "")
	})
}

// A join failed because the leader was lost. It is abandoned and repeated.
func TestJoinAsNewAfterAFailedOne(t *testing.T) {
	broken := Broken{Hostname: "m2", NodeID: "id-m2", Addr: "m2:2377"}
	bubble(t, "no member", func(t *testing.T) {
		f := newFakeManagers(t)
		f.nodes[1].Voter, f.nodes[1].Down, f.state["m2"] = false, true, StateError
		if err := f.run("m1", broken).joiner.joinAsNew(t.Context(), "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "leave m2, join m2")
	})
	bubble(t, "a voter without a name", func(t *testing.T) {
		f := newFakeManagers(t)
		f.rejoined("m2", StateError)
		f.nodes[3].Hostname = ""
		if err := f.run("m1", broken).joiner.joinAsNew(t.Context(), "m2"); !errors.Is(err, errDockerdFailed) {
			t.Errorf("%v", err)
		}
		f.wantCalls(t, "")
	})
}

// The manager joins at its new address. Its overlay networks move too if they had the old
// one.
func TestJoinAsNewElsewhere(t *testing.T) {
	for path, want := range map[string]string{"m2": "", "10.2.0.2": "10.2.0.2"} {
		bubble(t, "data path "+path, func(t *testing.T) {
			f := newFakeManagers(t)
			f.nodes[1].Voter, f.nodes[1].Down, f.state["m2"] = false, true, StateInactive
			r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2", Addr: "10.1.0.2:2377"})
			e := &r.journal.Plan.Evidence
			e.Serving.Nodes, e.Others = f.nodes, []Position{{NodeID: "id-m2", DataPath: path}}
			if err := r.joiner.joinAsNew(t.Context(), "m2"); err != nil {
				t.Error(err)
			}
			if f.join.Advertise != "10.1.0.2:2377" || f.join.DataPath != want {
				t.Errorf("asked for %+v", f.join)
			}
		})
	}
}

// The host reboots after it has joined. Its manager is unlocked, and the test writes are
// removed.
func TestJoinAsNewUnlocks(t *testing.T) {
	bubble(t, "while it catches up", func(t *testing.T) {
		f := newFakeManagers(t)
		f.nodes[1].Voter, f.nodes[1].Down, f.state["m2"], f.boots = false, true, StateInactive, "m2"
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		begin := time.Now()
		if err := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2", Addr: "m2:2377"}).joiner.joinAsNew(ctx, "m2"); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "join m2, unlock m2")
		if took := time.Since(begin); f.testWrites > 0 || took > time.Minute {
			t.Errorf("%d test writes are left after %s", f.testWrites, took)
		}
	})
}

// One of three managers is broken and this host's has rebooted. There is no leader until
// this one is unlocked.
func TestServingManagerUnlocksHere(t *testing.T) {
	for name, state := range map[string]string{"locked": StateLocked, "down": ""} {
		bubble(t, "here is "+name, func(t *testing.T) {
			f := newFakeManagers(t)
			f.state["m1"], f.state["m2"] = state, StateLocked
			r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2"})
			require.NoError(t, r.joiner.restartSurvivor(t.Context()))
			_, s, err := r.view.servingManager(t.Context())
			require.NoError(t, err)
			if got := s.tally(); got != (tally{3, 2}) {
				t.Errorf("%s", got)
			}
			f.wantCalls(t, map[string]string{"locked": "unlock m1", "down": "start, unlock m1"}[name])
		})
	}
	bubble(t, "no key", func(t *testing.T) {
		f := newFakeManagers(t)
		f.state["m1"], f.state["m2"] = StateLocked, StateLocked
		r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2"})
		r.o.Gather.Key = unlock.Key{}
		if _, _, err := r.view.servingManager(t.Context()); !errors.Is(err, ErrTimeout) || !errors.Is(err, unlock.ErrWrongKey) {
			t.Errorf("%v", err)
		}
	})
	bubble(t, "here is the broken one", func(t *testing.T) {
		f := newFakeManagers(t)
		f.state["m1"], f.state["m3"] = StateLocked, ""
		r := f.run("m1", Broken{Hostname: "m1", NodeID: "id-m1", Here: true})
		require.NoError(t, r.joiner.restartSurvivor(t.Context()))
		if _, _, err := r.view.servingManager(t.Context()); !errors.Is(err, ErrTimeout) {
			t.Errorf("%v", err)
		}
		f.wantCalls(t, "")
	})
}

// While m3 joins, m2 restarts and stays locked.
func TestRepairNamesTheStoppedManager(t *testing.T) {
	bubble(t, "and blames no firewall", func(t *testing.T) {
		f := newFakeManagers(t)
		f.state["m3"] = StateInactive
		broken := Broken{Hostname: "m3", NodeID: "id-m3"}
		r := f.run("m1", broken)
		r.plan().Evidence.Serving.Nodes, _ = f.list()
		r.o.Gather.Prober = answersAt{"m1:2377", Answer{NodeID: "id-m1"}}
		f.state["m2"] = StateLocked
		err := r.joiner.awaitVoter(t.Context(), broken.manager(), fakeManager{f: f, name: "m3"})
		if !errors.Is(err, ErrTimeout) || errors.Is(err, ErrJoinBlocked) || !strings.Contains(err.Error(), "no manager answers on m2. ") {
			t.Errorf("got %v", err)
		}
	})
}

// sameAddress lists m3 twice at one address. The old node is reported as down at a given time
// or never.
type sameAddress struct {
	Daemon
	down           time.Time
	never          bool
	oldUnreachable bool
}

func (d sameAddress) Status(context.Context) (Status, error) {
	return Status{State: StateActive, Control: true}, nil
}

func (d sameAddress) Nodes(context.Context) ([]Node, error) {
	var nodes []Node
	for _, id := range []string{"m1", "m2", "old-m3", "m3"} {
		nodes = append(nodes, Node{ID: id, Addr: strings.TrimPrefix(id, "old-") + ":2377", Voter: true, Reachable: true, Leader: id == "m1", Ready: true})
	}
	if d.oldUnreachable {
		nodes[2].Reachable = false
	}
	if !d.never && !time.Now().Before(d.down) {
		nodes[2].Ready, nodes[2].Down = false, true
	}
	return nodes, nil
}

// A reinstalled host answers for its old node too, until that one's heartbeat expires.
func TestServingDistinguishesVotersAtOneAddress(t *testing.T) {
	for _, unreachable := range []bool{false, true} {
		bubble(t, fmt.Sprintf("old unreachable %v", unreachable), func(t *testing.T) {
			began := time.Now()
			d := NamedDaemon{Daemon: sameAddress{down: began.Add(15 * time.Second), oldUnreachable: unreachable}}
			if s := readStableServing(t.Context(), d, ""); s != nil {
				t.Errorf("believed %s", s.tally())
			}
			s := awaitStableServing(t.Context(), d, "")
			if s == nil || s.tally() != (tally{4, 3}) || s.Nodes[2].Reachable || !s.Nodes[3].Reachable {
				t.Fatalf("%+v", s)
			}
			if took := time.Since(began); took < 15*time.Second || took > 16*time.Second {
				t.Errorf("took %s", took)
			}
		})
	}
	bubble(t, "never told", func(t *testing.T) {
		if s := awaitStableServing(t.Context(), NamedDaemon{Daemon: sameAddress{never: true}}, ""); s != nil {
			t.Errorf("believed %s", s.tally())
		}
	})
}
