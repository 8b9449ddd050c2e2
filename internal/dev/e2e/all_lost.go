package e2e

import (
	"os"
	"strings"
	"time"

	"github.com/moby/moby/client"
)

// Lost describes the swarm at the time of the snapshot.
type Lost struct {
	Acked, Late []string // secrets from before and after the snapshot
	Container   string
	Worker      string    // node id of w1
	at          time.Time // after the snapshot
}

// LoseManagers kills all managers and wipes their disks.
func (f *Fixture) LoseManagers() {
	f.Helper()
	all := f.Others("")
	f.Kill(all...)
	f.Lose(all)
}

// Save populates the swarm, takes a hot backup on that manager, and then creates one more secret.
func (f *Fixture) Save(saved string) Lost {
	f.Helper()
	others := f.Others(saved)
	f.Populate(saved)
	f.Label(saved, others[0])
	f.WaitFor("w1 runs a task", func() bool { return f.Tasks("w1") == 1 })
	l := Lost{Container: f.Container("w1"), Worker: f.W1(saved)}
	l.Acked = f.Secrets(saved, "acked", 5)
	f.Backup(saved, "--mode", "hot")
	l.Late = f.Secrets(saved, "late", 1)
	l.at = time.Now()
	return l
}

// W1 asks a manager for the node ID of the worker.
func (f *Fixture) W1(node string) string {
	f.Helper()
	for _, n := range f.Nodes(node) {
		if n.Description.Hostname == "w1" {
			return n.ID
		}
	}
	f.Fatal("no node w1")
	return ""
}

// SnapshotFlags returns the flags that select and decrypt the latest snapshot in the fixture's store.
func (f *Fixture) SnapshotFlags() []string {
	return []string{"--snapshot", "latest", "--store", f.Store(), "--identity", f.Identity()}
}

// WantRestored checks that the swarm has the contents of the snapshot and none of the later writes.
func (f *Fixture) WantRestored(node string, l Lost, autolock bool) {
	f.Helper()
	f.WantSecrets(node, l.Acked)
	r, err := f.Client(node).SecretList(f.Context(), client.SecretListOptions{})
	f.Check(err)
	if len(r.Items) != 3+len(l.Acked) {
		f.Errorf("%d secrets", len(r.Items))
	}
	configs, err := f.Client(node).ConfigList(f.Context(), client.ConfigListOptions{})
	f.Check(err)
	for _, c := range configs.Items { // a cold snapshot contains the lease under which it was taken
		// The recovery takes its own lease if it must restart dockerd to repair overlay networks.
		if strings.HasPrefix(c.Spec.Name, "swarmdr-") && (c.Spec.Name != "swarmdr-lease" || l.at.IsZero() || c.CreatedAt.Before(l.at)) {
			f.Errorf("the config %s came back", c.Spec.Name)
		}
	}
	key, err := f.Client(node).SwarmGetUnlockKey(f.Context())
	f.Check(err)
	if autolock != (key.Key != "") || autolock && key.Key != f.UnlockKey() {
		f.Error("the unlock key is another one")
	}
	if id := f.W1(node); id != l.Worker {
		f.Errorf("w1 was node %s and is %s", l.Worker, id)
	}
}

// Establish populates the swarm. It returns the leader, the other managers and the IDs of three more
// secrets.
func (f *Fixture) Establish() (leader string, others, acked []string) {
	f.Helper()
	leader = f.Leader()
	f.Populate(leader)
	return leader, f.Others(leader), f.Secrets(leader, "acked", 3)
}

// Destroy kills managers and wipes their disks.
func (f *Fixture) Destroy(names ...string) {
	f.Helper()
	f.Kill(names...)
	f.Lose(names)
}

// BringBack plans and runs a recovery with these flags. The lost hosts are started
// before, as an operator would.
func (f *Fixture) BringBack(survivor string, flags, others []string) {
	f.Helper()
	f.RunRecovery(survivor, f.Plan(survivor, flags).Token, flags, others)
}

// WantSame checks the result of a recovery: the same number of nodes, three managers, every
// acknowledged secret, and the same unlock key.
func (f *Fixture) WantSame(node string, acked []string) {
	f.Helper()
	f.WantRecovered(node, acked)
	if got, want := len(f.Nodes(node)), len(f.Lab.Nodes()); got != want {
		f.Errorf("%d nodes, want %d", got, want)
	}
}

// WantRecovered is WantSame where workers may be missing.
func (f *Fixture) WantRecovered(node string, acked []string, expectedFindings ...string) {
	f.Helper()
	f.WantManagers(node, expectedFindings...)
	f.WantSecrets(node, acked)
	f.WantKey(node, f.Lab.Autolock())
}

// LoseWithSettings replaces the managers by hosts with these configurations, and no state.
func (f *Fixture) LoseWithSettings(configs map[string]string) {
	f.Helper()
	f.Renew(f.Managers()...)
	for name, text := range configs {
		path := f.Node(name).ConfigFile()
		cfg := f.LoadConfig(path)
		f.Check(os.RemoveAll(cfg.StateDir))
		f.Check(os.RemoveAll(cfg.UnlockKeyFile))
		f.Write(path, text)
	}
}

// BareConfigs calls BeforeSetup and returns the text of each manager's configuration.
func (f *Fixture) BareConfigs() map[string]string {
	f.BeforeSetup()
	configs := map[string]string{}
	for _, name := range f.Managers() {
		configs[name] = f.Read(f.Node(name).ConfigFile())
	}
	return configs
}

// Count returns the number of secrets with that name.
func (f *Fixture) Count(node, name string) (n int) {
	f.Helper()
	r, err := f.Client(node).SecretList(f.Context(), client.SecretListOptions{})
	f.Check(err)
	for _, s := range r.Items {
		if s.Spec.Name == name {
			n++
		}
	}
	return n
}
