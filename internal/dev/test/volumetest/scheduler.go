package volumetest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

func (w *World) EditPolicy(_ context.Context, edit func(*workload.Policy) error) (bool, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	return true, edit(&w.State.Policy)
}

func (w *World) Workloads(context.Context) (workload.Swarm, error) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.applyExits()
	s := workload.Swarm{Nodes: slices.Clone(w.State.Nodes), Services: slices.Clone(w.State.Services), Tasks: slices.Clone(w.State.Tasks), Policy: w.State.Policy}
	s.Lineage = w.State.Lineage
	if len(w.exits) > 0 || w.hasClock {
		s.Read = time.Now()
	}
	for i := range s.Nodes {
		s.Nodes[i].Labels = maps.Clone(s.Nodes[i].Labels)
	}
	return s, nil
}

func (w *World) Has(context.Context, workload.Data) (bool, error) {
	return false, errors.ErrUnsupported
}

func (w *World) RemoveNode(_ context.Context, id string, _ bool) error {
	w.Change(func() {
		w.State.Nodes = slices.DeleteFunc(w.State.Nodes, func(n workload.Node) bool { return n.ID == id })
	})
	return nil
}

func (w *World) Hold(ctx context.Context, id string) (workload.Hold, bool, error) {
	s, _ := w.Workloads(ctx)
	service, _ := find.First(s.Services, func(s workload.Service) bool { return s.ID == id })
	hold, held := service.Hold()
	return hold, held, nil
}

func (w *World) EditService(_ context.Context, id string, edit func(*workload.Service)) error {
	w.Change(func() {
		for i, s := range w.State.Services {
			if s.ID == id {
				s.Labels, s.Mounts = maps.Collect(maps.All(s.Labels)), slices.Clone(s.Mounts)
				edit(&s)
				s.NoteEndedHold(w.State.Services[i])
				w.State.Services[i] = s
			}
		}
	})
	return nil
}

func (w *World) EditNodeLabels(_ context.Context, id string, edit func(map[string]string)) error {
	w.EditNode(id, func(n *workload.Node) { edit(n.Labels) })
	return nil
}

func (w *World) EditNode(id string, edit func(*workload.Node)) {
	w.Change(func() {
		for i := range w.State.Nodes {
			if w.State.Nodes[i].ID == id {
				edit(&w.State.Nodes[i])
			}
		}
	})
}

// Change edits the state, and then stops and starts tasks as Swarm would.
func (w *World) Change(edit func()) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	edit()
	if w.isStopped {
		return
	}
	model := workload.New(w.State)
	fits := func(s workload.Service, id string) bool {
		n, _ := find.First(w.State.Nodes, func(n workload.Node) bool { return n.ID == id })
		_, allowed := model.DataOn(s.Name, id)
		return allowed && n.Ready && n.Availability == workload.Active
	}
	var tasks []workload.Task
	for _, t := range w.State.Tasks {
		s, _ := find.First(w.State.Services, func(s workload.Service) bool { return s.ID == t.ServiceID })
		stays := fillsSlot(t) && t.Slot <= s.Replicas && fits(s, t.NodeID) && t.Restarts == s.Restarts
		if !stays && !w.hasExited(t) {
			t.State, t.Desired = "shutdown", "shutdown"
			if t.NodeID != "" {
				w.Nodes[t.NodeID].Stop(t.ID)
			}
		}
		if t.Slot <= s.Replicas && t.NodeID != "" { // Swarm deletes the tasks of a slot that is scaled away
			tasks = append(tasks, t)
		}
	}
	for _, s := range w.State.Services {
		for _, n := range w.State.Nodes {
			hasTask := slices.ContainsFunc(tasks, func(t workload.Task) bool { return t.ServiceID == s.ID && t.NodeID == n.ID && fillsSlot(t) })
			if s.Global && !hasTask && fits(s, n.ID) {
				tasks = append(tasks, w.startTask(s, 0, n.ID))
			}
		}
		for slot := 1; slot <= s.Replicas; slot++ {
			if !slices.ContainsFunc(tasks, func(t workload.Task) bool { return t.ServiceID == s.ID && t.Slot == slot && fillsSlot(t) }) {
				id, _ := find.First(append([]string{w.Preferred}, slices.Sorted(maps.Keys(w.Nodes))...), func(id string) bool {
					return fits(s, id) && hasRoom(s, id, tasks)
				})
				tasks = append(tasks, w.startTask(s, slot, id))
			}
		}
	}
	w.State.Tasks = tasks
	w.applyExits()
}

func hasRoom(s workload.Service, nodeID string, tasks []workload.Task) bool {
	there := slices.DeleteFunc(slices.Clone(tasks), func(t workload.Task) bool { return t.ServiceID != s.ID || t.NodeID != nodeID || !fillsSlot(t) })
	return s.MaxPerNode == 0 || len(there) < s.MaxPerNode
}

func newTask(s workload.Service, slot int, nodeID string) workload.Task {
	now := time.Now()
	return workload.Task{ID: fmt.Sprint(s.Name, ".", slot, ".", now.UnixNano()), ServiceID: s.ID, Slot: slot, NodeID: nodeID, State: "pending", Desired: "running", Created: now, Restarts: s.Restarts}
}

func (w *World) startTask(s workload.Service, slot int, nodeID string) workload.Task {
	t := newTask(s, slot, nodeID)
	if nodeID == "" {
		return t
	}
	var mounts []engine.ContainerMount
	for _, m := range s.Mounts {
		one := engine.ContainerMount{Path: m.Source, Target: m.Target, Writable: !m.ReadOnly}
		if m.Type == workload.Volume {
			one.Volume, one.Path = DataOf(m, slot).Source, m.Subpath
		}
		if workload.BoundDirectory(m.Options) != "" {
			_, err := w.Nodes[nodeID].CreateVolume(w.Context(), one.Volume, m.Options)
			require.NoError(w, err)
		}
		mounts = append(mounts, one)
	}
	w.Nodes[nodeID].Run(t.ID, s.ID, mounts...)
	t.State = "running"
	return t
}

func DataOf(m workload.Mount, slot int) workload.Data {
	return workload.Data{Kind: m.Type, Source: strings.ReplaceAll(m.Source, workload.AnySlot, fmt.Sprint(slot))}
}
