package e2e

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestDemotedJustBefore loses the quorum before a demoted manager has learned that it is a worker.
// That manager would join the recovered swarm by itself and then stop, which would lose the quorum
// again.
func TestDemotedJustBefore(t *testing.T) {
	tier.Need(t, tier.E2E)
	onEngines(t, func(t *testing.T, c swarmCase) {
		f := newFixture(t, lab.Options{Managers: 3, Autolock: c.autolock, Dockerd: c.engine})
		s := demoting(f)
		run := append([]string{"recover", "run", "--confirm", f.plan(s.host, s.flags).Token}, s.flags...)
		said, err := f.runWatching(s.host, run, func(line string, _ *os.Process) {
			if name, _, locked := strings.Cut(line, " is down. Start dockerd on that host"); locked { // Docker 26.1.5
				f.waitFor(name+" is unlocked", func() bool { return f.unlocks(name) })
			}
		})
		if err != nil || !strings.Contains(said, "it was just demoted") {
			t.Errorf("%v\n%s", err, said)
		}
		s.end()
	})
}

// unlocks follows the run's instructions. A dockerd that tried to join through a dead manager must be
// restarted before it accepts the key again.
func (f *fixture) unlocks(name string) bool {
	err := f.sendKey(f.Context(), name, f.unlockKey())
	if err != nil {
		f.stop(name)
		f.start(name)
	}
	return err == nil
}

// demoting demotes a manager that is stopped meanwhile, and kills another.
func demoting(f *fixture) situation {
	survivor, others, acked := f.establish()
	demoted, gone := others[0], others[1]
	id := f.nodeID(demoted)
	f.check(syscall.Kill(f.node(demoted).PID(), syscall.SIGSTOP))
	f.updateNode(survivor, id, func(s *swarm.NodeSpec) { s.Role = swarm.NodeRoleWorker })
	f.waitFor(demoted+" has no vote", func() bool {
		return slices.ContainsFunc(f.nodes(survivor), func(n swarm.Node) bool { return n.ID == id && n.ManagerStatus == nil })
	})
	f.kill(gone)
	f.check(syscall.Kill(f.node(demoted).PID(), syscall.SIGCONT))
	return situation{host: survivor, flags: []string{"--fenced", gone}, end: func() {
		f.wantReady(survivor, demoted)
		for range 30 { // seconds
			time.Sleep(time.Second)
			if got := f.managersOf(survivor); !slices.Equal(got, []string{survivor}) {
				f.Fatalf("managers %v", got)
			}
		}
		f.wantSecrets(survivor, acked)
	}}
}
