package swarmdir

import (
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Workloads returns the nodes, services and tasks in the state of a raft log.
func Workloads(state *raftlog.State) (workload.Swarm, error) {
	return workload.Decode(state.OfKind(raftlog.KindNode), state.OfKind(raftlog.KindService), state.OfKind(raftlog.KindTask))
}
