package recovery_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// loseAndMove recovers the swarm on three hosts with new names and addresses, and redirects its
// worker. The hosts are w2 to w4, which leave the swarm first.
func loseAndMove(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 4))
	saved := f.Leader()
	fresh := []string{"w2", "w3", "w4"}
	f.Leave(fresh...)
	f.RemoveDown(saved, len(fresh))
	l := f.Save(saved)
	sealed := ""
	if c.Autolock {
		sealed = f.RotateKey(saved)
	}
	f.LoseManagers()

	first, others := fresh[0], fresh[1:]
	addr := f.Node(first).Address.String()
	flags := append(f.SnapshotFlags(), "--fenced", "m1", "--fenced", "m2", "--fenced", "m3")
	if c.Autolock {
		f.WantExit(4, "", first, append([]string{"recover", "plan"}, flags...)...)
		f.Write(f.Lab.UnlockKeyFile(), f.On(first, "key", "open", sealed, "-i", f.Identity()))
	} else {
		f.WantExit(3, "the snapshot cannot be authenticated", first, append([]string{"recover", "plan"}, flags...)...)
		flags = append(flags, "--any-signer")
	}
	for _, name := range others {
		flags = append(flags, "--manager", name+"="+f.Node(name).DockerHost())
	}
	f.WantExit(2, "does not have the address", first, append([]string{"recover", "plan"}, flags...)...)
	flags = append(flags, "--advertise-addr", addr, "--manager-addr", others[0]+"="+f.Node(others[0]).Address.String())
	plan := f.Plan(first, flags)
	if plan.Method != "rebuild" {
		f.Errorf("method %s", plan.Method)
	}
	command := fmt.Sprintf("swarmdr recover worker --managers %s:2377,%s:2377", addr, f.Node(others[0]).Address)
	f.WantPrinted(first, append([]string{"recover", "plan"}, flags...), command)
	f.AwayWorker = "w1"
	f.RunRecovery(first, plan.Token, flags, others)
	f.WantPrinted(first, []string{"recover", "status"}, command)
	if c.Autolock {
		f.WantPrinted(first, []string{"recover", "status"}, "The swarm uses the snapshot's unlock key")
	}
	f.WantManagers(first)
	f.WantRestored(first, l, c.Autolock)
	wantNothingBeside(f, first)
	if ready := f.Ready(first, "w1"); ready {
		f.Fatal("w1 found the new managers by itself: this test proves nothing")
	}
	if c.Autolock {
		bringWorker(f, first, addr+":2377", l)
	} else {
		bringRestarted(f, first, addr+":2377", l)
	}
	f.AwayWorker = ""
	f.On(first, e2e.RecoverRun(plan.Token, flags)...)
	f.Kill(first)
	f.WaitFor("another manager leads", func() bool { return slices.ContainsFunc(others, f.Leads) })
}

// bringWorker redirects w1 to the new managers, and checks that it keeps its node ID and its
// container.
func bringWorker(f *e2e.Fixture, manager, addr string, l e2e.Lost) {
	f.Helper()
	lead := []string{"recover", "worker", "--managers", addr}
	f.WantExit(3, "not a worker's swarm directory", manager, lead...)
	f.WantExit(1, "no manager of the swarm is reachable", "w1", "recover", "worker", "--managers", f.Node("m1").Address.String())
	f.WantPrinted("w1", lead, "now knows its managers", addr)
	f.WantReady(manager, "w1")
	wantContainer(f, l.Container)
	if id := f.W1(manager); id != l.Worker {
		f.Errorf("w1 was node %s and is %s", l.Worker, id)
	}
	f.WantPrinted("w1", lead, "already knows its managers")
	if out, err := f.Node("w1").Command(f.Context(), "ip", "addr", "show", "lo").Output(); err != nil || strings.Contains(string(out), "10.99.") {
		f.Errorf("an old address is left: %s, %v", out, err)
	}
}

// bringRestarted redirects w1 with a restart, which keeps the node but not its container.
func bringRestarted(f *e2e.Fixture, manager, addr string, l e2e.Lost) {
	f.Helper()
	lead := []string{"recover", "worker", "--restart", "--managers", addr}
	f.WantPrinted("w1", lead, "now knows its managers", addr)
	f.WantReady(manager, "w1")
	if id := f.W1(manager); id != l.Worker {
		f.Errorf("w1 was node %s and is %s", l.Worker, id)
	}
	f.WaitFor("w1 runs a task", func() bool { return f.Tasks("w1") == 1 })
	if f.Container("w1") == l.Container {
		f.Error("the container ran on: say so in the help of the command")
	}
	f.WantPrinted("w1", lead, "already knows its managers")
	if _, err := os.Stat(f.Node("w1").SwarmDir() + "/state.json.swarmdr-old"); err != nil {
		f.Error(err)
	}
}

// TestNewerEngine restores a snapshot of the oldest Docker Engine on each newer version.
func TestNewerEngine(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := e2e.InstalledFirst(t)
	e2e.OnSwarms(t, engines[1:], e2e.AutolockFirst, func(t *testing.T, c e2e.SwarmCase) { upgrade(t, engines[0], c) })
}

func upgrade(t *testing.T, from string, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Dockerd: c.Engine})
	flags, acked := inherit(f, from, c.Autolock)
	f.BringBack("m1", flags, []string{"m2", "m3"})
	f.WantManagers("m1")
	f.WantSecrets("m1", acked)
}

// inherit resets all managers to fresh hosts. It returns the flags that restore on them a snapshot
// from another Docker Engine version.
func inherit(f *e2e.Fixture, from string, autolock bool) (flags, acked []string) {
	f.Helper()
	old := e2e.NewLoneFixture(f.T, lab.Options{Managers: 1, Autolock: autolock, Dockerd: from})
	old.Populate("m1")
	acked = old.Secrets("m1", "acked", 5)
	old.Backup("m1", "--mode", "hot")
	trust := []string{"--any-signer"}
	if autolock {
		keyFile := old.Dir + "/unlock.key"
		old.Write(keyFile, old.UnlockKey()+"\n")
		trust = []string{"--unlock-key-file", keyFile}
	}
	old.Check(old.Lab.Down(f.Context()))

	f.Dir, f.Recipient = old.Dir, old.Recipient
	f.Leave("m3", "m2", "m1")
	return slices.Concat(f.SnapshotFlags(), trust, f.ManagerFlags([]string{"m2", "m3"})), acked
}
