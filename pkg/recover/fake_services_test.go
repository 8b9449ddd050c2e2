package recover

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// fakeScheduler simulates swarmkit's worst case: it moves a task as soon as its node is not ready, and
// prefers a node without its volume. A real scheduler cannot be made to choose, or to fail at a given
// write. It supports replicated services with one replica.
type fakeScheduler struct {
	mu sync.Mutex
	workload.Swarm
	volumes map[string]bool // HOST/NAME
	broken  map[string]bool // services whose tasks are rejected
	// violations are tasks that started on an empty volume, or that a constraint evicted.
	violations []string

	// refresh runs before each call to the swarm, and can fail it.
	refresh func() error
	hasErr  error
	// steps counts each write twice: before it and after it. The step failAt fails.
	steps, failAt int
}

var errInjected = errors.New("injected")

func (f *fakeScheduler) call(do func()) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.refresh != nil {
		if err := f.refresh(); err != nil {
			return err
		}
	}
	f.schedule()
	do()
	f.schedule()
	return nil
}

func (f *fakeScheduler) write(do func()) error {
	failed := false
	err := f.call(func() {
		f.steps++
		if f.steps != f.failAt {
			do()
			f.steps++
		}
		failed = f.steps == f.failAt
	})
	if failed {
		return errInjected
	}
	return err
}

func (f *fakeScheduler) schedule() {
	for _, s := range f.Services {
		i := slices.IndexFunc(f.Tasks, func(t workload.Task) bool { return t.ServiceID == s.ID && t.Desired == "running" })
		old := &f.Tasks[i]
		if n, _ := find.First(f.Nodes, func(n workload.Node) bool { return n.ID == old.NodeID }); n.Ready && old.State == "running" {
			if allows(s, n) {
				continue
			}
			f.violations = append(f.violations, s.Name+" was evicted from "+n.Hostname)
		}
		if next := f.place(s); next.State != old.State || next.NodeID != old.NodeID {
			next.ID, next.Slot, next.Created = fmt.Sprint(len(f.Tasks)), old.Slot, old.Created.Add(1)
			old.Desired = "shutdown"
			f.Tasks = append(f.Tasks, next)
		}
	}
}

func (f *fakeScheduler) place(s workload.Service) workload.Task {
	t := workload.Task{ServiceID: s.ID, State: "pending", Desired: "running", Error: "no suitable node"}
	for _, n := range f.Nodes {
		if !n.Ready || !allows(s, n) {
			continue
		}
		t.NodeID, t.State, t.Error = n.ID, "running", ""
		if f.broken[s.Name] {
			t.State, t.Error = "rejected", "No such image"
		} else if len(s.LocalData()) > 0 && !f.volumes[n.Hostname+"/"+s.Mounts[0].Source] {
			f.violations = append(f.violations, s.Name+" started empty on "+n.Hostname)
			break
		}
	}
	return t
}

// allows supports only constraints on node labels.
func allows(s workload.Service, n workload.Node) bool {
	return !slices.ContainsFunc(s.Constraints, func(c string) bool {
		key, value, _ := strings.Cut(strings.TrimPrefix(c, "node.labels."), "==")
		return n.Labels[key] != value
	})
}

func (f *fakeScheduler) service(name string) *workload.Service {
	return &f.Services[slices.IndexFunc(f.Services, func(s workload.Service) bool { return s.Name == name })]
}

// describe returns where a service runs, and what is left of its hold.
func (f *fakeScheduler) describe(name string) string {
	s := f.service(name)
	words := []string{"down"}
	for _, n := range f.Nodes {
		if slices.ContainsFunc(f.Tasks, func(t workload.Task) bool {
			return t.ServiceID == s.ID && t.NodeID == n.ID && t.Desired == "running" && t.State == "running"
		}) {
			words[0] = "on " + n.Hostname
		}
		if n.Labels[workload.DataLabelPrefix+s.ID] != "" {
			words = append(words, "label on "+n.Hostname)
		}
	}
	unpinned := *s
	unpinned.Unpin()
	switch hold, held := s.Hold(); {
	case held && slices.Contains(s.Constraints, "node.labels."+hold.NodeLabel+"==present") && len(unpinned.Constraints) == 0:
		words = append(words, "held")
	case len(s.Labels)+len(s.Constraints)+s.MaxPerNode > 0:
		words = append(words, fmt.Sprintf("with %v %v %d", s.Labels, s.Constraints, s.MaxPerNode))
	}
	return strings.Join(append(words, f.violations...), ", ")
}

func (f *fakeScheduler) want(t *testing.T, service, want string) {
	t.Helper()
	if got := f.describe(service); got != want {
		t.Errorf("service %s is %q, want %q", service, got, want)
	}
}

// fakeEditor is the ServiceEditor of one host.
type fakeEditor struct {
	f    *fakeScheduler
	host string
}

func (e fakeEditor) Workloads(context.Context) (swarm workload.Swarm, err error) {
	err = e.f.call(func() {
		swarm = workload.Swarm{Nodes: slices.Clone(e.f.Nodes), Services: slices.Clone(e.f.Services), Tasks: slices.Clone(e.f.Tasks)}
		for i, n := range swarm.Nodes {
			swarm.Nodes[i].Labels = maps.Clone(n.Labels)
		}
	})
	return swarm, err
}

func (e fakeEditor) Has(_ context.Context, d workload.Data) (bool, error) {
	e.f.mu.Lock()
	defer e.f.mu.Unlock()
	return d.Kind == workload.Image && !strings.HasSuffix(d.Source, ":local") || e.f.volumes[e.host+"/"+d.Source], e.f.hasErr
}

func (e fakeEditor) EditService(_ context.Context, id string, edit func(*workload.Service)) error {
	return e.f.write(func() {
		for i, s := range e.f.Services {
			if s.ID == id {
				s.Labels = maps.Clone(s.Labels)
				edit(&s)
				s.NoteEndedHold(e.f.Services[i])
				e.f.Services[i] = s
			}
		}
	})
}

func (e fakeEditor) EditNodeLabels(_ context.Context, id string, edit func(map[string]string)) error {
	return e.f.write(func() { e.f.editLabels(id, edit) })
}

func (f *fakeScheduler) editLabels(id string, edit func(map[string]string)) {
	for i, n := range f.Nodes {
		if n.ID == id {
			f.Nodes[i].Labels = maps.Collect(maps.All(n.Labels))
			edit(f.Nodes[i].Labels)
		}
	}
}

// scheduledSwarm is a fakeSwarm with a scheduler, which starts on the log that the recovery put
// in place. The worker w1 is ready only if workerUp is set.
type scheduledSwarm struct {
	*fakeSwarm
	fakeEditor
	workerUp bool
}

type scheduledDaemon struct {
	Daemon
	fakeEditor
}

// newScheduledSwarm adds the worker w1 and the service db to a recording. The task of db is on
// the host home, which has the volume pg. change may alter these objects before they are stored.
func newScheduledSwarm(t *testing.T, home string, change func(*api.Service, *api.Task, *api.Node)) *scheduledSwarm {
	s := &scheduledSwarm{fakeSwarm: newFakeSwarm(t, fixture.Autolock), workerUp: true}
	s.fakeEditor = fakeEditor{&fakeScheduler{volumes: map[string]bool{home + "/pg": true}, refresh: s.refresh}, "m3"}
	s.hook = func(string, bool) error {
		_ = s.f.call(func() {}) // it fails while there is no leader
		return nil
	}
	db := &api.Service{ID: "id-db", Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: "db"}, Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: 1}},
		Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Mounts: []api.Mount{{Type: api.MountTypeVolume, Source: "pg"}}}}},
	}}
	worker := &api.Node{ID: "id-w1", Description: &api.NodeDescription{Hostname: "w1"}}
	p, node := s.verified(), worker
	if o, ok := find.First(p.State.OfKind(raftlog.KindNode), func(o raftlog.Object) bool { return o.Name == home }); ok {
		var err error
		node, err = p.State.Node(o.ID)
		require.NoError(t, err)
	}
	task := &api.Task{ID: "task", ServiceID: db.ID, Slot: 1, NodeID: node.ID, DesiredState: api.TaskStateRunning, Status: api.TaskStatus{State: api.TaskStateRunning}}
	if change != nil {
		change(db, task, node)
	}
	var actions []raftlog.Action
	for i, v := range []api.StoreObject{db, task, worker, node} {
		o, err := raftlog.NewObject(v)
		require.NoError(t, err)
		actions = append(actions, raftlog.Action{Op: []raftlog.Op{raftlog.Create, raftlog.Update}[i/3], Object: o})
	}
	require.NoError(t, raftlog.Amend(s.swarm.Dir, p.NodeKey.DEKs(), p.NodeKey.DEKs(), actions))
	return s
}

func (s *scheduledSwarm) refresh() error {
	nodes, err := s.Nodes(context.Background())
	if err != nil {
		return err
	}
	if s.f.Services == nil {
		if s.f.Swarm, err = workload.Decode(s.verified().State.Objects()); err != nil {
			return err
		}
	}
	before := s.f.Nodes
	s.f.Nodes = nil
	for _, n := range nodes {
		old, _ := find.First(before, func(old workload.Node) bool { return old.ID == n.ID })
		s.f.Nodes = append(s.f.Nodes, workload.Node{ID: n.ID, Hostname: n.Hostname, Addr: old.Addr, Ready: n.Ready || n.Reachable, Availability: workload.Active, Labels: old.Labels})
	}
	return nil
}

func (s *scheduledSwarm) Nodes(ctx context.Context) ([]Node, error) {
	nodes, err := s.fakeSwarm.Nodes(ctx)
	for i, n := range nodes {
		if n.Hostname == "w1" {
			nodes[i].Manager, nodes[i].Ready = false, s.workerUp
		}
	}
	return nodes, err
}

// DressNode copies no data label, like engine.Daemon.DressNode.
func (s *scheduledSwarm) DressNode(ctx context.Context, id string, labels map[string]string, availability string) error {
	return errors.Join(s.fakeSwarm.DressNode(ctx, id, labels, availability), s.f.call(func() {
		s.f.editLabels(id, func(own map[string]string) {
			for key, value := range labels {
				if !strings.HasPrefix(key, workload.DataLabelPrefix) {
					own[key] = value
				}
			}
		})
	}))
}

func (s *scheduledSwarm) options(t *testing.T, plan PlanOptions) RunOptions {
	o := s.fakeSwarm.options(t.TempDir(), plan)
	o.Gather.Survivor, o.Gather.ProtectServices = s, true
	for i, m := range o.Gather.Managers {
		o.Gather.Managers[i].Daemon = scheduledDaemon{m.Daemon, fakeEditor{s.f, m.Name}}
	}
	return o
}
