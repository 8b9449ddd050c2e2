package restore

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// FindData asks a host that has joined again for the data of its old node. It omits what is not known, and must follow Choose.
func (r *Recovery) FindData(ctx context.Context, oldID, nodeID string, data []workload.Data) map[workload.Data]bool {
	s, err := volume.Open(ctx, r.Host)
	if err != nil {
		return nil
	}
	request := node.Request{Op: node.Survey}
	for _, d := range data {
		if !strings.Contains(d.Source, oldID) { // a template now leads to another volume
			request.Mounts = append(request.Mounts, node.Mount{Part: volumes.Part{Data: d}})
		}
	}
	result, err := volume.ReadOrAbandon(ctx, func(ctx context.Context) (node.Result, error) { return ViewerOn(s, nodeID)(ctx, request) })
	if err != nil {
		return nil
	}
	used := s.Inventory.Model.Requirements()[nodeID]
	all := map[workload.Data]bool{}
	for _, f := range result.Found {
		piece := rejoinedData{
			Found:      f,
			hasOldDisk: result.Machine != "" && result.Machine == s.Machines.ByNode[oldID],
			hadFiles:   r.hasBackedUpFiles(oldID, f.Data),
			isInUse:    slices.ContainsFunc(used, func(need workload.Requirement) bool { return need.Data == f.Data }),
		}
		if has, isKnown := piece.isPresent(); isKnown {
			all[f.Data] = has
		}
	}
	return all
}

func (r *Recovery) hasBackedUpFiles(nodeID string, d workload.Data) bool {
	return slices.ContainsFunc(r.forecasts, func(f Forecast) bool {
		part, _ := f.Backup.Part(d)
		return f.NodeID == nodeID && part.Files > 0
	})
}

// rejoinedData is a volume or a path on a host that has joined again.
type rejoinedData struct {
	node.Found
	// hasOldDisk means that the backups have seen the old node with the same data root.
	hasOldDisk bool
	hadFiles   bool
	// isInUse means that a task of the new node may have written the files.
	isInUse bool
}

func (d rejoinedData) isPresent() (has, isKnown bool) {
	switch err := d.Err(); {
	case errors.Is(err, node.ErrAbsent), d.Empty && d.hadFiles:
		return false, true
	case err != nil && !errors.Is(err, node.ErrNotAllowed):
		return false, false
	case err != nil, d.Empty, d.isInUse: // a reinstalled host may look the same
		return d.hasOldDisk, d.hasOldDisk
	}
	return true, true
}
