package workload

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestCompletedTaskHasRun(t *testing.T) {
	for name, c := range map[string]struct {
		// states has the oldest task first. Each has lived for lifetime.
		states   string
		lifetime time.Duration
		hasRun   bool
	}{
		"long delay":                  {"complete ready", time.Minute, true},
		"short delay":                 {"complete complete ready", 3 * time.Second, true},
		"one exit":                    {"complete ready", 3 * time.Second, false},
		"failure since":               {"complete complete failed ready", time.Minute, false},
		"server after two restarts":   {"complete complete preparing", time.Hour, false},
		"server that gets no restart": {"complete complete", 3 * time.Second, false},
	} {
		s := Swarm{Nodes: []Node{{ID: "n1", Ready: true}}, Services: []Service{{ID: "s", Name: "s", Replicas: 1}}, Read: time.Now()}
		for i, state := range strings.Fields(c.states) {
			task := Task{ID: fmt.Sprint(i), ServiceID: "s", Slot: 1, NodeID: "n1", State: state, Desired: "ready", Created: s.Read}
			if state == "failed" {
				task.Error = "task: non-zero exit (1)"
			}
			s.Read = s.Read.Add(c.lifetime)
			task.Changed = s.Read
			s.Tasks = append(s.Tasks, task)
		}
		if short := New(s).Shortfalls(map[string]int{"s": 1}); (len(short) == 0) != c.hasRun {
			t.Errorf("%s: got %+v", name, short)
		}
	}
}
