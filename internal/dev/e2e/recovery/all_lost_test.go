package recovery_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestAllLost loses all managers with their disks, and recovers the swarm from a snapshot on fresh
// hosts.
func TestAllLost(t *testing.T) {
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenFirst, loseAndStay, "rebuild", "force-new-cluster")
}

// TestAllLostAndMoved gives the fresh hosts new addresses.
func TestAllLostAndMoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, loseAndMove)
}

func loseAndStay(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	saved := f.Leader()
	l := loseAll(f, saved)
	others := f.Others(saved)
	f.Start(saved)
	f.Start(others...)

	flags := append(f.SnapshotFlags(), "--method", c.Method)
	for _, name := range others {
		flags = append(flags, "--manager", name+"="+f.Node(name).DockerHost())
	}
	plan := f.Plan(saved, flags)
	f.WantPrinted(saved, e2e.VerbosePlan(flags), "Changes to the swarm after ", "s old, Docker ")
	f.RunRecovery(saved, plan.Token, flags, others)
	f.WantManagers(saved)
	f.WantRestored(saved, l, c.Autolock)
	f.WantKey(saved, c.Autolock)
	wantLabel(f, saved, others[0])
	f.WantReady(saved, "w1")
	wantContainer(f, l.Container)
	wantNothingBeside(f, saved)
}

// loseAll takes a snapshot of a manager, makes more writes, and loses all managers.
func loseAll(f *e2e.Fixture, saved string) e2e.Lost {
	f.Helper()
	l := f.Save(saved)
	f.LoseManagers()
	return l
}

// wantContainer checks that the worker's container kept running.
func wantContainer(f *e2e.Fixture, id string) {
	f.Helper()
	if got := f.Container("w1"); got != id {
		f.Errorf("the container on w1 was %s and is %s", id, got)
	}
}

// wantNothingBeside checks that neither the decrypted snapshot nor the prepared directory is left next
// to the swarm directory.
func wantNothingBeside(f *e2e.Fixture, node string) {
	f.Helper()
	entries, err := os.ReadDir(f.Node(node).DataRoot())
	f.Check(err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "swarm.") && !strings.HasPrefix(e.Name(), "swarm.swarmdr-old-") {
			f.Errorf("%s is left", e.Name())
		}
	}
}

// establish creates a swarm with one object of each kind, and with secrets that its leader has
// acknowledged.
func establish(t *testing.T, o lab.Options) (f *e2e.Fixture, leader string, others, acked []string) {
	t.Helper()
	f = e2e.NewFixture(t, o)
	leader, others, acked = f.Establish()
	return f, leader, others, acked
}

// restartWorker restarts a worker, so that it no longer depends on the manager that it joined through.
//
// It waits until the gossip has noticed the kill. A dockerd that hears of its own predecessor takes itself for the
// outdated member, and stays outside the gossip (moby/libnetwork#2256; seen on 20.10.24).
func restartWorker(f *e2e.Fixture, manager, worker string) {
	f.Helper()
	isPeer := func() bool {
		peers := f.Succeed(manager, "docker network inspect ingress --format '{{range .Peers}}{{println .IP}}{{end}}'")
		return slices.Contains(strings.Fields(peers), f.Node(worker).Address.String())
	}
	f.WaitFor(worker+" is a gossip peer", isPeer)
	f.Kill(worker)
	f.WaitFor(worker+" is no gossip peer", func() bool { return !isPeer() })
	f.Start(worker)
	f.WantReady(manager, worker)
}
