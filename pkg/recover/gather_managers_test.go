package recover

import (
	"context"
	"slices"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// The configured label comes first. A node without it gets its zone from a default label.
func TestZone(t *testing.T) {
	node := func(id string, labels map[string]string) *api.Node {
		return &api.Node{ID: id, Spec: api.NodeSpec{Annotations: api.Annotations{Labels: labels}}}
	}
	state := raftlog.NewState()
	for _, n := range []*api.Node{
		node("both", map[string]string{"rack": "r1", "zone": "z1"}),
		node("usual", map[string]string{"zone": "z2", "az": "a2"}),
		node("none", map[string]string{"colour": "red"}),
	} {
		o, err := raftlog.NewObject(n)
		require.NoError(t, err)
		require.NoError(t, state.Put(o))
	}
	for label, want := range map[string]map[string]string{
		"rack": {"both": "r1", "usual": "z2", "none": "", "unknown": ""},
		"":     {"both": "z1", "usual": "z2", "none": ""},
	} {
		e := &Evidence{state: state, zoneLabel: label}
		for id, zone := range want {
			if got := e.zone(id); got != zone {
				t.Errorf("by %q %s is in %q, want %q", label, id, got, zone)
			}
		}
	}
}

// statusDaemon is a dockerd without a leader.
type statusDaemon struct {
	Daemon
	status Status
}

func (d statusDaemon) Status(context.Context) (Status, error) { return d.status, nil }
func (d statusDaemon) Nodes(context.Context) ([]Node, error)  { return nil, ErrNoLeader }

// A node that is stuck in its demotion answers on its port now and then. The probe is faked, because a real one
// finds the port open only by chance. Docker 29.6.0 reports these states.
func TestPortOfANodeWithoutLog(t *testing.T) {
	noLog := func(context.Context) (*Position, error) { return nil, raftlog.ErrWorkerDir }
	for name, c := range map[string]struct {
		answering, withoutLog []string // by the probe, and by their agents
		host                  *Status  // of a host without a log, which is named for m1
		wantAlive             bool
	}{
		"by its agent":         {answering: []string{"m1"}, withoutLog: []string{"m1"}},
		"by its host":          {answering: []string{"m1"}, host: &Status{State: StateError, Addr: "10.99.0.11"}},
		"by no report":         {answering: []string{"m1"}, wantAlive: true},
		"by another host":      {answering: []string{"m1"}, host: &Status{State: StateError, Addr: "10.99.0.99"}, wantAlive: true},
		"it serves the API":    {answering: []string{"m1"}, host: &Status{State: StateActive, Addr: "10.99.0.11", Control: true}, wantAlive: true},
		"the majority answers": {answering: []string{"m1", "m2"}, withoutLog: []string{"m1", "m2"}, wantAlive: true},
	} {
		bubble(t, name, func(t *testing.T) {
			s, agents, before, o := lostAgentsCase(t)
			agents.refuse["m1"] = errDown
			for _, name := range c.withoutLog {
				agents.refuse[name] = raftlog.ErrWorkerDir
			}
			o.Gather.Managers = nil
			if c.host != nil {
				o.Gather.Managers = []NamedDaemon{{Name: "m1", Host: "ssh://m1", Daemon: statusDaemon{status: *c.host}, Position: noLog}}
			}
			answers := map[string]Answer{}
			for _, m := range before.State.Members {
				if slices.ContainsFunc(c.answering, func(name string) bool { return s.others[name].id == m.NodeID }) {
					answers[m.Addr] = Answer{NodeID: m.NodeID}
				}
			}
			closed := o
			o.Gather.Prober = proberFunc(func(addr string) Answer { return answers[addr] })

			e, err := Gather(t.Context(), o.Gather)
			require.NoError(t, err)
			if isAlive := slices.Contains(e.alive(), "m1"); isAlive != c.wantAlive {
				t.Fatalf("m1 is alive: %v, want %v", isAlive, c.wantAlive)
			}
			if !c.wantAlive && planned(t, o).Token != planned(t, closed).Token {
				t.Error("the token depends on whether the port is open")
			}
		})
	}
}
