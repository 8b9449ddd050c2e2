package manual_test

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookNewAddresses(t *testing.T) {
	t.Parallel()
	t.Run("several", severalHaveNewAddresses)
	t.Run("move", func(t *testing.T) { e2e.OnOneEngine(t, true, moveOnlyManager) })
	t.Run("image-autolock", func(t *testing.T) { e2e.OnOldestAndNewest(t, true, bootDiskImage) })
	t.Run("image", func(t *testing.T) { e2e.OnOneEngine(t, false, bootDiskImage) })
}

func severalHaveNewAddresses(t *testing.T) {
	r := newRunbook(t, "new-addresses", "m1", lab.Options{Managers: 3, Workers: 1})
	r.Populate("m1")
	acked := r.Secrets("m1", "acked", 2)
	r.WaitFor("w1 runs a task", func() bool { return r.Tasks("w1") == 1 })
	container := r.Container("w1")
	r.Kill("m1", "m2", "m3")
	for i, name := range []string{"m1", "m2", "m3"} {
		r.Move(name, fmt.Sprintf("10.99.0.%d", 201+i))
	}
	r.Start("m1", "m2", "m3")
	r.Words["ADDRESS"] = "10.99.0.201"
	r.Words["NEWADDRESSES"] = "--manager-addr m2=10.99.0.202 --manager-addr m3=10.99.0.203"
	r.Words["LOST"], r.Words["MANAGERS"] = "m2,m3", flags(r, "m2", "m3")
	symptom(r, "m1", "docker node ls")
	r.At("Confirm the problem", "swarmdr quorum").Code = 2
	r.At("Confirm the problem", "ip").Said = []string{"10.99.0.201/24"}
	const several = "What to do/Several managers"
	r.At(several, "swarmdr recover run").Code = 8
	r.Follow("Confirm the problem", several, "What to do/Workers")
	repeated := r.Succeed("m1", fmt.Sprintf("swarmdr recover run --confirm %s --advertise-addr %s --fenced %s %s %s",
		r.Words["TOKEN"], r.Words["ADDRESS"], r.Words["LOST"], r.Words["MANAGERS"], r.Words["NEWADDRESSES"]))
	if strings.Contains(repeated, "recover worker") {
		t.Errorf("the worker is back, but the run says:\n%s", repeated)
	}
	r.At("Verify the result", "docker node inspect").Said = []string{"10.99.0.201:2377"}
	r.Follow("Verify the result")
	wantManagers(r, "m1")
	r.WantSecrets("m2", acked)
	r.WantReady("m1", "w1")
	if got := r.Container("w1"); got != container {
		t.Errorf("the container on w1 was %s and is %s", container, got)
	}
}

// runsTwice expects exit code 8 while the worker is disconnected, and 0 from the repeated run.
func runsTwice(r *e2e.Runbook, section string) *e2e.Note {
	run := r.At(section, "swarmdr recover run")
	run.Code, run.After = 8, func() { run.Code = 0 }
	return run
}

// onlyManager has m1 with a service that has data, a worker with a task, and the spare host w2.
func onlyManager(t *testing.T, c e2e.SwarmCase) (r *e2e.Runbook, app *e2e.Application) {
	r = newRunbook(t, "new-addresses", "w2", c.Lab(1, 2))
	r.Leave("w2")
	r.RemoveDown("m1", 1)
	app = r.DeployApplication("m1", "m1", "db", "monitor")
	r.WaitFor("w1 runs a task", func() bool { return r.Tasks("w1") == 1 })
	r.Words["NEWADDRESS"], r.Words["MANAGER"] = r.Node("w2").Address.String(), "m1"
	r.Hosts["each worker"], r.Hosts["the old server"] = []string{"w1"}, []string{"m1"}
	r.Hosts["the new server"], r.Hosts["the manager"] = []string{"w2"}, []string{"w2"}
	return r, app
}

func copyVolume(r *e2e.Runbook, name, from, to string) {
	r.Helper()
	r.Succeed(to, "docker volume create "+name)
	volume := func(node string) string {
		return filepath.Join(r.Node(node).SwarmDir(), "..", "volumes", name, "_data")
	}
	r.MustRun(exec.Command("cp", "-a", volume(from)+"/.", volume(to)))
}

func wantMoved(r *e2e.Runbook, app *e2e.Application, acked []string) {
	r.Helper()
	r.WantPrinted("w2", []string{"recover", "status"}, "finished")
	r.WantReady("w2", "w1")
	r.WantSecrets("w2", acked)
	r.WaitFor("w1 runs a task", func() bool { return r.Tasks("w1") == 1 })
	if r.Succeed("w2", "docker ps --quiet --filter volume=db") == "" || r.Read(app.DataFile("w2", "db")) != "db" {
		r.Error("db does not run on w2 with its data")
	}
}

func moveOnlyManager(t *testing.T, c e2e.SwarmCase) {
	r, app := onlyManager(t, c)
	agents := r.Agents()
	agents.Configure("")
	r.Words["KITFILE"] = filepath.Join(r.Dir, "kit.txt")
	r.On("m1", "kit", "create", "-i", r.Identity(), "--out", r.Words["KITFILE"])
	r.On("m1", "backup", "--mode", "hot")
	early := e2e.RecoverPlan([]string{"--kit", r.Words["KITFILE"], "--advertise-addr", r.Words["NEWADDRESS"], "--fenced", "m1"})
	r.WantExit(3, "swarmdr recover retire --new-addr", "w2", early...)
	agents.StartAgent("m1")
	r.Stop("m1")
	r.WantExit(3, "the agent of m1 still runs", "w2", early...)
	r.Start("m1")
	r.WantExit(3, "the agent of m1 still runs", "w2", early...)
	agents.EndAgent("m1", syscall.SIGTERM)
	config := r.Read(r.Node("m1").ConfigFile())
	r.Write(r.Node("m1").ConfigFile(), strings.Replace(config, "unlock_key_file:", "#", 1))
	agents.StartAgent("m1") // without the key it cannot identify itself
	r.WantExit(3, "the agent of m1 still runs", "w2", early...)
	r.Write(r.Node("m1").ConfigFile(), config)
	r.Unlock("m1")
	app.AwaitTask("m1", "db")

	const move = "What to do/Move the only manager"
	var acked []string
	var undo []string
	retire := r.At(move, "swarmdr recover retire --new-addr NEWADDRESS --confirm")
	retire.Before = func() { acked = r.Secrets("m1", "last", 2) }
	retire.After = func() {
		_, after, _ := strings.Cut(retire.Out, "--snapshot ")
		r.Words["SNAPSHOT"], undo = strings.Fields(after)[0], []string{"recover", "retire", "--undo", "--confirm", r.Words["TOKEN"]}
		copyVolume(r, "db", "m1", "w2")
		agents.WantLog("m1", "the agent exits")
		r.Start("m1") // as a reboot does
		if state := r.Succeed("m1", "docker info --format '{{.Swarm.LocalNodeState}} {{.ContainersRunning}}'"); strings.TrimSpace(state) != "inactive 0" {
			r.Errorf("the retired dockerd is %s", state)
		}
		r.WantExit(3, "this manager is retired", "m1", "backup", "--mode", "hot")
		r.WantPrinted("w2", early[:len(early)-2], "Nothing answers there", "cannot run yet", "--fenced m1")
	}
	r.At(move, "swarmdr recover retire").Said = []string{"volume db (service db): " + filepath.Dir(app.DataFile("m1", "db"))}
	r.At(move, "swarmdr recover plan").Flags = " --no-setup" // a lab has no systemd
	runsTwice(r, move).Flags = " --no-setup"
	r.Follow(move)
	wantMoved(r, app, acked)

	r.WantExit(3, "its manager answers at", "m1", undo...)
	r.Backup("w2", "--mode", "hot")
	r.Stop("w2")
	r.WantExit(3, "a store has a backup that is newer", "m1", undo...)
	r.Words["TOKEN"] = undo[len(undo)-1]
	r.At("Roll back", "swarmdr recover retire").Flags = " --discard-newer"
	r.Follow("Roll back")
	r.WantSecrets("m1", acked)
}

// bootDiskImage starts a copy of m1 on w2, at first while m1 runs.
func bootDiskImage(t *testing.T, c e2e.SwarmCase) {
	r, app := onlyManager(t, c)
	r.Stop("m1")
	copyVolume(r, "db", "m1", "w2")
	r.Stop("w2")
	r.MustRun(exec.Command("cp", "-a", "--sparse=always", r.Node("m1").SwarmDir()+"/.", r.Node("w2").SwarmDir()))
	r.Check(e2e.SetHostname(filepath.Join(r.Node("w2").Dir(), "uts"), "m1"))
	r.Start("m1", "w2")
	gone := "m1 no longer has the address " + r.Node("m1").Address.String() + ", at which other nodes look for it. It has " + r.Words["NEWADDRESS"]
	if c.Autolock {
		r.WantExit(3, gone, "w2", "recover", "plan")
		r.Unlock("m1")
		r.Unlock("w2")
	}
	r.WaitFor("both copies lead", func() bool { return r.Leads("m1") && r.Leads("w2") })
	r.WantExit(3, gone, "w2", "recover", "plan")
	plan := e2e.RecoverPlan([]string{"--advertise-addr", r.Words["NEWADDRESS"]})
	r.WantExit(3, "m1 still runs at its old address", "w2", plan...)
	r.Kill("m1")
	r.WantPrinted("w2", plan, "Nothing answers there", "cannot run yet", "--fenced m1")

	const image = "What to do/The only manager has a new address"
	var acked []string
	r.At(image, "swarmdr recover plan").After = func() { acked = r.Secrets("w2", "after-the-plan", 2) }
	runsTwice(r, image)
	r.Follow(image)
	wantMoved(r, app, acked)
}
