package rpc

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// maxChain exceeds the length of any chain from dockerd: a certificate, plus an intermediate during a
// rotation of the CA.
const maxChain = 8

// serverConfig is for the side that is called. It trusts only callers that
// verify accepts, and resumes no session.
func (i *Identity) serverConfig() *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{protocol},
		SessionTicketsDisabled: true,
		ClientAuth:             tls.RequireAnyClientCert, // verify checks the certificate
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return i.pair()
		},
		VerifyConnection: func(s tls.ConnectionState) error {
			_, err := i.verify(s, x509.ExtKeyUsageClientAuth)
			return err
		},
	}
}

// clientConfig is for calling the node with that ID.
func (i *Identity) clientConfig(nodeID string) *tls.Config {
	return &tls.Config{
		MinVersion:         tls.VersionTLS13,
		NextProtos:         []string{protocol},
		InsecureSkipVerify: true, // node certificates have no host names; verify checks more
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return i.pair()
		},
		VerifyConnection: func(s tls.ConnectionState) error {
			who, err := i.verify(s, x509.ExtKeyUsageServerAuth)
			if err == nil && who != nodeID {
				return fmt.Errorf("%w: node %s", ErrImpostor, who)
			}
			return err
		},
	}
}

func (i *Identity) pair() (*tls.Certificate, error) {
	c, err := i.current()
	if err != nil {
		return nil, err
	}
	return c.pair(), nil
}

// verify returns the node ID of the manager at the other end of a connection. TLS has checked that it
// owns the key of its certificate. The error is ErrUntrusted or ErrNoIdentity.
func (i *Identity) verify(s tls.ConnectionState, usage x509.ExtKeyUsage) (nodeID string, err error) {
	own, err := i.current()
	if err != nil {
		return "", err
	}
	if s.NegotiatedProtocol != protocol {
		return "", untrusted("the peer does not support %s", protocol)
	}
	nodeID, err = own.verifyChain(s.PeerCertificates, i.extraRoots(), usage, i.o.admitsWorkers)
	if err != nil {
		return "", err
	}
	if i.o.Manager == nil || !i.o.Manager(nodeID) {
		return "", untrusted("node %s is not a manager now", nodeID)
	}
	return nodeID, nil
}

func (i *Identity) extraRoots() []*x509.Certificate {
	if i.o.Roots == nil {
		return nil
	}
	return i.o.Roots()
}

// verifyChain checks everything that the certificates contain.
func (c *credentials) verifyChain(chain, extra []*x509.Certificate, usage x509.ExtKeyUsage, orWorker bool) (nodeID string, err error) {
	if len(chain) == 0 || len(chain) > maxChain {
		return "", untrusted("the peer presented %d certificates", len(chain))
	}
	_, err = chain[0].Verify(x509.VerifyOptions{
		Roots:         nodecert.Pool(c.roots, extra),
		Intermediates: nodecert.Pool(chain[1:]),
		KeyUsages:     []x509.ExtKeyUsage{usage},
	})
	if err != nil {
		return "", untrusted("%v", err)
	}
	nodeID, clusterID, err := nodeOf(chain[0], orWorker)
	if err != nil {
		return "", untrusted("%v", err)
	}
	if clusterID != c.clusterID {
		return "", untrusted("it belongs to cluster %s", clusterID)
	}
	return nodeID, nil
}

// nodeOf reads the subject as dockerd writes it: OU is the role, O the cluster and CN the node. It
// must be a manager, or with orWorker a worker.
func nodeOf(leaf *x509.Certificate, orWorker bool) (nodeID, clusterID string, err error) {
	s := leaf.Subject
	if len(s.OrganizationalUnit) != 1 || len(s.Organization) != 1 {
		return "", "", errors.New("it is not a node certificate")
	}
	if role := s.OrganizationalUnit[0]; role != nodecert.ManagerRole && (!orWorker || role != nodecert.WorkerRole) {
		return "", "", fmt.Errorf("its role is %.40q, not %s", role, nodecert.ManagerRole)
	}
	if !isID(s.CommonName) || s.Organization[0] == "" {
		return "", "", errors.New("it names no node")
	}
	return s.CommonName, s.Organization[0], nil
}

// isID accepts the IDs of swarmkit: letters and digits.
func isID(s string) bool {
	for _, r := range s {
		if (r < '0' || r > '9') && (r < 'a' || r > 'z') {
			return false
		}
	}
	return len(s) > 0 && len(s) <= 64
}

func untrusted(format string, args ...any) error {
	return fmt.Errorf("%w: %s", ErrUntrusted, fmt.Sprintf(format, args...))
}
