package recover

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// fakeManagers simulates m1, m2 and m3 for the steps that need a swarm with a quorum. A majority of
// running managers elects a leader.
type fakeManagers struct {
	key   unlock.Key
	state map[string]string
	nodes []Node
	calls []string

	portHeld   string // the manager whose dockerd cannot listen
	joinsAs    string // the state after a join, active if empty
	join       Join   // the last request
	boots      string // the manager whose host reboots during Witness
	testWrites int    // configs that were written and not removed
}

func newFakeManagers(t *testing.T) *fakeManagers {
	f := &fakeManagers{key: fixture.Copy(t, fixture.Autolock).Key, state: map[string]string{}}
	for _, name := range []string{"m1", "m2", "m3"} {
		f.state[name] = StateActive
		f.nodes = append(f.nodes, Node{ID: "id-" + name, Hostname: name, Addr: name + ":2377", Manager: true, Voter: true, Ready: true})
	}
	return f
}

// list returns the nodes as the leader lists them. The first running manager leads.
func (f *fakeManagers) list() ([]Node, error) {
	nodes, led := slices.Clone(f.nodes), false
	for i, n := range nodes {
		state := f.state[n.Hostname]
		nodes[i].Reachable = n.Voter && !n.Down && (state == StateActive || state == StatePending)
		nodes[i].Leader = nodes[i].Reachable && state == StateActive && !led
		led = led || nodes[i].Leader
	}
	if s := (&Serving{Nodes: nodes}); !s.tally().hasQuorum() {
		return nil, errors.New("the swarm does not have a leader")
	}
	return nodes, nil
}

func (f *fakeManagers) run(here string, broken ...Broken) *run {
	p := Plan{Situation: ManagerBroken, Broken: broken, Evidence: Evidence{Hostname: here, Serving: &Serving{ClusterID: "ours"}}}
	r := newRun(RunOptions{Wait: time.Minute, Control: f, Progress: func(string) {}}, &Journal{Plan: p})
	r.o.Gather = GatherOptions{Key: f.key, Survivor: fakeManager{f: f, name: here}}
	for name := range f.state {
		if name != here {
			r.o.Gather.Managers = append(r.o.Gather.Managers, NamedDaemon{Name: name, Daemon: fakeManager{f: f, name: name}})
		}
	}
	return r
}

func (f *fakeManagers) Stop(context.Context) error { return errors.New("nothing is stopped") }

func (f *fakeManagers) Start(context.Context) error {
	f.calls = append(f.calls, "start")
	f.state["m1"] = StateLocked
	return nil
}

type fakeManager struct {
	Survivor
	f    *fakeManagers
	name string
}

func (m fakeManager) Status(context.Context) (Status, error) {
	state := m.f.state[m.name]
	if state == "" {
		return Status{}, errDown
	}
	st := Status{Hostname: m.name, State: state, PortHeld: state == StateError && m.f.portHeld == m.name}
	if state == StateActive {
		i := slices.IndexFunc(m.f.nodes, func(n Node) bool { return n.Hostname == m.name && !n.Down })
		st.NodeID, st.ClusterID, st.Control = m.f.nodes[i].ID, "ours", true
	}
	return st, nil
}

func (m fakeManager) Nodes(context.Context) ([]Node, error) {
	if m.f.state[m.name] != StateActive {
		return nil, errors.New("it is no manager")
	}
	return m.f.list()
}

func (m fakeManager) Unlock(_ context.Context, key unlock.Key) error {
	if key.Fingerprint() != m.f.key.Fingerprint() {
		return unlock.ErrWrongKey
	}
	m.f.calls = append(m.f.calls, "unlock "+m.name)
	m.f.state[m.name] = StateActive
	return nil
}

func (m fakeManager) UnlockKey(context.Context) (unlock.Key, error) { return m.f.key, nil }

func (m fakeManager) DressNode(_ context.Context, id string, _ map[string]string, availability string) error {
	m.f.calls = append(m.f.calls, "dress "+id+" "+availability)
	return nil
}

func (m fakeManager) RemoveNode(_ context.Context, id string) error {
	m.f.calls = append(m.f.calls, "remove "+id)
	m.f.nodes = slices.DeleteFunc(m.f.nodes, func(n Node) bool { return n.ID == id })
	return nil
}

func (m fakeManager) Demote(_ context.Context, id string) error {
	m.f.calls = append(m.f.calls, "demote "+id)
	i := slices.IndexFunc(m.f.nodes, func(n Node) bool { return n.ID == id })
	m.f.nodes[i].Manager, m.f.nodes[i].Voter = false, false
	return nil
}

func (f *fakeManagers) wantCalls(t *testing.T, want string) {
	t.Helper()
	if got := strings.Join(f.calls, ", "); got != want {
		t.Errorf("called %s, want %s", got, want)
	}
}

func (m fakeManager) Leave(context.Context) error {
	m.f.calls = append(m.f.calls, "leave "+m.name)
	m.f.state[m.name] = StateInactive
	return nil
}

func (m fakeManager) Join(_ context.Context, j Join) error {
	m.f.join = j
	if m.f.state[m.name] != StateInactive {
		return ErrInSwarm
	}
	if m.f.portHeld == m.name {
		return ErrPortHeld
	}
	m.f.calls = append(m.f.calls, "join "+m.name)
	m.f.rejoined(m.name, cmp.Or(m.f.joinsAs, StateActive))
	return nil
}

func (m fakeManager) ManagerToken(context.Context) (string, error) { return "token", nil }

func (m fakeManager) WriteProof(context.Context) (string, error) {
	m.f.testWrites++
	return "proof", nil
}

func (m fakeManager) RemoveProofs(context.Context) error {
	m.f.testWrites = 0
	return nil
}

// Witness tries until ctx is done, like the real implementation. A locked manager sees no write.
func (m fakeManager) Witness(ctx context.Context, write func(context.Context) (string, error)) error {
	if m.f.boots == m.name {
		m.f.boots, m.f.state[m.name] = "", StateLocked
	}
	for {
		if _, err := write(ctx); err != nil {
			return err
		}
		if m.f.state[m.name] == StateActive {
			return nil
		}
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-time.After(3 * time.Second):
		}
	}
}

// rejoined gives a manager a new node and leaves the old one behind.
func (f *fakeManagers) rejoined(name, state string) {
	i := slices.IndexFunc(f.nodes, func(n Node) bool { return n.Hostname == name })
	again := f.nodes[i]
	again.ID, again.Voter, again.Down = "new-"+name, true, false
	f.nodes[i].Voter, f.nodes[i].Down, f.nodes[i].Availability = false, true, "drain"
	f.nodes, f.state[name] = append(f.nodes, again), state
}
