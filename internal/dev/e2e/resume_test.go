package e2e

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestKillRecovery kills a recovery in each step, and resumes it with the same command each time.
func TestKillRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	if inMatrix() {
		onSwarms(t, installedFirst(t), autolockFirst, killEveryStep, "force-new-cluster", "rebuild")
		return
	}
	onEach(t, []swarmCase{{autolock: true, method: "force-new-cluster"}, {autolock: false, method: "rebuild"}}, killEveryStep)
}

func killEveryStep(t *testing.T, c swarmCase) {
	f, survivor, others, acked := establish(t, c.lab(3, 0))
	f.kill(survivor)
	f.renew(others...)
	f.start(survivor)
	f.killEach(survivor, f.recoverFlags(c, others))
	f.wantRecovered(survivor, acked)
	f.wantNoPlainKey(survivor, c.autolock)
}

// killFrom runs the command and kills it in the first step at or after from. It returns that step, or
// 0 if the command exited first.
func (f *fixture) killFrom(node string, from int, args []string) int {
	f.Helper()
	killed := 0
	said, err := f.runWatching(node, args, func(line string, run *os.Process) {
		step := 0
		if _, err := fmt.Sscanf(line, "[%d/", &step); err != nil || step < from || killed > 0 {
			return
		}
		time.Sleep(time.Duration(rand.IntN(150)) * time.Millisecond)
		if run.Kill() == nil {
			killed = step
		}
	})
	if strings.Contains(said, "services need attention") && killed == 0 { // it has finished
		f.on(node, args...) // fails unless isEngineFault
	} else if killed == 0 && err != nil {
		f.Fatalf("before step %d: %v\n%s", from, err, said)
	}
	return killed
}

// wantNoPlainKey looks for a plaintext node key next to the swarm directory.
func (f *fixture) wantNoPlainKey(node string, autolock bool) {
	f.Helper()
	if !autolock {
		return
	}
	keys, err := filepath.Glob(filepath.Join(f.node(node).DataRoot(), "swarm*", "certificates", "swarm-node.key"))
	if err != nil || len(keys) < 2 {
		f.Fatalf("node keys: %v, %v", keys, err)
	}
	for _, path := range keys {
		if data, err := os.ReadFile(path); err != nil || !strings.Contains(string(data), "ENCRYPTED") {
			f.Errorf("%s lies in clear: %v", path, err)
		}
	}
}

// TestRecoverRefuses tests the states in which a recovery would destroy data, such as managers that
// only wait for the unlock key.
func TestRecoverRefuses(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockOnly, refuseAll)
}

func refuseAll(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	leader := f.leader()
	others := f.others(leader)
	f.populate(leader)
	plan := []string{"recover", "plan"}
	f.wantExit(3, "the swarm has its quorum", leader, plan...)

	f.check(f.lab.Partition(others[0]))
	f.wantExit(3, "the swarm has its quorum", leader, plan...)
	f.check(f.lab.Heal())

	f.stop(leader)
	f.wantExit(3, "a majority of the managers is still running: "+leader+", ", leader, plan...)
	f.start(leader)

	f.kill(others...)
	f.start(others...) // locked, with their logs
	flags := f.managerFlags(others)
	f.wantExit(3, "can be brought back without a recovery", leader, append(plan, flags...)...)
	f.wantExit(2, "no manager of that name", leader, append(plan, "--manager", "m9=unix:///x")...)
	f.wantExit(2, "expected NAME=URL", leader, append(plan, "--manager", "m9")...)
	f.wantExit(2, "shows the token", leader, "recover", "run")
	f.wantExit(3, "the swarm has changed", leader, append([]string{"recover", "run", "--confirm", "nonsense", "--fenced", others[0] + "," + others[1]}, flags...)...)
	f.wantExit(1, "no recovery has been started", leader, "recover", "status")

	t.Run("logs that are given up", func(t *testing.T) {
		g := f.with(t)
		flags := append(flags, "--fenced", others[0]+","+others[1])
		g.bringBack(leader, flags, others)
		g.wantManagers(leader)
		g.wantKey(leader, true)
	})
}
