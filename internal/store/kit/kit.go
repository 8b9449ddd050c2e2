// Package kit implements the recovery kit: the single file from which a swarm can be recovered, and
// the signed records in a store that keep it current.
//
// The file contains the data that never changes: the identity, the stores and the anchor, a signing
// key. Everything that changes is a [Record]. A record is trusted if a chain of signers leads from the
// anchor to its signer; see [Ledger]. docs/format.md describes both formats.
package kit

import (
	"bytes"
	"errors"
	"io"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Kit is the content of the file. It prints as (redacted).
type Kit struct {
	Cluster string
	Created time.Time
	// Anchor is a private signing key. Managers know only its verifier.
	Anchor string
	// Identity is the content of an identity file. It is empty if the operator stores the identity
	// separately.
	Identity []byte
	// Recipients are the swarm's recipients when the kit was made. They appear only in the explanatory
	// text.
	Recipients []string
	Stores     []Store
}

// Store describes how to reach a store. Only URL is required.
type Store struct {
	URL, Endpoint, Region, PathStyle string
	AccessKey, SecretKey             string
	CA                               []byte // PEM
}

const redacted = "(redacted)"

// String returns a constant.
func (Kit) String() string { return redacted }

// GoString returns a constant.
func (Kit) GoString() string { return redacted }

// MarshalText returns a constant.
func (Kit) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// New returns a kit with a new anchor.
func New(cluster string) (*Kit, error) {
	anchor, _, err := snapshot.GenerateSigner("swarmdr-kit")
	return &Kit{Cluster: cluster, Created: time.Now().UTC().Truncate(time.Second), Anchor: anchor}, err
}

// Verifier returns the public half of the anchor. It is empty unless New or Parse made the kit.
func (k *Kit) Verifier() string {
	verifier, _ := snapshot.VerifierOf(k.Anchor)
	return verifier
}

func encrypt(plain []byte, to *snapshot.Recipients) ([]byte, error) {
	var out bytes.Buffer
	w, err := to.Encrypt(&out)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(plain)
	err = errors.Join(err, w.Close())
	return out.Bytes(), err
}

func decrypt(encrypted []byte, with *snapshot.Identities) ([]byte, error) {
	r, err := with.Decrypt(bytes.NewReader(encrypted))
	if err != nil {
		return nil, err
	}
	return io.ReadAll(r)
}
