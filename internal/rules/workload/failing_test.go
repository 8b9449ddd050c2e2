package workload

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// withHistory takes the tasks of one replica as STATE:LIFETIME, the oldest first. The state "gap" has no task.
func withHistory(t *testing.T, history string) Swarm {
	s := Swarm{Nodes: []Node{{ID: "n1", Ready: true}}, Services: []Service{{ID: "db", Name: "db", Replicas: 1}}, Read: time.Unix(1e9, 0)}
	for i, word := range strings.Fields(history) {
		state, text, _ := strings.Cut(word, ":")
		lifetime, err := time.ParseDuration(text)
		require.NoError(t, err)
		task := Task{ID: fmt.Sprint(i), ServiceID: "db", Slot: 1, NodeID: "n1", State: state, Desired: "shutdown", Created: s.Read}
		s.Read = s.Read.Add(lifetime)
		task.Changed = s.Read
		switch state {
		case "gap":
			continue
		case "running", "ready":
			task.Desired = state
			task.Changed = task.Created
		case "starting":
			task.Desired = "running"
			task.HasContainer = true
		case "pending":
			task.Desired = "running"
			task.NodeID = ""
		case "failed":
			task.Error = "task: non-zero exit (1)"
		case "rebooted":
			task.State = "failed"
			task.Error = "No such container: db.1"
		}
		s.Tasks = append(s.Tasks, task)
	}
	return s
}

func TestFailures(t *testing.T) {
	const loop = "failed:9h failed:8s failed:8s "
	for history, want := range map[string]struct{ exist, repeated bool }{
		loop:                            {true, true},
		loop + "ready:1s":               {true, true},
		loop + "running:15s":            {true, true},
		loop + "running:16s":            {},
		loop + "shutdown:9h running:1s": {},
		loop + "rejected:9h running:1s": {},
		loop + "failed:9h running:1s":   {exist: true},
		loop + "rebooted:1m running:1s": {exist: true},
		"failed:9h running:1s":          {exist: true},
		"failed:8s gap:3m failed:8s gap:3m failed:8s running:1s": {exist: true},
		"failed:9h running:10s":                                  {},
		"failed:9h failed:9h failed:9h running:1s":               {exist: true},
		"failed:2m failed:2m failed:2m running:59s":              {true, true},
		"failed:2m failed:2m failed:2m running:1m":               {},
		"rebooted:1m rebooted:1m rebooted:1m running:1s":         {exist: true},
		"complete:8s complete:8s complete:8s running:1s":         {},
	} {
		m := New(withHistory(t, history))
		got := m.FailuresOn("db", "n1")
		if got.Exist() != want.exist || got.Repeated != want.repeated {
			t.Errorf("%s: got %+v, want %+v", history, got, want)
		}
		need := m.Needs()[0]
		short := m.Shortfalls(map[string]int{"db": 1})
		if need.Has(NotRunning) != want.repeated || (len(short) > 0) != want.repeated {
			t.Errorf("%s: got the risks %v and the shortfalls %v", history, need.Risks, short)
		}
		if m.FailuresOn("db", "n2").Exist() {
			t.Errorf("%s: another node has failures", history)
		}
	}
}

func TestStoppedServiceIsNotFailing(t *testing.T) {
	s := withHistory(t, "failed:8s failed:8s failed:8s")
	s.Services[0].Replicas = 0
	if New(s).FailuresOn("db", "").Repeated {
		t.Error("a service without replicas keeps failing")
	}
}

func TestLeftoverVXLANNamesItsHost(t *testing.T) {
	s := withHistory(t, "rejected:1s ready:1s")
	s.Nodes = append(s.Nodes, Node{ID: "n2", Hostname: "m2", Ready: true})
	s.Tasks[0].NodeID = "n2"
	s.Tasks[0].Error = `subnet sandbox join failed for "10.0.1.0/24": error creating vxlan interface: file exists`
	m := New(s)
	for _, remedy := range []string{m.Needs()[0].Risks[0].Remedy, m.Shortfalls(map[string]int{"db": 1})[0].Remedy} {
		if !strings.Contains(remedy, "On m2, run `ip ") {
			t.Errorf("the remedy is %q", remedy)
		}
	}
}
