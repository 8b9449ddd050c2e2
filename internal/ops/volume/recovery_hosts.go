package volume

import (
	"cmp"
	"context"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Inspection returns a function that asks a host whether it can restore these forecasts, which may be none. The
// function needs no dockerd, and may run concurrently with others. dockerHost is local, or an ssh:// URL.
func (r *Recovery) Inspection(ctx context.Context, dockerHost, dataRoot string, restores []Forecast) (func(further ...node.Mount) (node.Result, error), error) {
	request := node.Request{Op: node.Inspect, DataRoot: dataRoot}
	for _, f := range restores {
		for _, p := range f.Backup.Parts {
			_, hasOwnDisk := f.Backup.VolumeOptions[p.Source] // it may have the data, so only the restore checks its space
			if !slices.Contains(f.Kept, p.Data) && !hasOwnDisk {
				request.Mounts = append(request.Mounts, node.Mount{Part: p})
			}
		}
	}
	if len(restores) > 0 {
		b := restores[0].Backup
		backend, err := host.ResticBackend(b.Store)
		if err == nil {
			request.Password, err = r.password(ctx, r.Host, r.index, b)
		}
		if err != nil {
			return nil, err
		}
		request.Repository = b.Repository
		request.Backend = &backend
	}
	return func(further ...node.Mount) (node.Result, error) {
		request := request
		request.Mounts = slices.Concat(further, request.Mounts)
		return r.asRoot(dockerHost)(ctx, request)
	}, nil
}

// SettingsOf returns the settings that a node had at its last backup of data, or nil if it has none. For a record
// without settings, it returns the paths in the backups.
func (r *Recovery) SettingsOf(ctx context.Context, p *recovery.Plan, nodeID string) (*volumes.NodeSettings, error) {
	e := &p.Evidence
	identities, err := r.Host.Identities(r.Identities)
	if err != nil || identities == nil || p.Services == nil {
		return nil, err
	}
	if r.index == nil {
		if r.index, err = ReadIndex(ctx, r.Host, e.Contents.ClusterID); err != nil {
			return nil, err
		}
		if err := followChosen(ctx, r.Host, r.index, "", "", r.Point(e)); err != nil {
			r.index = nil
			return nil, err
		}
	}
	all, err := r.index.Newest(ctx, "", r.Point(e))
	isOwn := func(b *volumes.Backup) bool { // a host that has made no backup yet uses its predecessor's
		return b.NodeID == nodeID || slices.ContainsFunc(p.Services.Restores, func(r recovery.DataBackup) bool { return r.NodeID == nodeID && r.Name == b.Name() })
	}
	own := slices.DeleteFunc(all, func(b *volumes.Backup) bool { return !isOwn(b) })
	if err != nil || len(own) == 0 {
		return nil, err
	}
	newest := slices.MaxFunc(own, func(a, b *volumes.Backup) int {
		return cmp.Or(min(len(a.Settings), 1)-min(len(b.Settings), 1), a.Started.Compare(b.Started)) // a second record of an image has none
	})
	if newest.Settings != "" {
		password, err := r.password(ctx, r.Host, r.index, newest)
		if err != nil {
			return nil, err
		}
		return volumes.DecryptSettings(newest.Settings, password)
	}
	s := &volumes.NodeSettings{}
	for _, b := range own {
		for _, part := range b.Parts {
			if part.Kind == workload.Bind && !slices.Contains(s.BindPaths, part.Source) {
				s.BindPaths = append(s.BindPaths, part.Source)
			}
		}
	}
	return s, nil
}
