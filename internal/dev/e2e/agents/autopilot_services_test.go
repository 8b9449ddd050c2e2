package agents_test

import (
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// TestAutopilotSparesServices has one manager too many, and the autopilot retires m2, which has
// the label role=db and all data. Then all managers are drained and one is lost, so that m2 is
// both the spare and the last active node.
func TestAutopilotSparesServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testAutopilotSparesServices)
}

func testAutopilotSparesServices(t *testing.T, c e2e.SwarmCase) {
	p := e2e.NewFixture(t, c.Lab(4, 0)).WithSpares(e2e.BriskPilot)
	p.UpdateNode("m1", p.NodeID("m4"), func(s *swarm.NodeSpec) { s.Labels["zone"] = e2e.ZoneOf("m2") })
	app := p.DeployApplication("m1", "m2", "web", "db", "bylabel")
	wantM2 := func(want string) {
		t.Helper()
		if got := p.Succeed("m1", "docker node inspect --format '{{.Spec.Role}} {{.Spec.Availability}} {{.Spec.Labels.role}}' m2"); got != want+"\n" {
			t.Fatalf("m2 is %q, want %q", got, want)
		}
		app.WantData("m1")
	}
	p.StartAgent(p.Hosts...)
	p.AwaitDone("m1", membership.Retire)
	awaitWhole(p)
	wantM2("worker active db")

	p.Succeed("m1", "for n in m1 m3 m4; do docker node update --availability drain $n || exit; done")
	loseHost(p, "m3")
	p.AwaitDone("m1", membership.Confirm)
	p.AwaitFinding("m1", "confirm m2 as a manager, but do not drain it like the others: service bylabel")
	wantM2("manager active db")
}

// TestAutopilotReturnsServices loses the manager to which a service is pinned. When the host is
// back, the service runs with its data.
func TestAutopilotReturnsServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for service, bringBack := range map[string]func(*e2e.Piloted){
		"bylabel": func(p *e2e.Piloted) {
			p.AwaitDone("m1", membership.Remove)
			bootHost(p, "m3")
		},
		"byid": func(p *e2e.Piloted) {
			p.AwaitFinding("m1", "if the node of m3 is removed, service byid")
			bootHost(p, "m3")
			p.TryUnlock("m3")
		},
	} {
		t.Run(service, func(t *testing.T) {
			e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
				p := e2e.NewFixture(t, c.Lab(3, 1)).WithAutopilot(e2e.BriskPilot)
				app := p.DeployApplication("m1", "m3", service)
				loseHost(p, "m3")
				bringBack(p)
				p.AwaitDone("m1", membership.Adopt)
				app.WantData("m1")
				p.AwaitStatus("m1", "m3 is a fit spare", func(s *membership.Status) bool {
					fit, _ := s.Spares()
					return fit == 1
				})
			})
		})
	}
}
