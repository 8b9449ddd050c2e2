package setup

import (
	"context"
	"errors"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// ClaimName is the config of the swarm that names the manager which was set up first.
// Only that one may make an identity, also if all are set up at the same moment.
const ClaimName = "swarmdr-setup"

// First is the manager that was set up first. It is zero if none was.
type First struct{ NodeID, Hostname string }

// ReadFirst reads the claim. It needs a leader.
func ReadFirst(ctx context.Context, swarm lease.Store) (First, error) {
	o, err := swarm.ReadLabels(ctx, ClaimName)
	if errors.Is(err, lease.ErrNotExist) {
		return First{}, nil
	}
	return First{o.Labels["node"], o.Labels["host"]}, err
}

// ClaimFirst makes self the first manager unless there is one, and returns who is.
func ClaimFirst(ctx context.Context, swarm lease.Store, self First) (First, error) {
	err := swarm.CreateLabels(ctx, ClaimName, map[string]string{"node": self.NodeID, "host": self.Hostname})
	if errors.Is(err, lease.ErrConflict) {
		return ReadFirst(ctx, swarm)
	}
	return self, err
}
