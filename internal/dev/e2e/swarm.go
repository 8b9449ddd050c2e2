package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/keyring"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Canary is in every secret of these tests; no output may show it.
const Canary = "canary-7f3a-"

// Populate makes one of each object, and a running task on every node.
func (f *Fixture) Populate(node string) {
	f.Helper()
	c, ctx := f.Client(node), f.Context()
	defer c.Close()
	f.Secrets(node, "secret", 3)
	_, err := c.ConfigCreate(ctx, client.ConfigCreateOptions{Spec: swarm.ConfigSpec{
		Annotations: swarm.Annotations{Name: "config"}, Data: []byte("plain"),
	}})
	f.Check(err)
	_, err = c.NetworkCreate(ctx, "front", client.NetworkCreateOptions{Driver: "overlay"})
	f.Check(err)
	_, err = c.ServiceCreate(ctx, client.ServiceCreateOptions{Spec: swarm.ServiceSpec{
		Annotations:  swarm.Annotations{Name: "web"},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{Image: lab.TaskImage, Env: []string{"PASSWORD=" + Canary}}},
		Mode:         swarm.ServiceMode{Global: &swarm.GlobalService{}},
	}})
	f.Check(err)
}

// Secrets creates n secrets and returns the IDs that dockerd acknowledged. It stops at the first
// failure.
func (f *Fixture) Secrets(node, prefix string, n int) []string {
	f.Helper()
	var ids []string
	for i := range n {
		id, err := f.Secret(node, fmt.Sprintf("%s-%d", prefix, i))
		if err != nil {
			f.Fatalf("create secret %d: %v", i, err)
		}
		ids = append(ids, id)
	}
	return ids
}

// Secret creates a secret that contains Canary, and returns its ID.
func (f *Fixture) Secret(node, name string) (string, error) {
	c := f.Client(node)
	defer c.Close()
	r, err := c.SecretCreate(f.Context(), client.SecretCreateOptions{
		Spec: swarm.SecretSpec{Annotations: swarm.Annotations{Name: name}, Data: []byte(Canary + name)},
	})
	return r.ID, err
}

// Leader returns the name of the leader.
func (f *Fixture) Leader() (name string) {
	f.Helper()
	f.WaitFor("a manager leads", func() bool {
		name = f.ReportedLeader()
		return name != ""
	})
	return name
}

// ReportedLeader returns "" if dockerd reports no leader or times out.
func (f *Fixture) ReportedLeader() string {
	f.Helper()
	var q struct {
		Managers []struct {
			Hostname string `json:"hostname"`
			Leader   bool   `json:"leader"`
		} `json:"managers"`
	}
	out, _, _ := f.Try("m1", "quorum", "-o", "json") // a disk or a zone may cause a warning
	f.Decode(out, &q)
	for _, m := range q.Managers {
		if m.Leader {
			return m.Hostname
		}
	}
	return ""
}

// Managers returns the names of the hosts that the lab created as managers, whatever their current role.
func (f *Fixture) Managers() []string { return f.Others("") }

// Others returns all managers except the named one.
func (f *Fixture) Others(name string) []string {
	var names []string
	for _, n := range f.Lab.Nodes() {
		if n.Role == lab.Manager && n.Name != name {
			names = append(names, n.Name)
		}
	}
	return names
}

// Without returns a copy of names with that name removed.
func Without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n == name })
}

// Kill sends SIGKILL to dockerd and containerd on these hosts.
func (f *Fixture) Kill(names ...string) {
	f.Helper()
	for _, name := range names {
		f.awaitGateway(name)
	}
	f.Transcript.Logf("killed: dockerd of %s", strings.Join(names, ", "))
	f.Check(f.Lab.Kill(names...))
}

// awaitGateway lets a new node finish the creation of docker_gwbridge, which follows seconds after its join. After a kill in
// the middle, dockerd cannot create its ingress network again: "networks have same bridge name" (seen on 20.10.24).
func (f *Fixture) awaitGateway(name string) {
	ctx, cancel := context.WithTimeout(f.Context(), 5*time.Second) // a host outside the swarm never has one
	defer cancel()
	c := f.Client(name)
	defer c.Close()
	_ = await.Until(ctx, 50*time.Millisecond, func() (bool, error) {
		_, err := c.NetworkInspect(ctx, "docker_gwbridge", client.NetworkInspectOptions{})
		return !errdefs.IsNotFound(err), nil
	})
}

// Start starts dockerd on these hosts and waits until its API answers. It does not unlock them.
func (f *Fixture) Start(names ...string) {
	f.Helper()
	f.Transcript.Logf("started: dockerd of %s", strings.Join(names, ", "))
	f.Check(f.Lab.Start(f.Context(), names...))
}

// Stop shuts down dockerd on a host, and kills it if that takes longer than stopTimeout.
func (f *Fixture) Stop(node string) {
	f.Helper()
	f.Transcript.Logf("stopped: dockerd of %s", node)
	f.Check(f.Lab.Stop(f.Context(), stopTimeout, node))
}

// Lose wipes the disks of killed managers, so that they return as new hosts.
func (f *Fixture) Lose(names []string) {
	f.Helper()
	f.Transcript.Logf("lost: the swarm directories of %s", strings.Join(names, ", "))
	for _, name := range names {
		f.Check(os.RemoveAll(f.Node(name).SwarmDir()))
	}
}

// Renew replaces hosts by new ones of the same address.
func (f *Fixture) Renew(names ...string) {
	f.Helper()
	f.Kill(names...)
	f.Lose(names)
	f.Start(names...)
}

// UnlockKey returns the key in the lab's unlock key file.
func (f *Fixture) UnlockKey() string {
	f.Helper()
	return strings.TrimSpace(f.Read(f.Lab.UnlockKeyFile()))
}

// Unlock sends the unlock key to dockerd, which may then crash.
func (f *Fixture) Unlock(node string) {
	f.Helper()
	if f.Lab.Autolock() {
		_ = f.SendKey(f.Context(), node, f.UnlockKey())
	}
}

// SendKey unlocks a dockerd as swarmdr does, so that it has overlay networks afterwards.
func (f *Fixture) SendKey(ctx context.Context, node, key string) error {
	c, err := engine.Connect(f.Node(node).DockerHost(), engine.Options{})
	f.Check(err)
	defer c.Close()
	return c.Unlock(ctx, key)
}

// RotateKey rotates the unlock key and returns the escrow of the old key, which earlier snapshots
// need.
func (f *Fixture) RotateKey(node string) string {
	f.Helper()
	old, err := unlock.ParseKey(f.UnlockKey())
	f.Check(err)
	args := []string{"key", "rotate", "--replace-key-file", "-r", f.Recipient}
	for _, name := range f.Others(node) {
		args = append(args, "--manager", name+"="+f.Node(name).DockerHost())
	}
	f.On(node, args...)
	return filepath.Join(f.Node(node).Dir(), "swarmdr", keyring.EscrowName(old))
}

// RemoveDown removes the n nodes that have left.
func (f *Fixture) RemoveDown(node string, n int) {
	f.Helper()
	f.WaitFor("those that left are removed", func() bool {
		for _, item := range f.Nodes(node) {
			if item.Status.State != swarm.NodeStateDown {
				continue
			}
			if _, err := f.Client(node).NodeRemove(f.Context(), item.ID, client.NodeRemoveOptions{}); err == nil {
				n--
			}
		}
		return n == 0
	})
}

// Ready reports whether the manager lists the named host as ready.
func (f *Fixture) Ready(node, name string) bool {
	return slices.ContainsFunc(f.Nodes(node), func(n swarm.Node) bool {
		return n.Description.Hostname == name && n.Status.State == swarm.NodeStateReady
	})
}

// Leads reports whether the manager lists any node as the leader, not necessarily itself.
func (f *Fixture) Leads(node string) bool {
	r, err := f.Client(node).NodeList(f.Context(), client.NodeListOptions{})
	return err == nil && slices.ContainsFunc(r.Items, func(n swarm.Node) bool {
		return n.ManagerStatus != nil && n.ManagerStatus.Leader
	})
}

// SetRaft changes any part of the swarm's spec through a manager.
func (f *Fixture) SetRaft(node string, change func(*swarm.Spec)) {
	f.Helper()
	c := f.Client(node)
	defer c.Close()
	f.Check(UpdateSwarm(f.Context(), c, false, change))
}

// UpdateSwarm retries if the swarm has just changed its cluster object.
func UpdateSwarm(ctx context.Context, c *client.Client, rotate bool, change func(*swarm.Spec)) error {
	for {
		err := updateSwarmOnce(ctx, c, rotate, change)
		if err == nil || !strings.Contains(err.Error(), "update out of sequence") {
			return err
		}
	}
}

func updateSwarmOnce(ctx context.Context, c *client.Client, rotate bool, change func(*swarm.Spec)) error {
	r, err := c.SwarmInspect(ctx, client.SwarmInspectOptions{})
	if err != nil {
		return err
	}
	change(&r.Swarm.Spec)
	_, err = c.SwarmUpdate(ctx, client.SwarmUpdateOptions{Version: r.Swarm.Version, Spec: r.Swarm.Spec, RotateManagerUnlockKey: rotate})
	return err
}

// UpdateSwarm retries an update until it succeeds. It keeps the current spec, except that it adds the
// ForceRotate of o.Spec to the CA's counter.
func (f *Fixture) UpdateSwarm(c *client.Client, o client.SwarmUpdateOptions) {
	f.Helper()
	f.WaitFor("the swarm is updated", func() bool {
		now, err := c.SwarmInspect(f.Context(), client.SwarmInspectOptions{})
		f.Check(err)
		force := o.Spec.CAConfig.ForceRotate
		o.Version, o.Spec = now.Swarm.Version, now.Swarm.Spec
		o.Spec.CAConfig.ForceRotate += force
		_, err = c.SwarmUpdate(f.Context(), o)
		o.Spec = swarm.Spec{CAConfig: swarm.CAConfig{ForceRotate: force}}
		return err == nil
	})
}

// Held returns the holder of the swarm's lease. It waits for a leader.
func (f *Fixture) Held(node string) (h lease.Holder) {
	f.Helper()
	c, err := engine.Connect(f.Node(node).DockerHost(), engine.Options{})
	f.Check(err)
	defer c.Close()
	f.WaitFor("the lease can be read on "+node, func() bool {
		h, err = lease.Current(f.Context(), c)
		return err == nil
	})
	return h
}

// WantAllUp waits until every manager reports a leader and all managers as reachable.
func (f *Fixture) WantAllUp() {
	f.Helper()
	f.WaitFor("all managers are reachable and one leads", func() bool {
		return !slices.ContainsFunc(f.Managers(), func(name string) bool {
			d := f.Verdict(name) // a reconnected manager may still depose the leader
			return d.Reachable != len(f.Managers()) || d.Leader == ""
		})
	})
}

// Verdict is empty while there is no leader.
func (f *Fixture) Verdict(node string) quorum.Verdict {
	f.Helper()
	c, err := engine.Connect(f.Node(node).DockerHost(), engine.Options{})
	f.Check(err)
	defer c.Close()
	view, _ := c.Quorum(context.WithoutCancel(f.Context())) // also called during cleanup
	return quorum.Judge(view)
}

// AwaitReachable waits until m1's API reports that many reachable managers and a leader. Exit code 0
// of `quorum` would be too strict: 20.10.24 may leave 7946 closed for minutes after an unlock.
func (f *Fixture) AwaitReachable(managers int) {
	f.Helper()
	f.WaitFor(fmt.Sprintf("%d managers are reachable", managers), func() bool {
		d := f.Verdict("m1")
		return d.Reachable == managers && d.Leader != ""
	})
}
