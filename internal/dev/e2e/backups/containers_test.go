package backups_test

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// A locked manager has no overlay networks when Docker tries to restart the containers on them.
func TestColdBackupStartsContainers(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	const run = "docker run -d --stop-signal KILL "
	f.Succeed("m1", "docker network create -d overlay --attachable public")
	f.Succeed("m1", run+"--name proxy --restart unless-stopped --network public swarmdr/task:1")
	f.Succeed("m1", run+"--name once --network none swarmdr/task:1")
	f.Succeed("m1", run+"--name off --restart unless-stopped --network none swarmdr/task:1 && docker stop off")
	onlyProxyRuns := func() bool {
		out, _ := f.Shell("m1", "docker inspect -f '{{.State.Running}}' proxy once off | xargs")
		return strings.TrimSpace(out) == "true false false"
	}
	cold := f.BackupArgs("--mode", "cold", "--allow-outage")

	gone := t.TempDir()
	f.Succeed("m1", run+"--name broken --restart always --network none --mount type=bind,dst=/d,src="+gone+" swarmdr/task:1")
	f.Check(os.Remove(gone))
	f.WantExit(8, "still stopped: broken", "m1", cold...)
	if !onlyProxyRuns() {
		t.Fatal(f.Succeed("m1", "docker ps --all"))
	}

	pid := f.Node("m1").PID()
	backup := f.Command("m1", cold...)
	f.Check(backup.Start())
	f.WaitFor("the stop of dockerd", func() bool { return f.Node("m1").PID() != pid })
	f.Check(backup.Process.Kill())
	backup.Wait()
	f.WaitFor("the guard to start the proxy", onlyProxyRuns)
}
