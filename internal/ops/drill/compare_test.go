package drill

import (
	"bytes"
	"strings"
	"testing"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func put(t *testing.T, st *raftlog.State, all ...api.StoreObject) {
	t.Helper()
	for _, v := range all {
		o, err := raftlog.NewObject(v)
		if err == nil {
			err = st.Put(o)
		}
		require.NoError(t, err)
	}
}

func secret(index uint64, data string) *api.Secret {
	return &api.Secret{ID: "s1", Meta: api.Meta{Version: api.Version{Index: index}}, Spec: api.SecretSpec{
		Annotations: api.Annotations{Name: "password"}, Data: []byte(data),
	}}
}

func nodeOf(index uint64, state api.NodeStatus_State, availability api.NodeSpec_Availability) *api.Node {
	return &api.Node{
		ID: "n1", Meta: api.Meta{Version: api.Version{Index: index}}, Status: api.NodeStatus{State: state},
		Spec: api.NodeSpec{Availability: availability},
	}
}

func clusterWithLabel(name string) *api.Cluster {
	return &api.Cluster{ID: "c", Spec: api.ClusterSpec{Annotations: api.Annotations{Labels: map[string]string{name: "x"}}}}
}

func clusterWithCA(index uint64, requested, root string) *api.Cluster {
	return &api.Cluster{
		ID: "c", Meta: api.Meta{Version: api.Version{Index: index}}, RootCA: api.RootCA{CAKey: []byte(root)},
		Spec: api.ClusterSpec{CAConfig: api.CAConfig{SigningCACert: []byte(requested), SigningCAKey: []byte(requested)}},
	}
}

// Each object of the snapshot must exist unchanged, except for the fields that a swarm
// changes by itself.
func TestCompared(t *testing.T) {
	const ready, down = api.NodeStatus_READY, api.NodeStatus_DOWN
	const active, drained = api.NodeAvailabilityActive, api.NodeAvailabilityDrain
	for _, c := range []struct {
		name    string
		want    api.StoreObject
		have    []api.StoreObject
		drained string
		lost    string
	}{
		{"the same", secret(5, "a"), []api.StoreObject{secret(5, "a")}, "", ""},
		{"missing", secret(5, "a"), nil, "", "is missing"},
		{"older", secret(5, "a"), []api.StoreObject{secret(4, "a")}, "", "has version 4 instead of 5"},
		{"other bytes of the same version", secret(5, "a"), []api.StoreObject{secret(5, "b")}, "", "differs in spec.data"},
		{"another secret since", secret(5, "a"), []api.StoreObject{secret(6, "b")}, "", "differs in spec.data"},
		{"a node that went down", nodeOf(5, ready, active), []api.StoreObject{nodeOf(9, down, active)}, "", ""},
		{"a node that was drained", nodeOf(5, ready, active), []api.StoreObject{nodeOf(9, ready, drained)}, "", "differs in spec.availability"},
		{"the node of the drill", nodeOf(5, ready, active), []api.StoreObject{nodeOf(9, ready, drained)}, "n1", ""},
		{"a new timeline", &api.Cluster{ID: "c"}, []api.StoreObject{clusterWithLabel(snapshot.TimelineLabel)}, "", ""},
		{"another label", &api.Cluster{ID: "c"}, []api.StoreObject{clusterWithLabel("a")}, "", "differs in spec.annotations.labels.a"},
		{"an own CA after an update", clusterWithCA(5, "own", "own"), []api.StoreObject{clusterWithCA(9, "", "own")}, "", ""},
		{"another CA", clusterWithCA(5, "own", "own"), []api.StoreObject{clusterWithCA(9, "", "new")}, "", "differs in rootCa.caKey"},
		{"a task that is gone", &api.Task{ID: "t1"}, nil, "", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			want, have := raftlog.NewState(), raftlog.NewState()
			put(t, want, c.want)
			put(t, have, c.have...)
			all, err := compareStates(want, have, c.drained)
			require.NoError(t, err)
			var lost []string
			for _, kind := range all {
				lost = append(lost, kind.Lost...)
			}
			got := strings.Join(lost, ", ")
			if c.lost == "" && got != "" || !strings.HasSuffix(got, c.lost) {
				t.Errorf("lost %q, want %q", got, c.lost)
			}
		})
	}
}

// swarmkit writes maps in random order.
func TestComparedWithLabelsInAnotherOrder(t *testing.T) {
	labelled := func() (*raftlog.State, []byte) {
		st := raftlog.NewState()
		put(t, st, &api.Config{ID: "c1", Meta: api.Meta{Version: api.Version{Index: 5}}, Spec: api.ConfigSpec{
			Annotations: api.Annotations{Name: "c", Labels: map[string]string{"a": "1", "b": "2", "c": "3"}},
		}})
		o, _ := st.Object(raftlog.KindConfig, "c1")
		return st, o.Raw()
	}
	want, first := labelled()
	have, second := labelled()
	for bytes.Equal(first, second) {
		have, second = labelled()
	}
	all, err := compareStates(want, have, "")
	if got := all[string(raftlog.KindConfig)]; err != nil || got.Same != 1 || len(got.Lost) > 0 {
		t.Errorf("%+v, %v", all, err)
	}
}

// The node is drained at the next entry. It loses its tasks, and other nodes keep theirs.
func TestDraining(t *testing.T) {
	st := raftlog.NewState()
	put(t, st, nodeOf(5, api.NodeStatus_READY, api.NodeAvailabilityActive),
		&api.Task{ID: "t1", NodeID: "n1"}, &api.Task{ID: "t2", NodeID: "n2"}, &api.Task{ID: "t3", NodeID: "n1"})
	actions, err := drainActions(st, "n1", 8)
	if err != nil || len(actions) != 3 {
		t.Fatalf("%v, %v", actions, err)
	}
	v, err := actions[0].Object.Value()
	if n, ok := v.(*api.Node); err != nil || !ok || n.Spec.Availability != api.NodeAvailabilityDrain || n.Meta.Version.Index != 8 {
		t.Errorf("%v, %v", v, err)
	}
	for i, id := range []string{"t1", "t3"} {
		if a := actions[i+1]; a.Op != raftlog.Remove || a.Object.ID != id {
			t.Errorf("action %v, want that %s is removed", a, id)
		}
	}
	if _, err := drainActions(st, "n9", 8); err == nil {
		t.Error("a node that there is not was drained")
	}
}
