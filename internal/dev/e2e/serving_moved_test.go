package e2e

import (
	"slices"
	"testing"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestManagerBrokenMoved rejoins one of three managers at a new address.
func TestManagerBrokenMoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	leader := f.leader()
	others := f.others(leader)
	moved, steward := others[0], others[1]
	acked := f.secrets(leader, "acked", 3)
	f.rejoinBroken(moved, []string{
		"--dir", f.node(moved).SwarmDir(), "--manager", steward + "=" + f.node(steward).DockerHost(),
		"--replace", moved, "--advertise-addr", "10.99.0.200",
	})
	f.wantManagers(leader)
	f.wantSecrets(moved, acked)
	if !slices.ContainsFunc(f.nodes(leader), func(n swarm.Node) bool {
		return n.Description.Hostname == moved && n.ManagerStatus != nil && n.ManagerStatus.Addr == "10.99.0.200:2377"
	}) {
		f.Errorf("%s is not at its new address", moved)
	}
}
