package swarmstate

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Repairs are changes to a state before dockerd first sees it. They always remove swarmdr's own
// objects.
type Repairs struct {
	// Demoted are the IDs of nodes that were demoted recently. They become managers again.
	Demoted []string
	// Guards hold services before the scheduler runs.
	Guards []workload.Guard
	// Restarted are the IDs of the nodes whose containers have all exited. Their tasks count as
	// failed. A node that keeps its ID would otherwise adopt them, and after a crash Docker 28.5.2
	// can list a dead container as running for ever.
	Restarted []string
	// Rekey is the ID of a node that must get a new key and certificate, as in a rotation of the CA. A
	// certificate that is due for renewal would do that too, but dockerd then retries without a pause
	// until it has loaded its log (swarmkit ca/renewer.go).
	Rekey   string
	Relabel Relabel
	// Timeline, if it has an ID, begins with the repairs. They complete its ForkIndex and Recovery.
	Timeline snapshot.Timeline
	// Ancestors are the timelines whose backups of volumes it continues. The default is the timelines of the state.
	Ancestors workload.Lineage
}

// timelineLabel is the value of snapshot.TimelineLabel. workload.ParseLineage reads it too.
type timelineLabel struct {
	snapshot.Timeline
	Ancestors workload.Lineage `json:"ancestors"`
}

// Relabel gives a node the labels and the availability of the node From, or the defaults for a new node if From is
// empty. The data labels of holds stay where they are.
type Relabel struct{ NodeID, From string }

func relabel(n, from *api.Node) {
	labels := map[string]string{}
	for name, value := range from.Spec.Annotations.Labels {
		if !strings.HasPrefix(name, workload.DataLabelPrefix) {
			labels[name] = value
		}
	}
	for name, value := range n.Spec.Annotations.Labels {
		if strings.HasPrefix(name, workload.DataLabelPrefix) {
			labels[name] = value
		}
	}
	n.Spec.Annotations.Labels = labels
	n.Spec.Availability = from.Spec.Availability
}

// Actions returns the changes to the state. index is the raft index that changed objects get.
func (r Repairs) Actions(st *raftlog.State, index uint64) ([]raftlog.Action, error) {
	var changes []raftlog.Action
	for _, o := range st.OfKind(raftlog.KindConfig) {
		if IsOwn(o) {
			changes = append(changes, raftlog.Action{Op: raftlog.Remove, Object: o})
		}
	}
	objects := st.OfKind(raftlog.KindNode)
	holds := newHolds(r.Guards)
	if r.Timeline.ID != "" {
		objects = append(objects, st.OfKind(raftlog.KindCluster)...)
		r.Timeline.ForkIndex = st.Index
	}
	if len(r.Guards) > 0 {
		objects = append(objects, st.OfKind(raftlog.KindService)...)
	}
	if len(r.Guards)+len(r.Restarted) > 0 {
		objects = append(objects, st.OfKind(raftlog.KindTask)...)
	}
	from, err := st.Node(r.Relabel.From)
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		changed, err := o.Edit(max(index, o.Version()), func(value api.StoreObject) { r.edit(value, holds, from) })
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(changed.Raw(), o.Raw()) {
			changes = append(changes, raftlog.Action{Op: raftlog.Update, Object: changed})
		}
	}
	return changes, nil
}

func (r Repairs) edit(value api.StoreObject, holds holds, labelsFrom *api.Node) {
	switch v := value.(type) {
	case *api.Node:
		if slices.Contains(r.Demoted, v.ID) {
			v.Role, v.Spec.DesiredRole = api.NodeRoleManager, api.NodeRoleManager
			v.Certificate.Role = api.NodeRoleManager // the CA signs a pending request with this role
		}
		if v.ID == r.Rekey {
			v.Certificate.Status.State = api.IssuanceStateRotate
		}
		if v.ID == r.Relabel.NodeID {
			relabel(v, cmp.Or(labelsFrom, &api.Node{}))
		}
		holds.node(v)
	case *api.Cluster:
		before, _ := snapshot.RecoveryOf(v)
		r.Timeline.Recovery = before.ID
		if r.Ancestors == nil {
			r.Ancestors = workload.ParseLineage(v.Spec.Annotations.Labels).OrInitial()
		}
		label, _ := json.Marshal(timelineLabel{r.Timeline, r.Ancestors}) // it has only strings, numbers and times
		v.Spec.Annotations.Labels = maps.Collect(maps.All(v.Spec.Annotations.Labels))
		v.Spec.Annotations.Labels[snapshot.TimelineLabel] = string(label)
	case *api.Service:
		holds.service(v)
	case *api.Task:
		if v.ServiceID != "" && v.Status.State == api.TaskStateRunning && slices.Contains(r.Restarted, v.NodeID) {
			v.Status.State = api.TaskStateFailed
			v.Status.Message = "its node was restarted for a recovery"
		}
		holds.task(v)
	}
}

// Apply changes the state itself.
func (r Repairs) Apply(st *raftlog.State) error {
	changes, err := r.Actions(st, st.Index)
	for _, c := range changes {
		if c.Op == raftlog.Remove {
			st.Delete(c.Object.Kind, c.Object.ID)
		} else {
			err = errors.Join(err, st.Put(c.Object))
		}
	}
	return err
}
