package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// loseAndMove recovers the swarm on three hosts with new names and addresses, and redirects its
// worker. The hosts are w2 to w4, which leave the swarm first.
func loseAndMove(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 4))
	saved := f.leader()
	fresh := []string{"w2", "w3", "w4"}
	f.leave(fresh...)
	f.removeDown(saved, len(fresh))
	l := f.save(saved)
	sealed := ""
	if c.autolock {
		sealed = f.rotateKey(saved)
	}
	f.loseManagers()

	first, others := fresh[0], fresh[1:]
	addr := f.node(first).Address.String()
	flags := append(f.snapshotFlags(), "--fenced", "m1", "--fenced", "m2", "--fenced", "m3")
	if c.autolock {
		f.wantExit(4, "", first, append([]string{"recover", "plan"}, flags...)...)
		f.write(f.lab.UnlockKeyFile(), f.on(first, "key", "open", sealed, "-i", f.identity()))
	} else {
		f.wantExit(3, "the snapshot cannot be authenticated", first, append([]string{"recover", "plan"}, flags...)...)
		flags = append(flags, "--any-signer")
	}
	for _, name := range others {
		flags = append(flags, "--manager", name+"="+f.node(name).DockerHost())
	}
	f.wantExit(2, "does not have the address", first, append([]string{"recover", "plan"}, flags...)...)
	flags = append(flags, "--advertise-addr", addr, "--manager-addr", others[0]+"="+f.node(others[0]).Address.String())
	plan := f.plan(first, flags)
	if plan.Method != "rebuild" {
		f.Errorf("method %s", plan.Method)
	}
	command := fmt.Sprintf("swarmdr recover worker --managers %s:2377,%s:2377", addr, f.node(others[0]).Address)
	f.wantPrinted(first, append([]string{"recover", "plan"}, flags...), command)
	f.awayWorker = "w1"
	f.runRecovery(first, plan.Token, flags, others)
	f.wantPrinted(first, []string{"recover", "status"}, command)
	if c.autolock {
		f.wantPrinted(first, []string{"recover", "status"}, "The swarm uses the snapshot's unlock key")
	}
	f.wantManagers(first)
	f.wantRestored(first, l, c.autolock)
	f.wantNothingBeside(first)
	if ready := f.ready(first, "w1"); ready {
		f.Fatal("w1 found the new managers by itself: this test proves nothing")
	}
	if c.autolock {
		f.bringWorker(first, addr+":2377", l)
	} else {
		f.bringRestarted(first, addr+":2377", l)
	}
	f.awayWorker = ""
	f.on(first, recoverRun(plan.Token, flags)...)
	f.kill(first)
	f.waitFor("another manager leads", func() bool { return slices.ContainsFunc(others, f.leads) })
}

// rotateKey rotates the unlock key and returns the escrow of the old key, which earlier snapshots
// need.
func (f *fixture) rotateKey(node string) string {
	f.Helper()
	old, err := unlock.ParseKey(f.unlockKey())
	f.check(err)
	args := []string{"key", "rotate", "--replace-key-file", "-r", f.recipient}
	for _, name := range f.others(node) {
		args = append(args, "--manager", name+"="+f.node(name).DockerHost())
	}
	f.on(node, args...)
	return filepath.Join(f.node(node).Dir(), "swarmdr", keyring.EscrowName(old))
}

// leave makes the nodes leave the swarm, so that they can serve as fresh hosts.
func (f *fixture) leave(names ...string) {
	f.Helper()
	for _, name := range names {
		_, err := f.client(name).SwarmLeave(f.Context(), client.SwarmLeaveOptions{Force: true})
		f.check(err)
	}
}

// removeDown removes the n nodes that have left.
func (f *fixture) removeDown(node string, n int) {
	f.Helper()
	f.waitFor("those that left are removed", func() bool {
		for _, item := range f.nodes(node) {
			if item.Status.State != swarm.NodeStateDown {
				continue
			}
			if _, err := f.client(node).NodeRemove(f.Context(), item.ID, client.NodeRemoveOptions{}); err == nil {
				n--
			}
		}
		return n == 0
	})
}

func (f *fixture) ready(node, name string) bool {
	return slices.ContainsFunc(f.nodes(node), func(n swarm.Node) bool {
		return n.Description.Hostname == name && n.Status.State == swarm.NodeStateReady
	})
}

func (f *fixture) leads(node string) bool {
	r, err := f.client(node).NodeList(f.Context(), client.NodeListOptions{})
	return err == nil && slices.ContainsFunc(r.Items, func(n swarm.Node) bool {
		return n.ManagerStatus != nil && n.ManagerStatus.Leader
	})
}

// bringWorker redirects w1 to the new managers, and checks that it keeps its node ID and its
// container.
func (f *fixture) bringWorker(manager, addr string, l lost) {
	f.Helper()
	lead := []string{"recover", "worker", "--managers", addr}
	f.wantExit(3, "not a worker's swarm directory", manager, lead...)
	f.wantExit(1, "no manager of the swarm is reachable", "w1", "recover", "worker", "--managers", f.node("m1").Address.String())
	f.wantPrinted("w1", lead, "now knows its managers", addr)
	f.wantReady(manager, "w1")
	f.wantContainer(l.container)
	if id := f.w1(manager); id != l.worker {
		f.Errorf("w1 was node %s and is %s", l.worker, id)
	}
	f.wantPrinted("w1", lead, "already knows its managers")
	if out, err := f.node("w1").Command(f.Context(), "ip", "addr", "show", "lo").Output(); err != nil || strings.Contains(string(out), "10.99.") {
		f.Errorf("an old address is left: %s, %v", out, err)
	}
}

// bringRestarted redirects w1 with a restart, which keeps the node but not its container.
func (f *fixture) bringRestarted(manager, addr string, l lost) {
	f.Helper()
	lead := []string{"recover", "worker", "--restart", "--managers", addr}
	f.wantPrinted("w1", lead, "now knows its managers", addr)
	f.wantReady(manager, "w1")
	if id := f.w1(manager); id != l.worker {
		f.Errorf("w1 was node %s and is %s", l.worker, id)
	}
	f.waitFor("w1 runs a task", func() bool { return f.tasks("w1") == 1 })
	if f.container("w1") == l.container {
		f.Error("the container ran on: say so in the help of the command")
	}
	f.wantPrinted("w1", lead, "already knows its managers")
	if _, err := os.Stat(f.node("w1").SwarmDir() + "/state.json.swarmdr-old"); err != nil {
		f.Error(err)
	}
}

// TestNewerEngine restores a snapshot of the oldest Docker Engine on each newer version.
func TestNewerEngine(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := installedFirst(t)
	onSwarms(t, engines[1:], autolockFirst, func(t *testing.T, c swarmCase) { upgrade(t, engines[0], c) })
}

func upgrade(t *testing.T, from string, c swarmCase) {
	f := newFixture(t, lab.Options{Managers: 3, Dockerd: c.engine})
	flags, acked := f.inherit(from, c.autolock)
	f.bringBack("m1", flags, []string{"m2", "m3"})
	f.wantManagers("m1")
	f.wantSecrets("m1", acked)
}

// inherit resets all managers to fresh hosts. It returns the flags that restore on them a snapshot
// from another Docker Engine version.
func (f *fixture) inherit(from string, autolock bool) (flags, acked []string) {
	f.Helper()
	old := newLoneFixture(f.T, lab.Options{Managers: 1, Autolock: autolock, Dockerd: from})
	old.populate("m1")
	acked = old.secrets("m1", "acked", 5)
	old.backup("m1", "--mode", "hot")
	vouch := []string{"--any-signer"}
	if autolock {
		keyFile := old.dir + "/unlock.key"
		old.write(keyFile, old.unlockKey()+"\n")
		vouch = []string{"--unlock-key-file", keyFile}
	}
	old.check(old.lab.Down(f.Context()))

	f.dir, f.recipient = old.dir, old.recipient
	f.leave("m3", "m2", "m1")
	return slices.Concat(f.snapshotFlags(), vouch, f.managerFlags([]string{"m2", "m3"})), acked
}
