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

func TestExitEndsAHoldOnlyAfterEarlierOnes(t *testing.T) {
	const afterRestore = "complete:2s complete:7s ready:1s"
	for name, c := range map[string]struct {
		before           string
		delay            time.Duration
		isPinned, hasRun bool
	}{
		"server":                {before: "running:9h"},
		"server after reboots":  {before: "complete:9h complete:9h running:9h"},
		"pinned server":         {before: "running:9h", isPinned: true, hasRun: true},
		"periodic":              {before: "complete:3s ready:1h", hasRun: true},
		"periodic, but failed":  {before: "complete:3s failed:1h ready:1h", hasRun: true},
		"periodic, and running": {before: "complete:3s running:1h", delay: time.Hour, hasRun: true},
		"loop":                  {before: "complete:7s complete:7s running:1s", hasRun: true},
	} {
		before := pinnedDatabase(t, c.before)
		before.Services[0].RestartDelay = c.delay
		if !c.isPinned {
			before.Services[0].Constraints = nil
		}
		guard := New(before).DataServices()[0].NewGuard()

		s := pinnedDatabase(t, afterRestore)
		s.Services = before.Services
		s.Nodes[0].Labels = map[string]string{guard.NodeLabel: DataLabelValue}
		guard.Apply(&s.Services[0])
		m := New(s)
		if short := m.Shortfalls(map[string]int{"db": 1}); (len(short) == 0) != c.hasRun {
			t.Errorf("%s: got %+v", name, short)
		}
		if h := m.Held()[0]; strings.Contains(h.Steps.Sentences(), "--constraint-add node.hostname==w1") == c.hasRun {
			t.Errorf("%s: the remedy is %q", name, h.Steps.Sentences())
		}
	}
}

func TestFailingServiceOnTheOnlyNodeShouldBePinned(t *testing.T) {
	for _, isPinned := range []bool{false, true} {
		s := pinnedDatabase(t, crashLoop)
		s.Nodes = s.Nodes[:1]
		if !isPinned {
			s.Services[0].Constraints = nil
		}
		guard := New(s).DataServices()[0].NewGuard()
		s.Nodes[0].Labels = map[string]string{guard.NodeLabel: DataLabelValue}
		guard.Apply(&s.Services[0])
		f := New(s).Shortfalls(map[string]int{"db": 1})[0]
		if !f.EndsHold || strings.Contains(f.Remedy, "Before another node joins") == isPinned {
			t.Errorf("pinned %t: got %+v", isPinned, f)
		}
	}
}
