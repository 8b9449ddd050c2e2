package workload

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func TestHomesForARecovery(t *testing.T) {
	// A task is SLOT NODE STATE DESIRED, and the oldest comes first.
	for name, c := range map[string]struct {
		service  Service
		tasks    []string
		recorded []string
		want     string
	}{
		"between two tasks":        {Service{Replicas: 1}, []string{"1 a failed shutdown", "1 b rejected ready"}, nil, "a"},
		"only rejected":            {Service{Replicas: 1}, []string{"1 b rejected ready"}, nil, "b"},
		"rejected far from a copy": {Service{Replicas: 1}, []string{"1 b rejected ready"}, []string{"a"}, "a"},
		"one of two replicas":      {Service{Replicas: 2}, []string{"1 a running running", "2 b failed shutdown"}, nil, "a b"},
		"forgotten":                {Service{Replicas: 1}, nil, []string{"b", "a"}, "b"},
		"forgotten, pinned":        {Service{Replicas: 1, Constraints: []string{"node.hostname==b"}}, nil, nil, "b"},
		"forgotten, no backup":     {Service{Replicas: 1}, nil, nil, "an unknown node"},
		"it has never run":         {Service{Replicas: 1, Created: time.Unix(0, 0)}, []string{"1 b rejected ready"}, nil, ""},
		"no node may run it":       {Service{Replicas: 1, Constraints: []string{"node.hostname==c"}}, nil, nil, ""},
		"scaled to zero":           {Service{}, []string{"1 a shutdown shutdown"}, []string{"a"}, ""},
		"a failed migration":       {Service{Replicas: 1, OneShot: true}, []string{"1 a failed shutdown"}, []string{"a"}, ""},
		"global, only rejected":    {Service{Global: true}, []string{"0 a running running", "0 b rejected ready"}, nil, "a b"},
		"global, forgotten":        {Service{Global: true}, nil, []string{"b"}, "b"},
	} {
		s := Swarm{Services: []Service{c.service}}
		s.Services[0].Name = "db"
		s.Services[0].Mounts = []Mount{{Type: Volume, Source: "pg"}}
		for _, id := range []string{"a", "b"} {
			s.Nodes = append(s.Nodes, Node{ID: id, Hostname: id, Ready: true, Availability: Active})
		}
		for i, text := range c.tasks {
			task := Task{Created: time.Unix(int64(i), 0)}
			if _, err := fmt.Sscan(text, &task.Slot, &task.NodeID, &task.State, &task.Desired); err != nil {
				t.Fatal(err)
			}
			s.Tasks = append(s.Tasks, task)
		}
		recorded := map[string][]Home{}
		for _, id := range c.recorded {
			recorded["db"] = append(recorded["db"], Home{NodeID: id, Data: []Data{{Volume, "pg"}}})
		}

		var got []string
		for _, h := range New(s).ForRecovery(recorded).DataServices()[0].Homes {
			got = append(got, h.Hostname)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got the homes %q, want %q", name, got, c.want)
		}
	}
}
