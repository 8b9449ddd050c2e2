package monitoring_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestPortClosedToOneManager: a manager that cannot reach the leader's port 2377 participates in raft
// until another manager is stopped. Then the ports of all running managers respond, but there is no
// leader.
func TestPortClosedToOneManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: c.Autolock, Dockerd: c.Engine})
		leader := f.Leader()
		closed, other := f.Others(leader)[0], f.Others(leader)[1]
		rule := "iptables -A OUTPUT -p tcp -d " + f.Node(leader).Address.String() + " --dport 2377 -j REJECT --reject-with tcp-reset"
		f.Succeed(closed, rule+" 2>&1")

		f.WaitFor("docker calls "+closed+" down, and that is told", func() bool {
			out, _, _ := f.Try(other, "quorum")
			return strings.Contains(out, "Docker lists "+closed+" as down although it participates in raft")
		})
		f.WaitFor(other+" cannot be stopped", func() bool {
			out, _, code := f.Try(other, "quorum", "--safe-to-stop")
			return code == 2 && strings.Contains(out, "no other manager can reach a majority")
		})
		f.Stop(other)
		f.WaitFor("nobody leads, and that is critical", func() bool {
			out, _, code := f.Try(leader, "quorum")
			return code == 2 && strings.Contains(out, "there is no leader")
		})
		f.WaitFor("the plan says that nobody leads", func() bool {
			_, stderr, _ := f.Try(leader, "recover", "plan")
			if strings.Contains(stderr, "majority of the managers is still running") {
				f.Fatal(stderr)
			}
			return strings.Contains(stderr, "reachable but have no leader")
		})
	})
}
