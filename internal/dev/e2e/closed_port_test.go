package e2e

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestPortClosedToOneManager: a manager that cannot reach the leader's port 2377 participates in raft
// until another manager is stopped. Then the ports of all running managers respond, but there is no
// leader.
func TestPortClosedToOneManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	onEngines(t, func(t *testing.T, c swarmCase) {
		f := newFixture(t, lab.Options{Managers: 3, Autolock: c.autolock, Dockerd: c.engine})
		leader := f.leader()
		closed, other := f.others(leader)[0], f.others(leader)[1]
		rule := "iptables -A OUTPUT -p tcp -d " + f.node(leader).Address.String() + " --dport 2377 -j REJECT --reject-with tcp-reset"
		f.succeed(closed, rule+" 2>&1")

		f.waitFor("docker calls "+closed+" down, and that is told", func() bool {
			out, _, _ := f.try(other, "quorum")
			return strings.Contains(out, "Docker lists "+closed+" as down although it participates in raft")
		})
		f.waitFor(other+" cannot be stopped", func() bool {
			out, _, code := f.try(other, "quorum", "--safe-to-stop")
			return code == 2 && strings.Contains(out, "no other manager can reach a majority")
		})
		f.stop(other)
		f.waitFor("nobody leads, and that is critical", func() bool {
			out, _, code := f.try(leader, "quorum")
			return code == 2 && strings.Contains(out, "there is no leader")
		})
		f.waitFor("the plan says that nobody leads", func() bool {
			_, stderr, _ := f.try(leader, "recover", "plan")
			if strings.Contains(stderr, "majority of the managers is still running") {
				f.Fatal(stderr)
			}
			return strings.Contains(stderr, "reachable but have no leader")
		})
	})
}
