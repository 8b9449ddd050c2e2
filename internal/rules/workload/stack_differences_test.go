package workload

import "testing"

func TestGlobalServiceHasNoMountOnADrainedNode(t *testing.T) {
	s := Service{ID: "agent", Name: "agent", Global: true, Mounts: []Mount{{Type: Volume, Source: "state", Target: "/state"}}}
	for availability, want := range map[string]int{Active: 1, Drain: 0, Paused: 0} {
		m := New(Swarm{Services: []Service{s}, Nodes: []Node{{ID: "w1", Hostname: "w1", Ready: true, Availability: availability}}})
		if open := m.AuditTasks(m, s); len(open) != want {
			t.Errorf("with the availability %s, got %+v, want %d open mounts", availability, open, want)
		}
	}
}
