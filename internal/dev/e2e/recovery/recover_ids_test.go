package recovery_test

import (
	"encoding/binary"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// TestRecoveryKeepsNodeIDs loses two managers, one with its disk. Then it breaks one of them in
// the recovered swarm.
func TestRecoveryKeepsNodeIDs(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnBothEnginesAndLocks(t, func(t *testing.T, c e2e.SwarmCase) {
		c.Method = "auto"
		f, survivor, others, acked := establish(t, c.Lab(3, 0))
		withDisk, withoutDisk := others[0], others[1]
		ids := nodeIDs(f, others...)
		pinByID(f, survivor, withDisk, withoutDisk)
		f.Kill(survivor, withDisk)
		f.Destroy(withoutDisk)
		f.Start(survivor)

		flags := f.RecoverFlags(c, others)
		kept := map[string]string{}
		for _, id := range f.ReadPlan(survivor, flags).Identities {
			if id.Keeps {
				kept[id.Name] = id.NodeID
			}
		}
		for _, name := range others {
			if kept[name] != ids[name] {
				t.Errorf("the plan does not keep the ID of %s: %v", name, kept)
			}
		}
		runStarting(f, survivor, flags, func(name string) { f.Start(name) })
		f.WantSame(survivor, acked)
		wantNodeIDs(f, ids)
		wantPinnedRun(f, survivor, others...)

		corruptRecentEntry(f, withDisk)
		rejoinBroken(f, withDisk, append(f.ManagerFlags([]string{survivor}), "--dir", f.Node(withDisk).SwarmDir()))
		f.WantSame(survivor, acked)
		wantNodeIDs(f, ids)
		wantPinnedRun(f, survivor, others...)
	})
}

// corruptRecentEntry is like CorruptWAL, but leaves the CA key readable. A manager that rejoins with autolock
// rotates the key of its log, so the entries before its raft snapshot may be impossible to decrypt.
func corruptRecentEntry(f *e2e.Fixture, name string) {
	f.Helper()
	const headerBytes, minEntryBytes = 8, 200 // other records are smaller
	f.Kill(name)
	wal, err := os.ReadFile(f.WalFile(name))
	f.Check(err)
	var middles []int64
	for offset := int64(0); ; {
		header := binary.LittleEndian.Uint64(wal[offset:])
		if header == 0 {
			break
		}
		size, padding := int64(uint32(header)), int64(header>>56&7)
		if size >= minEntryBytes {
			middles = append(middles, offset+size/2)
		}
		offset += headerBytes + size + padding
	}
	f.Flip(f.WalFile(name), middles[len(middles)-2], 64) // the last entry could pass for a torn write
	f.Start(name)
}

// TestRecoveryWithNewID gives one of two managers a new ID. Then the other one loses its disk, and
// keeps its ID in a repair from a healthy manager.
func TestRecoveryWithNewID(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f, survivor, others, acked := establish(t, c.Lab(3, 0))
		stolen, kept := others[0], others[1]
		oldID, ids := f.NodeID(stolen), nodeIDs(f, kept)
		f.Label(survivor, stolen)
		pinByID(f, survivor, stolen, kept)
		f.Kill(survivor)
		f.Renew(others...)
		f.Start(survivor)

		flags := append(f.RecoverFlags(e2e.SwarmCase{Method: "rebuild"}, others), "--new-id", stolen)
		f.WantPrinted(survivor, e2e.VerbosePlan(flags), stolen+" does not keep its node ID "+oldID, "constraints of on-"+stolen+".")
		f.BringBack(survivor, flags, others)
		f.WantSame(survivor, acked)
		wantLabel(f, survivor, stolen)
		wantNodeIDs(f, ids)
		wantPinnedRun(f, survivor, others...)
		if f.NodeID(stolen) == oldID {
			t.Errorf("%s has kept its node ID", stolen)
		}

		f.Renew(kept)
		awaitUnreachable(f, survivor)
		rejoinBroken(f, survivor, f.ManagerFlags([]string{kept}))
		f.WantSame(survivor, acked)
		wantNodeIDs(f, ids)
		wantPinnedRun(f, survivor, others...)
	})
}

// TestManagerRejoinsEarly starts a manager with its old log while the run waits for another one.
func TestManagerRejoinsEarly(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), []bool{false}, func(t *testing.T, c e2e.SwarmCase) {
		f, survivor, others, acked := establish(t, c.Lab(3, 0))
		ids, early := nodeIDs(f, others...), others[1]
		f.Kill(survivor, early)
		f.Destroy(others[0])
		f.Start(survivor)
		runStarting(f, survivor, f.RecoverFlags(e2e.SwarmCase{Method: "auto"}, others), func(name string) {
			f.Start(early)
			f.WaitFor(early+" has rejoined by itself", func() bool { return slices.Contains(f.ManagersOf(survivor), early) })
			f.Start(name)
		})
		f.WantSame(survivor, acked)
		wantNodeIDs(f, ids)
	})
}

// runStarting runs a recovery, and calls start for each manager that the run waits for.
func runStarting(f *e2e.Fixture, survivor string, flags []string, start func(name string)) {
	f.Helper()
	defer f.RevivePanicked()()
	run := append([]string{"recover", "run", "--confirm", f.Plan(survivor, flags).Token}, flags...)
	said, err := f.RunWatching(survivor, run, func(line string, _ *os.Process) {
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

func nodeIDs(f *e2e.Fixture, names ...string) map[string]string {
	f.Helper()
	ids := map[string]string{}
	for _, name := range names {
		ids[name] = f.NodeID(name)
	}
	return ids
}

// wantNodeIDs also checks that each host has a certificate of its own, and that nothing is left
// of the delivery of the temporary one.
func wantNodeIDs(f *e2e.Fixture, ids map[string]string) {
	f.Helper()
	for name, id := range ids {
		if now := f.NodeID(name); now != id {
			f.Errorf("%s was node %s, and is %s", name, id, now)
		}
		chain, err := nodecert.ReadFS(os.DirFS(f.Node(name).SwarmDir()), nodecert.CertFile)
		f.Check(err)
		if until := chain[0].NotAfter; time.Until(until) < 48*time.Hour {
			f.Errorf("the certificate of %s expires at %s", name, until)
		}
		if left := f.Succeed(name, "docker ps --all; docker images"); strings.Contains(left, "swarmdr-node-certificate") {
			f.Errorf("left on %s:\n%s", name, left)
		}
	}
}

// pinByID starts a service on-NAME for each host.
func pinByID(f *e2e.Fixture, manager string, names ...string) {
	f.Helper()
	for _, name := range names {
		f.Succeed(manager, "docker service create --detach --no-resolve-image --restart-delay 1s --name on-"+name+" --constraint node.id=="+f.NodeID(name)+" "+lab.TaskImage)
	}
	wantPinnedRun(f, manager, names...)
}

func wantPinnedRun(f *e2e.Fixture, manager string, names ...string) {
	f.Helper()
	for _, name := range names {
		f.WaitFor("on-"+name+" runs", func() bool {
			id, _ := f.Shell(name, "echo "+e2e.ContainerOf("on-"+name))
			return strings.TrimSpace(id) != "" && slices.Contains((&e2e.Application{Fixture: f}).TaskNodes(manager, "on-"+name), name)
		})
	}
}
