package swarmdir

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Workloads returns the nodes, services, tasks and the policy in the state of a raft log.
func Workloads(state *raftlog.State) (workload.Swarm, error) {
	policy := slices.DeleteFunc(state.OfKind(raftlog.KindConfig), func(o raftlog.Object) bool { return o.Name != workload.PolicyConfig })
	return workload.Decode(state.OfKind(raftlog.KindNode), state.OfKind(raftlog.KindService), state.OfKind(raftlog.KindTask), policy)
}
