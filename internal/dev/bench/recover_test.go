package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkRecover compares `swarmdr recover run` with the equivalent manual Docker calls. Both
// recover three lost managers from a snapshot in a local store, until all are Reachable. Only swarmdr
// verifies the result. A table shows the duration of each step.
func BenchmarkRecover(b *testing.B) {
	for _, autolock := range []bool{true, false} {
		b.Run(fmt.Sprintf("autolock=%v", autolock), func(b *testing.B) {
			d := newDisaster(b, autolock)
			var hand, ours time.Duration
			for b.Loop() {
				d.loseManagers()
				begin := time.Now()
				d.byHand()
				hand += time.Since(begin)
				d.loseManagers()
				token := d.plan()
				begin = time.Now()
				d.swarmdr("recover", "run", "--confirm", token)
				ours += time.Since(begin)
				d.table()
			}
			b.ReportMetric(hand.Seconds()/float64(b.N), "hand-s")
			b.ReportMetric(ours.Seconds()/float64(b.N), "recover-s")
			b.ReportMetric(ours.Seconds()/hand.Seconds(), "of-hand")
		})
	}
}

// disaster is a swarm that is lost again and again.
type disaster struct {
	*testing.B
	lab             *lab.Lab
	nodes           []*lab.Node
	store, identity string
}

func newDisaster(b *testing.B, autolock bool) *disaster {
	d := &disaster{B: b, lab: labtest.Up(b, lab.Options{Managers: 3, Autolock: autolock}), store: b.TempDir()}
	d.nodes = d.lab.Nodes()
	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	d.identity = filepath.Join(b.TempDir(), "identity.txt")
	require.NoError(b, os.WriteFile(d.identity, []byte(identity+"\n"), 0o600))
	for i := range 20 {
		d.secret(i)
	}
	d.command("backup", "--mode", "hot", "--store", "file://"+d.store, "--recipient", recipient)
	return d
}

func (d *disaster) secret(i int) {
	_, err := d.client(0).SecretCreate(d.Context(), client.SecretCreateOptions{Spec: swarm.SecretSpec{
		Annotations: swarm.Annotations{Name: fmt.Sprintf("secret-%d", i)}, Data: []byte("x"),
	}})
	require.NoError(d.B, err)
}

func (d *disaster) client(i int) *client.Client {
	c, err := d.nodes[i].Client()
	require.NoError(d.B, err)
	return c
}

// command runs swarmdr on the first host and returns what it printed.
func (d *disaster) command(args ...string) string {
	c := d.nodes[0].Command(d.Context(), "swarmdr", args...)
	c.Stderr = os.Stderr
	out, err := c.Output()
	require.NoError(d.B, err)
	return string(out)
}

func (d *disaster) swarmdr(args ...string) string {
	args = append(args, "--snapshot", "latest", "--store", "file://"+d.store, "--identity", d.identity)
	for _, n := range d.nodes[1:] {
		args = append(args, "--manager", n.Name+"="+n.DockerHost())
	}
	return d.command(args...)
}

// loseManagers replaces all managers and their disks with fresh hosts.
func (d *disaster) loseManagers() {
	names := []string{}
	for _, n := range d.nodes {
		names = append(names, n.Name)
	}
	require.NoError(d.B, d.lab.Kill(names...))
	for _, n := range d.nodes {
		left, err := filepath.Glob(n.SwarmDir() + "*")
		require.NoError(d.B, err)
		for _, dir := range append(left, filepath.Join(n.Dir(), "swarmdr", "recover.json")) {
			require.NoError(d.B, os.RemoveAll(dir))
		}
	}
	require.NoError(d.B, d.lab.Start(d.Context(), names...))
	time.Sleep(settleTime)
}

func (d *disaster) plan() string {
	var p recovery.Plan
	require.NoError(d.B, json.Unmarshal([]byte(d.swarmdr("recover", "plan", "-o", "json")), &p))
	return p.Token
}

// byHand does the minimum: it checks, compares and syncs nothing, and keeps no old directory.
func (d *disaster) byHand() {
	first := d.nodes[0]
	d.command("lab", "stop", "--dir", d.lab.Dir(), first.Name)
	require.NoError(d.B, os.RemoveAll(first.SwarmDir()))
	d.shell(`mkdir -m 700 "$0" && age -d -i "$1" $(find "$2" -name "*.age") | zstd -dq | tar -x --strip-components=1 -C "$0"`, first.SwarmDir(), d.identity, d.store)
	for _, name := range []string{"docker-state.json", "state.json"} {
		require.NoError(d.B, os.RemoveAll(filepath.Join(first.SwarmDir(), name)))
	}
	if d.lab.Autolock() {
		open := filepath.Join(first.DataRoot(), "swarm-node.key")
		d.command("key", "strip", "--dir", first.SwarmDir(), "--out", open)
		require.NoError(d.B, os.Rename(open, filepath.Join(first.SwarmDir(), "certificates/swarm-node.key")))
	}
	d.command("lab", "start", "--dir", d.lab.Dir(), first.Name)
	_, err := d.client(0).SwarmInit(d.Context(), client.SwarmInitOptions{
		ForceNewCluster: true, ListenAddr: "0.0.0.0:2377", AdvertiseAddr: first.Address.String(),
		AutoLockManagers: d.lab.Autolock(),
		Spec:             swarm.Spec{EncryptionConfig: swarm.EncryptionConfig{AutoLockManagers: d.lab.Autolock()}},
	})
	require.NoError(d.B, err)
	cluster, err := d.client(0).SwarmInspect(d.Context(), client.SwarmInspectOptions{})
	require.NoError(d.B, err)
	for i := range d.nodes[1:] {
		d.join(i+1, cluster.Swarm.JoinTokens.Manager)
	}
	d.awaitLocked(filepath.Join(first.SwarmDir(), "certificates/swarm-node.key"))
}

// awaitLocked waits until dockerd has encrypted the node key again, which is in plaintext until then.
func (d *disaster) awaitLocked(key string) {
	require.NoError(d.B, await.Until(d.Context(), pollInterval, func() (bool, error) {
		pem, err := os.ReadFile(key)
		return !d.lab.Autolock() || err == nil && strings.Contains(string(pem), "ENCRYPTED"), nil
	}))
}

func (d *disaster) shell(script string, args ...string) {
	c := exec.Command("bash", append([]string{"-e", "-o", "pipefail", "-c", script}, args...)...)
	c.Stderr = os.Stderr
	require.NoError(d.B, c.Run())
}

func (d *disaster) join(i int, token string) {
	_, err := d.client(i).SwarmJoin(d.Context(), client.SwarmJoinOptions{
		ListenAddr: "0.0.0.0:2377", AdvertiseAddr: d.nodes[i].Address.String(),
		RemoteAddrs: []string{d.nodes[0].Address.String() + ":2377"}, JoinToken: token,
	})
	require.NoError(d.B, err)
	ctx, cancel := context.WithTimeout(d.Context(), time.Minute)
	defer cancel()
	require.NoError(d.B, await.Until(ctx, pollInterval, func() (bool, error) { return d.reachable(ctx) > i, nil }))
}

func (d *disaster) reachable(ctx context.Context) (n int) {
	list, err := d.client(0).NodeList(ctx, client.NodeListOptions{})
	if err != nil {
		return 0
	}
	for _, node := range list.Items {
		if m := node.ManagerStatus; m != nil && m.Reachability == swarm.ReachabilityReachable {
			n++
		}
	}
	return n
}

// table prints the duration of each step.
func (d *disaster) table() {
	j, err := recovery.OpenJournal(filepath.Join(d.nodes[0].Dir(), "swarmdr"))
	require.NoError(d.B, err)
	var parts []string
	last := j.Begun
	for _, done := range j.Done {
		step := j.Plan.Steps[done.Step]
		parts = append(parts, fmt.Sprintf("%s %.2f s", strings.TrimSpace(string(step.Kind)+" "+step.Target), done.At.Sub(last).Seconds()))
		last = done.At
	}
	d.Log(strings.Join(parts, ", "))
}
