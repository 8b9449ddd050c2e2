package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// repair has the nodes with damaged backups repair their repositories.
func (r *backupRun) repair(ctx context.Context) (failed error) {
	for _, n := range r.Nodes {
		if !slices.ContainsFunc(r.Newest, func(b *volumes.Backup) bool { return b.NodeID == n.ID && (b.Damaged || b.EarlierDamaged) }) {
			continue
		}
		request := node.Request{Op: node.Repair, Cluster: r.Self.ClusterID, Hostname: n.Name()}
		result, err := r.Call(ctx, n, request, func(text string) { r.Progress(n.Name() + ": " + text) })
		for _, text := range result.Damage {
			err = errors.Join(err, damageError(text))
		}
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("repair the backups of %s: %w", n.Name(), err))
		}
	}
	return failed
}
