package keys_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestUnlockAtStart: a manager unlocks itself while it belongs to a majority. It stays
// locked when it is alone, during a recovery, and after it was left out of one.
func TestUnlockAtStart(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	survivor := f.Leader() // no log is ahead of the leader's
	lost, a := f.Others(survivor), f.Agents()
	f.AwaitLogs()
	a.Configure("  []\nunlock_at_start: true\n")
	a.StartAgent(f.Managers()...)
	reboot := func(names ...string) {
		f.Start(names...)
		for _, name := range names {
			a.EndAgent(name, syscall.SIGKILL)
		}
		a.StartAgent(names...)
	}

	f.Kill(lost[0])
	reboot(lost[0])
	a.WantLog(lost[0], "this manager was unlocked")
	f.AwaitLogs()

	f.Kill(f.Managers()...)
	reboot(survivor)
	a.WantLog(survivor, "waiting for a majority: 1 ready, 2 needed")
	wantLocked(f, survivor)

	// The agents keep both managers stopped. One is released and joins, which would hang if it had
	// been unlocked.
	flags := f.ManagerFlags(lost[:1])
	f.On(survivor, append([]string{"recover", "run", "--confirm", f.Plan(survivor, flags).Token}, flags...)...)
	if managers := f.ManagersOf(survivor); len(managers) != 2 || !a.IsHeld(lost[1]) {
		t.Fatalf("managers: %v; want two, and the third held", managers)
	}

	f.On(lost[1], "recover", "unfence")
	a.WantLog(lost[1], "does not count it as a manager")
	wantLocked(f, lost[1])
	if _, code := f.Shell(lost[1], "docker swarm leave --force"); code != 0 {
		t.Error("the manager that was left out cannot leave")
	}
}

func wantLocked(f *e2e.Fixture, node string) {
	f.Helper()
	if out, _ := f.Shell(node, "docker info --format '{{.Swarm.LocalNodeState}}'"); strings.TrimSpace(out) != "locked" {
		f.Fatalf("%s is %s, want locked", node, out)
	}
}
