package e2e

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// startShipper runs `swarmdr ship` on m1 until it is killed or the test ends. It waits for
// the first snapshot.
func (f *fixture) startShipper() *running {
	f.Helper()
	r := f.begin("m1", "ship", "-v", "--every", "200ms", "--store", f.store(), "--recipient", f.recipient)
	f.Cleanup(func() {
		if f.Failed() {
			f.Logf("the shipper said:\n%s", &r.said)
		}
	})
	f.awaitReplay()
	return r
}

// awaitReplay waits until the store can be replayed to the end of m1's log.
func (f *fixture) awaitReplay() {
	f.Helper()
	f.waitFor("the store has the whole log", func() bool {
		var own, stored struct{ Index, Term uint64 }
		out, _, code := f.try("m1", append([]string{"log", "state", "-o", "json"}, f.snapshotFlags()...)...)
		if code != 0 {
			return false
		}
		f.decode(out, &stored)
		f.decode(f.on("m1", "log", "state", "-o", "json"), &own)
		return own == stored
	})
}

// shippedSecret creates NAME-0 on m1, and returns a time at which it is shipped.
func (f *fixture) shippedSecret(name string) string {
	f.Helper()
	f.secrets("m1", name, 1)
	f.awaitReplay()
	return time.Now().UTC().Format(time.RFC3339Nano)
}

// TestRecoverToPointInTime goes back to before a mistake. Afterwards the store has two
// histories with the same indexes, and both can be read.
func TestRecoverToPointInTime(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	shipper := f.startShipper()
	good := f.shippedSecret("good")
	bad := f.shippedSecret("bad")
	f.secrets("m1", "more", 30)
	f.awaitReplay()
	f.wantPrinted("m1", append([]string{"drill", "--verbose"}, f.snapshotFlags()...), "of the shipped log", "32 of 32 secrets restored\n")
	shipper.killed()
	f.loseManagers()
	f.start("m1")

	flags := append(f.snapshotFlags(), "--at", good, "--method", "force-new-cluster")
	f.wantPrinted("m1", append([]string{"recover", "plan"}, flags...), "of the shipped log", "s ago)", " --at "+good)
	f.runRecovery("m1", f.plan("m1", flags).Token, flags, nil)
	if f.count("m1", "good-0") != 1 || len(f.secretIDs("m1")) != 1 {
		t.Errorf("%d secrets, want good-0 alone", len(f.secretIDs("m1")))
	}

	defer f.startShipper().killed()
	f.shippedSecret("new")
	for at, want := range map[string][2]string{"": {"new-0", "bad-0"}, bad: {"bad-0", "new-0"}} {
		out, warned, _ := f.try("m1", append([]string{"log", "state", "secrets", "--at=" + at}, f.snapshotFlags()...)...)
		if at != "" && strings.HasPrefix(warned, "--at is ") { // this line only shows how the time was read
			_, warned, _ = strings.Cut(warned, "\n")
		}
		if !strings.Contains(out, want[0]) || strings.Contains(out, want[1]) || warned != "" {
			t.Errorf("at %q: want %s without %s\n%s%s", at, want[0], want[1], out, warned)
		}
	}
	f.wantPrinted("m1", append([]string{"log", "show", "--since", "20d"}, f.snapshotFlags()...), "bad-0: created", "new-0: created")
}

// TestRecoverAcrossRotations begins with a snapshot from before a new unlock key and a new
// CA, as after a loss that left no time for the next snapshot.
func TestRecoverAcrossRotations(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	shipper := f.startShipper()
	base, key := f.backup("m1", "--mode", "hot").Name, f.unlockKey()
	f.rotateKey("m1")
	f.rotateCA(f.client("m1"))
	late := f.shippedSecret("late")
	shipper.killed()
	f.loseManagers()
	f.start("m1")

	f.write(f.lab.UnlockKeyFile(), key)
	flags := append(f.snapshotFlags(), "--snapshot", base, "--at", late, "--any-signer")
	f.wantPrinted("m1", append([]string{"recover", "plan"}, flags...), "the unlock key changed", "the CA changed")
	f.runRecovery("m1", f.plan("m1", flags).Token, flags, nil)
	f.wantKey("m1", true)
	if f.count("m1", "late-0") != 1 {
		t.Error("the last secret is lost")
	}
}

// TestRecoverAfterDemotion loses all managers right after the manager with the latest snapshot was
// demoted. Another manager's snapshot replays to the same last write.
func TestRecoverAfterDemotion(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	shipper := f.startShipper()
	own, other, demoted := f.backup("m1", "--mode", "hot").Name, f.backup("m2", "--mode", "hot").Name, f.backup("m3", "--mode", "hot").Name
	f.updateNode("m1", f.nodeID("m3"), func(n *swarm.NodeSpec) { n.Role = swarm.NodeRoleWorker })
	f.waitFor("m3 has dropped its log", func() bool { return len(f.segments("m3")) == 0 })
	late := f.shippedSecret("late")
	f.waitFor("the shipper has made its second snapshot", func() bool {
		return strings.Count(shipper.said.String(), "hot snapshot stored") == 2
	})
	shipper.killed()
	f.check(os.RemoveAll(filepath.Join(f.storeDir(), path.Dir(own)))) // as if the loss had come first
	f.loseManagers()
	f.start("m2", "m3")

	named := append([]string{"recover", "plan"}, append(f.snapshotFlags(), "--snapshot", demoted, "--at")...)
	_, warned, _ := f.try("m3", append(named, late)...)
	before := regexp.MustCompile(`before its demotion, with --at (\d+)`).FindStringSubmatch(warned)
	if before == nil {
		t.Fatalf("no way out in\n%s", warned)
	}
	f.on("m3", append(named, before[1])...)

	flags := append(f.snapshotFlags(), "--fenced", "m1")
	f.wantPrinted("m2", append([]string{"recover", "plan"}, flags...), other, "demoted")
	f.runRecovery("m2", f.plan("m2", flags).Token, flags, nil)
	if f.count("m2", "late-0") != 1 {
		t.Error("the last secret is lost")
	}
}
