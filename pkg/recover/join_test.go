package recover

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// rejoinCase returns a run with a recovered survivor, to which m1 joins again.
func rejoinCase(t *testing.T) (r *run, s *fakeSwarm, m1 *fakeDaemon) {
	t.Helper()
	r, s = revivalCase(t, PlanOptions{Method: Rebuild})
	if err := r.dir.revive(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.calls = nil
	return r, s, s.others["m1"]
}

// oldID returns the node ID of a lost manager.
func (s *fakeSwarm) oldID(hostname string) string {
	for _, n := range s.verified().State.OfKind(raftlog.KindNode) {
		if n.Name == hostname {
			return n.ID
		}
	}
	s.t.Fatalf("no %s", hostname)
	return ""
}

// asVoter makes dockerd a member of the recovered swarm under that ID.
func (d *fakeDaemon) asVoter(id string) {
	d.id, d.state = id, StateActive
	d.swarm.joined = append(d.swarm.joined, Node{ID: id, Hostname: d.name, Manager: true, Voter: true, Reachable: true})
}

func TestRejoin(t *testing.T) {
	fresh := "join m1,dress new-m1 map[] active,remove m1"
	for _, c := range []struct {
		name  string
		state func(s *fakeSwarm, m1 *fakeDaemon)
		want  string // the calls
	}{
		{"a new host", func(*fakeSwarm, *fakeDaemon) {}, fresh},
		{"not up yet", func(s *fakeSwarm, m1 *fakeDaemon) {
			m1.down = true
			s.after(30*time.Second, func() { m1.down = false })
		}, fresh},
		{"locked in the lost swarm", func(_ *fakeSwarm, m1 *fakeDaemon) { m1.state = StateLocked }, "leave m1," + fresh},
		{"active in the lost swarm", func(s *fakeSwarm, m1 *fakeDaemon) { m1.state, m1.id = StatePending, s.oldID("m1") }, "leave m1," + fresh},
		{"starting", func(s *fakeSwarm, m1 *fakeDaemon) {
			m1.state = StatePending
			s.after(5*time.Second, func() { m1.id = s.oldID("m1") })
		}, "leave m1," + fresh},
		{"joining", func(s *fakeSwarm, m1 *fakeDaemon) {
			m1.state = StatePending
			s.after(5*time.Second, func() { m1.asVoter("new-m1") })
		}, "dress new-m1 map[] active,remove m1"},
		{"a voter already", func(_ *fakeSwarm, m1 *fakeDaemon) { m1.asVoter("new-m1") }, "dress new-m1 map[] active,remove m1"},
		{"a voter, unreachable yet", func(s *fakeSwarm, m1 *fakeDaemon) {
			m1.asVoter("new-m1")
			s.joined[0].Reachable = false
			s.after(20*time.Second, func() { s.joined[0].Reachable = true })
		}, "dress new-m1 map[] active,remove m1"},
		{"a voter, locked", func(_ *fakeSwarm, m1 *fakeDaemon) { m1.asVoter("new-m1"); m1.state = StateLocked },
			"unlock m1,dress new-m1 map[] active,remove m1"},
		{"a voter, locked before it told its name", func(s *fakeSwarm, m1 *fakeDaemon) {
			m1.asVoter("new-m1")
			m1.state = StateLocked
			s.joined[0].Hostname, s.joined[0].Addr = "", "10.99.0.11:2377"
		}, "unlock m1,dress new-m1 map[] active,remove m1"},
		{"back by itself", func(s *fakeSwarm, m1 *fakeDaemon) { m1.asVoter(s.oldID("m1")) }, ""},
		{"the survivor without a leader", func(s *fakeSwarm, _ *fakeDaemon) {
			s.state = StatePending
			s.after(10*time.Second, func() { s.state = StateActive })
		}, fresh},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, s, m1 := rejoinCase(t)
			c.state(s, m1)
			if c.name == "the survivor without a leader" {
				m1.state = StateError // so that the survivor is asked
				c.want = "leave m1," + c.want
			}
			if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
				t.Error(err)
			}
			if got := strings.Join(s.calls, ","); got != c.want {
				t.Errorf("calls %s, want %s", got, c.want)
			}
		})
	}
}

// An old node of the same host, from an earlier installation, has no vote.
func TestRejoinBesideAStaleNode(t *testing.T) {
	bubble(t, "ghost", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		s.joined = append(s.joined, Node{ID: "ghost", Hostname: "m1", Manager: true})
		m1.state = StateLocked
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if s.count("leave m1") != 1 || s.count("join m1") != 1 {
			t.Errorf("calls %v", s.calls)
		}
	})
}

// The survivor reboots while a manager joins. The manager waits for it.
func TestRejoinUnlocksTheSurvivor(t *testing.T) {
	bubble(t, "joining", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		s.hook = func(call string, after bool) error {
			switch {
			case call == "join m1" && after:
				s.state, m1.state = StateLocked, StatePending
			case call == "unlock" && after:
				m1.state = StateActive
			}
			return nil
		}
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil || s.count("unlock") != 1 {
			t.Errorf("%v, calls %v", err, s.calls)
		}
	})
}

// The join of a killed run succeeds after the next run has checked dockerd and before that run joins
// it.
func TestRejoinAfterAnotherJoin(t *testing.T) {
	bubble(t, "joined", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		s.hook = func(call string, after bool) error {
			if call == "join m1" && !after {
				m1.asVoter("new-m1")
			}
			return nil
		}
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if got := strings.Join(s.calls, ","); got != "join m1,dress new-m1 map[] active,remove m1" {
			t.Errorf("calls %s", got)
		}
	})
}

// dockerd crashes during the join, and its host restarts it.
func TestRejoinAfterDockerdCrashes(t *testing.T) {
	for _, kept := range []bool{false, true} { // the new swarm was, or was not, on disk
		bubble(t, fmt.Sprintf("kept %v", kept), func(t *testing.T) {
			r, s, m1 := rejoinCase(t)
			s.hook = func(call string, after bool) error {
				if call != "join m1" || after || s.count("join") > 0 {
					return nil
				}
				s.calls = append(s.calls, call)
				m1.down = true
				s.after(30*time.Second, func() {
					m1.down = false
					if kept {
						m1.asVoter("new-m1")
						m1.state = StateLocked
					}
				})
				return errFault
			}
			if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
				t.Error(err)
			}
			want := "join m1,join m1,dress new-m1 map[] active,remove m1"
			if kept {
				want = "join m1,unlock m1,dress new-m1 map[] active,remove m1"
			}
			if got := strings.Join(s.calls, ","); got != want {
				t.Errorf("calls %s, want %s", got, want)
			}
		})
	}
}

// There was no leader while m1 joined, so its dockerd abandoned the join.
func TestRejoinAfterAnAbandonedJoin(t *testing.T) {
	bubble(t, "in error", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		s.hook = func(call string, after bool) error {
			if call == "join m1" && after && s.count("join") == 1 {
				s.joined, m1.state, m1.id = nil, StateError, ""
			}
			return nil
		}
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if got := strings.Join(s.calls, ","); got != "join m1,leave m1,join m1,dress new-m1 map[] active,remove m1" {
			t.Errorf("calls %s", got)
		}
	})
}

// The leader died right after it had given m1 a vote. m1 has left since and joined again.
func TestRejoinRemovesItsFirstVote(t *testing.T) {
	bubble(t, "two votes", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		s.hook = func(call string, after bool) error {
			switch {
			case call == "join m1" && after:
				s.joined[0].Addr = otherAddr
				s.joined = append(s.joined, Node{ID: "first", Addr: otherAddr, Manager: true, Voter: true, Reachable: true})
			case strings.HasPrefix(call, "demote") && after:
				s.joined[1].Voter = false
			}
			return nil
		}
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if got := strings.Join(s.calls, ","); got != "join m1,dress new-m1 map[] active,remove m1,demote ,remove " { // it has no name
			t.Errorf("calls %s", got)
		}
	})
}

func TestRejoinRefuses(t *testing.T) {
	for _, c := range []struct {
		name  string
		state func(r *run, s *fakeSwarm, m1 *fakeDaemon)
		want  error
	}{
		{"never up", func(_ *run, _ *fakeSwarm, m1 *fakeDaemon) { m1.down = true }, ErrTimeout},
		{"never Reachable", func(_ *run, s *fakeSwarm, m1 *fakeDaemon) { m1.asVoter("new-m1"); s.joined[0].Reachable = false }, ErrTimeout},
		{"join fails", func(_ *run, s *fakeSwarm, _ *fakeDaemon) { s.hook = func(string, bool) error { return errFault } }, errFault},
		{"another swarm", func(_ *run, _ *fakeSwarm, m1 *fakeDaemon) { m1.state, m1.id, m1.cluster = StateActive, "x", "other" }, ErrOtherSwarm},
		{"a worker of another swarm, which tells none", func(_ *run, _ *fakeSwarm, m1 *fakeDaemon) { m1.state, m1.id = StatePending, "x" }, ErrOtherSwarm},
		{"another leader", func(_ *run, s *fakeSwarm, m1 *fakeDaemon) {
			m1.state, m1.id, m1.leader = StateActive, s.oldID("m1"), s.oldID("m2")
		}, ErrQuorumAlive},
		{"its port is held", func(_ *run, s *fakeSwarm, m1 *fakeDaemon) {
			s.hook = func(call string, after bool) error {
				if call == "join m1" && after {
					m1.state, m1.portHeld = StateError, true
				}
				return nil
			}
		}, ErrPortHeld},
		{"not named", func(r *run, _ *fakeSwarm, _ *fakeDaemon) { r.o.Gather.Managers = nil }, nil},
	} {
		bubble(t, c.name, func(t *testing.T) {
			r, s, m1 := rejoinCase(t)
			c.state(r, s, m1)
			err := r.joiner.rejoin(t.Context(), "m1")
			if err == nil || c.want != nil && !errors.Is(err, c.want) || !strings.Contains(err.Error(), "m1") && !errors.Is(err, errFault) {
				t.Errorf("got %v", err)
			}
			if s.count("leave") > 0 {
				t.Errorf("calls %v", s.calls)
			}
		})
	}
}

// The operator gets the instruction only once.
func TestRejoinInstructsOnce(t *testing.T) {
	bubble(t, "waiting", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		messages := []string{}
		r.o.Progress = func(text string) { messages = append(messages, text) }
		m1.down = true
		s.after(20*time.Second, func() { m1.down = false })
		if err := r.joiner.rejoin(t.Context(), "m1"); err != nil {
			t.Error(err)
		}
		if len(messages) != 1 || !strings.Contains(messages[0], "dockerd on m1") {
			t.Errorf("reported %q", messages)
		}
	})
}

func TestRemoveUnreachablePeers(t *testing.T) {
	bubble(t, "ghosts", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		m1.asVoter(s.oldID("m1")) // it came back by itself
		for range 2 {
			if err := r.joiner.removeUnreachablePeers(t.Context()); err != nil {
				t.Error(err)
			}
		}
		if got := strings.Join(s.calls, ","); got != "remove m2" {
			t.Errorf("calls %s", got)
		}
	})
	bubble(t, "alive", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		for i := range r.plan().Evidence.Peers {
			r.plan().Evidence.Peers[i].Alive = true
		}
		if err := r.joiner.removeUnreachablePeers(t.Context()); err != nil || len(s.calls) > 0 {
			t.Errorf("calls %v, %v", s.calls, err)
		}
	})
}

func TestCompare(t *testing.T) {
	bubble(t, "all there", func(t *testing.T) {
		r, _, _ := rejoinCase(t)
		messages := ""
		r.o.Progress = func(text string) { messages = text }
		if err := r.dir.compare(t.Context()); err != nil || !strings.HasPrefix(messages, "all ") {
			t.Errorf("%q, %v", messages, err)
		}
	})
	bubble(t, "lost", func(t *testing.T) {
		r, s, _ := rejoinCase(t)
		r.o.Gather.Survivor = missingObjectSwarm{s}
		err := r.dir.compare(t.Context())
		if !errors.Is(err, ErrObjectsMissing) || strings.Count(err.Error(), "secret ") != 2 || strings.Contains(err.Error(), "service ") {
			t.Errorf("got %v", err)
		}
	})
	bubble(t, "without the tail that was given up", func(t *testing.T) {
		r, s := revivalCase(t, PlanOptions{Method: Rebuild, DiscardTail: true})
		if err := errors.Join(r.dir.revive(t.Context()), r.dir.compare(t.Context())); err != nil {
			t.Error(err)
		}
		if s.verified().Contents.Objects["secret"] != 1 {
			t.Error("the tail is there")
		}
	})
}

// missingObjectSwarm simulates a survivor that lost its secrets.
type missingObjectSwarm struct{ *fakeSwarm }

func (f missingObjectSwarm) Objects(ctx context.Context) (map[string]Versions, error) {
	all, err := f.fakeSwarm.Objects(ctx)
	delete(all, "secrets")
	return all, err
}

func TestVerify(t *testing.T) {
	bubble(t, "too few", func(t *testing.T) {
		r, _, _ := rejoinCase(t)
		if err := r.verifier.verify(t.Context()); !errors.Is(err, ErrTimeout) {
			t.Errorf("got %v", err)
		}
	})
	bubble(t, "all", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		m1.asVoter("new-m1")
		s.after(10*time.Second, func() { s.others["m2"].asVoter("new-m2") })
		if err := r.verifier.verify(t.Context()); err != nil {
			t.Error(err)
		}
	})
	bubble(t, "autolock is off", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		m1.asVoter("new-m1")
		s.others["m2"].asVoter("new-m2")
		open, err := s.verified().NodeKey.Strip()
		if err != nil {
			t.Fatal(err)
		}
		s.write(nodecert.KeyFile, open)
		if err := r.verifier.verify(t.Context()); !errors.Is(err, ErrObjectsMissing) {
			t.Errorf("got %v", err)
		}
	})
}

// The recovery of a sole manager joins no other node, whatever the options are.
func TestVerifyOfAnOnlyManager(t *testing.T) {
	bubble(t, "plain", func(t *testing.T) {
		s := newFakeSwarm(t, fixture.Plain)
		r := newRun(s.options(t.TempDir(), PlanOptions{}), &Journal{Aside: s.swarm.Dir})
		r.o.Progress = func(string) {}
		if err := r.verifier.verify(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// A manager keeps its data path and its listen address if its host or agent reported
// them. A drained manager gets no tasks.
func TestRejoinKeepsTheDataPath(t *testing.T) {
	for _, by := range []string{"host", "agent"} {
		bubble(t, by, func(t *testing.T) {
			r, s, m1 := rejoinCase(t)
			e := &r.journal.Plan.Evidence
			at := e.Managers[0].Addr
			report := Position{NodeID: s.oldID("m1"), DataPath: "10.1.0.1", Addr: at, Listen: at}
			was, err := r.initialSwarm()
			if err != nil {
				t.Fatal(err)
			}
			was.nodes[report.NodeID].Spec.Availability = api.NodeAvailabilityDrain
			if by == "host" {
				e.Others = append(e.Others, report)
			}
			for _, p := range e.Elsewhere() {
				if by == "agent" && p.NodeID == report.NodeID {
					p.Agent = &report
				}
			}
			if err := r.joiner.rejoin(t.Context(), "m1"); err != nil || m1.join.DataPath != "10.1.0.1" || m1.join.Listen != at || m1.join.Availability != "drain" {
				t.Errorf("joined with %+v, %v", m1.join, err)
			}
		})
	}
}

// Settings that were not reported are lost.
func TestPlanWarnsOfDataPaths(t *testing.T) {
	p := &Plan{Evidence: Evidence{DataPath: "10.1.0.3", Managers: []Manager{{Name: "m1", NodeID: "id-1"}, {Name: "m2", NodeID: "id-2"}}}}
	p.Evidence.Others = []Position{{NodeID: "id-2", DataPath: "10.1.0.2"}}
	p.warnManagers(zoneCounts{}, PlanOptions{})
	if got := strings.Join(p.Warnings, "\n"); !strings.Contains(got, "m1 will use its advertised address for overlay networks") || strings.Contains(got, "m2 will use") {
		t.Errorf("warned %s", got)
	}
}

func TestPlanWarnsOfListenAddresses(t *testing.T) {
	const at = "10.0.0.2:2377"
	p := &Plan{Evidence: Evidence{listen: "10.0.0.3:2377", Managers: []Manager{{Name: "m1", NodeID: "id-1"}, {Name: "m2", NodeID: "id-2", Addr: at}}}}
	p.Evidence.Others = []Position{{NodeID: "id-2", Listen: at}}
	p.warnManagers(zoneCounts{}, PlanOptions{})
	if got := strings.Join(p.Warnings, "\n"); !strings.Contains(got, "m1 will listen on all") || strings.Contains(got, "m2 will listen") {
		t.Errorf("warned %s", got)
	}
}
