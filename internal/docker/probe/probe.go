// Package probe identifies managers on their own port, 2377. It works without a quorum, when every
// call of the Docker API hangs.
//
// A TLS handshake without a client certificate shows the manager's node ID, cluster ID and role (seen
// on Docker 20.10 to 29.7). A locked manager refuses the connection. Nothing is verified: the answer
// is enough to count live managers and to refuse a recovery, but never to trust a peer.
package probe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// DefaultTimeout is the default timeout of Peers.
const DefaultTimeout = 1500 * time.Millisecond

// Port is the default port of managers.
const Port = "2377"

// Answer describes the certificate at a manager's port.
type Answer struct {
	Addr      string // as asked
	NodeID    string // subject CN
	ClusterID string // subject O
	Role      string // subject OU: swarm-manager or swarm-worker
	NotBefore time.Time
	NotAfter  time.Time
}

// Result is an answer or an error. The error wraps syscall.ECONNREFUSED if nothing listens, and
// context.DeadlineExceeded if nothing answers.
type Result struct {
	Answer Answer
	Err    error
}

// Peer probes one manager until ctx is done. addr is host:port or a bare host; a bare IPv6 address has
// no brackets.
func Peer(ctx context.Context, addr string) (Answer, error) { return peer(ctx, addr, false) }

func peer(ctx context.Context, addr string, quiet bool) (Answer, error) {
	var d net.Dialer
	conn, err := d.DialContext(ctx, "tcp", withPort(addr))
	if err != nil {
		return Answer{}, fmt.Errorf("probe %s: %w", addr, err)
	}
	leaf, err := handshake(ctx, conn, quiet)
	_ = conn.Close()
	if err != nil && ctx.Err() != nil {
		return Answer{}, fmt.Errorf("probe %s: %w: %w", addr, errSlow, err)
	}
	if err != nil {
		return Answer{}, fmt.Errorf("probe %s: %w", addr, err)
	}
	if !isOfNode(leaf) {
		return Answer{}, fmt.Errorf("probe %s: %w", addr, errNoNode)
	}
	return answer(addr, leaf), nil
}

// isOfNode reports whether a certificate names a swarm and a role in it. Its issuer and its dates do not matter: a manager
// whose CA was rotated after a snapshot, or whose certificate has expired, is still running.
func isOfNode(leaf *x509.Certificate) bool {
	roles := leaf.Subject.OrganizationalUnit
	hasRole := slices.Contains(roles, nodecert.ManagerRole) || slices.Contains(roles, nodecert.WorkerRole)
	return hasRole && first(leaf.Subject.Organization) != ""
}

// Peers probes all addrs in parallel and returns the results in their order. It returns
// within timeout (DefaultTimeout if 0), even if all of them hang.
func Peers(ctx context.Context, addrs []string, timeout time.Duration) []Result {
	return peers(ctx, addrs, timeout, false)
}

// QuietPeers is Peers for frequent use. It takes one more round trip, and leaves no warning
// in the log of dockerd.
func QuietPeers(ctx context.Context, addrs []string, timeout time.Duration) []Result {
	return peers(ctx, addrs, timeout, true)
}

func peers(ctx context.Context, addrs []string, timeout time.Duration, quiet bool) []Result {
	if timeout <= 0 {
		timeout = DefaultTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	results := make([]Result, len(addrs))
	var wg sync.WaitGroup
	for i, addr := range addrs {
		wg.Go(func() {
			results[i].Answer, results[i].Err = peer(ctx, addr, quiet)
		})
	}
	wg.Wait()
	return results
}

// Slow reports a connection without an answer in time: a slow link or a hung manager.
func (r Result) Slow() bool { return errors.Is(r.Err, errSlow) }

// Reach is Reachable only if the manager with this node ID answered.
func (r Result) Reach(nodeID string) quorum.Reach {
	if r.Err != nil || r.Answer.NodeID != nodeID {
		return quorum.Unreachable
	}
	return quorum.Reachable
}

var (
	errNoCertificate = errors.New("no certificate")
	errNoNode        = errors.New("the certificate does not belong to a swarm node")
	errSlow          = errors.New("connected, but timed out waiting for a response")
)

// handshake returns the server's certificate even if the handshake then fails, as it does
// under TLS 1.2 when the server requires a client certificate.
func handshake(ctx context.Context, conn net.Conn, quiet bool) (*x509.Certificate, error) {
	var leaf *x509.Certificate
	c := tls.Client(conn, &tls.Config{
		InsecureSkipVerify: true, // the probe identifies a peer and never trusts it
		MinVersion:         tls.VersionTLS12,
		NextProtos:         []string{"h2"}, // newer gRPC servers require it
		VerifyConnection: func(s tls.ConnectionState) error {
			leaf = s.PeerCertificates[0]
			return nil
		},
	})
	err := c.HandshakeContext(ctx)
	if err == nil && quiet {
		hangUp(ctx, c)
	}
	if leaf != nil {
		return leaf, nil
	}
	if err == nil {
		err = errNoCertificate
	}
	return nil, err
}

func answer(addr string, leaf *x509.Certificate) Answer {
	return Answer{
		Addr:      addr,
		NodeID:    leaf.Subject.CommonName,
		ClusterID: first(leaf.Subject.Organization),
		Role:      first(leaf.Subject.OrganizationalUnit),
		NotBefore: leaf.NotBefore,
		NotAfter:  leaf.NotAfter,
	}
}

func first(s []string) string {
	if len(s) == 0 {
		return ""
	}
	return s[0]
}

func withPort(addr string) string {
	if _, _, err := net.SplitHostPort(addr); err == nil {
		return addr
	}
	return net.JoinHostPort(addr, Port)
}

// hangUp ends a connection as a client of HTTP/2 would: after the preface and empty settings
// (RFC 9113, 3.4). The answer is known by now, so errors do not matter.
func hangUp(ctx context.Context, c *tls.Conn) {
	deadline, _ := ctx.Deadline()
	_ = c.SetDeadline(deadline)
	_, _ = io.WriteString(c, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\x00\x00\x00\x04\x00\x00\x00\x00\x00")
	_ = c.CloseWrite()
	_, _ = io.Copy(io.Discard, c)
}

// CorrectView corrects the view by probing the other managers: the leader lists a dead one
// as reachable for some seconds.
func CorrectView(ctx context.Context, view quorum.View, self string) quorum.View {
	var addrs []string
	for _, v := range view.Voters {
		addrs = append(addrs, v.Addr)
	}
	for i, r := range Peers(ctx, addrs, 0) {
		v := &view.Voters[i]
		if v.ID != self {
			v.Reach = quorum.Combine(v.Reach, r.Reach(v.ID))
		}
	}
	return view
}
