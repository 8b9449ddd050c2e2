package history_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestUndeleteKeepsData undeletes a service with a volume while its node is in the swarm, and
// again after that host has left and joined as a new node.
func TestUndeleteKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 1))
		app := f.DeployApplication("m1", "w1", "db")
		const inspect = "docker service inspect --format '{{json .Spec.Labels}} {{.Spec.TaskTemplate.Placement.Constraints}}' db"
		spec := f.Succeed("m1", inspect)
		args := []string{"recover", "undelete", "--service", "db", "--at", fmt.Sprint(f.Index(nil))}
		var plan e2e.Undeleted
		printPlan := func(words ...string) (confirm []string) {
			f.WantPrinted("m1", args, words...)
			f.Decode(f.On("m1", append(args, "-o", "json")...), &plan)
			return append(args, "--confirm", plan.Token)
		}
		wantReleased := func() {
			app.WantData("m1")
			if now := f.Succeed("m1", inspect); now != spec {
				t.Errorf("the spec was %s and is %s", spec, now)
			}
			if nodes := f.Succeed("m1", "docker node inspect --format '{{.Spec.Labels}}' $(docker node ls -q)"); strings.Contains(nodes, "swarmdr.data") {
				t.Errorf("a data label is left:\n%s", nodes)
			}
		}

		// The scheduler would choose m1, the only node that takes tasks.
		f.Succeed("m1", "docker node update --availability pause w1")
		f.Succeed("m1", "docker service rm db")
		confirm := printPlan("It had volume db on w1.", "It will be held until it runs")
		if _, err := f.RunWatching("m1", confirm, func(line string, run *os.Process) {
			if strings.HasPrefix(line, "wait until service db") {
				run.Kill()
			}
		}); err == nil {
			t.Fatal("the run was not killed")
		}
		f.Succeed("m1", "docker node update --availability active w1")
		f.On("m1", confirm...)
		wantReleased()
		f.WantPrinted("m1", confirm, "recreated")

		old := f.NodeID("w1")
		f.Succeed("m1", "docker service rm db")
		f.Succeed("w1", "docker swarm leave")
		f.Succeed("m1", "docker node rm --force "+old)
		confirm = printPlan("That node has left the swarm", "It will stay HELD")
		for range 2 {
			if out, _, code := f.Try("m1", confirm...); code != 8 || !strings.Contains(out, "swarmdr services release db --on NODE") {
				t.Fatalf("exit %d\n%s", code, out)
			}
		}
		f.AwaitStatusOf("m1", "the hold", func(s e2e.Status) bool { return s.Exit != 0 && s.Reports("service db is held") })
		f.Succeed("w1", f.Succeed("m1", "docker swarm join-token worker | grep 'docker swarm join'"))
		f.WaitFor("w1 is ready", func() bool {
			out, _ := f.Shell("m1", "docker node inspect --format '{{.Status.State}}' w1")
			return out == "ready\n"
		})
		f.WantExit(8, "services need attention: db", "m1", confirm...)
		f.On("m1", "services", "release", "db")
		wantReleased()
		if volumes := f.Succeed("m1", "docker volume ls --quiet"); volumes != "" {
			t.Errorf("m1 has the volumes %q", volumes)
		}
	})
}
