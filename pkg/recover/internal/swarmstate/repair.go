package swarmstate

import (
	"bytes"
	"errors"
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Repairs are changes to a state before the engine first sees it. They always remove swarmdr's
// own objects.
type Repairs struct {
	// Demoted are the IDs of nodes that were demoted lately. They become managers again.
	Demoted []string
	// Guards hold services before the scheduler runs.
	Guards []workload.Guard
}

// Actions returns the changes to the state. index is the raft index that changed objects get.
func (r Repairs) Actions(st *raftlog.State, index uint64) ([]raftlog.Action, error) {
	var changes []raftlog.Action
	for _, o := range st.OfKind(raftlog.KindConfig) {
		if IsOwn(o) {
			changes = append(changes, raftlog.Action{Op: raftlog.Remove, Object: o})
		}
	}
	objects, holds := st.OfKind(raftlog.KindNode), newHolds(r.Guards)
	if len(r.Guards) > 0 {
		objects = slices.Concat(objects, st.OfKind(raftlog.KindService), st.OfKind(raftlog.KindTask))
	}
	for _, o := range objects {
		changed, err := o.Edit(index, func(value api.StoreObject) { r.edit(value, holds) })
		if err != nil {
			return nil, err
		}
		if !bytes.Equal(changed.Raw(), o.Raw()) {
			changes = append(changes, raftlog.Action{Op: raftlog.Update, Object: changed})
		}
	}
	return changes, nil
}

func (r Repairs) edit(value api.StoreObject, holds holds) {
	switch v := value.(type) {
	case *api.Node:
		if slices.Contains(r.Demoted, v.ID) {
			v.Role, v.Spec.DesiredRole = api.NodeRoleManager, api.NodeRoleManager
		}
		holds.node(v)
	case *api.Service:
		holds.service(v)
	case *api.Task:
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
