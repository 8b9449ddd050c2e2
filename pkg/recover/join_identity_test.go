package recover

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// certSwarm is a fakeSwarm whose dockerd processes accept certificates. It is a fake because the tests
// need faults and races at exact points.
type certSwarm struct {
	*fakeSwarm
	daemons map[string]*certDaemon
	old     map[string]string // node IDs by host name
}

type certDaemon struct {
	*fakeDaemon
	certified string // the node ID in its certificate
}

func newCertSwarm(t *testing.T, plan PlanOptions) (*certSwarm, RunOptions) {
	s := &certSwarm{newFakeSwarm(t, fixture.Autolock), map[string]*certDaemon{}, map[string]string{}}
	for _, n := range s.verified().State.OfKind(raftlog.KindNode) {
		s.old[n.Name] = n.ID
	}
	o := s.options(t.TempDir(), plan)
	o.Gather.Survivor, o.Gather.Prober, o.Wait = s, s, 5*time.Minute
	for i, m := range o.Gather.Managers {
		s.daemons[m.Name] = &certDaemon{fakeDaemon: s.others[m.Name]}
		o.Gather.Managers[i].Daemon = s.daemons[m.Name]
	}
	return s, o
}

func (s *certSwarm) WriteCertificates(context.Context, map[string][]byte) error {
	return errors.New("the survivor keeps its certificate")
}

func (s *certSwarm) ManagerToken(context.Context) (string, error) {
	cluster, err := s.verified().State.Cluster()
	require.NoError(s.t, err)
	return cluster.RootCA.JoinTokens.Manager, s.leads()
}

func (s *certSwarm) Demote(_ context.Context, id string) error {
	return s.effect("demote "+s.hostname(id), func() error {
		s.set(Node{ID: id, Hostname: s.hostname(id)})
		return nil
	})
}

func (s *certSwarm) Promote(_ context.Context, id string) error {
	return s.effect("promote "+s.hostname(id), func() error {
		s.set(Node{ID: id, Hostname: s.hostname(id), Manager: true})
		return nil
	})
}

func (s *certSwarm) RemoveNode(ctx context.Context, id string) error {
	s.joined = slices.DeleteFunc(s.joined, func(n Node) bool { return n.ID == id })
	return s.fakeSwarm.RemoveNode(ctx, id)
}

// Probe answers for the managers that have joined, with renewed certificates.
func (s *certSwarm) Probe(_ context.Context, addrs []string) []Answer {
	all := make([]Answer, len(addrs))
	for _, d := range s.daemons {
		if i := slices.Index(addrs, d.join.Advertise); i >= 0 && d.state == StateActive {
			all[i].NodeID = d.id
		}
	}
	return all
}

func (s *fakeSwarm) set(n Node) {
	s.joined = append(slices.DeleteFunc(s.joined, func(o Node) bool { return o.ID == n.ID }), n)
}

func (d *certDaemon) WriteCertificates(_ context.Context, files map[string][]byte) error {
	if files == nil {
		d.certified = ""
		return nil
	}
	return d.swarm.effect("certify "+d.name, func() error {
		pair, err := tls.X509KeyPair(files[nodecert.CertFile], files[nodecert.KeyFile])
		require.NoError(d.swarm.t, err)
		if !nodedir.IsBootstrap(pair.Leaf.NotBefore, pair.Leaf.NotAfter, time.Now()) {
			d.swarm.t.Errorf("the certificate is valid from %s to %s", pair.Leaf.NotBefore, pair.Leaf.NotAfter)
		}
		d.certified = pair.Leaf.Subject.CommonName
		return nil
	})
}

func (d *certDaemon) Join(ctx context.Context, j Join) error {
	if d.certified == "" || d.state != StateInactive {
		return d.fakeDaemon.Join(ctx, j)
	}
	return d.swarm.effect("join "+d.name, func() error {
		d.state, d.id, d.join = StatePending, d.certified, j
		d.swarm.after(3*time.Second, func() {
			d.state = StateActive
			d.swarm.set(Node{ID: d.id, Hostname: d.name, Addr: j.Advertise, Manager: true, Voter: true, Reachable: true})
		})
		return nil
	})
}

func (d *certDaemon) Leave(ctx context.Context) error {
	if n, _ := nodeByID(d.swarm.joined, d.id); !n.Voter {
		d.swarm.joined = slices.DeleteFunc(d.swarm.joined, func(n Node) bool { return n.ID == d.id })
	}
	return d.fakeDaemon.Leave(ctx)
}

func (s *certSwarm) wantIDs(t *testing.T, m1, m2 string) {
	t.Helper()
	nodes, err := s.Nodes(t.Context())
	if s.others["m1"].id != m1 || s.others["m2"].id != m2 || err != nil || len(nodes) != 3 || tallyOf(nodes).reachable != 3 {
		t.Errorf("nodes %+v, %v; want m1 as %s and m2 as %s; calls %v", nodes, err, m1, m2, s.calls)
	}
}

func TestKeptIDSurvivesInterruptions(t *testing.T) {
	for _, call := range []string{"certify m1", "join m1", "certify m2", "join m2"} {
		bubble(t, "after "+call, func(t *testing.T) {
			s, o := newCertSwarm(t, PlanOptions{})
			token := planned(t, o).Token
			ctx, kill := context.WithCancel(t.Context())
			defer kill()
			s.hook = func(now string, after bool) error {
				if now == call && after {
					kill()
				}
				return ctx.Err()
			}
			if _, err := Run(ctx, token, o); err == nil {
				t.Fatal("the run was not interrupted")
			}
			s.hook = nil
			_, err := Run(t.Context(), token, o)
			require.NoError(t, err)
			s.wantIDs(t, s.old["m1"], s.old["m2"])
			wantOnce(t, s.fakeSwarm) // a dockerd that is joining must not leave
		})
	}
}

func TestKeptIDFallsBack(t *testing.T) {
	for reason, fault := range map[string]func(*certSwarm){
		"denied": func(s *certSwarm) {
			s.hook = func(call string, _ bool) error {
				if call == "certify m1" {
					return errors.New("denied")
				}
				return nil
			}
		},
		"another host is running": func(s *certSwarm) { s.set(Node{ID: s.old["m1"], Manager: true, Ready: true}) },
		"was removed":             func(s *certSwarm) { s.gone = append(s.gone, s.old["m1"]) },
	} {
		bubble(t, reason, func(t *testing.T) {
			s, o := newCertSwarm(t, PlanOptions{})
			progress := ""
			o.Progress = func(text string) {
				progress += text + "\n"
				if strings.Contains(text, "] join m1") {
					fault(s)
				}
			}
			j, err := Run(t.Context(), planned(t, o).Token, o)
			require.NoError(t, err)
			s.wantIDs(t, "new-m1", s.old["m2"])
			if !strings.Contains(progress, reason) || !slices.Equal(j.LostIDs, []string{s.old["m1"]}) {
				t.Errorf("lost IDs %v after\n%s", j.LostIDs, progress)
			}
		})
	}
}

func TestKeptIDDoesNotInheritAVote(t *testing.T) {
	bubble(t, "left by a failed join", func(t *testing.T) {
		s, o := newCertSwarm(t, PlanOptions{})
		o.Progress = func(text string) {
			if strings.Contains(text, "] join m2") {
				s.set(Node{ID: s.old["m2"], Manager: true, Voter: true})
			}
		}
		_, err := Run(t.Context(), planned(t, o).Token, o)
		require.NoError(t, err)
		if calls := strings.Join(s.calls, ", "); !strings.Contains(calls, "demote m2, promote m2, certify m2, join m2") {
			t.Errorf("calls: %s", calls)
		}
	})
}

func TestNewID(t *testing.T) {
	bubble(t, "is in the token", func(t *testing.T) {
		s, o := newCertSwarm(t, PlanOptions{})
		if plain := planned(t, s.options(o.StateDir, PlanOptions{})); planned(t, o).Token != plain.Token {
			t.Error("keeping the IDs changes the token, which interrupted runs of a release depend on")
		}
		renamed := o
		renamed.Plan.NewID = []string{"m1"}
		if _, err := Run(t.Context(), planned(t, renamed).Token, o); !errors.Is(err, ErrEvidenceChanged) {
			t.Errorf("a run without the option: %v", err)
		}
	})
	bubble(t, "ignores a leftover certificate", func(t *testing.T) {
		s, o := newCertSwarm(t, PlanOptions{NewID: []string{"m1"}})
		s.daemons["m1"].certified = s.old["m1"]
		_, err := Run(t.Context(), planned(t, o).Token, o)
		require.NoError(t, err)
		s.wantIDs(t, "new-m1", s.old["m2"])
		wantOnce(t, s.fakeSwarm)
	})
	bubble(t, "removes a manager that rejoined by itself", func(t *testing.T) {
		s, o := newCertSwarm(t, PlanOptions{NewID: []string{"m1"}})
		o.Progress = func(text string) {
			if strings.Contains(text, "] remove the unreachable managers") {
				s.others["m1"].state, s.others["m1"].id = StateActive, s.old["m1"]
				s.set(Node{ID: s.old["m1"], Hostname: "m1", Manager: true, Voter: true, Reachable: true})
			}
		}
		_, err := Run(t.Context(), planned(t, o).Token, o)
		require.NoError(t, err)
		s.wantIDs(t, "new-m1", s.old["m2"])
	})
	bubble(t, "refuses an unknown name", func(t *testing.T) {
		_, o := newCertSwarm(t, PlanOptions{NewID: []string{"m3"}})
		e, err := Gather(t.Context(), o.Gather)
		require.NoError(t, err)
		if _, err := NewPlan(e, o.Plan); err == nil {
			t.Error("the survivor got a new ID")
		}
	})
}

func TestKeptIDNeedsTheOldHostOrAddress(t *testing.T) {
	bubble(t, "both move", func(t *testing.T) {
		s, o := newCertSwarm(t, PlanOptions{Addresses: map[string]string{"m1": "10.98.0.1", "m2": "10.98.0.2"}, Fenced: []string{"m2"}})
		s.others["m2"].state, s.others["m2"].id = StatePending, s.old["m2"]
		if p := planned(t, o); p.keeps(s.old["m1"]) || !p.keeps(s.old["m2"]) {
			t.Errorf("%+v", p.Identities)
		}
	})
}

// A rollback asks this of the log if dockerd does not answer.
func TestVoterWithKeptIDCountsAsJoined(t *testing.T) {
	bubble(t, "by its raft ID", func(t *testing.T) {
		s, o := newCertSwarm(t, PlanOptions{})
		p, dir := planned(t, o), s.verified()
		if p.hasUnexpectedVoters(dir) {
			t.Error("the old voters count as joined")
		}
		dir.State.Members[slices.IndexFunc(dir.State.Members, func(m raftlog.Member) bool { return m.NodeID == s.old["m1"] })].RaftID++
		if !p.hasUnexpectedVoters(dir) {
			t.Error("m1 does not count as joined")
		}
	})
}

func TestPlanListsConstraints(t *testing.T) {
	pinned := []string{"node.id == OLD"}
	model := workload.New(workload.Swarm{Services: []workload.Service{
		{ID: "1", Name: "app", Constraints: []string{"node.id!=old"}},
		{ID: "2", Name: "db", Replicas: 1, Constraints: pinned, Mounts: []workload.Mount{{Type: "volume", Source: "db"}}},
		{ID: "3", Name: "job", Constraints: pinned, Job: true},
		{ID: "4", Name: "other", Constraints: []string{"node.hostname==old", "node.id==older"}},
	}})
	for situation, want := range map[Situation]string{QuorumLost: "app db; job", StaleNodes: "app; db job"} {
		p := Plan{Situation: situation, Identities: []Identity{{NodeID: "old"}}, Services: &ServicePlan{}, Evidence: Evidence{services: model}}
		p.planConstraints()
		if got := strings.Join(p.Identities[0].Rewritten, " ") + "; " + strings.Join(p.Identities[0].Manual, " "); got != want {
			t.Errorf("%s: %q, want %q", situation, got, want)
		}
	}
}
