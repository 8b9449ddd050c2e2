package recover

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestPlanWarnsOfAnInactiveNode(t *testing.T) {
	const remedy = " will not start there. To activate it, run `docker node update --availability active new` after the recovery."
	for name, c := range map[string]struct {
		availability, home, constraint string
		isMember                       bool
		want                           string
	}{
		"it has data":             {availability: workload.Drain, home: "m3", want: "m3 is drained, so db" + remedy},
		"a constraint names it":   {availability: workload.Paused, home: "m1", constraint: "node.hostname==m3", want: "m3 is paused, so web" + remedy},
		"no service needs it":     {availability: workload.Drain, home: "m1"},
		"it is active":            {availability: workload.Active, home: "m3"},
		"its new host has joined": {availability: workload.Drain, home: "m3", isMember: true},
	} {
		swarm := schedulerWith(c.home, "m1", "m3").Swarm
		swarm.Nodes[1].Availability = c.availability
		swarm.Services = append(swarm.Services, workload.Service{ID: "id-web", Name: "web", Replicas: 1, Constraints: strings.Fields(c.constraint)})
		p := &Plan{Situation: QuorumLost, Steps: []Step{{Kind: StepVerify}}}
		p.Mapping = []MappedHost{{NodeID: "id-m3", Name: "m3", Option: "m3", Hostname: "new", Member: c.isMember}}
		p.Evidence.services = workload.New(swarm)

		p.planServices()
		if got := strings.Join(p.Warnings, "\n"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
