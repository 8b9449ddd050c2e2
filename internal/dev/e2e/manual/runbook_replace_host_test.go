package manual_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookReplaceHost replaces m3, which runs, by w1. To see the runbook's symptom, it then loses m2, and
// replaces it by the machine that was m3. A service with data moves from m3 to w1 through a backup.
func runbookReplaceHost(t *testing.T) {
	tier.NeedCommands(t, "restic")
	r := newRunbook(t, "replace-host", "m1", lab.Options{Managers: 3, Workers: 1, Autolock: true})
	r.Populate("m1")
	r.Leave("w1")
	r.RemoveDown("m1", 1)
	more := fmt.Sprintf("stores: [%s]\nrecipients: [%s]\n", r.Store(), r.Recipient)
	configure(r, "w1", more)
	configure(r, "m3", more)
	replaces(r, "m3", "w1")
	r.Words["ADDRESS"] = r.Node("m1").Address.String()

	app := r.DeployApplication("m1", "m3", "db")
	r.Words["SERVICE"] = "db"
	r.Succeed("m1", "docker service update --detach --label-add swarmdr.backup=true db")
	r.Words["KITFILE"] = filepath.Join(r.Dir, "kit.txt")
	r.On("m3", "kit", "create", "-i", r.Identity(), "--out", r.Words["KITFILE"])
	checksAndPins(r, app)
	r.At("What to do", "docker ps").Before = func() {
		r.WaitFor("no task is left on m3", func() bool { return r.Tasks("m3") == 0 })
	}
	const restore = "swarmdr volume restore SERVICE --on WORKER --kit KITFILE"
	r.At("What to do", restore+" --confirm").Code = 8
	r.At("What to do", restore).Code = 3
	r.At("What to do", "docker node demote").Before = func() { app.WantData("m1") }
	r.At("What to do", "swarmdr quorum").Code = 1 // the number of managers is even
	r.At("What to do", "docker swarm leave").Before = func() { awaitWorker(r, "m3") }
	r.At("What to do", "docker node rm").After = func() {
		wantManagers(r, "m1")
		token := "$(docker --host " + r.Node("m1").DockerHost() + " swarm join-token -q worker)"
		_, code := r.Shell("m3", "docker swarm join --token "+token+" "+r.Words["ADDRESS"]+":2377")
		if code != 0 {
			t.Fatal("the machine that was m3 does not join")
		}
		r.Kill("m2")
		symptom(r, "m1", "docker node ls")
		r.BringBack("m1", []string{"--remove", "m2", "--promote", "m3"}, nil)
		replaces(r, "m2", "m3")
	}
	r.Words["RECIPIENT"] = r.Recipient
	r.At("What to do", "swarmdr key rotate").Before = func() {
		wantManagers(r, "m1")
		r.Words["OTHERS"] = flags(r, "m3", "w1")
	}
	setsUp(r)
	then := r.UnlockKey()
	r.Follow()
	wantManagers(r, "m1")
	r.WantKey("m1", true)
	if r.UnlockKey() == then {
		t.Error("the key was not rotated")
	}
	if out, _ := r.Shell("m1", "docker node ls; swarmdr quorum"); strings.Contains(out, " m2 ") {
		t.Errorf("m2 is still there:\n%s", out)
	}

	replaces(r, "m1", "m3")
	r.At("Roll back", "docker swarm leave").Before = func() { awaitWorker(r, "m3") }
	r.Follow("Roll back")
	r.WaitFor("m3 is no manager", func() bool { return strings.Join(r.ManagersOf("m1"), " ") == "m1 w1" })
}

// replaces sets the host to replace and its replacement.
func replaces(r *e2e.Runbook, old, fresh string) {
	r.Words["MANAGER"], r.Words["WORKER"] = old, fresh
	r.Hosts["the new machine"] = []string{fresh}
}

// awaitWorker waits until a demoted manager reports itself as a worker.
func awaitWorker(r *e2e.Runbook, host string) {
	r.Helper()
	r.WaitFor(host+" is a worker", func() bool {
		out, _ := r.Shell(host, "docker info --format '{{.Swarm.ControlAvailable}}'")
		return strings.TrimSpace(out) == "false"
	})
}
