package data_test

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeOnDevice replaces a worker whose volume was created by hand on a block device, and follows the advice that
// puts the backup into an ordinary volume. The device must keep its newer files.
func TestVolumeOnDevice(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1, Workers: 2})
	v.Configure("")
	a := v.Agents()
	a.StartAgent("w1")
	v.Succeed("w2", "docker swarm leave")
	v.Succeed("m1", "docker node rm --force w2")
	disk := t.TempDir()
	nodetest.MountDisk(t, "ext4", disk)
	v.Succeed("w1", "docker volume create -o type=ext4 -o device=$(findmnt -no SOURCE "+disk+") app")
	v.CreateService("app", "--constraint node.role==worker "+lab.TaskImage)
	saved := v.Fill(disk)
	delete(saved, "/lost+found") // it belongs to the file system
	v.Must("volume", "backup")
	newer := v.Fill(disk)
	a.EndAgent("w1", syscall.SIGTERM)
	v.Kill("w1")
	v.WaitFor("w1 to be down", func() bool { return strings.Contains(v.Succeed("m1", "docker node ls"), " Down ") })

	flags := []string{"--identity", v.Identity(), "--no-setup", "--worker", "w1=" + v.Node("w2").DockerHost()}
	run := e2e.RecoverRun(v.Plan("m1", flags).Token, flags)
	const advice = "docker volume rm app && docker volume create app"
	out, stderr, code := v.Try("m1", run...)
	if code != 8 || !slices.Contains(printedCommands(out), advice) {
		t.Fatalf("got the exit code %d:\n%s%s", code, stderr, out)
	}
	v.Succeed("w2", "docker volume inspect app | grep /dev/loop")
	v.Succeed("w2", advice)
	v.Must(run...)
	v.WantFiles(v.VolumeDir("w2", "app"), saved)
	v.WantFiles(disk, newer)
	v.WantReleased("app", "w2")
}
