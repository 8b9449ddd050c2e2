package recover

import (
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/nodedir"
)

// Validity compares the lifetime of a certificate with the clock. Its underlying type is
// string.
type Validity = nodedir.Validity

// The values of Validity. For a force-new-cluster, dockerd accepts an expired certificate, but not one
// that is not yet valid.
const (
	Valid       Validity = nodedir.Valid       // "valid"
	Expired     Validity = nodedir.Expired     // "expired"
	NotYetValid Validity = nodedir.NotYetValid // "not-yet-valid"
)

// Certificate describes the node certificate of the survivor. ExternalCA means that the log contains
// no key to sign a new one. AsksOutside means that managers request each certificate from an external
// CA, whether or not the log contains a key.
type Certificate struct {
	NotBefore   time.Time `json:"not_before"`
	NotAfter    time.Time `json:"not_after"`
	State       Validity  `json:"state"`
	ExternalCA  bool      `json:"external_ca,omitempty"`
	AsksOutside bool      `json:"asks_outside,omitempty"`
}

// ExpiredNode is a node whose certificate in the log has expired.
type ExpiredNode struct {
	NodeID   string    `json:"node_id"`
	Hostname string    `json:"hostname"`
	Manager  bool      `json:"manager,omitempty"`
	NotAfter time.Time `json:"not_after"`
}

func readCertificate(fsys fs.FS, st *raftlog.State, now time.Time) (Certificate, error) {
	cluster, err := st.Cluster()
	if err != nil {
		return Certificate{}, err
	}
	chain, err := nodedir.ReadChain(fsys)
	if err != nil {
		return Certificate{}, err
	}
	from, until := nodedir.Lifetime(chain...)
	return Certificate{
		NotBefore: from.UTC(), NotAfter: until.UTC(),
		State: nodedir.ValidityOf(now, chain...), ExternalCA: !nodedir.HasCAKey(&cluster.RootCA),
		AsksOutside: len(cluster.Spec.CAConfig.ExternalCAs) > 0,
	}, nil
}

// expiredNodes returns the other nodes whose certificates in the log have expired. For
// the node that founded the swarm, the log has no certificate until the first renewal.
func expiredNodes(st *raftlog.State, self string, now time.Time) ([]ExpiredNode, error) {
	var all []ExpiredNode
	for _, o := range st.OfKind(raftlog.KindNode) {
		n, err := st.Node(o.ID)
		if err != nil {
			return nil, err
		}
		certs, err := nodecert.Parse(n.Certificate.Certificate)
		if err != nil || o.ID == self || nodedir.ValidityOf(now, certs[0]) != Expired {
			continue
		}
		all = append(all, ExpiredNode{o.ID, o.Name, n.Role == api.NodeRoleManager, certs[0].NotAfter.UTC()})
	}
	return all, nil
}

// expired reports whether dockerd runs but its manager does not, because its certificate has expired.
// A locked dockerd does not report that.
func (m Manager) expired() bool {
	text := m.Status.Error
	return m.Status.State == StateError && strings.Contains(text, "certificate") && strings.Contains(text, "expired") && !m.Status.tooEarly()
}

// tooEarly reports whether dockerd rejects its certificate as not valid yet. The error is swarmkit's
// (ca/certificates.go, ValidateCertChain) or Go's. Go's begins with the same words for an expired
// certificate.
func (s Status) tooEarly() bool {
	_, detail, found := strings.Cut(s.Error, "expired or is not yet valid: current time ")
	return strings.Contains(s.Error, "not valid before") || (found && strings.Contains(detail, " is before "))
}

func (s Status) clockError(name string) error {
	return fmt.Errorf("dockerd on %s reports: %s: %w", name, s.Error, ErrClock)
}

func (e *Evidence) refuseClock() error {
	if c := e.Certificate; c.State == NotYetValid {
		return fmt.Errorf("the certificate of %s is not valid until %s: %w", e.Hostname, units.Timestamp(c.NotBefore), ErrClock)
	}
	return nil
}

func (e *Evidence) hasExpired(nodeID string) bool {
	return slices.ContainsFunc(e.ExpiredNodes, func(n ExpiredNode) bool { return n.NodeID == nodeID })
}

// refuseCertificate refuses a certificate that a renewal cannot repair.
func (e *Evidence) refuseCertificate() error {
	if err := e.refuseClock(); err != nil {
		return err
	}
	if c := e.Certificate; c.State == Expired && c.ExternalCA {
		return fmt.Errorf("the certificate of %s (node %s of cluster %s) expired at %s: %w", e.Hostname, e.Contents.NodeID, e.Contents.ClusterID, units.Timestamp(c.NotAfter), ErrExternalCA)
	}
	return nil
}

// warnOutside warns if the recovery needs the external CA. If an external CA is set, dockerd uses no
// other CA. If the swarm has no CA key of its own, dockerd also accepts no new settings, which every
// force-new-cluster submits, unless the external CA answers (swarmkit ca/server.go, signNodeCert;
// manager/controlapi/ca_rotation.go, validateCAConfig).
func (p *Plan) warnOutside() {
	c := p.Evidence.Certificate
	if !c.AsksOutside && !c.ExternalCA {
		return
	}
	p.Warnings = append(p.Warnings, "the swarm uses an external CA. No manager or worker can join while the CA is unreachable.")
	if c.ExternalCA && p.Method == ForceNewCluster {
		p.Warnings = append(p.Warnings, fmt.Sprintf("force-new-cluster fails if the external CA is unreachable. The method %s needs the CA only to join nodes.", Rebuild))
	}
}

func (e *Evidence) readCertificates(fsys fs.FS) (err error) {
	now := time.Now()
	if e.Certificate, err = readCertificate(fsys, e.state, now); err != nil {
		return err
	}
	e.ExpiredNodes, err = expiredNodes(e.state, e.Contents.NodeID, now)
	return err
}
