package e2e

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// lab returns the lab options for this case.
func (c swarmCase) lab(managers, workers int) lab.Options {
	return lab.Options{Managers: managers, Workers: workers, Autolock: c.autolock, Dockerd: c.engine}
}

// establish creates a swarm with one object of each kind, and with secrets that its leader has
// acknowledged.
func establish(t *testing.T, o lab.Options) (f *fixture, leader string, others, acked []string) {
	t.Helper()
	f = newFixture(t, o)
	leader, others, acked = f.establish()
	return f, leader, others, acked
}

func (f *fixture) establish() (leader string, others, acked []string) {
	f.Helper()
	leader = f.leader()
	f.populate(leader)
	return leader, f.others(leader), f.secrets(leader, "acked", 3)
}

// destroy kills managers and wipes their disks.
func (f *fixture) destroy(names ...string) {
	f.Helper()
	f.kill(names...)
	f.lose(names)
}

// restartWorker restarts a worker, so that it no longer depends on the manager that it joined through.
func (f *fixture) restartWorker(manager, worker string) {
	f.Helper()
	f.kill(worker)
	f.start(worker)
	f.wantReady(manager, worker)
}

// bringBack plans and runs a recovery with these flags. The lost hosts are started
// before, as an operator would.
func (f *fixture) bringBack(survivor string, flags, others []string) {
	f.Helper()
	f.runRecovery(survivor, f.plan(survivor, flags).Token, flags, others)
}

// wantSame checks the result of a recovery: the same number of nodes, three managers, every
// acknowledged secret, and the same unlock key.
func (f *fixture) wantSame(node string, acked []string) {
	f.Helper()
	f.wantRecovered(node, acked)
	if got, want := len(f.nodes(node)), len(f.lab.Nodes()); got != want {
		f.Errorf("%d nodes, want %d", got, want)
	}
}

// wantRecovered is wantSame where workers may be missing.
func (f *fixture) wantRecovered(node string, acked []string, expectedFindings ...string) {
	f.Helper()
	f.wantManagers(node, expectedFindings...)
	f.wantSecrets(node, acked)
	f.wantKey(node, f.lab.Autolock())
}
