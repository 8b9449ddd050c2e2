package engine

import (
	"context"
	"errors"
	"fmt"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/lease"
)

// Cluster describes the swarm's cluster object.
type Cluster struct {
	ID string
	// Version is Cluster.Meta.Version.Index: it grows with each change of the
	// cluster object, and becomes the kek-version of node keys.
	Version  uint64
	Autolock bool
	// Root is the certificate of the CA in PEM. While Rotating, it is the one that is
	// being replaced.
	Root     string
	Rotating bool
	Labels   map[string]string
}

// Cluster reads the cluster object. It needs a leader.
func (c *Client) Cluster(ctx context.Context) (Cluster, error) {
	s, err := c.swarm(ctx, "inspect swarm")
	if err != nil {
		return Cluster{}, err
	}
	return Cluster{
		ID: s.Swarm.ID, Version: s.Swarm.Version.Index,
		Autolock: s.Swarm.Spec.EncryptionConfig.AutoLockManagers,
		Root:     s.Swarm.TLSInfo.TrustRoot, Rotating: s.Swarm.RootRotationInProgress, Labels: s.Swarm.Spec.Labels,
	}, nil
}

func (c *Client) swarm(ctx context.Context, verb string) (client.SwarmInspectResult, error) {
	return query(ctx, c, verb, c.api.SwarmInspect, client.SwarmInspectOptions{})
}

// SetClusterLabels replaces the labels of the cluster object if it still has that version.
// Otherwise it returns lease.ErrConflict. It needs a leader.
func (c *Client) SetClusterLabels(ctx context.Context, version uint64, labels map[string]string) error {
	const verb = "label swarm"
	s, err := c.swarm(ctx, verb)
	if err != nil {
		return err
	}
	s.Swarm.Version.Index = version
	s.Swarm.Spec.Labels = labels
	_, err = query(ctx, c, verb, c.api.SwarmUpdate, client.SwarmUpdateOptions{Version: s.Swarm.Version, Spec: s.Swarm.Spec})
	if err != nil && outOfSequence(err) {
		return fmt.Errorf("%w: %w", lease.ErrConflict, err)
	}
	return err
}

// RotateUnlockKey does what `docker swarm unlock-key --rotate` does. It needs a leader. The key may
// have changed even after an error: check with UnlockKey. Without autolock dockerd would do nothing
// (swarmkit manager/controlapi/cluster.go).
//
// Running managers re-encrypt their node keys within 2 s. One that is down needs the old key once
// more.
func (c *Client) RotateUnlockKey(ctx context.Context) error {
	const verb = "rotate unlock key"
	s, err := c.swarm(ctx, verb)
	if err != nil {
		return err
	}
	if !s.Swarm.Spec.EncryptionConfig.AutoLockManagers {
		return fmt.Errorf("%s: %w", verb, ErrNoAutolock)
	}
	_, err = query(ctx, c, verb, c.api.SwarmUpdate, client.SwarmUpdateOptions{
		Version: s.Swarm.Version, Spec: s.Swarm.Spec, RotateManagerUnlockKey: true,
	})
	return err
}

// ErrNoAutolock is returned by RotateUnlockKey: the swarm has no unlock key.
var ErrNoAutolock = errors.New("autolock is off: the swarm has no unlock key")
