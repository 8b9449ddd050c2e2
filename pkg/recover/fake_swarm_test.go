package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// fakeSwarm simulates dockerd on the survivor and on the other hosts, as far as a recovery sees them.
// It reads its objects from the directory that the recovery put in place, so mistakes in that
// directory show. calls lists its effects.
type fakeSwarm struct {
	t     testing.TB
	swarm *fixture.Swarm
	calls []string

	peersBack bool // the lost managers answer on their ports
	// hook is called before and after each effect. If it returns an error, the call fails
	// with it.
	hook func(call string, after bool) error

	down   bool
	state  string // the survivor's state while it is up
	others map[string]*fakeDaemon
	joined []Node
	gone   []string // node objects that were removed

	slowUnlock, slowForce time.Duration // how long dockerd takes to load its log

	services   []Service
	updating   bool   // from the request for an update until its end
	updateEnd  string // the final state of updates, completed if empty
	testWrites int    // configs that were written and not removed
	later      []event

	proving       sync.Mutex
	verifiedFiles string // the directory contents that lastVerified belongs to
	lastVerified  *snapshot.VerifiedDir
}

// event happens by itself, in the first call after its time.
type event struct {
	at time.Time
	do func()
}

func (s *fakeSwarm) after(d time.Duration, do func()) {
	s.later = append(s.later, event{time.Now().Add(d), do})
}

func (s *fakeSwarm) settle() {
	due := func(e event) bool { return !e.at.After(time.Now()) }
	if !slices.ContainsFunc(s.later, due) { // there may be concurrent calls
		return
	}
	for _, e := range s.later {
		if due(e) {
			e.do()
		}
	}
	s.later = slices.DeleteFunc(s.later, due)
}

func newFakeSwarm(t testing.TB, recording string) *fakeSwarm {
	s := &fakeSwarm{t: t, swarm: fixture.Copy(t, recording), others: map[string]*fakeDaemon{}}
	s.state = s.bootState()
	for _, name := range []string{"m1", "m2"} {
		s.others[name] = &fakeDaemon{swarm: s, name: name, state: StateInactive}
	}
	return s
}

// effect records a call and makes it, unless the hook returns an error.
func (s *fakeSwarm) effect(call string, do func() error) error {
	if s.hook != nil {
		if err := s.hook(call, false); err != nil {
			return err
		}
	}
	s.calls = append(s.calls, call)
	if err := do(); err != nil {
		return err
	}
	if s.hook != nil {
		return s.hook(call, true)
	}
	return nil
}

func (s *fakeSwarm) count(prefix string) int {
	n := 0
	for _, call := range s.calls {
		if strings.HasPrefix(call, prefix) {
			n++
		}
	}
	return n
}

// Stop and Start implement Control.
func (s *fakeSwarm) Stop(ctx context.Context) error {
	return s.effect("stop", func() error {
		s.down = true
		return ctx.Err()
	})
}

func (s *fakeSwarm) Start(ctx context.Context) error {
	return s.effect("start", func() error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if s.down {
			s.down, s.state = false, s.bootState()
		}
		return nil
	})
}

// bootState returns the state in which dockerd starts on the files that it finds.
func (s *fakeSwarm) bootState() string {
	if _, err := os.Stat(filepath.Join(s.swarm.Dir, nodedir.SettingsFile)); err != nil {
		return StateInactive
	}
	if s.keyInfo().Locked {
		return StateLocked
	}
	if p := s.verified(); len(p.State.Members) > 1 {
		return StatePending
	}
	return StateActive
}

func (s *fakeSwarm) keyFile() []byte {
	file, err := os.ReadFile(filepath.Join(s.swarm.Dir, nodecert.KeyFile))
	if err != nil {
		s.t.Fatal(err)
	}
	return file
}

func (s *fakeSwarm) keyInfo() unlock.Info {
	info, err := unlock.InspectNodeKey(s.keyFile())
	if err != nil {
		s.t.Fatal(err)
	}
	return info
}

// verified reads a directory again only if it has changed: deriving the key takes most of
// the time of these tests.
func (s *fakeSwarm) verified() *snapshot.VerifiedDir {
	now := s.swarm.Key.Reveal() + string(s.keyFile()) + filesIn(s.t, s.swarm.Dir)
	s.proving.Lock()
	defer s.proving.Unlock()
	if s.verifiedFiles == now {
		return s.lastVerified
	}
	p, err := snapshot.VerifyDir(os.DirFS(s.swarm.Dir), s.swarm.Key)
	if err != nil {
		s.t.Fatal(err)
	}
	s.verifiedFiles, s.lastVerified = now, p
	return p
}

// filesIn returns a text that changes with the directory, without reading the files.
func filesIn(t testing.TB, dir string) string {
	var all strings.Builder
	err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err == nil {
			fmt.Fprintln(&all, path, info.Size(), info.ModTime().UnixNano())
		}
		return err
	})
	require.NoError(t, err)
	return all.String()
}

var errDown = errors.New("connection refused")

func (s *fakeSwarm) Status(ctx context.Context) (Status, error) {
	s.settle()
	if s.down {
		return Status{}, errDown
	}
	st := Status{Hostname: "m3", Engine: "28.5.2", State: s.state, Control: s.state == StateActive}
	if s.state == StateActive || s.state == StatePending {
		st.NodeID = s.verified().Contents.NodeID
	}
	return st, ctx.Err()
}

func (s *fakeSwarm) leads() error {
	s.settle()
	if s.down {
		return errDown
	}
	if s.state != StateActive {
		return errors.New("the swarm does not have a leader")
	}
	return nil
}

func (s *fakeSwarm) Nodes(context.Context) ([]Node, error) {
	if err := s.leads(); err != nil {
		return nil, err
	}
	p := s.verified()
	nodes := slices.Clone(s.joined)
	for _, n := range p.State.OfKind(raftlog.KindNode) {
		id := n.ID
		again := slices.ContainsFunc(s.joined, func(n Node) bool { return n.ID == id })
		if again || slices.Contains(s.gone, id) {
			continue
		}
		self := id == p.Contents.NodeID
		nodes = append(nodes, Node{ID: id, Hostname: n.Name, Manager: true, Voter: self, Reachable: self, Ready: self, Leader: self})
	}
	return nodes, nil
}

func (s *fakeSwarm) Join(context.Context, Join) error {
	return errors.New("the survivor is not joined")
}

func (s *fakeSwarm) Leave(context.Context) error { return errors.New("the survivor does not leave") }

func (s *fakeSwarm) Unlock(_ context.Context, key unlock.Key) error {
	return s.effect("unlock", func() error {
		if _, err := unlock.OpenNodeKey(s.keyFile(), key); err != nil {
			return err
		}
		if s.slowUnlock > 0 {
			time.Sleep(callTimeout)
			s.state = StateError // until then, so that the log is not read repeatedly
			s.after(s.slowUnlock-callTimeout, func() { s.state = StateActive })
			return ErrUnlocking
		}
		s.state = StateActive
		return nil
	})
}

// callTimeout is the timeout of a call in package engine.
const callTimeout = time.Minute

// ForceNewCluster refuses what dockerd refuses, and locks the key again.
func (s *fakeSwarm) ForceNewCluster(_ context.Context, r ForceRequest) error {
	if timeout := max(callTimeout, r.Limit); s.slowForce > timeout {
		time.Sleep(timeout)
		return fmt.Errorf("no answer from dockerd: %w", context.DeadlineExceeded)
	}
	time.Sleep(s.slowForce)
	return s.effect(fmt.Sprintf("force %s autolock=%v", r.Advertise, r.Autolock), func() error {
		if s.state != StateInactive || s.keyInfo().Locked {
			return errors.New("swarm is encrypted and needs to be unlocked")
		}
		if r.Autolock {
			s.lockKey()
		}
		s.write(nodedir.SettingsFile, []byte("{}"))
		s.state = StateActive
		return nil
	})
}

func (s *fakeSwarm) lockKey() {
	key, err := unlock.OpenNodeKey(s.keyFile(), unlock.Key{})
	if err != nil {
		s.t.Fatal(err)
	}
	locked, err := key.Lock(s.swarm.Key, 9)
	if err != nil {
		s.t.Fatal(err)
	}
	s.write(nodecert.KeyFile, locked)
}

func (s *fakeSwarm) write(name string, data []byte) {
	if err := os.WriteFile(filepath.Join(s.swarm.Dir, name), data, 0o600); err != nil {
		s.t.Fatal(err)
	}
}

func (s *fakeSwarm) ManagerToken(context.Context) (string, error) { return "token", s.leads() }

func (s *fakeSwarm) UnlockKey(context.Context) (unlock.Key, error) {
	if !s.keyInfo().Locked {
		return unlock.Key{}, s.leads()
	}
	return s.swarm.Key, s.leads()
}

func (s *fakeSwarm) Objects(context.Context) (map[string]Versions, error) {
	if err := s.leads(); err != nil {
		return nil, err
	}
	return versionsByKind(s.verified().State), nil
}

func (s *fakeSwarm) WriteProof(context.Context) (string, error) {
	s.testWrites++
	return "proof", s.leads()
}

func (s *fakeSwarm) RemoveProofs(context.Context) error {
	s.testWrites = 0
	return s.leads()
}

// Witness runs on the survivor, which is the leader.
func (s *fakeSwarm) Witness(ctx context.Context, write func(context.Context) (string, error)) error {
	_, err := write(ctx)
	return err
}

func (s *fakeSwarm) Promote(_ context.Context, id string) error {
	return s.effect("promote "+id, func() error {
		for i := range s.joined {
			if s.joined[i].ID == id {
				s.joined[i].Manager, s.joined[i].Voter, s.joined[i].Reachable = true, true, true
			}
		}
		return nil
	})
}

func (s *fakeSwarm) Demote(_ context.Context, id string) error {
	return s.effect("demote "+s.hostname(id), s.leads)
}

func (s *fakeSwarm) Services(context.Context) ([]Service, error) {
	err := s.leads()
	return slices.Clone(s.services), err
}

// ForceUpdate returns before the update begins, as in dockerd.
func (s *fakeSwarm) ForceUpdate(_ context.Context, id string) error {
	return s.effect("update "+id, func() error {
		for i := range s.services {
			if s.services[i].ID == id {
				s.update(&s.services[i])
			}
		}
		return nil
	})
}

func (s *fakeSwarm) update(service *Service) {
	if s.updating {
		s.t.Errorf("%s is updated while another service is", service.Name)
	}
	s.updating, service.Ended = true, ""
	s.after(2*time.Second, func() { service.Updating = true })
	s.after(12*time.Second, func() {
		s.updating, service.Updating, service.Ended = false, false, cmp.Or(s.updateEnd, "completed")
		service.Tasks = map[string]int{"a": 4, "b": 4}
	})
}

func (s *fakeSwarm) RemoveNode(_ context.Context, id string) error {
	return s.effect("remove "+s.hostname(id), func() error {
		s.gone = append(s.gone, id)
		return nil
	})
}

func (s *fakeSwarm) hostname(id string) string {
	n, _ := s.verified().State.Object(raftlog.KindNode, id)
	return n.Name
}

func (s *fakeSwarm) DressNode(_ context.Context, id string, labels map[string]string, availability string) error {
	return s.effect(fmt.Sprintf("dress %s %v %s", id, labels, availability), func() error { return nil })
}

// Probe implements Prober: no manager answers, unless peersBack is set.
func (s *fakeSwarm) Probe(_ context.Context, addrs []string) []Answer {
	all := make([]Answer, len(addrs))
	if s.peersBack {
		for i, addr := range addrs {
			all[i].NodeID = "back-at-" + addr
		}
	}
	return all
}

// fakeDaemon simulates dockerd on another host; it joins under the node ID new-NAME.
type fakeDaemon struct {
	swarm *fakeSwarm
	name  string
	state string
	id    string // its node ID, if any
	join  Join   // the join request that it received
	down  bool

	portHeld        bool   // the cause of its error state
	cluster, leader string // set if it is in another swarm
}

func (d *fakeDaemon) Status(context.Context) (Status, error) {
	d.swarm.settle()
	if d.down {
		return Status{}, errDown
	}
	st := Status{Hostname: d.name, State: d.state, Control: d.state == StateActive, ClusterID: d.cluster, PortHeld: d.portHeld}
	if d.state != StateLocked && d.state != StateInactive {
		st.NodeID = d.id
	}
	return st, nil
}

func (d *fakeDaemon) Nodes(ctx context.Context) ([]Node, error) {
	if d.leader != "" {
		return []Node{{ID: d.leader, Leader: true}}, nil
	}
	return d.swarm.Nodes(ctx)
}

func (d *fakeDaemon) Unlock(context.Context, unlock.Key) error {
	return d.swarm.effect("unlock "+d.name, func() error {
		d.state = StateActive
		return nil
	})
}

func (d *fakeDaemon) Join(_ context.Context, j Join) error {
	return d.swarm.effect("join "+d.name, func() error {
		if d.state != StateInactive {
			return ErrInSwarm
		}
		d.state, d.id, d.join = StateActive, "new-"+d.name, j
		d.swarm.joined = append(d.swarm.joined, Node{ID: d.id, Hostname: d.name, Manager: true, Voter: true, Reachable: true})
		return nil
	})
}

func (d *fakeDaemon) Witness(ctx context.Context, write func(context.Context) (string, error)) error {
	if d.state != StateActive {
		return errors.New("not in the swarm")
	}
	_, err := write(ctx)
	return err
}

func (d *fakeDaemon) Leave(context.Context) error {
	return d.swarm.effect("leave "+d.name, func() error {
		if slices.ContainsFunc(d.swarm.joined, func(n Node) bool { return n.ID == d.id }) {
			d.swarm.t.Errorf("%s was a voter and was made to leave", d.name)
		}
		d.state, d.id = StateInactive, ""
		return nil
	})
}

// options returns the options of a recovery that joins m1 and m2 again.
func (s *fakeSwarm) options(stateDir string, plan PlanOptions) RunOptions {
	o := RunOptions{
		Gather:  GatherOptions{Dir: s.swarm.Dir, Key: s.swarm.Key, Survivor: s, Prober: s},
		Plan:    plan,
		Control: s, StateDir: stateDir, Wait: time.Minute,
	}
	for _, name := range []string{"m1", "m2"} {
		o.Gather.Managers = append(o.Gather.Managers, NamedDaemon{Name: name, Host: "ssh://" + name, Daemon: s.others[name]})
	}
	return o
}

func planned(t testing.TB, o RunOptions) *Plan {
	t.Helper()
	e, err := Gather(t.Context(), o.Gather)
	require.NoError(t, err)
	p, err := NewPlan(e, o.Plan)
	require.NoError(t, err)
	return p
}
