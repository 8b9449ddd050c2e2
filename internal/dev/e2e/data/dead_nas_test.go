package data_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/nastest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// The NAS has the second store and a bind mount.
func TestCommandsBesideDeadNAS(t *testing.T) {
	tier.Need(t, tier.E2E)
	nas := nastest.Start(t)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	defer nas.SwitchOn()
	v.Configure("single_manager: true", "file://"+nas.Dir+"/store")
	v.ImportShellImage()
	v.Succeed("m1", "mkdir "+nas.Dir+"/films")
	v.CreateBare("player", "--mount type=bind,dst=/films,src="+nas.Dir+"/films "+e2e.ShellImage)
	v.Must("backup", "--mode", "hot")
	wantStatus := func(isBlocked bool) {
		t.Helper()
		out, _, _ := v.Try("m1", "status")
		if strings.Contains(out, "the mount "+nas.Dir+" does not answer") != isBlocked || !strings.Contains(out, "m1 leader, backup") ||
			strings.Contains(out, "deadline exceeded") || strings.Contains(out, "All backups are on the disk") {
			t.Errorf("the mount blocks: %t, but the status is:\n%s", isBlocked, out)
		}
	}
	nas.SwitchOff()
	time.AfterFunc(15*time.Second, nas.SwitchOn)
	wantStatus(false)

	nas.SwitchOff()
	defer time.AfterFunc(4*time.Minute, func() {
		t.Error("a command hangs")
		nas.SwitchOn()
	}).Stop()
	wantStatus(true)
	v.Fails("the swarm has its quorum", "recover", "plan")
}
