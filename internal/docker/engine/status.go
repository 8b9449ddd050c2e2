package engine

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// NodeState is a dockerd's own state in the swarm.
type NodeState string

// The states, as /info names them (moby api/types/swarm). A locked or pending
// node answers /info like a healthy one.
const (
	StateInactive NodeState = "inactive" // not in a swarm
	StatePending  NodeState = "pending"  // starting, or a manager without a leader
	StateActive   NodeState = "active"
	StateError    NodeState = "error" // see Status.Error
	StateLocked   NodeState = "locked"
)

// Status describes dockerd and its node, as reported by /info.
type Status struct {
	Version  string // Docker Engine version, such as 20.10.24+dfsg1
	DataRoot string // the swarm directory is its subdirectory swarm
	Hostname string
	// LiveRestore can be switched on by a reload, although a swarm node does not start with it.
	LiveRestore bool

	State            NodeState
	NodeID           string // empty while locked
	NodeAddr         string // advertised IP address
	ClusterID        string // only from a manager with a leader
	Managers         int    // 0 without a leader
	ControlAvailable bool   // an active manager, even if the quorum is lost
	Error            string // dockerd's message, such as about a missing leader
	// Remotes maps node IDs of known managers to host:port. It needs no quorum, but is empty while
	// locked.
	Remotes map[string]string
}

// Status asks /info. A dockerd without a quorum may take 20 s to answer.
func (c *Client) Status(ctx context.Context) (Status, error) {
	info, err := query(ctx, c, "read dockerd status", c.api.Info, client.InfoOptions{})
	if err != nil {
		return Status{}, err
	}
	return status(info), nil
}

func status(r client.SystemInfoResult) Status {
	s := r.Info.Swarm
	st := Status{
		Version:          r.Info.ServerVersion,
		DataRoot:         r.Info.DockerRootDir,
		Hostname:         sanitize.Text(r.Info.Name),
		LiveRestore:      r.Info.LiveRestoreEnabled,
		State:            NodeState(s.LocalNodeState),
		NodeID:           s.NodeID,
		NodeAddr:         s.NodeAddr,
		Managers:         s.Managers,
		ControlAvailable: s.ControlAvailable,
		Error:            s.Error,
		Remotes:          map[string]string{},
	}
	if s.Cluster != nil {
		st.ClusterID = s.Cluster.ID
	}
	for _, p := range s.RemoteManagers {
		st.Remotes[p.NodeID] = p.Addr
	}
	return st
}

// Ping returns nil if dockerd answers. Unlike Status, it does not wait for a leader.
func (c *Client) Ping(ctx context.Context) error {
	_, err := query(ctx, c, "ping dockerd", c.api.Ping, client.PingOptions{})
	return err
}

// pingTimeout bounds one attempt of WaitAPI: docker.socket accepts connections even if no dockerd will
// ever read them.
const pingTimeout = 5 * time.Second

// WaitAPI polls until dockerd answers or ctx is done. It returns at once if Docker Engine is too old.
// Call it after a start, which may have started only docker.socket.
func (c *Client) WaitAPI(ctx context.Context) error {
	ctx = context.WithValue(ctx, mayStart{}, true)
	var last error
	err := await.Done(ctx, func() (bool, error) {
		seen := c.call(ctx, "ping dockerd", pingTimeout, func(ctx context.Context) error {
			_, err := c.api.Ping(ctx, client.PingOptions{})
			return err
		})
		if errors.Is(seen, ErrTooOld) {
			return false, seen
		}
		if last == nil || ctx.Err() == nil { // the error of a canceled call is meaningless
			last = seen
		}
		return seen == nil, nil
	})
	if err != nil {
		return fmt.Errorf("wait for dockerd: %w (last: %v)", err, last)
	}
	return nil
}

// EngineVersion returns the version of dockerd. Unlike Status, it does not wait for a leader.
func (c *Client) EngineVersion(ctx context.Context) (version string, err error) {
	r, err := query(ctx, c, "read Docker Engine version", c.api.ServerVersion, client.ServerVersionOptions{})
	return sanitize.Text(r.Version), err
}
