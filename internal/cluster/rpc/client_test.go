package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

func TestLocal(t *testing.T) {
	s := newSwarm(t)
	a := s.agent(backend{local: func(context.Context) (health.Local, error) {
		return health.Local{NodeID: m1, Term: 7, Fsync: time.Millisecond}, nil
	}})
	got, err := s.client(s.identity(m2)).Local(t.Context(), a.Peer)
	if err != nil || got.NodeID != m1 || got.Term != 7 || got.Fsync != time.Millisecond {
		t.Errorf("got %+v, %v", got, err)
	}
}

func TestLocalReturnsThePeersError(t *testing.T) {
	s := newSwarm(t)
	a := s.agent(backend{local: func(context.Context) (health.Local, error) {
		return health.Local{}, errors.New("stat /var/lib/docker:\n input/output error")
	}})
	_, err := s.client(s.identity(m2)).Local(t.Context(), a.Peer)
	if err == nil || !strings.HasSuffix(err.Error(), a.Addr+": stat /var/lib/docker: input/output error") || !strings.Contains(err.Error(), "m1") {
		t.Errorf("got %v", err)
	}
}

// impostor answers everybody who completes the handshake, and counts them.
type impostor struct {
	addr     string
	received atomic.Int32
}

func newImpostor(t *testing.T, conf *tls.Config) *impostor {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", conf)
	require.NoError(t, err)
	t.Cleanup(func() { _ = l.Close() })
	i := &impostor{addr: l.Addr().String()}
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go i.answer(conn)
		}
	}()
	return i
}

func (i *impostor) answer(conn net.Conn) {
	defer conn.Close()
	if n, _ := conn.Read(make([]byte, 1<<10)); n > 0 {
		i.received.Add(1)
		_, _ = io.WriteString(conn, "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"version\":1,\"local\":{}}")
	}
}

func offering(pair *tls.Certificate) *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{*pair}, NextProtos: []string{protocol}, ClientAuth: tls.RequestClientCert}
}

// Only the expected manager receives the request.
func TestUntrustedServerGetsNoRequest(t *testing.T) {
	s := newSwarm(t)
	other := newAuthority(t)
	for _, c := range []struct {
		name string
		conf *tls.Config
		want error
		text string
	}{
		{"another manager", offering(s.ca.issue(node{id: m3})), ErrImpostor, "node " + m3},
		{"a worker", offering(s.ca.issue(node{id: m1, roles: []string{"swarm-worker"}})), ErrUntrusted, "swarm-worker"},
		{"expired", offering(s.ca.issue(node{id: m1, from: ago(48), until: ago(1)})), ErrUntrusted, "expired"},
		{"another CA", offering(other.issue(node{id: m1})), ErrUntrusted, "unknown authority"},
		{"another cluster", offering(s.ca.issue(node{id: m1, cluster: "other"})), ErrUntrusted, "cluster other"},
		{"demoted", offering(s.ca.issue(node{id: "demoted"})), ErrUntrusted, "node demoted"},
		{"for clients alone", offering(s.ca.issue(node{id: m1, usages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}})), ErrUntrusted, "usage"},
		{"TLS 1.2", with(offering(s.ca.issue(node{id: m1})), func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 }), ErrNoAgent, "protocol version"},
		{"no protocol", with(offering(s.ca.issue(node{id: m1})), func(c *tls.Config) { c.NextProtos = nil }), ErrUntrusted, protocol},
	} {
		t.Run(c.name, func(t *testing.T) {
			i := newImpostor(t, c.conf)
			peer := Peer{NodeID: m1, Hostname: "m1", Addr: i.addr}
			client := s.client(s.identity(m2))
			_, err := client.Local(t.Context(), peer)
			_, errBackup := client.Backup(t.Context(), peer, BackupRequest{Mode: "hot"}, nil)
			for _, err := range []error{err, errBackup} {
				if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.text) || !strings.Contains(err.Error(), "m1 at 127.0.0.1:") {
					t.Errorf("got %v", err)
				}
			}
			if i.received.Load() > 0 {
				t.Error("it received the request")
			}
		})
	}
	i := newImpostor(t, offering(s.ca.issue(node{id: m1})))
	if _, err := s.client(s.identity(m2)).Local(t.Context(), Peer{NodeID: m1, Addr: i.addr}); err != nil || i.received.Load() != 1 {
		t.Errorf("m1 itself received %d, %v", i.received.Load(), err)
	}
}

// A refused client gets a clear error.
func TestClientIsRefused(t *testing.T) {
	s := newSwarm(t)
	a := s.agent(nil)
	trusting := func(string) bool { return true }
	dir := swarmDir(t, s.ca.issue(node{id: "demoted"}), unlock.Key{}, s.ca.cert)
	_, err := s.client(NewIdentity(IdentityOptions{Dir: dir, Manager: trusting})).Local(t.Context(), a.Peer)
	if !errors.Is(err, ErrRefused) && !errors.Is(err, ErrNoAgent) { // a reset may lose the alert
		t.Errorf("got %v", err)
	}
}

func TestNobodyAnswers(t *testing.T) {
	s := newSwarm(t)
	client := s.client(s.identity(m2))
	if _, err := client.Local(t.Context(), Peer{NodeID: m1, Addr: "127.0.0.1:1"}); !errors.Is(err, ErrNoAgent) {
		t.Errorf("got %v", err)
	}
	for _, p := range []Peer{{NodeID: m1}, {Addr: "127.0.0.1:1"}, {NodeID: "x/../y", Addr: "127.0.0.1:1"}} {
		if _, err := client.Local(t.Context(), p); err == nil || errors.Is(err, ErrNoAgent) {
			t.Errorf("%+v: got %v", p, err)
		}
	}
	bare := s.client(NewIdentity(IdentityOptions{Dir: t.TempDir()}))
	if _, err := bare.Local(t.Context(), s.agent(nil).Peer); !errors.Is(err, ErrNoIdentity) {
		t.Errorf("without a certificate: %v", err)
	}
}

// Calls in a row use one connection. A manager that is demoted meanwhile gets no
// answer on it.
func TestConnectionIsKeptUntilDemoted(t *testing.T) {
	s := newSwarm(t)
	var asked atomic.Int32
	a := s.agent(backend{local: func(context.Context) (health.Local, error) {
		asked.Add(1)
		return health.Local{}, nil
	}})
	var dials atomic.Int32
	roster := &Roster{} // the caller does not know of the demotion
	roster.Set([]Peer{{NodeID: m1}})
	dir := swarmDir(t, s.ca.issue(node{id: m2}), unlock.Key{}, s.ca.cert)
	client := s.client(NewIdentity(IdentityOptions{Dir: dir, Manager: func(id string) bool {
		dials.Add(1) // once for each handshake
		return roster.Has(id)
	}}))
	for range 5 {
		_, err := client.Local(t.Context(), a.Peer)
		require.NoError(t, err)
	}
	// net/http keeps a connection only if it notices within 50 ms of the answer
	// that its request was written (transport.go, maxWriteWaitBeforeConnReuse).
	if dials.Load() > 2 || asked.Load() != 5 {
		t.Errorf("%d handshakes for %d calls", dials.Load(), asked.Load())
	}
	s.setManagers(m1, m3)
	if _, err := client.Local(t.Context(), a.Peer); err == nil || asked.Load() != 5 {
		t.Errorf("after the demotion: asked %d times, %v", asked.Load(), err)
	}
}

// A peer that moved gets the request at its new address.
func TestPeerMoves(t *testing.T) {
	s := newSwarm(t)
	id := s.identity(m1)
	client := s.client(s.identity(m2))
	first, cancel := context.WithCancel(t.Context())
	server, err := Listen(ServerOptions{Identity: id, Backend: backend{}, Listen: "127.0.0.1:0"})
	require.NoError(t, err)
	ended := make(chan error)
	go func() { ended <- server.Serve(first) }()
	peer := Peer{NodeID: m1, Addr: server.Addrs()[0].String()}
	_, err = client.Local(t.Context(), peer)
	require.NoError(t, err)
	cancel()
	require.NoError(t, <-ended)
	if _, err := client.Local(t.Context(), peer); !errors.Is(err, ErrNoAgent) {
		t.Errorf("it is gone: %v", err)
	}
	if _, err := client.Local(t.Context(), s.agentOf(id, backend{}, defaultLimits()).Peer); err != nil {
		t.Errorf("it has moved: %v", err)
	}
}
