package volume

import (
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// beginTimeline changes the swarm's label as a recovery does.
func (w *world) beginTimeline() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.state.Lineage = append(slices.Clone(w.state.Lineage.OrInitial()), workload.Fork{ID: snapshot.NewTimelineID(), Started: time.Now().UTC()})
}

// clone returns a world with the same state and store, whose hosts are empty.
func (w *world) clone() *world {
	w.Helper()
	c := &world{T: w.T, cluster: w.cluster, store: w.store, identity: w.identity, nodes: map[string]*nodetest.Node{}, elapsed: w.elapsed}
	c.host = host.New(w.host.Config, w.host.Options())
	var err error
	c.state, err = w.Workloads(w.Context())
	require.NoError(w, err)
	c.state.Policy.Runs.WithoutData = slices.Clone(c.state.Policy.Runs.WithoutData)
	for i, s := range c.state.Services {
		c.state.Services[i].Labels = maps.Clone(s.Labels)
		c.state.Services[i].Constraints = slices.Clone(s.Constraints)
	}
	for id := range w.nodes {
		c.nodes[id] = nodetest.New(w.T, w.store)
	}
	return c
}

// copySwarm recovers the swarm onto new hosts with the same node IDs and names, while w goes on. The copy has its own
// timeline and its own volumes, and shares the store. Host paths are shared too, so it leaves them as they are.
func (w *world) copySwarm() *world {
	w.Helper()
	c, same := w.clone(), map[string]string{}
	for _, n := range c.state.Nodes {
		same[n.ID] = n.ID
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
	require.NoError(w, r.releaseRestored(w.Context(), nil, r.usualRelease(), func(*inventory.Service) bool { return false }))
}
