package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
)

// changeTimeout is for calls that stop and start the node within dockerd.
const changeTimeout = 60 * time.Second

const defaultListenAddr = "0.0.0.0:2377"

// JoinTokens let a node into the swarm.
type JoinTokens struct {
	Worker, Manager Secret
}

// JoinTokens returns the swarm's tokens. It needs a leader.
func (c *Client) JoinTokens(ctx context.Context) (JoinTokens, error) {
	s, err := c.swarm(ctx, "read join tokens")
	if err != nil {
		return JoinTokens{}, err
	}
	tokens := s.Swarm.JoinTokens
	return JoinTokens{Worker: NewSecret(tokens.Worker), Manager: NewSecret(tokens.Manager)}, nil
}

// ForceNewClusterOptions are the settings that dockerd cannot read from its directory.
type ForceNewClusterOptions struct {
	// AdvertiseAddr is required. dockerd detects a missing or ambiguous address only after it has
	// stopped the node, which then stays unusable.
	AdvertiseAddr string
	ListenAddr    string // 0.0.0.0:2377 if empty
	DataPathAddr  string // the cluster's previous value; AdvertiseAddr if empty
	DataPathPort  uint32 // the cluster's value; 4789 if 0

	// AutoLock and ForceRotate must match the cluster's spec (EncryptionConfig.AutoLockManagers,
	// CAConfig.ForceRotate). dockerd always overwrites both (moby daemon/cluster/convert/swarm.go,
	// MergeSwarmSpecToGRPC): false turns autolock off, and a different number starts a CA rotation.
	AutoLock    bool
	ForceRotate uint64

	// Timeout extends the default of 60 s. dockerd answers once it has loaded its log and won the
	// election, which takes minutes for hundreds of MB.
	Timeout time.Duration
}

// ForceNewCluster makes dockerd the only manager of the swarm in its swarm directory and returns its
// node ID. The rest of the cluster's spec does not change, because dockerd ignores empty fields of the
// request.
//
// It returns ErrLocked if the manager's key file is encrypted. The node is then out of service until
// dockerd restarts.
func (c *Client) ForceNewCluster(ctx context.Context, o ForceNewClusterOptions) (nodeID string, err error) {
	const verb = "force new cluster"
	if o.AdvertiseAddr == "" {
		return "", errors.New(verb + ": no advertise address")
	}
	var res client.SwarmInitResult
	err = c.call(ctx, verb, max(changeTimeout, o.Timeout), func(ctx context.Context) (err error) {
		res, err = c.api.SwarmInit(ctx, o.request())
		return err
	})
	return res.NodeID, err
}

func (o ForceNewClusterOptions) request() client.SwarmInitOptions {
	return client.SwarmInitOptions{
		ForceNewCluster:  true,
		ListenAddr:       cmp.Or(o.ListenAddr, defaultListenAddr),
		AdvertiseAddr:    o.AdvertiseAddr,
		DataPathAddr:     o.DataPathAddr,
		DataPathPort:     o.DataPathPort,
		AutoLockManagers: o.AutoLock,
		Spec: swarm.Spec{
			CAConfig:         swarm.CAConfig{ForceRotate: o.ForceRotate},
			EncryptionConfig: swarm.EncryptionConfig{AutoLockManagers: o.AutoLock},
		},
	}
}

// JoinOptions specify which swarm to join. The token determines the role.
type JoinOptions struct {
	Remotes       []string // host:port of managers; dockerd tries only the first
	Token         Secret
	AdvertiseAddr string // if empty, dockerd picks an address or fails
	ListenAddr    string // 0.0.0.0:2377 if empty
	DataPathAddr  string
	Availability  string // active, pause or drain; active if empty
}

// Join adds dockerd to a swarm. After 20 s it returns ErrJoinPending, and dockerd continues in the
// background.
func (c *Client) Join(ctx context.Context, o JoinOptions) error {
	return c.call(ctx, "join swarm", changeTimeout, func(ctx context.Context) error {
		_, err := c.api.SwarmJoin(ctx, client.SwarmJoinOptions{
			RemoteAddrs:   o.Remotes,
			JoinToken:     o.Token.Reveal(),
			AdvertiseAddr: o.AdvertiseAddr,
			ListenAddr:    cmp.Or(o.ListenAddr, defaultListenAddr),
			DataPathAddr:  o.DataPathAddr,
			Availability:  swarm.NodeAvailability(o.Availability),
		})
		return err
	})
}

// LeaveForce leaves the swarm and deletes the swarm directory: copy it first. The other
// managers count this one's vote until they remove it. It succeeds if the node is not
// in a swarm.
func (c *Client) LeaveForce(ctx context.Context) error {
	st, err := c.Status(ctx)
	if err != nil {
		return fmt.Errorf("leave swarm: %w", err)
	}
	if st.State == StateInactive {
		return nil
	}
	return c.call(ctx, "leave swarm", changeTimeout, func(ctx context.Context) error {
		_, err := c.api.SwarmLeave(ctx, client.SwarmLeaveOptions{Force: true})
		return err
	})
}

// Secret is text that every form of printing and marshalling redacts.
type Secret struct {
	// A closure, because fmt prints unexported fields of outer structs without calling
	// String.
	reveal func() string
}

// NewSecret wraps s.
func NewSecret(s string) Secret { return Secret{func() string { return s }} }

// Reveal returns the text, which is empty for the zero value.
func (s Secret) Reveal() string {
	if s.reveal == nil {
		return ""
	}
	return s.reveal()
}

const redacted = "(redacted)"

// String redacts.
func (Secret) String() string { return redacted }

// GoString redacts.
func (Secret) GoString() string { return redacted }

// MarshalText redacts, for JSON and YAML.
func (Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }
