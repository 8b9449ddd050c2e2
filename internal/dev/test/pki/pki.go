// Package pki writes the TLS files of a test's servers and clients.
package pki

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Files are the paths of a CA certificate, a leaf certificate and the leaf's key. The leaf is valid
// for servers and clients.
type Files struct{ CA, Cert, Key string }

// New makes a CA, and a certificate for 127.0.0.1 and the further addresses. The files
// share a directory and have the names that docker expects in DOCKER_CERT_PATH.
func New(t testing.TB, addrs ...net.IP) Files {
	t.Helper()
	return Named(t, "test", addrs...)
}

// Named is New with the certificate's common name.
func Named(t testing.TB, name string, addrs ...net.IP) Files {
	t.Helper()
	dir := t.TempDir()
	f := Files{filepath.Join(dir, "ca.pem"), filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")}
	ca := &x509.Certificate{Subject: pkix.Name{CommonName: "test CA"}, IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	leaf := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, IPAddresses: append([]net.IP{net.IPv4(127, 0, 0, 1)}, addrs...),
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}
	caKey, key := newKey(t), newKey(t)
	sign := func(path string, cert *x509.Certificate, key *ecdsa.PrivateKey) {
		cert.NotBefore, cert.NotAfter = time.Now().Add(-time.Hour), time.Now().Add(24*time.Hour)
		der, err := x509.CreateCertificate(rand.Reader, cert, ca, key.Public(), caKey)
		require.NoError(t, err)
		writePEM(t, path, "CERTIFICATE", der)
	}
	sign(f.CA, ca, caKey)
	sign(f.Cert, leaf, key)
	der, err := x509.MarshalPKCS8PrivateKey(key)
	require.NoError(t, err)
	writePEM(t, f.Key, "PRIVATE KEY", der)
	return f
}

func newKey(t testing.TB) *ecdsa.PrivateKey {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	require.NoError(t, err)
	return key
}

func writePEM(t testing.TB, path, kind string, der []byte) {
	t.Helper()
	require.NoError(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
}
