// Package keys implements the operations on the unlock key: it checks which key decrypts a manager or
// a snapshot, escrows and rotates the key, unlocks managers, and strips a node key.
//
// It finds the managers, directories and snapshots. Package keyring does the work that the agent
// shares. Results and errors name a key by its fingerprint only.
package keys

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

var errOtherSwarm = errors.New("the Docker host is in another swarm")

// swarmKey is the unlock key of a running swarm. Without autolock, the fingerprint in
// known is empty.
type swarmKey struct {
	clusterID string
	key       unlock.Key
	known     unlock.Known
}

// apiTimeout limits the requests for the key, which hang in a swarm without a leader.
const apiTimeout = 5 * time.Second

// readSwarmKey asks this host's dockerd for the unlock key. If clusterID is set, it refuses any other
// swarm.
func readSwarmKey(ctx context.Context, h *host.Host, clusterID string) (*swarmKey, error) {
	client, err := h.Engine()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	c, err := client.Cluster(ctx)
	if err != nil {
		return nil, err
	}
	if clusterID != "" && c.ID != clusterID {
		return nil, errOtherSwarm
	}
	key, err := engine.Daemon{Client: client}.UnlockKey(ctx)
	if err != nil {
		return nil, err
	}
	return &swarmKey{c.ID, key, unlock.Known{Fingerprint: key.Fingerprint(), Version: c.Version}}, nil
}

// lockState locks a state directory that may not exist yet.
func lockState(ctx context.Context, h *host.Host) (io.Closer, error) {
	if _, err := h.StateDir(); err != nil {
		return nil, err
	}
	return h.Lock(ctx, 0)
}
