package e2e

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// canary is in every secret of these tests; no output may show it.
const canary = "canary-7f3a-"

// populate makes one of each object, and a running task on every node.
func (f *fixture) populate(node string) {
	f.Helper()
	c, ctx := f.client(node), f.Context()
	defer c.Close()
	f.secrets(node, "secret", 3)
	_, err := c.ConfigCreate(ctx, client.ConfigCreateOptions{Spec: swarm.ConfigSpec{
		Annotations: swarm.Annotations{Name: "config"}, Data: []byte("plain"),
	}})
	f.check(err)
	_, err = c.NetworkCreate(ctx, "front", client.NetworkCreateOptions{Driver: "overlay"})
	f.check(err)
	_, err = c.ServiceCreate(ctx, client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: "web"},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage, Env: []string{"PASSWORD=" + canary}}},
		Mode:         swarm.ServiceMode{Global: &swarm.GlobalService{}},
	}})
	f.check(err)
}

// secrets creates n secrets and returns the IDs that dockerd acknowledged. It stops at the first
// failure.
func (f *fixture) secrets(node, prefix string, n int) []string {
	f.Helper()
	var ids []string
	for i := range n {
		id, err := f.secret(node, fmt.Sprintf("%s-%d", prefix, i))
		if err != nil {
			f.Fatalf("create secret %d: %v", i, err)
		}
		ids = append(ids, id)
	}
	return ids
}

func (f *fixture) secret(node, name string) (string, error) {
	c := f.client(node)
	defer c.Close()
	r, err := c.SecretCreate(f.Context(), client.SecretCreateOptions{
		Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte(canary + name)},
	})
	return r.ID, err
}

// bulk writes that many bytes to the log.
func (f *fixture) bulk(size int) {
	f.Helper()
	c := f.client("m1")
	defer c.Close()
	const each = 400 << 10
	for i := range size / each {
		_, err := c.SecretCreate(f.Context(), client.SecretCreateOptions{Spec: swarm.SecretSpec{
			Annotations: swarm.Annotations{Name: fmt.Sprintf("bulk-%d", i)}, Data: []byte(strings.Repeat(canary, each/len(canary))),
		}})
		f.check(err)
	}
}

// leader returns the name of the leader.
func (f *fixture) leader() (name string) {
	f.Helper()
	f.waitFor("a manager leads", func() bool {
		name = f.reportedLeader()
		return name != ""
	})
	return name
}

// reportedLeader returns "" if dockerd reports no leader or times out.
func (f *fixture) reportedLeader() string {
	f.Helper()
	var q struct {
		Managers []struct {
			Hostname string `json:"hostname"`
			Leader   bool   `json:"leader"`
		} `json:"managers"`
	}
	out, _, _ := f.try("m1", "quorum", "-o", "json") // a disk or a zone may cause a warning
	f.decode(out, &q)
	for _, m := range q.Managers {
		if m.Leader {
			return m.Hostname
		}
	}
	return ""
}

func (f *fixture) managers() []string { return f.others("") }

// others returns all managers except the named one.
func (f *fixture) others(name string) []string {
	var names []string
	for _, n := range f.lab.Nodes() {
		if n.Role == lab.Manager && n.Name != name {
			names = append(names, n.Name)
		}
	}
	return names
}

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

func (f *fixture) kill(names ...string) {
	f.Helper()
	f.transcript.Logf("killed: dockerd of %s", strings.Join(names, ", "))
	f.check(f.lab.Kill(names...))
}

func (f *fixture) start(names ...string) {
	f.Helper()
	f.transcript.Logf("started: dockerd of %s", strings.Join(names, ", "))
	f.check(f.lab.Start(f.Context(), names...))
}

func (f *fixture) stop(node string) {
	f.Helper()
	f.transcript.Logf("stopped: dockerd of %s", node)
	f.check(f.lab.Stop(f.Context(), stopTimeout, node))
}

// lose wipes the disks of killed managers, so that they return as new hosts.
func (f *fixture) lose(names []string) {
	f.Helper()
	f.transcript.Logf("lost: the swarm directories of %s", strings.Join(names, ", "))
	for _, name := range names {
		f.check(os.RemoveAll(f.node(name).SwarmDir()))
	}
}

// renew replaces hosts by new ones of the same address.
func (f *fixture) renew(names ...string) {
	f.Helper()
	f.kill(names...)
	f.lose(names)
	f.start(names...)
}

func (f *fixture) unlockKey() string {
	f.Helper()
	return strings.TrimSpace(f.read(f.lab.UnlockKeyFile()))
}

// unlock sends the unlock key to dockerd, which may then crash.
func (f *fixture) unlock(node string) {
	f.Helper()
	if f.lab.Autolock() {
		_ = f.sendKey(f.Context(), node, f.unlockKey())
	}
}

// sendKey unlocks a dockerd as swarmdr does, so that it has overlay networks afterwards.
func (f *fixture) sendKey(ctx context.Context, node, key string) error {
	c, err := engine.Connect(f.node(node).DockerHost(), engine.Options{})
	f.check(err)
	defer c.Close()
	return c.Unlock(ctx, key)
}
