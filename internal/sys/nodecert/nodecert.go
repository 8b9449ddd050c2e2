// Package nodecert locates and parses the TLS files of a node. The subject of a node
// certificate holds the node ID in CN, the cluster ID in O and the role in OU.
package nodecert

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io/fs"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Paths relative to a swarm directory, such as /var/lib/docker/swarm.
const (
	Dir      = "certificates"
	CertFile = Dir + "/swarm-node.crt" // the node certificate, then any intermediates
	KeyFile  = Dir + "/swarm-node.key"
	RootFile = Dir + "/swarm-root-ca.crt"
)

// Roles in the OU of a node certificate.
const (
	ManagerRole = "swarm-manager"
	WorkerRole  = "swarm-worker"
)

// Read returns the certificates in a PEM file. It returns the errors of textfile.Read and
// Parse unchanged.
func Read(path string) ([]*x509.Certificate, error) {
	file, err := textfile.Read(path)
	if err != nil {
		return nil, err
	}
	return Parse(file)
}

// ReadFS is Read for a file in fsys.
func ReadFS(fsys fs.FS, name string) ([]*x509.Certificate, error) {
	file, err := textfile.ReadFS(fsys, name)
	if err != nil {
		return nil, err
	}
	return Parse(file)
}

// Parse returns all certificates in PEM data, in order. Data without any is an error.
func Parse(data []byte) (certs []*x509.Certificate, err error) {
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		cert, err := x509.ParseCertificate(block.Bytes)
		if err != nil {
			return nil, err
		}
		certs = append(certs, cert)
	}
	if len(certs) == 0 {
		return nil, errors.New("no certificate")
	}
	return certs, nil
}

// Pool returns a pool with the certificates of all lists.
func Pool(lists ...[]*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, cert := range slices.Concat(lists...) {
		pool.AddCert(cert)
	}
	return pool
}
