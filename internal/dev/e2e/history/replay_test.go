package history_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// shippedSecret creates NAME-0 on m1, and returns a time at which it is shipped.
func shippedSecret(f *e2e.Fixture, name string) string {
	f.Helper()
	f.Secrets("m1", name, 1)
	f.AwaitReplay()
	return time.Now().UTC().Format(time.RFC3339Nano)
}

// TestRecoverToPointInTime goes back to before a mistake. Afterwards the store has two
// histories with the same indexes, and both can be read.
func TestRecoverToPointInTime(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	shipper := f.StartShipper()
	good := shippedSecret(f, "good")
	bad := shippedSecret(f, "bad")
	f.Secrets("m1", "more", 30)
	f.AwaitReplay()
	f.WantPrinted("m1", append([]string{"drill", "--verbose"}, f.SnapshotFlags()...), "of the shipped log", "32 of 32 secrets restored\n")
	shipper.Killed()
	f.LoseManagers()
	f.Start("m1")

	flags := append(f.SnapshotFlags(), "--at", good, "--method", "force-new-cluster")
	f.WantPrinted("m1", append([]string{"recover", "plan"}, flags...), "of the shipped log", "s ago)", " --at "+good)
	f.RunRecovery("m1", f.Plan("m1", flags).Token, flags, nil)
	if f.Count("m1", "good-0") != 1 || len(f.SecretIDs("m1")) != 1 {
		t.Errorf("%d secrets, want good-0 alone", len(f.SecretIDs("m1")))
	}

	defer f.StartShipper().Killed()
	shippedSecret(f, "new")
	for at, want := range map[string][2]string{"": {"new-0", "bad-0"}, bad: {"bad-0", "new-0"}} {
		out, warned, _ := f.Try("m1", append([]string{"log", "state", "secrets", "--at=" + at}, f.SnapshotFlags()...)...)
		if at != "" && strings.HasPrefix(warned, "--at is ") { // this line only shows how the time was read
			_, warned, _ = strings.Cut(warned, "\n")
		}
		if !strings.Contains(out, want[0]) || strings.Contains(out, want[1]) || warned != "" {
			t.Errorf("at %q: want %s without %s\n%s%s", at, want[0], want[1], out, warned)
		}
	}
	f.WantPrinted("m1", append([]string{"log", "show", "--since", "20d"}, f.SnapshotFlags()...), "bad-0: created", "new-0: created")
}

// TestRecoverAcrossRotations begins with a snapshot from before a new unlock key and a new
// CA, as after a loss that left no time for the next snapshot.
func TestRecoverAcrossRotations(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	shipper := f.StartShipper()
	base, key := f.Backup("m1", "--mode", "hot").Name, f.UnlockKey()
	f.RotateKey("m1")
	f.RotateCA(f.Client("m1"))
	late := shippedSecret(f, "late")
	shipper.Killed()
	f.LoseManagers()
	f.Start("m1")

	f.Write(f.Lab.UnlockKeyFile(), key)
	flags := append(f.SnapshotFlags(), "--snapshot", base, "--at", late, "--any-signer")
	f.WantPrinted("m1", append([]string{"recover", "plan"}, flags...), "the unlock key changed", "the CA changed")
	f.RunRecovery("m1", f.Plan("m1", flags).Token, flags, nil)
	f.WantKey("m1", true)
	if f.Count("m1", "late-0") != 1 {
		t.Error("the last secret is lost")
	}
}

// TestRecoverAfterDemotion loses all managers right after the manager with the latest snapshot was
// demoted. Another manager's snapshot replays to the same last write.
func TestRecoverAfterDemotion(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	shipper := f.StartShipper()
	own, other, demoted := f.Backup("m1", "--mode", "hot").Name, f.Backup("m2", "--mode", "hot").Name, f.Backup("m3", "--mode", "hot").Name
	f.UpdateNode("m1", f.NodeID("m3"), func(n *swarm.NodeSpec) { n.Role = swarm.NodeRoleWorker })
	f.WaitFor("m3 has dropped its log", func() bool { return len(segments(f, "m3")) == 0 })
	f.WaitFor("the shipper has made its second snapshot", func() bool {
		return strings.Count(shipper.Said.String(), "hot snapshot stored") == 2
	})
	late := shippedSecret(f, "late") // after that snapshot, so that only a delta can have it
	shipper.Killed()
	f.Check(os.RemoveAll(filepath.Join(f.StoreDir(), path.Dir(own)))) // as if the loss had come first
	f.LoseManagers()
	f.Start("m2", "m3")

	named := append([]string{"recover", "plan"}, append(f.SnapshotFlags(), "--snapshot", demoted, "--at")...)
	_, warned, _ := f.Try("m3", append(named, late)...)
	before := regexp.MustCompile(`before its demotion, with --at (\d+)`).FindStringSubmatch(warned)
	if before == nil {
		t.Fatalf("no way out in\n%s", warned)
	}
	f.On("m3", append(named, before[1])...)

	flags := append(f.SnapshotFlags(), "--fenced", "m1")
	f.WantPrinted("m2", e2e.VerbosePlan(flags), other, "demoted")
	f.RunRecovery("m2", f.Plan("m2", flags).Token, flags, nil)
	if f.Count("m2", "late-0") != 1 {
		t.Error("the last secret is lost")
	}
}
