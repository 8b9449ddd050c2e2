package history_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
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

// TestUndeleteWithBackup follows the plan's advice for a service whose volume was pruned, and for one whose node has left.
func TestUndeleteWithBackup(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 1})
	v.Configure("")
	v.CreateService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
	v.CreateKit()
	v.Agents().StartAgent("w1")
	v.Succeed("m1", "docker node update --availability pause m1")
	v.CreateService("far", lab.TaskImage)
	v.Succeed("m1", "docker node update --availability active m1")
	want := map[string]map[string]string{"near": v.Fill(v.VolumeDir("m1", "near")), "far": v.Fill(v.VolumeDir("w1", "far"))}
	v.Must("volume", "backup")
	index := fmt.Sprint(v.Index(nil))

	v.Succeed("m1", "docker service rm near far")
	v.Succeed("w1", "docker swarm leave")
	v.Succeed("m1", "docker node rm --force w1")
	v.WaitFor("the volume is pruned", func() bool {
		_, code := v.Shell("m1", "docker volume rm near")
		return code == 0
	})
	for service, flags := range map[string][]string{"near": nil, "far": {"--on", "m1"}} {
		args := []string{"recover", "undelete", "--service", service, "--at", index}
		v.WantPrinted("m1", args, "swarmdr volume restore "+service+" --kit FILE")
		var plan e2e.Undeleted
		v.Decode(v.On("m1", append(args, "-o", "json")...), &plan)
		v.WantExit(8, "services need attention: "+service, "m1", append(args, "--confirm", plan.Token)...)

		v.Must(append([]string{"volume", "restore", service, "--kit", v.Dir + "/kit.txt"}, flags...)...)
		v.WantFiles(v.VolumeDir("m1", service), want[service])
		v.WantReleased(service, "m1")
	}
}
