package autopilot

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/rpc"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// probeTimeout is enough for a handshake with a round trip of two seconds.
const probeTimeout = 5 * time.Second

// Network is how a Pilot reaches the other hosts.
type Network interface {
	// NodeID returns the node ID by which the other hosts know this one.
	NodeID() (string, error)
	// Call sends a request to an agent, as [rpc.CallStandby] does.
	Call(ctx context.Context, p rpc.Peer, r membership.Request) (membership.Report, error)
	// Probe identifies the managers at addrs, and returns the results in the same order.
	Probe(ctx context.Context, addrs []string) []probe.Result
	// ProbeQuietly is a slower Probe that leaves no warning in the log of dockerd.
	ProbeQuietly(ctx context.Context, addrs []string) []probe.Result
	// SendNonce writes nonce to a TCP port. The agent there reports whether it arrived.
	SendNonce(ctx context.Context, addr, nonce string)
}

// NewNetwork returns the real Network of the node with that identity.
func NewNetwork(id *rpc.Identity) Network { return tcpNetwork{id} }

type tcpNetwork struct{ *rpc.Identity }

func (n tcpNetwork) Call(ctx context.Context, p rpc.Peer, r membership.Request) (membership.Report, error) {
	return rpc.CallStandby(ctx, n.Identity, p, r)
}

func (tcpNetwork) Probe(ctx context.Context, addrs []string) []probe.Result {
	return probe.Peers(ctx, addrs, 0)
}

func (tcpNetwork) ProbeQuietly(ctx context.Context, addrs []string) []probe.Result {
	return probe.QuietPeers(ctx, addrs, probeTimeout)
}

func (tcpNetwork) SendNonce(ctx context.Context, addr, nonce string) {
	dialer := net.Dialer{Timeout: listenTimeout}
	if conn, err := dialer.DialContext(ctx, "tcp", addr); err == nil {
		_, _ = io.WriteString(conn, nonce)
		_ = conn.Close()
	}
}
