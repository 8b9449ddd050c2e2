package swarmstate

import (
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// holds is a set of guards, indexed for the objects that they change.
type holds struct {
	byService map[string]workload.Guard
	labels    map[string][]string // by node ID
}

func newHolds(guards []workload.Guard) holds {
	h := holds{map[string]workload.Guard{}, map[string][]string{}}
	for _, g := range guards {
		h.byService[g.ServiceID] = g
		for _, home := range g.Present {
			h.labels[home.NodeID] = append(h.labels[home.NodeID], g.NodeLabel)
		}
	}
	return h
}

// service also holds the previous spec, because an update that is under way may roll back.
func (h holds) service(s *api.Service) {
	g, ok := h.byService[s.ID]
	for _, spec := range []*api.ServiceSpec{&s.Spec, s.PreviousSpec} {
		if !ok || spec == nil {
			return
		}
		workload.EditSpec(spec, g.Apply)
	}
}

// node also removes the labels of an earlier hold, because the node may have lost its disk since.
func (h holds) node(n *api.Node) {
	notes := &n.Spec.Annotations
	for _, g := range h.byService {
		delete(notes.Labels, g.NodeLabel)
	}
	for _, label := range h.labels[n.ID] {
		if notes.Labels == nil {
			notes.Labels = map[string]string{}
		}
		notes.Labels[label] = workload.DataLabelValue
	}
}

// task terminates a task that is not on a node with its data. A task has its own copy of the
// placement, and an assigned one is not scheduled again. With several homes it also terminates a task
// that has not started, which may be assigned to the home of another replica.
//
// It rejects the task as swarmkit's constraint enforcer does, so that the replacement gets the same
// slot. After a shutdown it would get the lowest free slot, and a volume may be named after it.
func (h holds) task(t *api.Task) {
	g, ok := h.byService[t.ServiceID]
	if !ok || t.DesiredState > api.TaskStateRunning || t.Status.State > api.TaskStateRunning {
		return
	}
	if !slices.Contains(h.labels[t.NodeID], g.NodeLabel) || (g.Limit > 0 && t.Status.State < api.TaskStateRunning) {
		t.Status.State = api.TaskStateRejected
		t.Status.Message = "task rejected by swarmdr, which holds the service"
		t.Status.Err = ""
	}
}
