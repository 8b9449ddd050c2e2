package bench

import (
	"context"
	"encoding/json"
	"fmt"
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
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Each config has 0.5 MB, the maximum that dockerd accepts.
const (
	largeConfigs = 1000
	largeConfig  = 500_000
)

// settleTime is how long dockerd runs before it is stopped. Right after its start, dockerd takes twice
// as long to stop.
const settleTime = 3 * time.Second

const pollInterval = 20 * time.Millisecond

// BenchmarkOutage compares dockerd's downtime in a cold backup with a bare stop and start, on a state
// of 500 MB.
func BenchmarkOutage(b *testing.B) {
	l := labtest.Up(b, lab.Options{Managers: 1})
	m1, err := l.Node("m1")
	require.NoError(b, err)
	fill(b, m1)
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	var bare, down time.Duration
	peakMiB := 0.0
	for b.Loop() {
		time.Sleep(settleTime)
		begin := time.Now()
		run(b, "lab", "stop", "--dir", l.Dir(), "m1") // as the backup does
		run(b, "lab", "start", "--dir", l.Dir(), "m1")
		awaitReachable(b, m1)
		bare += time.Since(begin)
		time.Sleep(settleTime)
		m, resident := coldBackup(b, m1, recipient)
		down += time.Duration(m.DownMS) * time.Millisecond
		peakMiB = max(peakMiB, resident)
	}
	b.ReportMetric(down.Seconds()/bare.Seconds(), "of-bare-restart")
	b.ReportMetric(down.Seconds()/float64(b.N), "down-s")
	b.ReportMetric(peakMiB, "MiB-resident")
}

func fill(b *testing.B, n *lab.Node) {
	c, err := n.Client()
	require.NoError(b, err)
	defer c.Close()
	data := make([]byte, largeConfig)
	for i := range largeConfigs {
		copy(data, fmt.Sprint(i))
		_, err := c.ConfigCreate(b.Context(), client.ConfigCreateOptions{Spec: swarm.ConfigSpec{
			Annotations: swarm.Annotations{Name: fmt.Sprintf("large-%d", i)}, Data: data,
		}})
		require.NoError(b, err)
	}
}

func awaitReachable(b *testing.B, n *lab.Node) {
	ctx, cancel := context.WithTimeout(b.Context(), time.Minute)
	defer cancel()
	c, err := n.Client()
	require.NoError(b, err)
	defer c.Close()
	require.NoError(b, await.Until(ctx, pollInterval, func() (bool, error) {
		nodes, err := c.NodeList(ctx, client.NodeListOptions{})
		return err == nil && len(nodes.Items) == 1 && nodes.Items[0].ManagerStatus.Reachability == swarm.ReachabilityReachable, nil
	}))
}

func coldBackup(b *testing.B, n *lab.Node, recipient string) (snapshot.Manifest, float64) {
	store := filepath.Join(b.TempDir(), "store")
	c := exec.CommandContext(b.Context(), "../../../bin/swarmdr", "backup", "--allow-outage", "--config", n.ConfigFile(),
		"--host", n.DockerHost(), "--store", "file://"+store, "-r", recipient, "-o", "json")
	var out strings.Builder
	c.Stdout = &out
	resident := watch(b, c)
	var m snapshot.Manifest
	require.NoError(b, json.Unmarshal([]byte(out.String()), &m))
	return m, resident
}
