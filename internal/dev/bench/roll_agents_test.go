package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkRollByAgents is BenchmarkRoll for `backup --all`, with a real agent on each of
// seven managers.
func BenchmarkRollByAgents(b *testing.B) {
	r := newRound(b, 7)
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	settings := fmt.Sprintf("stores: [%q]\nrecipients: [%q]\n", "file://"+b.TempDir(), recipient)
	for _, n := range r.lab.Nodes() {
		startAgent(b, n, settings)
	}
	var bare, ours cost
	for b.Loop() {
		time.Sleep(settleTime)
		bare.add(r.bare)
		time.Sleep(settleTime)
		ours.add(func() {
			out, err := r.lab.Nodes()[0].Command(b.Context(), "swarmdr", "backup", "--all", "--lock-wait", "1m").CombinedOutput()
			if err != nil {
				b.Fatalf("%v\n%s", err, out)
			}
		})
	}
	b.ReportMetric(bare.wall.Seconds()/float64(b.N), "bare-s")
	b.ReportMetric(ours.wall.Seconds()/float64(b.N), "roll-s")
	b.ReportMetric(ours.wall.Seconds()/bare.wall.Seconds(), "of-bare")
}

// startAgent adds settings to the configuration of a node, and runs its agent until the
// benchmark ends.
func startAgent(b *testing.B, n *lab.Node, settings string) (pid int) {
	config, err := os.ReadFile(n.ConfigFile())
	require.NoError(b, err)
	require.NoError(b, os.WriteFile(n.ConfigFile(), append(config, settings...), 0o600))
	agent := n.Command(b.Context(), "swarmdr", "agent")
	require.NoError(b, agent.Start())
	b.Cleanup(func() { _ = agent.Wait() }) // The context has killed it.
	socket := rpc.OpenSocket(filepath.Join(n.Dir(), "agent.sock"))
	defer socket.Close()
	require.Eventually(b, "the agent of "+n.Name+" answers", func() error {
		_, err := socket.Report(b.Context())
		return err
	})
	return agent.Process.Pid
}
