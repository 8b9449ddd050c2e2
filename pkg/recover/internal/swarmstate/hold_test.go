package swarmstate

import (
	"fmt"
	"slices"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/moby/swarmkit/v2/api"
	"github.com/moby/swarmkit/v2/manager/orchestrator"
	"github.com/moby/swarmkit/v2/manager/orchestrator/constraintenforcer"
	"github.com/moby/swarmkit/v2/manager/orchestrator/global"
	"github.com/moby/swarmkit/v2/manager/orchestrator/replicated"
	"github.com/moby/swarmkit/v2/manager/scheduler"
	"github.com/moby/swarmkit/v2/manager/state/store"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

const dataLabel = workload.DataLabelPrefix + "db"

// oldTask is a task of service db in the log. Its ID is "old" and a digit.
type oldTask struct {
	slot  uint64
	node  string
	state api.TaskState
}

func guardOf(limit int, present ...string) workload.Guard {
	g := workload.Guard{ServiceID: "db", Hold: workload.Hold{NodeLabel: dataLabel, Limit: limit}}
	for _, id := range present {
		g.Present = append(g.Present, workload.Home{NodeID: id})
	}
	return g
}

// stateWith returns the nodes m1, m2 and m3, and service db. Tasks without a slot make it global.
func stateWith(t *testing.T, tasks ...oldTask) *raftlog.State {
	st := raftlog.NewState()
	st.Index = 20
	db := &api.Service{ID: "db", SpecVersion: &api.Version{Index: 5}, Spec: api.ServiceSpec{
		Annotations: api.Annotations{Name: "db"}, Task: api.TaskSpec{Runtime: &api.TaskSpec_Container{Container: &api.ContainerSpec{Image: "pg"}}},
		Mode: &api.ServiceSpec_Replicated{Replicated: &api.ReplicatedService{Replicas: uint64(len(tasks))}},
	}}
	if tasks[0].slot == 0 {
		db.Spec.Mode = &api.ServiceSpec_Global{Global: &api.GlobalService{}}
	}
	db.PreviousSpec = db.Spec.Copy()
	require.NoError(t, put(st, db))
	for _, id := range []string{"m1", "m2", "m3"} {
		require.NoError(t, put(st, &api.Node{ID: id, Description: &api.NodeDescription{Hostname: id}, Status: api.NodeStatus{State: api.NodeStatus_READY}}))
	}
	for i, old := range tasks {
		task := orchestrator.NewTask(nil, db, old.slot, old.node)
		task.ID, task.Status.State = "old"+strconv.Itoa(i), old.state
		require.NoError(t, put(st, task))
	}
	return st
}

// manager runs swarmkit's own orchestrators, constraint enforcer and scheduler on a state.
type manager struct {
	t *testing.T
	*store.MemoryStore
}

func startManager(t *testing.T, st *raftlog.State) manager {
	m := manager{t, store.NewMemoryStore(nil)}
	for _, o := range st.Objects() {
		value, err := o.Value()
		require.NoError(t, err)
		action, err := api.NewStoreAction(value.EventCreate())
		require.NoError(t, err)
		require.NoError(t, m.ApplyStoreActions([]api.StoreAction{action}))
	}
	replicas, globals := replicated.NewReplicatedOrchestrator(m.MemoryStore), global.NewGlobalOrchestrator(m.MemoryStore)
	enforcer, placer := constraintenforcer.New(m.MemoryStore), scheduler.New(m.MemoryStore)
	go enforcer.Run()
	go func() { _ = placer.Run(t.Context()) }()
	go func() { _ = replicas.Run(t.Context()) }()
	go func() { _ = globals.Run(t.Context()) }()
	t.Cleanup(func() {
		replicas.Stop()
		globals.Stop()
		enforcer.Stop()
		placer.Stop()
		_ = m.Close()
	})
	return m
}

// want simulates the allocator and the agents for a minute. Then it compares the tasks that should
// run.
func (m manager) want(when string, want ...string) {
	m.t.Helper()
	var got []string
	for range 60 {
		time.Sleep(time.Second)
		got = nil
		require.NoError(m.t, m.Update(func(tx store.Tx) error {
			tasks, err := store.FindTasks(tx, store.All)
			for _, task := range tasks {
				if next := nextState(task); next != task.Status.State {
					task.Status.State = next
					require.NoError(m.t, store.UpdateTask(tx, task))
				}
				if task.DesiredState <= api.TaskStateRunning {
					age := map[bool]string{true: "old", false: "new"}[len(task.ID) == len("old0")]
					got = append(got, fmt.Sprintf("%d %s %s %s", task.Slot, age, task.Status.State, task.NodeID))
				}
			}
			return err
		}))
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		m.t.Errorf("%s: the tasks are %q, want %q", when, got, want)
	}
}

func nextState(t *api.Task) api.TaskState {
	switch {
	case t.Status.State == api.TaskStateNew:
		return api.TaskStatePending
	case t.Status.State >= api.TaskStateAssigned && t.Status.State <= api.TaskStateRunning:
		return min(t.DesiredState, api.TaskStateShutdown)
	}
	return t.Status.State
}

func (m manager) label(nodeID string, labels map[string]string) {
	require.NoError(m.t, m.Update(func(tx store.Tx) error {
		n := store.GetNode(tx, nodeID)
		n.Spec.Annotations.Labels = labels
		return store.UpdateNode(tx, n)
	}))
}

// edit updates the service as swarmkit's control API does.
func (m manager) edit(change func(*workload.Service)) {
	require.NoError(m.t, m.Update(func(tx store.Tx) error {
		db := store.GetService(tx, "db")
		p := db.Spec.Task.Placement
		s := workload.Service{Labels: db.Spec.Annotations.Labels, Constraints: p.Constraints, MaxPerNode: int(p.MaxReplicas)}
		change(&s)
		p.Constraints, p.MaxReplicas = s.Constraints, uint64(s.MaxPerNode)
		db.SpecVersion.Index++
		return store.UpdateService(tx, db)
	}))
}

func TestSwarmkitKeepsAHold(t *testing.T) {
	const running = api.TaskStateRunning
	for name, c := range map[string]struct {
		tasks []oldTask
		guard workload.Guard
		// held are the tasks before m1 gets the label, and found are those afterwards.
		held, found []string
	}{
		"a task with its data keeps running": {
			[]oldTask{{1, "m1", running}}, guardOf(0, "m1"), []string{"1 old RUNNING m1"}, []string{"1 old RUNNING m1"},
		},
		"a task without its data waits in its slot": {
			[]oldTask{{3, "m1", running}}, guardOf(0), []string{"3 new PENDING "}, []string{"3 new RUNNING m1"},
		},
		"a new task": {
			[]oldTask{{1, "", api.TaskStateNew}}, guardOf(0), []string{"1 new PENDING "}, []string{"1 new RUNNING m1"},
		},
		"a pending task": {
			[]oldTask{{1, "", api.TaskStatePending}}, guardOf(0), []string{"1 new PENDING "}, []string{"1 new RUNNING m1"},
		},
		"a task that is assigned to another node": {
			[]oldTask{{1, "m2", api.TaskStateAssigned}}, guardOf(0), []string{"1 new PENDING "}, []string{"1 new RUNNING m1"},
		},
		"a replica that is assigned to the home of another": {
			[]oldTask{{1, "m2", api.TaskStateAssigned}, {2, "m2", running}}, guardOf(1, "m2"),
			[]string{"1 new PENDING ", "2 old RUNNING m2"}, []string{"1 new RUNNING m1", "2 old RUNNING m2"},
		},
		"a global service": {
			[]oldTask{{0, "m1", running}, {0, "m2", running}, {0, "m3", running}}, guardOf(0, "m2", "m3"),
			[]string{"0 old RUNNING m2", "0 old RUNNING m3"}, []string{"0 new RUNNING m1", "0 old RUNNING m2", "0 old RUNNING m3"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				st := stateWith(t, c.tasks...)
				require.NoError(t, Repairs{Guards: []workload.Guard{c.guard}}.Apply(st))
				m := startManager(t, st)
				m.want("held", c.held...)
				m.edit(func(*workload.Service) {})
				m.want("stored again", c.held...)
				m.label("m1", map[string]string{dataLabel: workload.DataLabelValue})
				m.want("found", c.found...)
				ids := m.runningIDs()
				m.edit((*workload.Service).Unpin)
				m.label("m1", nil)
				m.label("m2", nil)
				m.want("released", c.found...)
				if !slices.Equal(m.runningIDs(), ids) {
					t.Error("the release replaced a task")
				}
			})
		})
	}
}

func (m manager) runningIDs() (ids []string) {
	m.View(func(tx store.ReadTx) {
		tasks, _ := store.FindTasks(tx, store.ByTaskState(api.TaskStateRunning)) // the selector is valid
		for _, task := range tasks {
			ids = append(ids, task.ID)
		}
	})
	return slices.Sorted(slices.Values(ids))
}

func TestSecondHold(t *testing.T) {
	st := stateWith(t, oldTask{1, "m1", api.TaskStateRunning}, oldTask{2, "m2", api.TaskStateRunning})
	first := Repairs{Guards: []workload.Guard{guardOf(1, "m1", "m2")}}
	require.NoError(t, first.Apply(st))
	if again, err := first.Actions(st, 30); err != nil || len(again) != 0 {
		t.Errorf("the same hold changes %v: %v", again, err)
	}
	require.NoError(t, Repairs{Guards: []workload.Guard{guardOf(1, "m2")}}.Apply(st))
	for id, want := range map[string]string{"m1": "", "m2": workload.DataLabelValue, "m3": ""} {
		if n, _ := st.Object(raftlog.KindNode, id); n.Label(dataLabel) != want {
			t.Errorf("%s has the label %q", id, n.Label(dataLabel))
		}
	}
	value, err := st.OfKind(raftlog.KindService)[0].Value()
	require.NoError(t, err)
	for _, spec := range []*api.ServiceSpec{&value.(*api.Service).Spec, value.(*api.Service).PreviousSpec} {
		hold, held := workload.Service{Labels: spec.Annotations.Labels}.Hold()
		if p := spec.Task.Placement; !held || hold.MaxPerNode != 0 || len(p.Constraints) != 1 || p.MaxReplicas != 1 {
			t.Errorf("%+v, %v", hold, p)
		}
	}
}
