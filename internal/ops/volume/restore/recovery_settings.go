package restore

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// SettingsOf returns the settings that a node had at its last backup of data. If no record has them, it returns only
// the paths of the node's data. It returns nil if the node had no data with backups.
func (r *Recovery) SettingsOf(ctx context.Context, p *recovery.Plan, nodeID string) (*volumes.NodeSettings, error) {
	e := &p.Evidence
	identities, err := r.Host.Identities(r.Identities)
	if err != nil || identities == nil || p.Services == nil || nodeID == "" {
		return nil, err
	}
	if r.index == nil {
		if r.index, err = volume.ReadIndex(ctx, r.Host, e.Contents.ClusterID); err != nil {
			return nil, err
		}
		if err := volume.FollowChosen(ctx, r.Host, r.index, "", "", r.Point(e)); err != nil {
			r.index = nil
			return nil, err
		}
	}
	all, err := r.index.Newest(ctx, "", r.Point(e))
	if err != nil || len(all) == 0 {
		return nil, err
	}
	all = volumes.NewestFirst(all)
	if b, found := find.First(all, func(b *volumes.Backup) bool { return b.NodeID == nodeID && b.Settings != "" }); found {
		return r.decryptSettings(ctx, b)
	}
	model, err := r.modelOf(ctx, p)
	if err != nil {
		return nil, fmt.Errorf("list the nodes and their tasks: %w", err)
	}
	n := nodeOrSuccessor(model, p, nodeID)
	var own []*volumes.Backup
	for _, b := range all {
		if b.NodeID != nodeID && !isFromPredecessor(model, n, b) {
			continue
		}
		if b.Settings != "" { // a second record of an image has none
			return r.decryptSettings(ctx, b)
		}
		own = append(own, b)
	}
	return inferSettings(inventory.New(model, all), n.ID, own), nil
}

func (r *Recovery) decryptSettings(ctx context.Context, b *volumes.Backup) (*volumes.NodeSettings, error) {
	password, err := r.Password(ctx, r.Host, r.index, b)
	if err != nil {
		return nil, err
	}
	return volumes.DecryptSettings(b.Settings, password)
}

// modelOf asks the recovered swarm if the plan is from a journal, which has no model.
func (r *Recovery) modelOf(ctx context.Context, p *recovery.Plan) (*workload.Model, error) {
	if p.Services.Model != nil {
		return p.Services.Model, nil
	}
	client, err := r.Host.Engine()
	if err != nil {
		return nil, err
	}
	now, err := engine.Daemon{Client: client}.Workloads(ctx)
	if err != nil {
		return nil, err
	}
	return workload.New(now), nil
}

// nodeOrSuccessor returns a node of the plan. If the run has replaced it already, the result is the new node with the
// old host name.
func nodeOrSuccessor(model *workload.Model, p *recovery.Plan, nodeID string) workload.Node {
	n, found := find.First(model.Nodes(), func(n workload.Node) bool { return n.ID == nodeID })
	if h, isMapped := p.HostOf(nodeID); isMapped && !found {
		n, _ = find.First(model.Nodes(), func(n workload.Node) bool { return n.Ready && n.Hostname == h.String() })
		n.Hostname = h.Name
	}
	n.ID = cmp.Or(n.ID, nodeID)
	return n
}

// isFromPredecessor allows for a predecessor that Swarm still lists as down.
func isFromPredecessor(model *workload.Model, n workload.Node, b *volumes.Backup) bool {
	isRunning := slices.ContainsFunc(model.Nodes(), func(other workload.Node) bool { return other.ID == b.NodeID && other.Ready })
	return !isRunning && n.Succeeds(b.NodeID, b.Hostname, successor.Any)
}

// inferSettings allows the paths in a node's own backups, and its paths on shares that have a backup. It returns nil if
// the node has no such data.
func inferSettings(inv *inventory.Inventory, nodeID string, own []*volumes.Backup) *volumes.NodeSettings {
	var data []workload.Data
	for _, b := range own {
		for _, part := range b.Parts {
			data = append(data, part.Data)
		}
	}
	for _, s := range inv.Services {
		home, _ := find.First(s.Homes, func(h workload.Home) bool { return h.NodeID == nodeID })
		for _, d := range home.Data {
			if !s.Requested() || s.SharedBackup(d) == nil {
				continue
			}
			if dir := workload.BoundDirectory(s.MountOf(d).Options); dir != "" {
				d = workload.Data{Kind: workload.Bind, Source: dir}
			}
			data = append(data, d)
		}
	}
	if len(own)+len(data) == 0 {
		return nil
	}
	settings := &volumes.NodeSettings{}
	for _, d := range data {
		if d.Kind == workload.Bind && !slices.Contains(settings.BindPaths, d.Source) {
			settings.BindPaths = append(settings.BindPaths, d.Source)
		}
	}
	return settings
}
