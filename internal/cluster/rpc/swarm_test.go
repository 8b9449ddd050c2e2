package rpc

import (
	"bytes"
	"context"
	"crypto/x509"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// minute is how long the tests wait for things that should happen at once.
const minute = time.Minute

// backend is a fake of the agent, which this package does not import.
type backend struct {
	local  func(context.Context) (health.Local, error)
	report func(context.Context) (health.Report, error)
	backup func(context.Context, BackupRequest, func(Step)) (BackupResult, error)
	run    func(context.Context, string) (health.Run, error)
}

func (b backend) Local(ctx context.Context) (health.Local, error) {
	if b.local == nil {
		return health.Local{Hostname: "here"}, nil
	}
	return b.local(ctx)
}

func (b backend) Report(ctx context.Context) (health.Report, error) {
	if b.report == nil {
		return health.Report{Version: "v1"}, nil
	}
	return b.report(ctx)
}

func (b backend) Backup(ctx context.Context, r BackupRequest, onStep func(Step)) (BackupResult, error) {
	if b.backup == nil {
		return BackupResult{Snapshot: r.Mode + "-snapshot"}, nil
	}
	return b.backup(ctx, r, onStep)
}

func (b backend) Run(ctx context.Context, name string) (health.Run, error) {
	if b.run == nil {
		return health.Run{Exit: 0}, nil
	}
	return b.run(ctx, name)
}

// swarm is a CA with its current managers.
type swarm struct {
	testing.TB
	ca     *authority
	roster *Roster
}

func newSwarm(t testing.TB) *swarm {
	s := &swarm{t, newAuthority(t), &Roster{}}
	s.setManagers(m1, m2, m3)
	return s
}

func (s *swarm) setManagers(ids ...string) {
	var peers []Peer
	for _, id := range ids {
		peers = append(peers, Peer{NodeID: id})
	}
	s.roster.Set(peers)
}

// identity returns the identity of a manager with an ordinary certificate.
func (s *swarm) identity(id string) *Identity {
	s.Helper()
	dir := swarmDir(s, s.ca.issue(node{id: id}), unlock.Key{}, s.ca.cert)
	return NewIdentity(IdentityOptions{Dir: dir, Manager: s.roster.Has})
}

// agent is a Server that runs until the test ends.
type agent struct {
	*Server
	Peer
	log *logged
}

func (s *swarm) serve(o ServerOptions, lim limits) *agent {
	s.Helper()
	a := &agent{log: &logged{}}
	o.Log = slog.New(slog.NewTextHandler(a.log, nil))
	if o.Backend == nil {
		o.Backend = backend{}
	}
	server, err := listen(o, lim)
	require.NoError(s, err)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := server.Serve(ctx); err != nil {
			s.Errorf("serve: %v", err)
		}
	})
	s.Cleanup(func() { cancel(); wg.Wait() })
	a.Server = server
	a.Addr = server.Addrs()[0].String()
	return a
}

// agent serves m1 to the others.
func (s *swarm) agent(b Backend) *agent {
	s.Helper()
	return s.agentOf(s.identity(m1), b, defaultLimits())
}

func (s *swarm) agentOf(id *Identity, b Backend, lim limits) *agent {
	s.Helper()
	a := s.serve(ServerOptions{Identity: id, Backend: b, Listen: "127.0.0.1:0"}, lim)
	a.NodeID, a.Hostname = m1, "m1"
	return a
}

func (s *swarm) client(id *Identity) *Client {
	c := NewClient(id)
	s.Cleanup(c.Close)
	return c
}

// logged is the log of a server. It may be read while the server writes.
type logged struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (l *logged) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *logged) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}

func roots(certs ...*x509.Certificate) func() []*x509.Certificate {
	return func() []*x509.Certificate { return certs }
}

func text(s string) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte(s)) })
}

// Addrs returns the addresses of the listeners: for other agents, the socket,
// the plain one. Unused ones are missing.
func (s *Server) Addrs() []net.Addr {
	var all []net.Addr
	for _, f := range s.endpoints {
		all = append(all, f.l.Addr())
	}
	return all
}
