package volumetest

import (
	"context"
	"os"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

// Disaster is a recovery in which the hosts may have files. It imitates what package recover plans for the services, because that
// package needs a raft log. The choice of the backups, the holds, the restores and the audit are real.
type Disaster struct {
	// Mapping has the nodes that get a host in the recovery, as for LoseAll. World.Nodes must have those hosts under their new IDs.
	Mapping map[string]string
	// Stale has the nodes that the recovery removes, with the nodes under which their hosts have joined by hand.
	Stale map[string]string
	// Sabotage, if set, changes the finished plan.
	Sabotage func(*recovery.Plan)
	// AfterLook, if set, is called when the files of the hosts have been audited, before any service starts.
	AfterLook func()
	// BeforeAudit, if set, is called when the restores have ended.
	BeforeAudit func()
}

// Recover plans the recovery of the present state, holds the services, and lets Swarm start the others. The function that it
// returns is the rest of a run.
func (w *World) Recover(d Disaster) func() []recovery.Problem {
	r := w.NewRecovery()
	j := &recovery.Journal{Begun: time.Now()}
	p := &j.Plan
	p.Evidence.Contents.ClusterID = w.Cluster
	model := w.Open().Inventory.Model
	chosen, err := r.Choose(w.Context(), &p.Evidence, model)
	require.NoError(w, err)
	model = model.ForRecovery(r.RecordedHomes())
	w.planDisaster(p, d, model, chosen)
	if d.Sabotage != nil {
		d.Sabotage(p)
	}

	p.Services.Audited = r.AuditFound(w.Context(), p, func(h recovery.MappedHost) volumerestore.Viewer {
		return func(_ context.Context, request node.Request) (node.Result, error) {
			return w.Nodes[h.Option].Do(request)
		}
	})

	if d.AfterLook != nil {
		d.AfterLook()
	}

	w.isStopped = true
	for _, g := range p.Services.Guards {
		require.NoError(w, holds.Apply(w.Context(), w, g, func() error { return w.EditService(w.Context(), g.ServiceID, g.Apply) }))
	}
	for old, now := range d.Mapping {
		w.giveHost(old, now)
	}
	for old, now := range d.Stale {
		w.EditNode(now, func(n *workload.Node) { n.Labels[successor.Label(old)] = n.Hostname })
		require.NoError(w, w.RemoveNode(w.Context(), old, true))
	}
	if len(d.Mapping) > 0 {
		w.beginTimeline()
	}
	w.isStopped = false
	w.Change(func() {})
	return func() []recovery.Problem { return w.finishRecovery(r, j, d.Mapping, d.BeforeAudit) }
}

func (w *World) planDisaster(p *recovery.Plan, d Disaster, model *workload.Model, chosen []recovery.DataBackup) {
	lacks := func(nodeID string, data workload.Data) bool {
		return d.Mapping[nodeID] != "" && !w.hasFiles(d.Mapping[nodeID], data)
	}
	hasData := func(h workload.Home) bool {
		return !h.Awaited && !slices.ContainsFunc(h.Data, func(data workload.Data) bool { return lacks(h.NodeID, data) })
	}
	p.Services = &recovery.ServicePlan{Nodes: model.NodeIDs()}
	if len(d.Mapping) > 0 {
		p.Services.Guards = model.Guards(hasData, true)
	}
	needs := model.Requirements()
	for _, b := range chosen {
		if b.Local == nil {
			continue
		}
		present := slices.DeleteFunc(slices.Clone(*b.Local), func(data workload.Data) bool { return lacks(b.NodeID, data) })
		isHeld := slices.ContainsFunc(p.Services.Guards, func(g workload.Guard) bool { return g.Service == b.Service && g.IsMissing(b.NodeID) })
		if isMapped := d.Mapping[b.NodeID] != ""; isMapped && (isHeld || b.Stopped) {
			p.Services.Restores = append(p.Services.Restores, b)
		} else if b.MovedFrom != "" {
			p.Services.Moved = append(p.Services.Moved, b)
		}
		if (d.Mapping[b.NodeID] != "" && len(present) > 0) || b.Predecessor != "" {
			p.Services.Found = append(p.Services.Found, recovery.FoundData{Backup: b, Data: present})
		}
		for _, data := range *b.Local {
			if b.Stopped {
				needs[b.NodeID] = append(needs[b.NodeID], workload.Requirement{Service: b.Service, Data: data})
			}
		}
	}
	for old, now := range d.Mapping {
		missing := slices.DeleteFunc(needs[old], func(r workload.Requirement) bool { return !lacks(old, r.Data) })
		p.Evidence.Hosts = append(p.Evidence.Hosts, recovery.HostNeeds{NodeID: old, Missing: missing})
		p.Mapping = append(p.Mapping, recovery.MappedHost{NodeID: old, Name: old, Option: now})
	}
}

func (w *World) hasFiles(nodeID string, d workload.Data) bool {
	entries, _ := os.ReadDir(w.PathOf(nodeID, d)) // it may not exist
	return len(entries) > 0
}

// PathOf returns where a node has some data.
func (w *World) PathOf(nodeID string, d workload.Data) string {
	if d.Kind == workload.Bind {
		return d.Source
	}
	return w.Nodes[nodeID].VolumeDir(d.Source)
}

// giveHost ends the tasks of a node, whose host has no container.
func (w *World) giveHost(old, now string) {
	w.Change(func() {
		for i, t := range w.State.Tasks {
			if t.NodeID == old && fillsSlot(t) {
				w.Nodes[now].Stop(t.ID)
				w.State.Tasks[i].State = "failed"
			}
		}
		w.renameNode(old, now)
	})
}
