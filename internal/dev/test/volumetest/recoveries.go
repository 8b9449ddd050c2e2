package volumetest

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// NewRecovery returns a recovery that looks at the shares from the first node.
func (w *World) NewRecovery() *volumerestore.Recovery {
	return &volumerestore.Recovery{
		Host:    w.Host,
		Options: w.RestoreOptions(volumerestore.Options{}),
		Point:   func(*recovery.Evidence) time.Time { return w.Point },
		Viewer:  volumerestore.ViewerOn(w.Open(), w.State.Nodes[0].ID),
	}
}

// LoseAll does what a recovery does before it restores data: it holds the services, and gives the place of each
// node to an empty host. The function that it returns restores the data, and audits it.
func (w *World) LoseAll(mapping map[string]string, edits ...func(*recovery.Plan)) func() []recovery.Problem {
	begun := time.Now()
	model := w.Inventory().Model
	r := w.NewRecovery()
	p := &recovery.Plan{Services: &recovery.ServicePlan{Nodes: model.NodeIDs(), Guards: model.Guards(func(workload.Home) bool { return false }, true)}}
	p.Evidence.Contents.ClusterID = w.Cluster
	chosen, err := r.Choose(w.Context(), &p.Evidence, model)
	require.NoError(w, err)
	p.Services.Images = slices.DeleteFunc(slices.Clone(chosen), func(b recovery.DataBackup) bool { return b.Image == "" })
	p.Services.Restores = slices.DeleteFunc(chosen, func(b recovery.DataBackup) bool { return b.Image != "" || b.Name == "" })
	needs := model.Requirements()
	for _, b := range p.Services.Restores {
		for _, d := range *b.Local {
			if b.Stopped {
				needs[b.NodeID] = append(needs[b.NodeID], workload.Requirement{Service: b.Service, Data: d})
			}
		}
	}
	for id, missing := range needs {
		p.Evidence.Hosts = append(p.Evidence.Hosts, recovery.HostNeeds{NodeID: id, Missing: missing})
	}
	for _, edit := range edits {
		edit(p)
	}
	w.beginTimeline()
	for old, now := range mapping {
		w.EditNode(old, func(n *workload.Node) { n.Labels = map[string]string{} })
		p.Mapping = append(p.Mapping, recovery.MappedHost{NodeID: old, Name: old, Option: now})
	}
	for _, g := range p.Services.Guards {
		w.Edit(g.Service, g.Apply)
	}
	for old, now := range mapping {
		w.ReplaceHost(old, now)
	}
	j := &recovery.Journal{Plan: *p, Begun: begun}
	return func() []recovery.Problem { return w.finishRecovery(r, j, mapping, nil) }
}

// FinishRecovery carries out a plan that gives no node to a new host.
func (w *World) FinishRecovery(r *volumerestore.Recovery, p *recovery.Plan) []recovery.Problem {
	return w.finishRecovery(r, &recovery.Journal{Plan: *p, Begun: time.Now()}, nil, nil)
}

// finishRecovery restores the data and audits it. It has a problem for each open mount of a service without another problem.
func (w *World) finishRecovery(r *volumerestore.Recovery, j *recovery.Journal, mapping map[string]string, beforeAudit func()) []recovery.Problem {
	open := func() *volume.Swarm {
		s := w.Open()
		for _, now := range mapping {
			s.Logins[now] = "unix:///"
		}
		return s
	}
	failed, err := r.RestoreIn(w.Context(), open(), &j.Plan, mapping)
	require.NoError(w, err)
	if beforeAudit != nil {
		beforeAudit()
	}

	audit, err := r.AuditIn(w.Context(), open(), j)
	require.NoError(w, err)
	j.Audit = &audit
	w.LastAudit = audit
	problems := slices.Clone(failed)
	for _, m := range audit.Open() {
		if !slices.ContainsFunc(failed, func(p recovery.Problem) bool { return p.Service == m.Service }) {
			problems = append(problems, recovery.Problem{Service: m.Service, Reason: fmt.Sprint(m.Data, " on ", m.Hostname, " ", m.Reason), Remedy: m.Remedy})
		}
	}
	return problems
}

func (w *World) ReplaceHost(old, now string) {
	lost, fresh := w.Nodes[old], nodetest.New(w.T, w.Store)
	w.Empty(lost.Binds)
	fresh.Binds, fresh.Host.Config.Volumes.BindPaths = lost.Binds, []string{lost.Binds}
	w.Change(func() {
		w.Nodes[now] = fresh
		w.renameNode(old, now)
	})
}

// renameNode gives a node another ID and name. The caller holds the mutex.
func (w *World) renameNode(old, now string) {
	if old == now {
		return
	}
	n := &w.State.Nodes[slices.IndexFunc(w.State.Nodes, func(n workload.Node) bool { return n.ID == old })]
	n.ID = now
	n.Hostname = now
	n.Labels[successor.Label(old)] = old
	for i := range w.State.Services {
		s := &w.State.Services[i]
		s.MoveHomeTo(old, *n)
		s.ChangeConstraints(workload.RenameHosts(s.Constraints, map[string]string{old: now}))
	}
}

func (w *World) MustRecover(restore func() []recovery.Problem) {
	w.Helper()
	if problems := restore(); len(problems) > 0 {
		w.Fatalf("got the problems %+v", problems)
	}
}

// beginTimeline changes the swarm's label as a recovery does.
func (w *World) beginTimeline() {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	w.State.Lineage = append(slices.Clone(w.State.Lineage.OrInitial()), workload.Fork{ID: snapshot.NewTimelineID(), Started: time.Now().UTC()})
}

// Clone returns a world with the same state and store, whose hosts are empty.
func (w *World) Clone() *World {
	w.Helper()
	c := &World{T: w.T, Cluster: w.Cluster, Store: w.Store, Identity: w.Identity, Nodes: map[string]*nodetest.Node{}, Elapsed: w.Elapsed}
	c.Host = host.New(w.Host.Config, w.Host.Options())
	var err error
	c.State, err = w.Workloads(w.Context())
	require.NoError(w, err)
	c.State.Policy.Runs.WithoutData = slices.Clone(c.State.Policy.Runs.WithoutData)
	for i, s := range c.State.Services {
		c.State.Services[i].Labels = maps.Clone(s.Labels)
		c.State.Services[i].Constraints = slices.Clone(s.Constraints)
	}
	for id := range w.Nodes {
		c.Nodes[id] = nodetest.New(w.T, w.Store)
	}
	return c
}

// CopySwarm recovers the swarm onto new hosts with the same node IDs and names, while w goes on. The copy has its own
// timeline and its own volumes, and shares the store. Host paths are shared too, so it leaves them as they are.
func (w *World) CopySwarm() *World {
	w.Helper()
	c, same := w.Clone(), map[string]string{}
	for _, n := range c.State.Nodes {
		same[n.ID] = n.ID
	}
	restore := c.LoseAll(same)
	for id, n := range c.Nodes {
		n.Binds = w.Nodes[id].Binds
		n.Host.Config.Volumes.BindPaths = w.Nodes[id].Host.Config.Volumes.BindPaths
	}
	c.problems = restore()
	c.ReleaseRestored()
	return c
}

// ReleaseRestored is the last step of a recovery.
func (w *World) ReleaseRestored() {
	w.Helper()
	for _, s := range w.Open().Inventory.Services {
		hold, _ := s.Hold()
		isAwaited := slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.Awaited })
		if len(hold.Restored) > 0 && len(hold.Restoring) == 0 && !isAwaited {
			require.NoError(w, recovery.Release(w.Context(), w, s.ID, recovery.ReleaseOptions{Wait: 10 * time.Second}))
		}
	}
}
