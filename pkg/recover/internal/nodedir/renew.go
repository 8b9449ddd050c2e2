package nodedir

import (
	"crypto"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/gogo/protobuf/types"
	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrExternalCA is returned for an expired certificate of a swarm whose log contains no CA key.
var ErrExternalCA = errors.New("the swarm's external CA must sign a new certificate")

var (
	errCAKeyNotPEM   = errors.New("the CA key in the log is not a PEM block")
	errCAKeyType     = errors.New("the CA key in the log is encrypted or has an unknown type")
	errCAKeyMismatch = errors.New("the CA key in the log does not match the CA certificate")
	errCAUntrusted   = errors.New("the CA in the log is not trusted")
	errCAValidity    = errors.New("the swarm's CA is valid") // followed by the validity period
	errReadCACert    = errors.New("read CA certificate")
)

// HasCAKey reports whether the log contains a CA key to sign certificates with.
func HasCAKey(ca *api.RootCA) bool { return len(authorities(ca)) > 0 }

func renewExpired(dir string, p *snapshot.VerifiedDir) error {
	chain, err := ReadChain(os.DirFS(dir))
	if err != nil {
		return err
	}
	now := time.Now()
	if ValidityOf(now, chain...) != Expired {
		return nil
	}
	return renew(dir, p, now)
}

// renew writes a new node certificate into a copy. It is for the same node and the same
// key, so the key file and its lock stay as they are. It is valid from now on, for as
// long as the cluster is configured.
func renew(dir string, p *snapshot.VerifiedDir, now time.Time) error {
	cluster, err := p.State.Cluster()
	if err != nil {
		return err
	}
	old, err := ReadLeaf(os.DirFS(dir))
	if err != nil {
		return err
	}
	roots, err := readRoots(os.DirFS(dir))
	if err != nil {
		return err
	}
	file, err := reissue(old, cluster, roots, now)
	if err != nil {
		return fmt.Errorf("renew node certificate: %w", err)
	}
	return durable.WriteFile(filepath.Join(dir, nodecert.CertFile), file, 0o644)
}

func readRoots(fsys fs.FS) (*x509.CertPool, error) {
	certs, err := nodecert.ReadFS(fsys, nodecert.RootFile)
	if err != nil {
		return nil, fmt.Errorf("read CA certificate: %w", err)
	}
	return nodecert.Pool(certs), nil
}

// dockerd backdates a certificate, to allow for clock skew (swarmkit ca/certificates.go,
// CertBackdate). Its lifetime is at least minExpiry, and defaultExpiry by default (ca/config.go,
// SigningPolicy).
const (
	backdate      = time.Hour
	minExpiry     = time.Hour
	defaultExpiry = 90 * 24 * time.Hour
)

// authority is a CA whose key is in the log. chain is appended to the certificates that
// it signs.
type authority struct{ key, cert, chain []byte }

// authorities returns the CAs of the log in dockerd's order of preference (swarmkit ca/server.go,
// RootCAFromAPI). During a rotation of the root the new CA comes first, with the certificate that the
// old one signed for it. Nodes trust the new CA's certificates during the rotation and afterwards. The
// old CA's certificates are not trusted afterwards.
func authorities(ca *api.RootCA) []authority {
	var all []authority
	if r := ca.RootRotation; r != nil && len(r.CAKey) > 0 {
		all = append(all, authority{r.CAKey, r.CrossSignedCACert, r.CrossSignedCACert})
	}
	if len(ca.CAKey) > 0 {
		all = append(all, authority{key: ca.CAKey, cert: ca.CACert})
	}
	return all
}

// reissue returns a new certificate for the same node as a PEM file. It is signed by the
// first authority that the node trusts.
func reissue(old *x509.Certificate, cluster *api.Cluster, roots *x509.CertPool, now time.Time) ([]byte, error) {
	all := authorities(&cluster.RootCA)
	if len(all) == 0 {
		return nil, ErrExternalCA
	}
	var why []error
	for _, a := range all {
		file, err := a.reissue(old, roots, now, expiryOf(cluster))
		if err == nil {
			return file, nil
		}
		why = append(why, err)
	}
	return nil, errors.Join(why...)
}

func (a authority) reissue(old *x509.Certificate, roots *x509.CertPool, now time.Time, expiry time.Duration) ([]byte, error) {
	issuer, key, err := a.signer()
	if err != nil {
		return nil, err
	}
	if ValidityOf(now, issuer) != Valid {
		return nil, fmt.Errorf("%w from %s to %s", errCAValidity, units.Timestamp(issuer.NotBefore), units.Timestamp(issuer.NotAfter))
	}
	der, err := sign(old, issuer, key, now.Add(-backdate), now.Add(expiry))
	if err != nil {
		return nil, err
	}
	if err := checkTrusted(der, issuer, roots, now); err != nil {
		return nil, err
	}
	file := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})
	return append(file, a.chain...), nil
}

// checkTrusted makes the checks that dockerd makes when it starts.
func checkTrusted(der []byte, issuer *x509.Certificate, roots *x509.CertPool, now time.Time) error {
	leaf, err := x509.ParseCertificate(der)
	if err != nil {
		return fmt.Errorf("read the new certificate: %v", err)
	}
	_, err = leaf.Verify(x509.VerifyOptions{
		Roots: roots, Intermediates: nodecert.Pool([]*x509.Certificate{issuer}), CurrentTime: now,
		KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny},
	})
	if err != nil {
		return fmt.Errorf("%w by %s: %v", errCAUntrusted, nodecert.RootFile, err)
	}
	return nil
}

// sign creates a certificate with the same fields as dockerd's.
func sign(old, issuer *x509.Certificate, key crypto.Signer, from, until time.Time) ([]byte, error) {
	serial, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 159))
	if err != nil {
		return nil, fmt.Errorf("generate serial number: %w", err)
	}
	return x509.CreateCertificate(rand.Reader, &x509.Certificate{
		SerialNumber: serial, RawSubject: old.RawSubject, DNSNames: old.DNSNames, SubjectKeyId: old.SubjectKeyId,
		KeyUsage: old.KeyUsage, ExtKeyUsage: old.ExtKeyUsage, BasicConstraintsValid: old.BasicConstraintsValid,
		NotBefore: from, NotAfter: until,
	}, issuer, old.PublicKey, key)
}

func expiryOf(cluster *api.Cluster) time.Duration {
	if set := cluster.Spec.CAConfig.NodeCertExpiry; set != nil {
		if d, err := types.DurationFromProto(set); err == nil && d >= minExpiry {
			return d
		}
	}
	return defaultExpiry
}

// signer returns the CA key and the certificate that belongs to it.
func (a authority) signer() (*x509.Certificate, crypto.Signer, error) {
	key, err := parseCAKey(a.key)
	if err != nil {
		return nil, nil, err
	}
	certs, err := nodecert.Parse(a.cert)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: %v", errReadCACert, err)
	}
	public, ok := key.Public().(interface{ Equal(crypto.PublicKey) bool })
	i := slices.IndexFunc(certs, func(c *x509.Certificate) bool { return ok && public.Equal(c.PublicKey) })
	if i < 0 {
		return nil, nil, errCAKeyMismatch
	}
	return certs[i], key, nil
}

// parseCAKey reads the CA key. Its errors contain no key material.
func parseCAKey(file []byte) (crypto.Signer, error) {
	block, _ := pem.Decode(file)
	if block == nil {
		return nil, errCAKeyNotPEM
	}
	if key, err := x509.ParseECPrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS1PrivateKey(block.Bytes); err == nil {
		return key, nil
	}
	if key, err := x509.ParsePKCS8PrivateKey(block.Bytes); err == nil {
		if key, ok := key.(crypto.Signer); ok {
			return key, nil
		}
	}
	return nil, errCAKeyType
}
