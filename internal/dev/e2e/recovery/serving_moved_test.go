package recovery_test

import (
	"slices"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestManagerBrokenMoved rejoins one of three managers at a new address.
func TestManagerBrokenMoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	leader := f.Leader()
	others := f.Others(leader)
	moved, steward := others[0], others[1]
	acked := f.Secrets(leader, "acked", 3)
	rejoinBroken(f, moved, []string{
		"--dir", f.Node(moved).SwarmDir(), "--manager", steward + "=" + f.Node(steward).DockerHost(),
		"--replace", moved, "--advertise-addr", "10.99.0.200",
	})
	f.WantManagers(leader)
	f.WantSecrets(moved, acked)
	if !slices.ContainsFunc(f.Nodes(leader), func(n swarm.Node) bool {
		return n.Description.Hostname == moved && n.ManagerStatus != nil && n.ManagerStatus.Addr == "10.99.0.200:2377"
	}) {
		f.Errorf("%s is not at its new address", moved)
	}
}
