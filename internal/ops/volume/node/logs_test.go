package node

import (
	"fmt"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestOnlyWrittenLogsAreData(t *testing.T) {
	c := engine.Container{ServiceID: "1", Service: "web", Mounts: []engine.ContainerMount{
		{Path: "/var/log", Writable: true}, {Path: "/var/log/read"}, {Path: "/var/log/written", Writable: true},
	}}
	if got := fmt.Sprint(DataOf(c)); got != "[path /var/log/written]" {
		t.Errorf("got %s", got)
	}
	for _, m := range c.Mounts[1:] {
		d := workload.Data{Kind: workload.Bind, Source: m.Path}
		_, isMounted, err := new(worker).findMount(t.Context(), d, location{named: m.Path, path: m.Path}, []engine.Container{c})
		if err != nil || isMounted != m.Writable {
			t.Errorf("%s is allowed as the mount of a task: %t, %v", m.Path, isMounted, err)
		}
		s := leftoverSearch{found: map[workload.Data]*Leftover{}}
		if err := s.addContainers(t.Context(), replacedEngine{containers: []engine.Container{c}}); err != nil || s.found[d].isHostPath() == m.Writable {
			t.Errorf("on a replaced host, %s is %+v, %v", m.Path, s.found[d], err)
		}
	}
}
