package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// TestRecoveryKeepsNodeIDs loses two managers, one with its disk. Then it breaks one of them in
// the recovered swarm.
func TestRecoveryKeepsNodeIDs(t *testing.T) {
	tier.Need(t, tier.E2E)
	var cases []swarmCase
	for i, engine := range installedFirst(t) {
		if i < 2 || inMatrix() {
			cases = append(cases, swarmCase{engine: engine, autolock: true, method: "auto"}, swarmCase{engine: engine, method: "auto"})
		}
	}
	onEach(t, cases, func(t *testing.T, c swarmCase) {
		f, survivor, others, acked := establish(t, c.lab(3, 0))
		withDisk, withoutDisk := others[0], others[1]
		ids := f.nodeIDs(others...)
		f.pinByID(survivor, withDisk, withoutDisk)
		f.kill(survivor, withDisk)
		f.destroy(withoutDisk)
		f.start(survivor)

		flags := f.recoverFlags(c, others)
		plan := f.on(survivor, append([]string{"recover", "plan"}, flags...)...)
		for _, name := range others {
			if !strings.Contains(plan, name+" keeps its node ID "+ids[name]) {
				t.Errorf("the plan does not keep the ID of %s:\n%s", name, plan)
			}
		}
		f.runStarting(survivor, flags, func(name string) { f.start(name) })
		f.wantSame(survivor, acked)
		f.wantNodeIDs(ids)
		f.wantPinnedRun(survivor, others...)

		f.corruptWAL(withDisk, survivor)
		f.rejoinBroken(withDisk, append(f.managerFlags([]string{survivor}), "--dir", f.node(withDisk).SwarmDir()))
		f.wantSame(survivor, acked)
		f.wantNodeIDs(ids)
		f.wantPinnedRun(survivor, others...)
	})
}

// TestRecoveryWithNewID gives one of two managers a new ID. Then the other one loses its disk, and
// keeps its ID in a repair from a healthy manager.
func TestRecoveryWithNewID(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f, survivor, others, acked := establish(t, c.lab(3, 0))
		stolen, kept := others[0], others[1]
		oldID, ids := f.nodeID(stolen), f.nodeIDs(kept)
		f.label(survivor, stolen)
		f.pinByID(survivor, stolen, kept)
		f.kill(survivor)
		f.renew(others...)
		f.start(survivor)

		flags := append(f.recoverFlags(swarmCase{method: "rebuild"}, others), "--new-id", stolen)
		f.wantPrinted(survivor, append([]string{"recover", "plan"}, flags...), stolen+" does not keep its node ID "+oldID, "constraints of on-"+stolen+".")
		f.bringBack(survivor, flags, others)
		f.wantSame(survivor, acked)
		f.wantLabel(survivor, stolen)
		f.wantNodeIDs(ids)
		f.wantPinnedRun(survivor, others...)
		if f.nodeID(stolen) == oldID {
			t.Errorf("%s has kept its node ID", stolen)
		}

		f.renew(kept)
		f.awaitUnreachable(survivor)
		f.rejoinBroken(survivor, f.managerFlags([]string{kept}))
		f.wantSame(survivor, acked)
		f.wantNodeIDs(ids)
		f.wantPinnedRun(survivor, others...)
	})
}

// TestManagerRejoinsEarly starts a manager with its old log while the run waits for another one.
func TestManagerRejoinsEarly(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), []bool{false}, func(t *testing.T, c swarmCase) {
		f, survivor, others, acked := establish(t, c.lab(3, 0))
		ids, early := f.nodeIDs(others...), others[1]
		f.kill(survivor, early)
		f.destroy(others[0])
		f.start(survivor)
		f.runStarting(survivor, f.recoverFlags(swarmCase{method: "auto"}, others), func(name string) {
			f.start(early)
			f.waitFor(early+" has rejoined by itself", func() bool { return slices.Contains(f.managersOf(survivor), early) })
			f.start(name)
		})
		f.wantSame(survivor, acked)
		f.wantNodeIDs(ids)
	})
}

// runStarting runs a recovery, and calls start for each manager that the run waits for.
func (f *fixture) runStarting(survivor string, flags []string, start func(name string)) {
	f.Helper()
	defer f.revivePanicked()()
	run := append([]string{"recover", "run", "--confirm", f.plan(survivor, flags).Token}, flags...)
	said, err := f.runWatching(survivor, run, func(line string, _ *os.Process) {
		if rest, asked := strings.CutPrefix(line, "waiting for dockerd on "); asked {
			name, _, _ := strings.Cut(rest, ". ")
			start(name)
		}
	})
	if err != nil {
		f.Fatalf("%v\n%s", err, said)
	}
	f.Log(said)
}

func (f *fixture) nodeIDs(names ...string) map[string]string {
	f.Helper()
	ids := map[string]string{}
	for _, name := range names {
		ids[name] = f.nodeID(name)
	}
	return ids
}

// wantNodeIDs also checks that each host has a certificate of its own, and that nothing is left
// of the delivery of the temporary one.
func (f *fixture) wantNodeIDs(ids map[string]string) {
	f.Helper()
	for name, id := range ids {
		if now := f.nodeID(name); now != id {
			f.Errorf("%s was node %s, and is %s", name, id, now)
		}
		chain, err := nodecert.ReadFS(os.DirFS(f.node(name).SwarmDir()), nodecert.CertFile)
		f.check(err)
		if until := chain[0].NotAfter; time.Until(until) < 48*time.Hour {
			f.Errorf("the certificate of %s expires at %s", name, until)
		}
		if left := f.succeed(name, "docker ps --all; docker images"); strings.Contains(left, "swarmdr-node-certificate") {
			f.Errorf("left on %s:\n%s", name, left)
		}
	}
}

// pinByID starts a service on-NAME for each host.
func (f *fixture) pinByID(manager string, names ...string) {
	f.Helper()
	for _, name := range names {
		f.succeed(manager, "docker service create --detach --no-resolve-image --restart-delay 1s --name on-"+name+" --constraint node.id=="+f.nodeID(name)+" "+lab.TaskImage)
	}
	f.wantPinnedRun(manager, names...)
}

func (f *fixture) wantPinnedRun(manager string, names ...string) {
	f.Helper()
	for _, name := range names {
		f.waitFor("on-"+name+" runs", func() bool {
			id, _ := f.shell(name, "echo "+containerOf("on-"+name))
			return strings.TrimSpace(id) != "" && slices.Contains((&application{fixture: f}).taskNodes(manager, "on-"+name), name)
		})
	}
}
