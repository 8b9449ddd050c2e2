package snapshot

import (
	"bytes"
	"crypto/x509"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// checkCertificate checks that the node certificate names nodeID and clusterID,
// belongs to key, and was issued by the root certificate beside it. An expired
// certificate passes.
func checkCertificate(fsys fs.FS, key *unlock.NodeKey, nodeID, clusterID string) (*x509.Certificate, error) {
	chain, err := readCertificates(fsys, nodecert.CertFile)
	if err != nil {
		return nil, err
	}
	roots, err := readCertificates(fsys, nodecert.RootFile)
	if err != nil {
		return nil, err
	}
	leaf := chain[0]
	if cn := leaf.Subject.CommonName; cn != nodeID {
		return nil, fmt.Errorf("the certificate belongs to node %s, but the log to node %s: %w", cn, nodeID, ErrMismatch)
	}
	if o := leaf.Subject.Organization; !slices.Equal(o, []string{clusterID}) {
		return nil, fmt.Errorf("the certificate belongs to cluster %v, but the log to cluster %s: %w", o, clusterID, ErrMismatch)
	}
	if !IsIssuedBy(roots, chain) {
		return nil, fmt.Errorf("the node certificate is not from the CA in %s: %w", nodecert.RootFile, ErrMismatch)
	}
	return leaf, samePublicKey(leaf, key)
}

// nameFromCertificate returns a snapshot name with the cluster and the node of
// the directory's certificate.
func nameFromCertificate(fsys fs.FS, created time.Time) (Name, error) {
	chain, err := readCertificates(fsys, nodecert.CertFile)
	if err != nil {
		return "", err
	}
	subject := chain[0].Subject
	if len(subject.Organization) != 1 {
		return "", fmt.Errorf("certificate of cluster %v: %w", subject.Organization, ErrMismatch)
	}
	name := NewName(subject.Organization[0], subject.CommonName, created)
	if _, err := ParseName(string(name)); err != nil {
		return "", fmt.Errorf("%w: %w", ErrIncomplete, err)
	}
	return name, nil
}

func readCertificates(fsys fs.FS, name string) ([]*x509.Certificate, error) {
	rest, err := textfile.ReadFS(fsys, name)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrIncomplete, err)
	}
	return parseCertificates(name, rest)
}

func parseCertificates(name string, file []byte) ([]*x509.Certificate, error) {
	certs, err := ParseCertificates(file)
	if err != nil {
		return nil, fmt.Errorf("%w: parse %s: %v", ErrIncomplete, name, err)
	}
	return certs, nil
}

// ParseCertificates reads all certificates in a PEM file. A file without any is
// an error.
func ParseCertificates(file []byte) ([]*x509.Certificate, error) { return nodecert.Parse(file) }

// IsIssuedBy reports whether the first certificate of chain leads to one of the
// roots. Managers with expired certificates can be recovered (swarmkit#1919),
// so it tries the time at which each certificate expires.
func IsIssuedBy(roots, chain []*x509.Certificate) bool {
	opts := x509.VerifyOptions{
		Roots: nodecert.Pool(roots), Intermediates: nodecert.Pool(chain[1:]),
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	}
	return slices.ContainsFunc(slices.Concat(chain, roots), func(c *x509.Certificate) bool {
		opts.CurrentTime = c.NotAfter
		_, err := chain[0].Verify(opts)
		return err == nil
	})
}

func samePublicKey(cert *x509.Certificate, key *unlock.NodeKey) error {
	public, err := key.PublicKey()
	if err != nil {
		return err
	}
	der, err := x509.MarshalPKIXPublicKey(public)
	if err != nil {
		return fmt.Errorf("encode public key: %w", err)
	}
	if !bytes.Equal(der, cert.RawSubjectPublicKeyInfo) {
		return fmt.Errorf("the node certificate does not match the node key: %w", ErrMismatch)
	}
	return nil
}
