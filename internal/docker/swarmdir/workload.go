package swarmdir

import (
	"slices"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// Workloads returns the nodes, services, tasks and the policy in the state of a raft log.
func Workloads(state *raftlog.State) (workload.Swarm, error) {
	policy := slices.DeleteFunc(state.OfKind(raftlog.KindConfig), func(o raftlog.Object) bool { return o.Name != workload.PolicyConfig })
	return workload.Decode(state.OfKind(raftlog.KindNode), state.OfKind(raftlog.KindService), state.OfKind(raftlog.KindTask), state.OfKind(raftlog.KindCluster), policy)
}

// RegistryCredentials returns the credentials that `docker service create --with-registry-auth`
// stored.
func RegistryCredentials(state *raftlog.State, serviceID string) (string, error) {
	object, ok := state.Object(raftlog.KindService, serviceID)
	if !ok {
		return "", nil
	}
	value, err := object.Value()
	if service, ok := value.(*api.Service); ok {
		if c := service.Spec.Task.GetContainer(); c != nil && c.PullOptions != nil {
			return c.PullOptions.RegistryAuth, nil
		}
	}
	return "", err
}
