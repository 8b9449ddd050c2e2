package nodedir

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"encoding/pem"
	"errors"
	"fmt"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// dockerd renews a certificate, with a new key, after 50 to 80 % of its lifetime (swarmkit
// ca/config.go, calculateRandomExpiry). A bootstrap certificate is past that from the start.
const (
	bootstrapAge      = 5 * 24 * time.Hour
	bootstrapValidity = 24 * time.Hour
)

// IsBootstrap recognizes a certificate of Bootstrap by its lifetime.
func IsBootstrap(notBefore, notAfter, now time.Time) bool {
	return notAfter.Sub(notBefore) == bootstrapAge+bootstrapValidity && now.Sub(notBefore) >= bootstrapAge
}

// Bootstrap returns the files with which a dockerd joins a swarm as the manager nodeID, by their paths
// in the swarm directory. One of them is an unencrypted private key.
func Bootstrap(cluster *api.Cluster, nodeID string, now time.Time) (map[string][]byte, error) {
	all := authorities(&cluster.RootCA)
	if len(all) == 0 {
		return nil, ErrExternalCA
	}
	roots, err := nodecert.Parse(cluster.RootCA.CACert)
	if err != nil {
		return nil, fmt.Errorf("read CA certificate: %v", err)
	}
	template, keyFile, err := newManager(cluster.ID, nodeID)
	if err != nil {
		return nil, fmt.Errorf("create node key: %w", err)
	}
	issuer, caKey, err := all[0].signer()
	if err != nil {
		return nil, err
	}
	der, err := sign(template, issuer, caKey, now.Add(-bootstrapAge), now.Add(bootstrapValidity))
	if err == nil {
		err = checkTrusted(der, issuer, nodecert.Pool(roots), now)
	}
	if err != nil {
		return nil, fmt.Errorf("sign node certificate: %w", err)
	}
	chain := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), all[0].chain...)
	return map[string][]byte{nodecert.RootFile: cluster.RootCA.CACert, nodecert.CertFile: chain, nodecert.KeyFile: keyFile}, nil
}

// newManager returns the fields of a manager's certificate (swarmkit ca/certificates.go,
// PrepareCSR) and its key. The key is in PKCS #8, the only format that a FIPS swarm accepts.
func newManager(clusterID, nodeID string) (template *x509.Certificate, keyFile []byte, err error) {
	const role = "swarm-manager"
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, nil, err
	}
	der, keyErr := x509.MarshalPKCS8PrivateKey(key)
	subject, err := asn1.Marshal(pkix.Name{CommonName: nodeID, OrganizationalUnit: []string{role}, Organization: []string{clusterID}}.ToRDNSequence())
	return &x509.Certificate{
		RawSubject: subject, PublicKey: key.Public(), DNSNames: []string{role, nodeID, "swarm-ca"}, BasicConstraintsValid: true,
		KeyUsage:    x509.KeyUsageDigitalSignature | x509.KeyUsageKeyEncipherment,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der}), errors.Join(keyErr, err)
}
