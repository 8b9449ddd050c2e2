package autopilot

import (
	"fmt"
	"strings"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// task is the only task of a service. It has a scheduler of its own, because package workload is
// part of what the simulation tests.
type task struct {
	workload.Service
	// host is nil while the task is pending. home is where it ran last, as the node nodeID.
	host, home *fakeHost
	nodeID     string
	history    []workload.Task
}

func (w *world) deploy() {
	h, t := pick(w, w.machines...), &task{}
	t.ID, t.Replicas = fmt.Sprint("service", len(w.tasks)+1), 1
	t.Name = t.ID
	all := []string{"node.role==" + string(h.spec.Role), "node.hostname==" + h.name, "node.labels.role==spare"}
	if h.voter {
		all[2] = "node.labels.role!=spare"
	}
	if w.oneIn(3) {
		setLabel(h, t.ID, "here")
		all[1] = "node.labels." + t.ID + "==here"
	}
	for _, c := range all {
		if w.oneIn(2) {
			t.Constraints = append(t.Constraints, c)
		}
	}
	if w.oneIn(2) {
		t.Mounts = []workload.Mount{{Type: workload.Volume, Source: "data"}}
	}
	w.tracef("%s has the constraints %v and the mounts %v", t.Name, t.Constraints, t.Mounts)
	w.place(t, h)
	w.tasks = append(w.tasks, t)
}

func (w *world) fits(t *task, h *fakeHost) bool {
	if h == nil || !h.listed || !w.isReady(h) || h.spec.Availability != swarm.NodeAvailabilityActive {
		return false
	}
	for _, c := range t.Constraints {
		key, want, equal := strings.Cut(c, "==")
		if !equal {
			key, want, _ = strings.Cut(c, "!=")
		}
		have := h.spec.Labels[strings.TrimPrefix(key, "node.labels.")]
		switch key {
		case "node.role":
			have = string(h.spec.Role)
		case "node.hostname":
			have = h.name
		}
		if (have == want) != equal {
			return false
		}
	}
	return true
}

// schedule moves the tasks that must leave their nodes. It prefers a host without their data.
func (w *world) schedule() {
	if w.leader == nil {
		return
	}
	w.services = workload.Swarm{}
	for _, t := range w.tasks {
		if !w.fits(t, t.host) || t.host.id != t.nodeID {
			next := w.find(func(h *fakeHost) bool { return h != t.home && !h.down && w.fits(t, h) })
			if next == nil && w.fits(t, t.home) {
				next = t.home
			}
			w.place(t, next)
		}
		w.services.Services, w.services.Tasks = append(w.services.Services, t.Service), append(w.services.Tasks, t.history...)
	}
}

func (w *world) place(t *task, h *fakeHost) {
	if h == nil && t.host == nil {
		return
	}
	if n := len(t.history) - 1; t.host != nil {
		t.history[n].State, t.history[n].Desired = "shutdown", "shutdown"
	} else if n >= 0 {
		t.history = t.history[:n]
	}
	next := workload.Task{ID: fmt.Sprint(t.ID, ".", len(t.history)), ServiceID: t.ID, Slot: 1, State: "pending", Desired: "running", Created: time.Now()}
	t.host = h
	if h != nil {
		t.home, t.nodeID = h, h.id
		next.NodeID, next.State, next.HasContainer = h.id, "running", true
	}
	w.tracef("%s is %s %s", t.Name, next.State, next.NodeID)
	t.history = append(t.history, next)
}
