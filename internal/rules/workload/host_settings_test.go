package workload

import (
	"strings"
	"testing"
)

func TestHostSettings(t *testing.T) {
	networks := map[string]Network{"lan": {"macvlan", "lanconf"}, "mesh": {Driver: "weave"}, "plain": {Driver: "overlay"}}
	for _, c := range []struct {
		service Service
		want    string
	}{
		{Service{Constraints: []string{"engine.labels.disk == ssd"}}, "a label in daemon.json for engine.labels.disk == ssd"},
		{Service{Constraints: []string{"engine.labels.disk==hdd"}}, ""},
		{Service{Constraints: []string{"engine.labels.disk!=hdd"}}, ""},
		{Service{Uses: HostUses{NetworkIDs: []string{"lan", "mesh"}}}, "the config-only network lanconf, and the network plugin weave"},
		{Service{Uses: HostUses{NetworkIDs: []string{"plain"}, LogDriver: "journald"}}, ""},
		{Service{Uses: HostUses{LogDriver: "loki"}}, "the logging plugin loki"},
		{Service{Uses: HostUses{GenericResources: []string{"gpu"}}}, "the generic resource gpu in daemon.json"},
		{Service{Mounts: []Mount{{Driver: "rclone"}, {Driver: "local"}, {Driver: "rclone"}}}, "the volume plugin rclone"},
	} {
		c.service.Name = "a"
		m := New(Swarm{Nodes: []Node{{ID: "n", EngineLabels: map[string]string{"disk": "ssd"}}}, Services: []Service{c.service}})
		if got := strings.Join(m.HostSettings("n", networks), ""); strings.TrimPrefix(got, "service a needs ") != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
