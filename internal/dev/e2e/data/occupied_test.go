package data_test

import (
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestOtherFilesInPlaceOfTheBackup replaces a worker. Swarm has restarted one of its services on an empty volume, and
// a global one-shot service would write into the volume of another as soon as the new host joins.
func TestOtherFilesInPlaceOfTheBackup(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1, Workers: 1})
	v.Configure("")
	a := v.Agents()
	a.StartAgent("w1")
	worker := v.Node("w1").DockerHost()
	v.ImportShellImage()
	v.Succeed("m1", "docker save swarmdr/shell:1 | docker -H "+worker+" load")
	v.Succeed("m1", "docker node update --availability pause m1")
	v.CreateService("unpinned", lab.TaskImage)
	v.CreateService("app", "--constraint node.role==worker "+lab.TaskImage)
	v.Succeed("m1", "docker node update --availability active m1")
	v.Succeed("m1", "docker service create --detach --no-resolve-image --name init --mode global --restart-condition on-failure "+
		"--constraint node.role==worker --mount src=app,dst=/app swarmdr/shell:1 sh -c 'echo run >/app/settings'")
	v.WaitFor("init to finish", func() bool { return strings.Contains(v.Succeed("m1", "docker service ps init"), "Complete") })
	moved := v.Fill(v.VolumeDir("w1", "unpinned"))
	shared := v.Fill(v.VolumeDir("w1", "app"))
	v.Must("volume", "backup")
	a.EndAgent("w1", syscall.SIGTERM)
	v.Kill("w1")
	v.Lose([]string{"w1"})
	v.LoseVolumes("w1")
	v.Start("w1")
	v.WaitFor("the service to move", func() bool { return strings.Contains(v.Succeed("m1", "docker ps"), "unpinned") })
	written := v.Fill(v.VolumeDir("m1", "unpinned"))

	flags := []string{"--identity", v.Identity(), "--no-setup", "--worker", "w1=" + worker}
	plan := v.Plan("m1", flags)
	if text := v.Must(append([]string{"recover", "plan"}, flags...)...); !strings.Contains(text, "plan again with --keep-old") || !strings.Contains(text, "(on m1 since ") {
		t.Errorf("the plan lacks the move or the flag:\n%s", text)
	}
	run := e2e.RecoverRun(plan.Token, flags)
	out, stderr, code := v.Try("m1", run...)
	t.Log(stderr, out)
	if code != 8 {
		t.Fatalf("got the exit code %d", code)
	}
	v.WantFiles(v.VolumeDir("m1", "unpinned"), written)
	command := regexp.MustCompile(`swarmdr volume restore unpinned (--from w1 --on m1 --at \S+ --keep-old)`).FindStringSubmatch(out + stderr)
	if command == nil {
		t.Fatal("the run has printed no restore")
	}
	v.Must(v.Confirmed("unpinned", strings.Fields(command[1])...)...)
	v.Must(run...)
	v.WantFiles(v.VolumeDir("m1", "unpinned"), moved)
	shared["/settings"] = v.ListFiles(v.VolumeDir("w1", "app"))["/settings"]
	v.WantFiles(v.VolumeDir("w1", "app"), shared)
	v.WantReleased("app", "w1")
	if _, held := v.HoldOf("init"); held {
		t.Error("the one-shot service is still held")
	}
}
