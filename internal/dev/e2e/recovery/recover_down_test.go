package recovery_test

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRecoveryReportsDownManager kills a recovery before its verification, and closes the leader's port
// to the rejoined manager, which then goes down. The restart of a down manager is tested with a fake in
// pkg/recover, because the race that it repairs cannot be provoked.
func TestRecoveryReportsDownManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		leader := f.Leader()
		broken, other := f.Others(leader)[0], f.Others(leader)[1]
		app := f.DeployApplication(leader, broken, "byname") // Swarm may move an unconstrained task before the plan
		f.CorruptWAL(broken, leader)
		flags := []string{"--dir", f.Node(broken).SwarmDir(), "--manager", other + "=" + f.Node(other).DockerHost()}
		run := e2e.RecoverRun(f.Plan(broken, flags).Token, flags)
		if said, err := f.RunWatching(broken, run, func(line string, p *os.Process) {
			if strings.Contains(line, "verify that the swarm accepts a write") {
				f.Check(p.Kill())
			}
		}); err == nil {
			t.Fatalf("the recovery was not killed:\n%s", said)
		}

		rule := []string{"OUTPUT", "-p", "tcp", "-d", f.Node(leader).Address.String(), "--dport", "2377", "-j", "REJECT", "--reject-with", "tcp-reset"}
		f.Filter(broken, append([]string{"-A"}, rule...)...)
		f.WaitFor(broken+" to be listed as down", func() bool {
			out, _, _ := f.Try(other, "quorum")
			return strings.Contains(out, "Docker lists "+broken+" as down")
		})
		f.WantProblems(broken, run, "node "+broken+": Docker lists this manager as down")

		f.Filter(broken, append([]string{"-D"}, rule...)...)
		f.WantManagers(leader)
		if out := f.On(broken, run...); strings.Contains(out, "\nProblem ") {
			t.Errorf("after the port was opened:\n%s", out)
		}
		app.WantData(leader)
	})
}
