package volume

import (
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// beginTimeline changes the swarm's label as a recovery does.
func (w *world) beginTimeline() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.state.Lineage = append(slices.Clone(w.state.Lineage.OrInitial()), workload.Fork{ID: snapshot.NewTimelineID(), Started: time.Now().UTC()})
}

// copySwarm recovers the swarm onto new hosts with the same node IDs and names, while w goes on. The copy has its own
// timeline and its own volumes, and shares the store. Host paths are shared too, so it leaves them as they are.
func (w *world) copySwarm() *world {
	w.Helper()
	c := &world{T: w.T, cluster: w.cluster, store: w.store, identity: w.identity, nodes: map[string]*nodetest.Node{}, elapsed: w.elapsed}
	c.host = host.New(w.host.Config, w.host.Options())
	var err error
	c.state, err = w.Workloads(w.Context())
	require.NoError(w, err)
	same := map[string]string{}
	for _, id := range slices.Sorted(maps.Keys(w.nodes)) {
		c.nodes[id] = nodetest.New(w.T, w.store)
		if slices.ContainsFunc(c.state.Nodes, func(n workload.Node) bool { return n.ID == id }) {
			same[id] = id
		}
	}
	restore := c.loseAll(same)
	for id, n := range c.nodes {
		n.Binds = w.nodes[id].Binds
		n.Host.Config.Volumes.BindPaths = w.nodes[id].Host.Config.Volumes.BindPaths
	}
	c.problems = restore()
	c.releaseRestored()
	return c
}

// releaseRestored is the last step of a recovery.
func (w *world) releaseRestored() {
	w.Helper()
	r := w.open().newRestorer(w.Context(), w.restoreOptions(RestoreOptions{}))
	require.NoError(w, r.releaseRestored(w.Context(), func(*volumes.Service) bool { return false }))
}
