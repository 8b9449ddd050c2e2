package recover

import (
	"context"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// fakeFinder stands for the agent of a node. TestAlive has the real one.
type fakeFinder struct {
	DataRestorer
	found map[workload.Data]bool
}

func (f fakeFinder) FindData(context.Context, string, string, []workload.Data) map[workload.Data]bool {
	return f.found
}

func TestFatesOnRejoinedHost(t *testing.T) {
	pg := workload.Data{Kind: workload.Volume, Source: "pg"}
	for name, c := range map[string]struct {
		found map[workload.Data]bool
		want  string
	}{
		"its old disk": {map[workload.Data]bool{pg: true}, "keep"},
		"reinstalled":  {map[workload.Data]bool{pg: false}, "stay held, held"},
		"no answer":    {nil, "stay held, held"},
	} {
		p := &Plan{Situation: StaleNodes, Steps: []Step{{Kind: StepRemoveNode, Target: "id-m2"}, {Kind: StepVerifyRepair}}}
		e := &p.Evidence
		e.Serving = &Serving{Nodes: []Node{
			{ID: "id-m2", Hostname: "m2", Host: "10.0.0.2", Down: true},
			{ID: "id-new", Hostname: "m2", Host: "10.0.0.2", Ready: true},
		}}
		e.services = workload.New(schedulerWith("m2", "m1", "m2").Swarm)
		e.askSuccessors(t.Context(), fakeFinder{found: c.found}, e.services.Requirements())
		p.planServices()
		if got := describeFates(p); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
