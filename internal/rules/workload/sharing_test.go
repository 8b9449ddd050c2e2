package workload

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// sharingSwarm has the manager m and the workers w1 and w2.
type sharingSwarm struct{ Swarm }

func newSharingSwarm() *sharingSwarm {
	s := &sharingSwarm{}
	for _, id := range []string{"m", "w1", "w2"} {
		s.Nodes = append(s.Nodes, Node{ID: id, Hostname: id, Manager: id == "m", Ready: true, Availability: Active, Labels: map[string]string{}})
	}
	return s
}

// run adds a service with a task on each of the nodes.
func (s *sharingSwarm) run(service Service, nodeIDs ...string) {
	service.ID = service.Name
	if !service.Global {
		service.Replicas = len(nodeIDs)
	}
	s.Services = append(s.Services, service)
	for i, id := range nodeIDs {
		t := Task{ID: fmt.Sprint(service.Name, i), ServiceID: service.ID, NodeID: id, State: "running", Desired: "running"}
		if !service.Global {
			t.Slot = i + 1
		}
		s.Tasks = append(s.Tasks, t)
	}
}

func TestShare(t *testing.T) {
	volume := func(name string) []Mount { return []Mount{{Type: Volume, Source: name, Target: "/data"}} }
	for name, c := range map[string]struct {
		arrange  func(*sharingSwarm)
		conflict string
		want     Sharing
	}{
		"different volumes": {arrange: func(s *sharingSwarm) {
			s.run(Service{Name: "a", Mounts: volume("a")}, "m")
			s.run(Service{Name: "b", Mounts: volume("b")}, "w1")
		}},
		"a volume for each replica": {arrange: func(s *sharingSwarm) {
			s.run(Service{Name: "a", Mounts: volume("a-" + AnySlot)}, "m", "w1")
		}},
		"one name on a node with its own host": {arrange: func(s *sharingSwarm) {
			s.run(Service{Name: "a", Mounts: volume("a")}, "m", "w2")
		}},
		"two volumes with one name": {
			arrange: func(s *sharingSwarm) {
				s.run(Service{Name: "a", Mounts: volume("data")}, "m")
				s.run(Service{Name: "b", Mounts: volume("data")}, "w1")
				s.run(Service{Name: "c", Mounts: volume("other")}, "w1")
			},
			conflict: "swarmdr volume restore b --from w1", want: Sharing{LeftOut: []Placed{{"b", "w1"}}},
		},
		"a global service": {
			arrange:  func(s *sharingSwarm) { s.run(Service{Name: "a", Global: true, Mounts: volume("a")}, "m", "w1", "w2") },
			conflict: "a global service has one task", want: Sharing{Dropped: []Placed{{"a", "w1"}}},
		},
		"one port twice": {
			arrange: func(s *sharingSwarm) {
				s.run(Service{Name: "a", HostPorts: []string{"80/tcp"}}, "m")
				s.run(Service{Name: "b", HostPorts: []string{"80/tcp"}}, "w1")
			},
			conflict: "a and b both publish the port 80/tcp",
		},
		"one replica per node": {
			arrange:  func(s *sharingSwarm) { s.run(Service{Name: "a", MaxPerNode: 1}, "m", "w1", "w2") },
			conflict: "docker service scale a=2",
		},
		"labels that conflict": {
			arrange: func(s *sharingSwarm) {
				s.Nodes[0].Labels["disk"] = "ssd"
				s.Nodes[1].Labels["disk"] = "hdd"
				s.run(Service{Name: "a", Constraints: []string{"node.labels.disk==hdd"}, Mounts: volume("a")}, "w1")
			},
			conflict: "different values for the label disk",
			want:     Sharing{Repinned: map[string]map[string]string{"a": {"node.labels.disk==hdd": "w1"}}},
		},
		"a role that another node still has": {arrange: func(s *sharingSwarm) {
			s.run(Service{Name: "a", Constraints: []string{"node.role==worker"}}, "w1")
		}},
		"a role, and data": {
			arrange: func(s *sharingSwarm) {
				s.run(Service{Name: "a", Constraints: []string{"node.role==worker"}, Mounts: volume("a")}, "w1")
			},
			want: Sharing{Repinned: map[string]map[string]string{"a": {"node.role==worker": "w1"}}},
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSharingSwarm()
			c.arrange(s)
			got := New(s.Swarm).Share([][]string{{"m", "w1"}}, nil)
			if text := strings.Join(got.Conflicts, "\n"); !strings.Contains(text, c.conflict) || len(got.Conflicts) != min(len(c.conflict), 1) {
				t.Errorf("got the conflicts %q, want %q", got.Conflicts, c.conflict)
			}
			got.Conflicts = nil
			if len(got.Repinned) == 0 {
				got.Repinned = nil
			}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("got %+v, want %+v", got, c.want)
			}
		})
	}
}
