package e2e

import (
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// TestAutopilotSparesServices has one manager too many, and the autopilot retires m2, which has
// the label role=db and all data. Then all managers are drained and one is lost, so that m2 is
// both the spare and the last active node.
func TestAutopilotSparesServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	onBothEnginesAndLocks(t, testAutopilotSparesServices)
}

func testAutopilotSparesServices(t *testing.T, c swarmCase) {
	p := newFixture(t, c.lab(4, 0)).withSpares(briskPilot)
	p.updateNode("m1", p.nodeID("m4"), func(s *swarm.NodeSpec) { s.Labels["zone"] = zoneOf("m2") })
	app := p.deployApplication("m1", "m2", "web", "db", "bylabel")
	wantM2 := func(want string) {
		t.Helper()
		if got := p.succeed("m1", "docker node inspect --format '{{.Spec.Role}} {{.Spec.Availability}} {{.Spec.Labels.role}}' m2"); got != want+"\n" {
			t.Fatalf("m2 is %q, want %q", got, want)
		}
		app.wantData("m1")
	}
	p.startAgent(p.hosts...)
	p.awaitDone("m1", membership.Retire)
	p.awaitWhole()
	wantM2("worker active db")

	p.succeed("m1", "for n in m1 m3 m4; do docker node update --availability drain $n || exit; done")
	p.loseHost("m3")
	p.awaitDone("m1", membership.Confirm)
	p.awaitFinding("m1", "confirm m2 as a manager, but do not drain it like the others: service bylabel")
	wantM2("manager active db")
}

// TestAutopilotReturnsServices loses the manager to which a service is pinned. When the host is
// back, the service runs with its data.
func TestAutopilotReturnsServices(t *testing.T) {
	tier.Need(t, tier.E2E)
	for service, bringBack := range map[string]func(*piloted){
		"bylabel": func(p *piloted) {
			p.awaitDone("m1", membership.Remove)
			p.bootHost("m3")
		},
		"byid": func(p *piloted) {
			p.awaitFinding("m1", "if the node of m3 is removed, service byid")
			p.bootHost("m3")
			p.tryUnlock("m3")
		},
	} {
		t.Run(service, func(t *testing.T) {
			onBothEnginesAndLocks(t, func(t *testing.T, c swarmCase) {
				p := newFixture(t, c.lab(3, 1)).withAutopilot(briskPilot)
				app := p.deployApplication("m1", "m3", service)
				p.loseHost("m3")
				bringBack(p)
				p.awaitDone("m1", membership.Adopt)
				app.wantData("m1")
				p.awaitStatus("m1", "m3 is a fit spare", func(s *membership.Status) bool {
					fit, _ := s.Spares()
					return fit == 1
				})
			})
		})
	}
}
