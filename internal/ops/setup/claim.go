package setup

import (
	"context"
	"errors"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// ClaimName is the config of the swarm that names the manager which was set up first. Only that
// manager may create an identity, even if all are set up at the same time.
const ClaimName = "swarmdr-setup"

// claim names the manager that was set up first. It is zero if no manager is set up.
type claim struct{ NodeID, Hostname string }

// readClaim reads the claim. It needs a leader.
func readClaim(ctx context.Context, swarm lease.Store) (claim, error) {
	o, err := swarm.ReadLabels(ctx, ClaimName)
	if errors.Is(err, lease.ErrNotExist) {
		return claim{}, nil
	}
	return claim{o.Labels["node"], o.Labels["host"]}, err
}

// writeClaim records self as the first manager unless a claim exists. It returns the claim in effect.
func writeClaim(ctx context.Context, swarm lease.Store, self claim) (claim, error) {
	err := swarm.CreateLabels(ctx, ClaimName, map[string]string{"node": self.NodeID, "host": self.Hostname})
	if errors.Is(err, lease.ErrConflict) {
		return readClaim(ctx, swarm)
	}
	return self, err
}
