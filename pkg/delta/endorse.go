package delta

import (
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// ErrNotEndorsed means that no manager of the swarm has authenticated a delta, so anyone with write
// access to the store may have forged it.
var ErrNotEndorsed = errors.New("its signer is not authenticated by a manager of this swarm")

// RootFile is the file in a snapshot with the certificates for ResolveOptions.Roots.
const RootFile = nodecert.RootFile

// Endorsement is a manager's signed statement that a signer is its own. With it
// a reader needs no list of signers, only the root certificate in a snapshot.
type Endorsement struct {
	// Certificates is the content of swarm-node.crt.
	Certificates string `json:"certificates"`
	Signature    []byte `json:"signature"`
}

func endorsedText(verifier string) []byte { return []byte("swarmdr-delta-signer-v1:" + verifier) }

// Endorse uses the manager's node key to authenticate the signer of all further deltas. It fails if
// the certificate does not match the key, which happens briefly while dockerd renews both.
func (s *Sealer) Endorse(certPEM []byte, key *unlock.NodeKey) error {
	signature, err := key.Sign(sha256.Sum256(endorsedText(s.header.Signer)))
	if err != nil {
		return fmt.Errorf("endorse signer: %w", err)
	}
	e := &Endorsement{Certificates: string(certPEM), Signature: signature}
	if _, err := e.verify(s.header.Signer); err != nil {
		return fmt.Errorf("endorse signer: %w", err)
	}
	s.header.Endorsement = e
	return nil
}

// verify checks the signature and returns the certificates.
func (e Endorsement) verify(verifier string) ([]*x509.Certificate, error) {
	chain, err := nodecert.Parse([]byte(e.Certificates))
	if err != nil {
		return nil, err
	}
	return chain, chain[0].CheckSignature(x509.ECDSAWithSHA256, endorsedText(verifier), e.Signature)
}

// check returns ErrNotEndorsed unless a manager of the cluster, with a certificate from one of the
// roots, has authenticated the signer.
func (e Endorsement) check(verifier, cluster string, roots []*x509.Certificate) error {
	chain, err := e.verify(verifier)
	if err != nil {
		return fmt.Errorf("%w: %v", ErrNotEndorsed, err)
	}
	if !snapshot.IsIssuedBy(roots, chain) {
		return fmt.Errorf("%w: the certificate is not from the CA in the snapshot", ErrNotEndorsed)
	}
	subject := chain[0].Subject
	if !slices.Equal(subject.Organization, []string{cluster}) || !slices.Equal(subject.OrganizationalUnit, []string{nodecert.ManagerRole}) {
		return fmt.Errorf("%w: the certificate belongs to a worker or to another swarm", ErrNotEndorsed)
	}
	return nil
}
