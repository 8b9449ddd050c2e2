package bench

import (
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/swarmgen"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// BenchmarkWorkloadModel indexes the swarm of the DockerSwarm2000 experiment, describes each
// service, and asks what the loss of a node does. In "stateful", the worst case, every service
// also has a volume and a constraint of its own.
func BenchmarkWorkloadModel(b *testing.B) {
	dir := filepath.Join(b.TempDir(), "swarm")
	swarmgen.DockerSwarm2000(b, dir, 1)
	src, err := swarmdir.Open(dir, unlock.Key{})
	require.NoError(b, err)
	log, err := src.Log()
	require.NoError(b, err)
	state, err := log.State(raftlog.StateOptions{})
	require.NoError(b, err)
	var swarm workload.Swarm
	b.Run("decode", func(b *testing.B) {
		for b.Loop() {
			swarm, err = swarmdir.Workloads(state)
			require.NoError(b, err)
		}
	})
	if len(swarm.Nodes) != 2384 || len(swarm.Tasks) != 96287 {
		b.Fatalf("%d nodes and %d tasks", len(swarm.Nodes), len(swarm.Tasks))
	}
	ask := func(b *testing.B) {
		for b.Loop() {
			m := workload.New(swarm)
			m.Needs()
			m.If(workload.Stop(swarm.Tasks[0].NodeID))
		}
	}
	b.Run("as-generated", ask)
	for i := range swarm.Services {
		s := &swarm.Services[i]
		s.Mounts = []workload.Mount{{Type: workload.Volume, Source: s.Name}}
		s.Constraints = append(s.Constraints, "node.labels.avoid!="+s.ID)
	}
	b.Run("stateful", ask)
}
