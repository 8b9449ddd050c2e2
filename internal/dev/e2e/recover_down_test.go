package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRecoveryReportsDownManager kills a recovery before its verification, and closes the leader's port
// to the rejoined manager, which then goes down. The restart of a down manager is tested with a fake in
// pkg/recover, because the race that it repairs cannot be provoked.
func TestRecoveryReportsDownManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		leader := f.leader()
		broken, other := f.others(leader)[0], f.others(leader)[1]
		app := f.deployApplication(leader, broken, "byname") // Swarm may move an unconstrained task before the plan
		f.corruptWAL(broken, leader)
		flags := []string{"--dir", f.node(broken).SwarmDir(), "--manager", other + "=" + f.node(other).DockerHost()}
		run := recoverRun(f.plan(broken, flags).Token, flags)
		if said, err := f.runWatching(broken, run, func(line string, p *os.Process) {
			if strings.Contains(line, "verify that the swarm accepts a write") {
				f.check(p.Kill())
			}
		}); err == nil {
			t.Fatalf("the recovery was not killed:\n%s", said)
		}

		rule := []string{"OUTPUT", "-p", "tcp", "-d", f.node(leader).Address.String(), "--dport", "2377", "-j", "REJECT", "--reject-with", "tcp-reset"}
		f.filter(broken, append([]string{"-A"}, rule...)...)
		f.waitFor(broken+" to be listed as down", func() bool {
			out, _, _ := f.try(other, "quorum")
			return strings.Contains(out, "Docker lists "+broken+" as down")
		})
		f.wantProblems(broken, run, "node "+broken+": Docker lists this manager as down")

		f.filter(broken, append([]string{"-D"}, rule...)...)
		f.wantManagers(leader)
		if out := f.on(broken, run...); strings.Contains(out, "NEEDS ATTENTION") {
			t.Errorf("after the port was opened:\n%s", out)
		}
		app.wantData(leader)
	})
}
