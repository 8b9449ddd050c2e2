package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// fakeSwarm is a swarm with its agents in memory. internal/dev/e2e uses real managers, but cannot make
// them fail at a chosen time.
type fakeSwarm struct {
	mu      sync.Mutex
	voters  []quorum.Voter
	object  *lease.Object
	commit  uint64
	commits map[string]uint64 // on the disks of managers that lag
	asked   []string
	held    []lease.Holder // for each request
	// backup replaces the backup of a manager. If it is nil, the backup succeeds.
	backup   map[string]func(ctx context.Context) (rpc.BackupResult, error)
	noAgent  string       // the manager whose agent does not answer
	view     func() error // returns nil if the managers can be counted
	writeErr error        // returned by each write to the lease

	requests    []rpc.BackupRequest
	workloads   workload.Swarm
	servicesErr error
}

// newFakeSwarm creates managers from words such as m1 m2* m3!: * marks the leader, and ! marks a
// manager that is down.
func newFakeSwarm(words string) *fakeSwarm {
	f := &fakeSwarm{commit: 100, commits: map[string]uint64{}, backup: map[string]func(context.Context) (rpc.BackupResult, error){}}
	for word := range strings.FieldsSeq(words) {
		v := quorum.Voter{ID: strings.TrimRight(word, "*!"), Reach: quorum.Reachable}
		v.Hostname, v.Leader = v.ID, strings.HasSuffix(word, "*")
		if strings.HasSuffix(word, "!") {
			v.Reach = quorum.Unreachable
		}
		f.voters = append(f.voters, v)
		f.workloads.Nodes = append(f.workloads.Nodes, workload.Node{ID: v.ID, Hostname: v.ID, Ready: true, Availability: workload.Active})
	}
	return f
}

func (f *fakeSwarm) options() RollOptions {
	return RollOptions{Swarm: f, Agent: f, Mode: snapshot.Cold, Lease: lease.Options{Owner: "m1", Host: "m1", Purpose: "a rolling backup"}}
}

func (f *fakeSwarm) roll(t *testing.T, o RollOptions) (RollResult, error) {
	t.Helper()
	r, err := Roll(t.Context(), o)
	if h := f.holder(); h.Owner == o.Lease.Owner {
		t.Errorf("the lease was kept: %v", h)
	}
	return r, err
}

func (f *fakeSwarm) holder() lease.Holder {
	h, err := lease.Current(context.Background(), f)
	if err != nil {
		panic(err)
	}
	return h
}

func (f *fakeSwarm) Quorum(context.Context) (quorum.View, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.view != nil {
		if err := f.view(); err != nil {
			return quorum.View{}, err
		}
	}
	return quorum.View{Voters: slices.Clone(f.voters), LeaderKnown: true}, nil
}

func (f *fakeSwarm) Workloads(context.Context) (workload.Swarm, error) {
	return f.workloads, f.servicesErr
}

// deploy adds a service with a task on each of the nodes. kind is stateless, volume, or pinned:
// with a volume, and a constraint for the first node.
func (f *fakeSwarm) deploy(name, kind string, nodes ...string) {
	s := workload.Service{ID: name, Name: name, Replicas: len(nodes)}
	if kind != "stateless" {
		s.Mounts = []workload.Mount{{Type: workload.Volume, Source: name}}
	}
	if kind == "pinned" {
		s.Constraints = []string{"node.hostname==" + nodes[0]}
	}
	f.workloads.Services = append(f.workloads.Services, s)
	for i, node := range nodes {
		f.workloads.Tasks = append(f.workloads.Tasks, workload.Task{ServiceID: name, Slot: i + 1, NodeID: node, State: "running", Desired: "running"})
	}
}

func (f *fakeSwarm) Backup(ctx context.Context, nodeID string, r rpc.BackupRequest, onStep func(rpc.Step)) (rpc.BackupResult, error) {
	f.mu.Lock()
	f.asked, f.requests = append(f.asked, nodeID), append(f.requests, r)
	f.mu.Unlock()
	h := f.holder()
	f.held = append(f.held, h)
	if h.Nonce != r.LeaseNonce || r.Mode == "cold" && h.Node != nodeID {
		return rpc.BackupResult{}, fmt.Errorf("asked without the lease: %v", h)
	}
	onStep(rpc.Step{Text: "asked"})
	time.Sleep(5 * time.Second)
	if do := f.backup[nodeID]; do != nil {
		return do(ctx)
	}
	return rpc.BackupResult{Snapshot: "snapshot-of-" + nodeID, Down: 2 * time.Second}, nil
}

func (f *fakeSwarm) Local(_ context.Context, id string) (health.Local, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.noAgent == id {
		return health.Local{}, errors.New("connection refused")
	}
	commit, lags := f.commits[id]
	if !lags {
		commit = f.commit - 1 // the index of the last write appears with the next one
	}
	return health.Local{NodeID: id, Commit: commit}, nil
}

// set changes a voter.
func (f *fakeSwarm) set(id string, change func(*quorum.Voter)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for i := range f.voters {
		if f.voters[i].ID == id {
			change(&f.voters[i])
		}
	}
}

// remove removes a voter from the swarm.
func (f *fakeSwarm) remove(id string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.voters = slices.DeleteFunc(f.voters, func(v quorum.Voter) bool { return v.ID == id })
}

func (f *fakeSwarm) ReadLabels(context.Context, string) (lease.Object, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.object == nil {
		return lease.Object{}, lease.ErrNotExist
	}
	return *f.object, nil
}

func (f *fakeSwarm) CreateLabels(_ context.Context, name string, labels map[string]string) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.object = &lease.Object{ID: "id", Name: name, Version: f.commit, Labels: labels}
	f.commit++
	return nil
}

func (f *fakeSwarm) UpdateLabels(_ context.Context, o lease.Object) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.writeErr != nil {
		return f.writeErr
	}
	if f.object == nil || f.object.Version != o.Version {
		return lease.ErrConflict
	}
	f.object = &lease.Object{ID: o.ID, Name: o.Name, Version: f.commit, Labels: o.Labels}
	f.commit++
	return nil
}

func wantStates(t *testing.T, r RollResult, want string) {
	t.Helper()
	var got []string
	for _, m := range r.Managers {
		got = append(got, m.Hostname+"="+string(m.State))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("managers %v, want %s", got, want)
	}
}

func wantError(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Errorf("error %v, want %v", got, want)
	}
}
