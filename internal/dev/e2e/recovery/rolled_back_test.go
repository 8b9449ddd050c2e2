package recovery_test

import (
	"regexp"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
)

// TestRolledBackManager rejoins a manager with only the commands that status and the plan print.
func TestRolledBackManager(t *testing.T) {
	tier.Need(t, tier.E2E)
	f, leader, others, acked := establish(t, lab.Options{Managers: 3, Autolock: true})
	broken := others[0]
	f.SSHKeys()
	f.StartSSHD(leader)
	f.StartSSHD(others[1])
	rollBack(f, broken, leader)
	rejoinCommand(f, broken)
	f.WantExit(3, "runbook manager-broken", broken, "recover", "plan")

	f.Start(broken) // as systemd does, which leaves the manager locked
	plan := f.Succeed(broken, rejoinCommand(f, broken))
	f.Succeed(broken, regexp.MustCompile("swarmdr recover run --confirm [^`\n]*").FindString(plan))
	f.WantManagers(leader)
	f.WantSecrets(broken, acked)
}

func rejoinCommand(f *e2e.Fixture, node string) string {
	f.Helper()
	var status struct{ Causes []cause.Cause }
	out, _, _ := f.Try(node, "status", "-o", "json")
	f.Decode(out, &status)
	if len(status.Causes) != 1 || status.Causes[0].Code != "rolled-back" {
		f.Fatalf("status names the causes %+v", status.Causes)
	}
	return status.Causes[0].Fixes[0].Commands[0]
}
