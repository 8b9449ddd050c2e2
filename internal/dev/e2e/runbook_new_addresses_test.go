package e2e

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

func runbookNewAddresses(t *testing.T) {
	t.Parallel()
	t.Run("several", severalHaveNewAddresses)
	t.Run("move", func(t *testing.T) { onOldestAndNewest(t, true, moveOnlyManager) })
	t.Run("image-autolock", func(t *testing.T) { onOldestAndNewest(t, true, bootDiskImage) })
	t.Run("image", func(t *testing.T) { onOldestAndNewest(t, false, bootDiskImage) })
}

func severalHaveNewAddresses(t *testing.T) {
	r := newRunbook(t, "new-addresses", "m1", lab.Options{Managers: 3, Workers: 1})
	r.populate("m1")
	acked := r.secrets("m1", "acked", 2)
	r.waitFor("w1 runs a task", func() bool { return r.tasks("w1") == 1 })
	container := r.container("w1")
	r.kill("m1", "m2", "m3")
	for i, name := range []string{"m1", "m2", "m3"} {
		r.move(name, fmt.Sprintf("10.99.0.%d", 201+i))
	}
	r.start("m1", "m2", "m3")
	r.words["ADDRESS"] = "10.99.0.201"
	r.words["NEWADDRESSES"] = "--manager-addr m2=10.99.0.202 --manager-addr m3=10.99.0.203"
	r.words["LOST"], r.words["MANAGERS"] = "m2,m3", r.flags("m2", "m3")
	r.symptom("m1", "docker node ls")
	r.at("Confirm the problem", "swarmdr quorum").code = 2
	r.at("Confirm the problem", "ip").said = []string{"10.99.0.201/24"}
	const several = "What to do/Several managers"
	r.runsTwice(several)
	r.at("Verify the result", "docker node inspect").said = []string{"10.99.0.201:2377"}
	r.follow("Confirm the problem", several, "Verify the result")
	r.wantManagers("m1")
	r.wantSecrets("m2", acked)
	r.wantReady("m1", "w1")
	if got := r.container("w1"); got != container {
		t.Errorf("the container on w1 was %s and is %s", container, got)
	}
}

// runsTwice expects exit code 8 while the worker is disconnected, and 0 from the repeated run.
func (r *runbook) runsTwice(section string) *note {
	run := r.at(section, "swarmdr recover run")
	run.code, run.after = 8, func() { run.code = 0 }
	return run
}

// onlyManager has m1 with a service that has data, a worker with a task, and the spare host w2.
func onlyManager(t *testing.T, c swarmCase) (r *runbook, app *application) {
	r = newRunbook(t, "new-addresses", "w2", c.lab(1, 2))
	r.leave("w2")
	r.removeDown("m1", 1)
	app = r.deployApplication("m1", "m1", "db", "monitor")
	r.waitFor("w1 runs a task", func() bool { return r.tasks("w1") == 1 })
	r.words["NEWADDRESS"], r.words["MANAGER"] = r.node("w2").Address.String(), "m1"
	r.hosts["each worker"], r.hosts["the old server"] = []string{"w1"}, []string{"m1"}
	r.hosts["the new server"], r.hosts["the manager"] = []string{"w2"}, []string{"w2"}
	return r, app
}

func (r *runbook) copyVolume(name, from, to string) {
	r.Helper()
	r.succeed(to, "docker volume create "+name)
	volume := func(node string) string {
		return filepath.Join(r.node(node).SwarmDir(), "..", "volumes", name, "_data")
	}
	r.run(exec.Command("cp", "-a", volume(from)+"/.", volume(to)))
}

func (r *runbook) wantMoved(app *application, acked []string) {
	r.Helper()
	r.wantPrinted("w2", []string{"recover", "status"}, "finished")
	r.wantReady("w2", "w1")
	r.wantSecrets("w2", acked)
	r.waitFor("w1 runs a task", func() bool { return r.tasks("w1") == 1 })
	if r.succeed("w2", "docker ps --quiet --filter volume=db") == "" || r.read(app.dataFile("w2", "db")) != "db" {
		r.Error("db does not run on w2 with its data")
	}
}

func moveOnlyManager(t *testing.T, c swarmCase) {
	r, app := onlyManager(t, c)
	agents := r.agents()
	agents.configure("")
	r.words["KITFILE"] = filepath.Join(r.dir, "kit.txt")
	r.on("m1", "kit", "create", "-i", r.identity(), "--out", r.words["KITFILE"])
	r.on("m1", "backup", "--mode", "hot")
	early := recoverPlan([]string{"--kit", r.words["KITFILE"], "--advertise-addr", r.words["NEWADDRESS"], "--fenced", "m1"})
	r.wantExit(3, "swarmdr recover retire --new-addr", "w2", early...)
	agents.startAgent("m1")
	r.stop("m1")
	r.wantExit(3, "the agent of m1 still runs", "w2", early...)
	r.start("m1")
	r.wantExit(3, "the agent of m1 still runs", "w2", early...)
	agents.endAgent("m1", syscall.SIGTERM)
	config := r.read(r.node("m1").ConfigFile())
	r.write(r.node("m1").ConfigFile(), strings.Replace(config, "unlock_key_file:", "#", 1))
	agents.startAgent("m1") // without the key it cannot identify itself
	r.wantExit(3, "the agent of m1 still runs", "w2", early...)
	r.write(r.node("m1").ConfigFile(), config)
	r.unlock("m1")
	app.awaitTask("m1", "db")

	const move = "What to do/Move the only manager"
	var acked []string
	var undo []string
	retire := r.at(move, "swarmdr recover retire --new-addr NEWADDRESS --confirm")
	retire.before = func() { acked = r.secrets("m1", "last", 2) }
	retire.after = func() {
		_, after, _ := strings.Cut(retire.out, "--snapshot ")
		r.words["SNAPSHOT"], undo = strings.Fields(after)[0], []string{"recover", "retire", "--undo", "--confirm", r.words["TOKEN"]}
		r.copyVolume("db", "m1", "w2")
		agents.wantLog("m1", "the agent exits")
		r.start("m1") // as a reboot does
		if state := r.succeed("m1", "docker info --format '{{.Swarm.LocalNodeState}} {{.ContainersRunning}}'"); strings.TrimSpace(state) != "inactive 0" {
			r.Errorf("the retired dockerd is %s", state)
		}
		r.wantExit(3, "this manager is retired", "m1", "backup", "--mode", "hot")
		r.wantPrinted("w2", early[:len(early)-2], "Nothing answers there", "No token yet", "--fenced m1")
	}
	r.at(move, "swarmdr recover retire").said = []string{"volume db (service db): " + filepath.Dir(app.dataFile("m1", "db"))}
	r.at(move, "swarmdr recover plan").flags = " --no-setup" // a lab has no systemd
	r.runsTwice(move).flags = " --no-setup"
	r.follow(move)
	r.wantMoved(app, acked)

	r.wantExit(3, "its manager answers at", "m1", undo...)
	r.backup("w2", "--mode", "hot")
	r.stop("w2")
	r.wantExit(3, "a store has a backup that is newer", "m1", undo...)
	r.words["TOKEN"] = undo[len(undo)-1]
	r.at("Roll back", "swarmdr recover retire").flags = " --discard-newer"
	r.follow("Roll back")
	r.wantSecrets("m1", acked)
}

// bootDiskImage starts a copy of m1 on w2, at first while m1 runs.
func bootDiskImage(t *testing.T, c swarmCase) {
	r, app := onlyManager(t, c)
	r.stop("m1")
	r.copyVolume("db", "m1", "w2")
	r.stop("w2")
	r.run(exec.Command("cp", "-a", "--sparse=always", r.node("m1").SwarmDir()+"/.", r.node("w2").SwarmDir()))
	r.check(setHostname(filepath.Join(r.node("w2").Dir(), "uts"), "m1"))
	r.start("m1", "w2")
	gone := "m1 no longer has the address " + r.node("m1").Address.String() + ", at which other nodes look for it. It has " + r.words["NEWADDRESS"]
	if c.autolock {
		r.wantExit(3, gone, "w2", "recover", "plan")
		r.unlock("m1")
		r.unlock("w2")
	}
	r.waitFor("both copies lead", func() bool { return r.leads("m1") && r.leads("w2") })
	r.wantExit(3, gone, "w2", "recover", "plan")
	plan := recoverPlan([]string{"--advertise-addr", r.words["NEWADDRESS"]})
	r.wantExit(3, "m1 still runs at its old address", "w2", plan...)
	r.kill("m1")
	r.wantPrinted("w2", plan, "Nothing answers there", "No token yet", "--fenced m1")

	const image = "What to do/The only manager has a new address"
	var acked []string
	r.at(image, "swarmdr recover plan").after = func() { acked = r.secrets("w2", "after-the-plan", 2) }
	r.runsTwice(image)
	r.follow(image)
	r.wantMoved(app, acked)
}
