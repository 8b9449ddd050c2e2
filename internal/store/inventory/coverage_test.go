package inventory

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestForHome(t *testing.T) {
	older := &volumes.Backup{Service: "db", NodeID: "n1", Hostname: "w1", Started: day}
	newer := &volumes.Backup{Service: "db", NodeID: "n2", Hostname: "w1", Started: day.Add(time.Hour)}
	x := &Inventory{newest: map[string][]*volumes.Backup{"db": {newer, older}}}
	for name, c := range map[string]struct {
		id, hostname, otherHome string
		want                    *volumes.Backup
	}{
		"its own, although older": {id: "n1", hostname: "w1", want: older},
		"renamed":                 {id: "n1", hostname: "w9", want: older},
		"rejoined":                {id: "n3", hostname: "w1", want: newer},
		"a replica has its name":  {id: "n3", hostname: "w1", otherHome: "n2", want: older},
		"a host without a backup": {id: "n3", hostname: "w3"},
	} {
		home := workload.Home{NodeID: c.id, Hostname: c.hostname}
		s := &Service{DataService: workload.DataService{Service: workload.Service{Name: "db"}, Homes: []workload.Home{home, {NodeID: c.otherHome}}}}
		if got := x.forHome(s, home); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestAssess(t *testing.T) {
	cache, own := workload.Data{Kind: workload.Volume, Source: "cache"}, workload.Data{Kind: workload.Volume, Source: "own"}
	w := workload.Swarm{Nodes: []workload.Node{{ID: "n1", Hostname: "w1"}, {ID: "n2", Hostname: "w2"}}}
	add := func(name, label, value string, nodes []string, data ...workload.Data) {
		s := workload.Service{ID: name, Name: name, Labels: map[string]string{label: value}}
		for _, d := range data {
			s.Mounts = append(s.Mounts, workload.Mount{Type: d.Kind, Source: d.Source})
		}
		w.Services = append(w.Services, s)
		for i, id := range nodes {
			w.Tasks = append(w.Tasks, workload.Task{ID: name + id, ServiceID: name, Slot: i + 1, NodeID: id, State: "running", Desired: "running"})
		}
	}
	add("db", workload.MountsLabel, "pg", []string{"n1", "n2"}, pg, cache)
	add("dropped", "other", "", []string{"n1"}, own)
	add("plain", "other", "", []string{"n1"}, pg, cache)
	add("stopped", workload.BackupLabel, "true", nil, cache)
	add("typo", workload.BackupLabel, "maybe", []string{"n1"}, cache)
	backup := func(service string, d workload.Data) *volumes.Backup {
		return &volumes.Backup{Service: service, NodeID: "n1", Hostname: "w1", Started: day, Method: workload.Live, Contents: volumes.Contents{Parts: []volumes.Part{{Data: d}}}}
	}
	want := []Coverage{
		{Service: "db", NodeID: "n1", Hostname: "w1", Requested: true, At: day, Method: workload.Live, MethodName: "live", Excluded: []workload.Data{cache}},
		{Service: "db", NodeID: "n2", Hostname: "w2", Requested: true, Missing: []workload.Data{pg}, Excluded: []workload.Data{cache}},
		{Service: "dropped", NodeID: "n1", Hostname: "w1", Requested: true, Dropped: true, At: day, Method: workload.Live, MethodName: "live"},
		{Service: "plain", NodeID: "n1", Hostname: "w1", Excluded: []workload.Data{cache}, SharedWith: []string{"db"}, SharedAt: day},
		{Service: "stopped", Requested: true, Missing: []workload.Data{cache}},
		{Service: "typo", NodeID: "n1", Hostname: "w1", Requested: true, Problem: "label swarmdr.backup must be true or false", Invalid: true, Missing: []workload.Data{cache}},
	}
	if diff := cmp.Diff(want, New(workload.New(w), []*volumes.Backup{backup("db", pg), backup("dropped", own)}).Assess()); diff != "" {
		t.Error(diff)
	}
}
