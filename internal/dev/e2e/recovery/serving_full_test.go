package recovery_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDiskFull fills a manager's file system until dockerd stops writing its log. The plan first asks
// for disk space. Then either nothing is left to do, or dockerd rejects its torn log and the manager
// rejoins.
func TestDiskFull(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, fillDisk)
}

func fillDisk(t *testing.T, c e2e.SwarmCase) {
	f, leader, others, _ := establish(t, c.Lab(3, 0))
	broken, steward := others[0], others[1]
	f.OntoTmpfs(broken, "400m")
	f.WantManagers(leader)
	filler := filepath.Join(f.Node(broken).DataRoot(), "filler")
	f.Fill(filler)
	for range 12 { // most of a segment of 64 MB, however long that takes
		f.Churn(leader)
	}
	f.WaitFor(broken+" is unreachable", func() bool {
		f.Churn(leader)
		out, _, _ := f.Try(leader, "quorum", "-o", "json")
		return strings.Contains(out, `"reachable": 2`)
	})
	flags := []string{"--replace", broken, "--manager", steward + "=" + f.Node(steward).DockerHost()}
	f.WantExit(3, "the disk is full", broken, append([]string{"recover", "plan"}, flags...)...)
	f.Check(os.Remove(filler))
	plan := []string{"recover", "plan", flags[2], flags[3]}
	var said string
	var code int
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("exit %d: %s", code, said)
		}
	})
	f.WaitFor(broken+" is back by itself, or its log is torn", func() bool {
		_, said, code = f.Try(broken, plan...)
		return code == 0 || code == 3 && strings.Contains(said, "the swarm has its quorum")
	})
	if code == 0 { // 26.1.5: "wal: max entry size limit exceeded"
		f.RunRecovery(broken, f.Plan(broken, flags[2:]).Token, flags[2:], nil)
	}
	f.WantManagers(leader)
}
