package engine

import (
	"context"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// BoundDirectory returns the directory that a volume binds, or "". A recovery looks for the volume's data there.
func (d Daemon) BoundDirectory(ctx context.Context, volume string) (string, error) {
	v, err := d.Client.Volume(ctx, volume)
	if v == nil {
		return "", err
	}
	return workload.BoundDirectory(v.Options), nil
}
