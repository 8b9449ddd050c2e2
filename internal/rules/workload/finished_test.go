package workload

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/successor"
)

func TestFinished(t *testing.T) {
	for name, c := range map[string]struct {
		oneShot  bool
		replicas int
		states   []string // of slot 1, the oldest first
		want     bool
	}{
		"completed":           {true, 1, []string{"complete"}, true},
		"after a failure":     {true, 1, []string{"failed", "complete"}, true},
		"failed":              {true, 1, []string{"complete", "failed"}, false},
		"runs again":          {true, 1, []string{"complete", "running"}, false},
		"stopped by Swarm":    {true, 1, []string{"shutdown"}, false},
		"never started":       {true, 1, nil, false},
		"one of two replicas": {true, 2, []string{"complete"}, false},
		"always restarted":    {false, 1, []string{"complete"}, false},
	} {
		swarm := Swarm{
			Nodes:    []Node{{ID: "new", Hostname: "new", Labels: map[string]string{successor.Label("old"): "old"}}},
			Services: []Service{{ID: "init", Name: "init", OneShot: c.oneShot, Replicas: c.replicas, Constraints: []string{"node.hostname==old"}}},
		}
		for i, state := range c.states {
			swarm.Tasks = append(swarm.Tasks, Task{ServiceID: "init", Slot: 1, NodeID: "old", State: state, Desired: "running", Created: time.Unix(int64(i), 0)})
		}
		m := New(swarm)
		s := m.Services()[0]
		if s.Finished != c.want || m.MayRun(s, "new") != c.want || (c.want && m.Needs()[0].Has(NotRunning)) {
			t.Errorf("%s: finished is %v, with the risks %v", name, s.Finished, m.Needs()[0].Risks)
		}
	}
}
