package restore

import (
	"context"
	"slices"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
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
			request.Password, err = r.Password(ctx, r.Host, r.index, b)
		}
		if err != nil {
			return nil, err
		}
		request.Repository = b.Repository
		request.Backend, request.KeyHint = &backend, volumes.KeyHint(ctx, b.Store, b.Repository)
	}
	return func(further ...node.Mount) (node.Result, error) {
		request := request
		request.Mounts = slices.Concat(further, request.Mounts)
		return r.AsRoot(dockerHost)(ctx, request)
	}, nil
}
