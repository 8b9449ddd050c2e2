package rpc

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

const (
	// standbyName is the TLS server name of the autopilot's calls. They have an identity
	// and a route of their own, so that a worker serves nothing else.
	standbyName = "standby"
	standbyPath = "/v1/standby"
	// standbyDialTimeout is short because the autopilot calls lost hosts before each step.
	standbyDialTimeout = 1500 * time.Millisecond
)

// Standby answers the autopilot of a manager. It is called concurrently, with valid requests.
type Standby interface {
	// Trusts takes the place of IdentityOptions.Manager for these calls.
	Trusts(nodeID string) bool
	Answer(ctx context.Context, r membership.Request) (membership.Report, error)
}

// withStandby adds the autopilot's calls to the listener for other agents.
func (a *api) withStandby(o ServerOptions, conf *tls.Config, others http.Handler) http.Handler {
	if o.Standby == nil {
		return others
	}
	options := o.Identity.o
	options.Manager, options.orWorker = o.Standby.Trusts, true
	identity := NewIdentity(options)
	conf.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName == standbyName {
			return identity.serverConfig(), nil
		}
		return nil, nil
	}
	standby := identity.admit(a.router([]route{{http.MethodPost, standbyPath, a.standby(o.Standby)}}, nil))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && r.TLS.ServerName == standbyName {
			standby.ServeHTTP(w, r)
			return
		}
		others.ServeHTTP(w, r)
	})
}

func (a *api) standby(backend Standby) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		req, err := readRequest[membership.Request](r.Body)
		if err != nil {
			refuse(w, http.StatusBadRequest, codeRequest, clip(err.Error()))
			return
		}
		req.From = callerOf(r)
		s := a.open(w)
		defer s.close()
		report, err := backend.Answer(r.Context(), req)
		s.end(answer{Standby: &report}, err)
	}
}

// CallStandby sends one request of the autopilot to a node of this cluster, which may be a
// worker or a removed manager. If p.NodeID is empty, any such node may answer; the report
// says which one did. Errors are those of a Client.
func CallStandby(ctx context.Context, id *Identity, p Peer, r membership.Request) (membership.Report, error) {
	if p.Addr == "" {
		return membership.Report{}, fmt.Errorf("ask the agent of %s: its address is not known", p.name())
	}
	var leaf atomic.Pointer[x509.Certificate]
	conf := id.clientConfig(p.NodeID)
	conf.ServerName = standbyName
	conf.VerifyConnection = func(s tls.ConnectionState) error {
		leaf.Store(s.PeerCertificates[0])
		return id.verifyNode(s.PeerCertificates, p.NodeID)
	}
	c := caller{limits: defaultLimits(), http: &http.Client{CheckRedirect: noRedirect, Transport: &http.Transport{
		DialContext: (&net.Dialer{Timeout: standbyDialTimeout}).DialContext, DisableKeepAlives: true, DisableCompression: true,
		TLSClientConfig: conf, TLSHandshakeTimeout: defaultLimits().handshake, MaxResponseHeaderBytes: maxHeader,
	}}}
	last, err := c.work(ctx, url.URL{Scheme: "https", Host: p.Addr}, standbyPath, r, nil)
	report, err := required(last.Standby, err, errDisconnected)
	if err != nil {
		return membership.Report{}, wrapError(p, err)
	}
	subject := leaf.Load().Subject
	report.NodeID, report.Worker = subject.CommonName, subject.OrganizationalUnit[0] == nodecert.WorkerRole
	return report, nil
}

// verifyNode accepts a server of this cluster in any role. It must be the node want, unless
// that is empty.
func (i *Identity) verifyNode(chain []*x509.Certificate, want string) error {
	own, err := i.current()
	if err != nil {
		return err
	}
	nodeID, err := own.verifyChain(chain, i.extraRoots(), x509.ExtKeyUsageServerAuth, true)
	if err == nil && want != "" && nodeID != want {
		return fmt.Errorf("%w: node %s", ErrImpostor, nodeID)
	}
	return err
}
