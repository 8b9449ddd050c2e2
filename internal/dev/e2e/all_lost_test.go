package e2e

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestAllLost loses all managers with their disks, and recovers the swarm from a snapshot on fresh
// hosts.
func TestAllLost(t *testing.T) {
	onSwarms(t, installedFirst(t), openFirst, loseAndStay, "rebuild", "force-new-cluster")
}

// TestAllLostAndMoved gives the fresh hosts new addresses.
func TestAllLostAndMoved(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), autolockFirst, loseAndMove)
}

func loseAndStay(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	saved := f.leader()
	l := f.loseAll(saved)
	others := f.others(saved)
	f.start(saved)
	f.start(others...)

	flags := append(f.snapshotFlags(), "--method", c.method)
	for _, name := range others {
		flags = append(flags, "--manager", name+"="+f.node(name).DockerHost())
	}
	plan := f.plan(saved, flags)
	f.wantPrinted(saved, append([]string{"recover", "plan"}, flags...), "LOST      everything written after index ", "s old, Docker ")
	f.runRecovery(saved, plan.Token, flags, others)
	f.wantManagers(saved)
	f.wantRestored(saved, l, c.autolock)
	f.wantKey(saved, c.autolock)
	f.wantLabel(saved, others[0])
	f.wantReady(saved, "w1")
	f.wantContainer(l.container)
	f.wantNothingBeside(saved)
}

// lost describes the swarm at the time of the snapshot.
type lost struct {
	acked, late []string // secrets from before and after the snapshot
	container   string
	worker      string    // node id of w1
	at          time.Time // after the snapshot
}

// loseAll takes a snapshot of a manager, makes more writes, and loses all managers.
func (f *fixture) loseAll(saved string) lost {
	f.Helper()
	l := f.save(saved)
	f.loseManagers()
	return l
}

// loseManagers kills all managers and wipes their disks.
func (f *fixture) loseManagers() {
	f.Helper()
	all := f.others("")
	f.kill(all...)
	f.lose(all)
}

func (f *fixture) save(saved string) lost {
	f.Helper()
	others := f.others(saved)
	f.populate(saved)
	f.label(saved, others[0])
	f.waitFor("w1 runs a task", func() bool { return f.tasks("w1") == 1 })
	l := lost{container: f.container("w1"), worker: f.w1(saved)}
	l.acked = f.secrets(saved, "acked", 5)
	f.backup(saved, "--mode", "hot")
	l.late = f.secrets(saved, "late", 1)
	l.at = time.Now()
	return l
}

// w1 asks a manager for the node ID of the worker.
func (f *fixture) w1(node string) string {
	f.Helper()
	for _, n := range f.nodes(node) {
		if n.Description.Hostname == "w1" {
			return n.ID
		}
	}
	f.Fatal("no node w1")
	return ""
}

func (f *fixture) snapshotFlags() []string {
	return []string{"--snapshot", "latest", "--store", f.store(), "--identity", f.identity()}
}

// wantRestored checks that the swarm has the contents of the snapshot and none of the later writes.
func (f *fixture) wantRestored(node string, l lost, autolock bool) {
	f.Helper()
	f.wantSecrets(node, l.acked)
	r, err := f.client(node).SecretList(f.Context(), client.SecretListOptions{})
	f.check(err)
	if len(r.Items) != 3+len(l.acked) {
		f.Errorf("%d secrets", len(r.Items))
	}
	configs, err := f.client(node).ConfigList(f.Context(), client.ConfigListOptions{})
	f.check(err)
	for _, c := range configs.Items { // a cold snapshot contains the lease under which it was taken
		// The recovery takes its own lease if it must restart dockerd to repair overlay networks.
		if strings.HasPrefix(c.Spec.Name, "swarmdr-") && (c.Spec.Name != "swarmdr-lease" || l.at.IsZero() || c.CreatedAt.Before(l.at)) {
			f.Errorf("the config %s came back", c.Spec.Name)
		}
	}
	key, err := f.client(node).SwarmGetUnlockKey(f.Context())
	f.check(err)
	if autolock != (key.Key != "") || autolock && key.Key != f.unlockKey() {
		f.Error("the unlock key is another one")
	}
	if id := f.w1(node); id != l.worker {
		f.Errorf("w1 was node %s and is %s", l.worker, id)
	}
}

// wantContainer checks that the worker's container kept running.
func (f *fixture) wantContainer(id string) {
	f.Helper()
	if got := f.container("w1"); got != id {
		f.Errorf("the container on w1 was %s and is %s", id, got)
	}
}

// wantNothingBeside checks that neither the decrypted snapshot nor the prepared directory is left next
// to the swarm directory.
func (f *fixture) wantNothingBeside(node string) {
	f.Helper()
	entries, err := os.ReadDir(f.node(node).DataRoot())
	f.check(err)
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "swarm.") && !strings.HasPrefix(e.Name(), "swarm.swarmdr-old-") {
			f.Errorf("%s is left", e.Name())
		}
	}
}

// count returns the number of secrets with that name.
func (f *fixture) count(node, name string) (n int) {
	f.Helper()
	r, err := f.client(node).SecretList(f.Context(), client.SecretListOptions{})
	f.check(err)
	for _, s := range r.Items {
		if s.Spec.Name == name {
			n++
		}
	}
	return n
}
