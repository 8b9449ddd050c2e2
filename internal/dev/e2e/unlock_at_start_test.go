package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestUnlockAtStart: a manager unlocks itself while it belongs to a majority. It stays
// locked when it is alone, during a recovery, and after it was left out of one.
func TestUnlockAtStart(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	survivor := f.leader() // no log is ahead of the leader's
	lost, a := f.others(survivor), f.agents()
	f.awaitLogs()
	a.configure("  []\nunlock_at_start: true\n")
	a.startAgent(f.managers()...)
	reboot := func(names ...string) {
		f.start(names...)
		for _, name := range names {
			a.endAgent(name, syscall.SIGKILL)
		}
		a.startAgent(names...)
	}

	f.kill(lost[0])
	reboot(lost[0])
	a.wantLog(lost[0], "this manager was unlocked")
	f.awaitLogs()

	f.kill(f.managers()...)
	reboot(survivor)
	a.wantLog(survivor, "waiting for a majority: 1 ready, 2 needed")
	f.wantLocked(survivor)

	// The agents keep both managers stopped. One is released and joins, which would hang if it had
	// been unlocked.
	flags := f.managerFlags(lost[:1])
	f.on(survivor, append([]string{"recover", "run", "--confirm", f.plan(survivor, flags).Token}, flags...)...)
	if managers := f.managersOf(survivor); len(managers) != 2 || !a.isHeld(lost[1]) {
		t.Fatalf("managers: %v; want two, and the third held", managers)
	}

	f.on(lost[1], "recover", "unfence")
	a.wantLog(lost[1], "does not count it as a manager")
	f.wantLocked(lost[1])
	if _, code := f.shell(lost[1], "docker swarm leave --force"); code != 0 {
		t.Error("the manager that was left out cannot leave")
	}
}

func (f *fixture) wantLocked(node string) {
	f.Helper()
	if out, _ := f.shell(node, "docker info --format '{{.Swarm.LocalNodeState}}'"); strings.TrimSpace(out) != "locked" {
		f.Fatalf("%s is %s, want locked", node, out)
	}
}
