package rpc

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"math/big"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

const (
	cluster = "clusterclusterclusterclust"
	m1      = "m1m1m1m1m1m1m1m1m1m1m1m1m"
	m2      = "m2m2m2m2m2m2m2m2m2m2m2m2m"
	m3      = "m3m3m3m3m3m3m3m3m3m3m3m3m"
)

// authority is a CA like swarmkit's (ca/certificates.go, CreateRootCA).
type authority struct {
	t    testing.TB
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func newAuthority(t testing.TB) *authority {
	t.Helper()
	key := newKey(t)
	template := &x509.Certificate{
		SerialNumber: serial(t), Subject: pkix.Name{CommonName: "swarm-ca"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(20, 0, 0),
		KeyUsage: x509.KeyUsageCertSign | x509.KeyUsageCRLSign, BasicConstraintsValid: true, IsCA: true,
	}
	return &authority{t, create(t, template, template, &key.PublicKey, key), key}
}

// crossSign returns the intermediate certificate that is sent while the CA is
// rotated to next.
func (a *authority) crossSign(next *authority) *x509.Certificate {
	a.t.Helper()
	template := *next.cert
	template.AuthorityKeyId = nil
	return create(a.t, &template, a.cert, next.cert.PublicKey, a.key)
}

// node describes a certificate. Zero fields get the values of a valid manager.
type node struct {
	id, cluster string
	roles       []string
	from, until time.Time
	usages      []x509.ExtKeyUsage
	behind      []*x509.Certificate
}

func (n node) filled() node {
	if n.id == "" {
		n.id = m2
	}
	if n.cluster == "" {
		n.cluster = cluster
	}
	if n.roles == nil {
		n.roles = []string{nodecert.ManagerRole}
	}
	if n.from.IsZero() {
		n.from = time.Now().Add(-time.Hour)
	}
	if n.until.IsZero() {
		n.until = time.Now().AddDate(0, 0, 90)
	}
	if n.usages == nil {
		n.usages = []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}
	}
	return n
}

// issue creates a certificate like swarmkit (ca/certificates.go, PrepareCSR).
func (a *authority) issue(n node) *tls.Certificate {
	a.t.Helper()
	n = n.filled()
	key := newKey(a.t)
	names := append(slices.Clone(n.roles), n.id)
	if slices.Contains(n.roles, nodecert.ManagerRole) {
		names = append(names, "swarm-ca")
	}
	leaf := create(a.t, &x509.Certificate{
		SerialNumber: serial(a.t),
		Subject:      pkix.Name{Organization: []string{n.cluster}, OrganizationalUnit: n.roles, CommonName: n.id},
		DNSNames:     names, NotBefore: n.from, NotAfter: n.until,
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage: n.usages, BasicConstraintsValid: true, SubjectKeyId: []byte(n.id),
	}, a.cert, &key.PublicKey, a.key)
	pair := &tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}
	for _, c := range n.behind {
		pair.Certificate = append(pair.Certificate, c.Raw)
	}
	return pair
}

func create(t testing.TB, template, parent *x509.Certificate, public any, key *ecdsa.PrivateKey) *x509.Certificate {
	t.Helper()
	der, err := x509.CreateCertificate(rand.Reader, template, parent, public, key)
	require.NoError(t, err)
	cert, err := x509.ParseCertificate(der)
	require.NoError(t, err)
	return cert
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	return key
}

func serial(t testing.TB) *big.Int {
	t.Helper()
	n, err := rand.Int(rand.Reader, new(big.Int).Lsh(big.NewInt(1), 159))
	require.NoError(t, err)
	return n
}

// swarmDir writes a swarm directory with that certificate. The key is locked
// unless the unlock key is zero.
func swarmDir(t testing.TB, pair *tls.Certificate, lock unlock.Key, roots ...*x509.Certificate) string {
	t.Helper()
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "certificates"), 0o755))
	writeIdentity(t, dir, pair, lock, roots...)
	return dir
}

func writeIdentity(t testing.TB, dir string, pair *tls.Certificate, lock unlock.Key, roots ...*x509.Certificate) {
	t.Helper()
	var rootPEM []byte
	for _, r := range roots {
		rootPEM = append(rootPEM, pemOf("CERTIFICATE", r.Raw)...)
	}
	replace(t, dir, nodecert.CertFile, chainPEM(pair))
	replace(t, dir, nodecert.KeyFile, keyPEM(t, pair, lock))
	replace(t, dir, nodecert.RootFile, rootPEM)
}

// replace writes a temporary file and renames it, as dockerd does.
func replace(t testing.TB, dir, name string, data []byte) {
	t.Helper()
	path := filepath.Join(dir, name)
	require.NoError(t, os.WriteFile(path+".tmp", data, 0o600))
	require.NoError(t, os.Rename(path+".tmp", path))
}

func chainPEM(pair *tls.Certificate) (file []byte) {
	for _, der := range pair.Certificate {
		file = append(file, pemOf("CERTIFICATE", der)...)
	}
	return file
}

func keyPEM(t testing.TB, pair *tls.Certificate, lock unlock.Key) []byte {
	t.Helper()
	der, err := x509.MarshalPKCS8PrivateKey(pair.PrivateKey)
	require.NoError(t, err)
	file := pemOf("PRIVATE KEY", der)
	if lock.IsZero() {
		return file
	}
	opened, err := unlock.OpenNodeKey(file, unlock.Key{})
	require.NoError(t, err)
	file, err = opened.Lock(lock, 7)
	require.NoError(t, err)
	return file
}

func pemOf(kind string, der []byte) []byte {
	return pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der})
}

// The certificates of these tests have the form of real ones.
func TestAuthorityMatchesRealCertificates(t *testing.T) {
	a := newAuthority(t)
	for _, name := range []string{fixture.Autolock, fixture.Plain, fixture.Worker} {
		made, err := readPEM(os.DirFS(filepath.Join(fixture.Dir(t, name), "swarm")), nodecert.CertFile)
		require.NoError(t, err)
		s := made[0].Subject
		ours := a.issue(node{id: s.CommonName, cluster: s.Organization[0], roles: s.OrganizationalUnit}).Leaf
		if got, want := shapeOf(ours), shapeOf(made[0]); !bytes.Equal(got, want) {
			t.Errorf("%s:\n%s\nthe engine's\n%s", name, got, want)
		}
	}
}

// shapeOf returns everything in a certificate that is not random.
func shapeOf(c *x509.Certificate) []byte {
	var b bytes.Buffer
	b.WriteString(c.Subject.String())
	for _, e := range c.Extensions {
		keyID := e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 14}) || e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 35})
		b.WriteString("\n" + e.Id.String())
		if !keyID {
			b.Write(e.Value)
		}
	}
	return b.Bytes()
}
