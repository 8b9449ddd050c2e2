package data_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestServiceReports checks what quorum, status and drill say about a manager that has the
// application's data, and about the same manager without it.
func TestServiceReports(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Workers: 1})
	app := f.DeployApplication("m1", "m1", "web", "db", "byid", "monitor")
	// wantSays retries, because each command may time out on a busy dockerd.
	wantSays := func(command string, words ...string) {
		t.Helper()
		f.WaitFor(fmt.Sprintf("%s says %q", command, words), func() bool {
			said, _ := f.Shell("m1", "swarmdr "+command+" 2>&1")
			for _, w := range words {
				if !strings.Contains(said, w) {
					return false
				}
			}
			return true
		})
	}
	f.WaitFor("the global service runs on w1", func() bool { return f.Tasks("w1") == 1 })

	f.WaitFor("quorum gives no advice on the 5 tasks of m1", func() bool {
		out, _, _ := f.Try("m1", "quorum", "-o", "json")
		if strings.Contains(out, "workers could run") {
			t.Fatalf("quorum advises a drain:\n%s", out)
		}
		return strings.Contains(out, `"tasks": 5`) && !strings.Contains(out, "manager-tasks")
	})
	wantSays("quorum --safe-to-stop", "service db could start on another node, without its volume db on m1", "service byid would have no node")
	wantSays("quorum --safe-to-stop -o json", `"stop_impact": {`, `"separated": [`)

	const summary = "4 services; 1 can move without its data: db; 1 is pinned to a node ID: byid"
	f.AwaitStatusOf("m1", summary, func(s e2e.Status) bool {
		return s.Services != nil && s.Services.String() == summary && len(s.Services.LocalData) > 0
	})

	f.Backup("m1", "--mode", "hot")
	f.WantPrinted("m1", append(f.DrillArgs(f.Node("m1").Dockerd), "--verbose"), summary+"\n", "service byid: volume byid on m1\n", "service db: volume db on m1\n")
	app.WantData("m1")

	f.Succeed("m1", "docker service rm db byid")
	wantSays("quorum", "m1 runs 2 tasks that workers could run. Drain m1")
	wantSays("quorum --safe-to-stop -o json", `"stop_impact": {}`)
}
