package nodedir

import (
	"crypto/x509"
	"fmt"
	"io/fs"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

// Validity compares the lifetime of a certificate with the clock.
type Validity string

// The values of Validity.
const (
	Valid       Validity = "valid"
	Expired     Validity = "expired"
	NotYetValid Validity = "not-yet-valid"
)

// ReadLeaf reads the node certificate of a swarm directory.
func ReadLeaf(fsys fs.FS) (*x509.Certificate, error) {
	chain, err := ReadChain(fsys)
	if err != nil {
		return nil, err
	}
	return chain[0], nil
}

// ReadChain reads the node certificate and its intermediates. After a root rotation, the intermediate
// is the new root's certificate, cross-signed by the old root.
func ReadChain(fsys fs.FS) ([]*x509.Certificate, error) {
	certs, err := nodecert.ReadFS(fsys, nodecert.CertFile)
	if err != nil {
		return nil, fmt.Errorf("read node certificate: %w", err)
	}
	return certs, nil
}

// Lifetime returns the time during which the whole chain is valid, as dockerd requires.
func Lifetime(chain ...*x509.Certificate) (from, until time.Time) {
	from, until = chain[0].NotBefore, chain[0].NotAfter
	for _, c := range chain[1:] {
		if c.NotBefore.After(from) {
			from = c.NotBefore
		}
		if c.NotAfter.Before(until) {
			until = c.NotAfter
		}
	}
	return from, until
}

// ValidityOf returns the validity of a chain at a time.
func ValidityOf(now time.Time, chain ...*x509.Certificate) Validity {
	from, until := Lifetime(chain...)
	switch {
	case now.Before(from):
		return NotYetValid
	case now.After(until):
		return Expired
	}
	return Valid
}
