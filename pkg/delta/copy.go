package delta

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// CopyOptions select the deltas to copy. Trusted is optional.
type CopyOptions struct {
	From, To snapshot.Store
	// Base is a snapshot. The deltas of its timeline that can continue it are copied.
	Base    *snapshot.Manifest
	Trusted []string
}

// Copy copies deltas unchanged, oldest first, and reads them back. It verifies deltas that the target
// already has instead of rewriting them, so it can complete an interrupted copy. If the target's log
// ends before the base, the deltas in between are copied too. Copy the base first.
//
// It returns how many of the deltas the target now has. It stops when a store fails. After a bad delta
// it continues, and returns the errors from Load.
func Copy(ctx context.Context, o CopyOptions) (int, error) {
	first := o.Base.Contents.Commit
	there, err := Spans(ctx, o.To, LogOf(o.Base))
	if err != nil {
		return 0, err
	}
	if len(there) > 0 {
		first = min(first, there[len(there)-1].Last+1)
	}
	return o.transfer(ctx, first, o.Trusted, func(_ Name, _ *Delta, object []byte) ([]byte, error) { return object, nil })
}

// converter returns the object to store for a delta. It is called concurrently.
type converter func(name Name, d *Delta, object []byte) ([]byte, error)

// transfer stores the deltas that end at the index first or later. Unless accepted is empty, deltas
// that the target already has must be signed by one of its signers.
func (o CopyOptions) transfer(ctx context.Context, first uint64, accepted []string, convert converter) (stored int, err error) {
	const maxReported = 10
	all, err := listRange(ctx, o.From, LogOf(o.Base), first, PointInTime{})
	if err != nil {
		return 0, err
	}
	var bad []error
	for some := range slices.Chunk(all, maxRequests) {
		for _, err := range inParallel(some, func(d Stored) error { return o.transferOne(ctx, d.Name, accepted, convert) }) {
			switch {
			case err == nil:
				stored++
			case errors.Is(err, snapshot.ErrStore):
				return stored, err
			default:
				bad = append(bad, err)
			}
		}
	}
	if len(bad) > maxReported {
		bad = append(bad[:maxReported], fmt.Errorf("%d deltas in total were not copied", len(bad)))
	}
	return stored, errors.Join(bad...)
}

func (o CopyOptions) transferOne(ctx context.Context, name Name, accepted []string, convert converter) error {
	check := func() error {
		_, err := Load(ctx, o.To, name, accepted)
		if err != nil && !errors.Is(err, snapshot.ErrStore) {
			return fmt.Errorf("in %s: %w", o.To.URL(), err)
		}
		return err
	}
	if err := check(); !errors.Is(err, snapshot.ErrNotExist) {
		return err
	}
	object, err := readObject(ctx, o.From, name, MaxObject+1)
	if err != nil {
		return err
	}
	d, err := Parse(name, object, o.Trusted)
	if err == nil {
		object, err = convert(name, d, object)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	if err := Put(ctx, o.To, name, object); err != nil {
		return err
	}
	return check()
}

// Endorser is the manager of a snapshot. Its node key authenticates the signer of resealed deltas, so
// that a recovery accepts them without a list of trusted signers.
type Endorser struct {
	// Roots are the CAs in the snapshot, and Certificate is the content of swarm-node.crt.
	Roots       []*x509.Certificate
	Certificate []byte
	// Key is nil if the unlock key is not known.
	Key *unlock.NodeKey
}

// ResealOptions select the deltas to re-encrypt, their recipients and their signer.
type ResealOptions struct {
	CopyOptions
	With       *snapshot.Identities
	Recipients *snapshot.Recipients
	Signer     string
	// Endorsers has an element for each CA that the swarm has had. A delta is authenticated under the
	// same CA as before. Without Trusted, a delta that no CA authenticates is rejected, because the
	// new signature must not make a forged delta authentic.
	Endorsers []Endorser
}

// Reseal is like Copy, but re-encrypts the deltas for other recipients, starting at the base. Names,
// links and the times of the entries stay the same. It may also return ErrNotEndorsed, or an error
// from NewSealer or Delta.Open.
func Reseal(ctx context.Context, o ResealOptions) (int, error) {
	sealers := make([]*Sealer, len(o.Endorsers)+1) // the last sealer has no Endorsement
	for i := range sealers {
		var err error
		if sealers[i], err = NewSealer(o.Base.Name.Cluster(), "", o.Recipients, o.Signer); err != nil {
			return 0, err
		}
		if i < len(o.Endorsers) && o.Endorsers[i].Key != nil {
			if err := sealers[i].Endorse(o.Endorsers[i].Certificate, o.Endorsers[i].Key); err != nil {
				return 0, err
			}
		}
	}
	accepted := o.Trusted
	if len(accepted) > 0 {
		accepted = append(slices.Clone(accepted), sealers[0].header.Signer)
	}
	return o.transfer(ctx, o.Base.Contents.Commit, accepted, func(name Name, d *Delta, _ []byte) ([]byte, error) {
		i := slices.IndexFunc(o.Endorsers, func(e Endorser) bool { return e.Key != nil && d.endorsedUnder(name.Cluster, e.Roots) == nil })
		if i < 0 && len(o.Trusted) == 0 {
			return nil, ErrNotEndorsed
		}
		if i < 0 {
			i = len(o.Endorsers)
		}
		return sealers[i].reseal(d, o.With)
	})
}

// reseal does not use the packer, so it may be called concurrently.
func (s *Sealer) reseal(d *Delta, with *snapshot.Identities) ([]byte, error) {
	packed, err := d.decrypt(with)
	if err != nil {
		return nil, err
	}
	if _, err := new(unpacker).unpack(&d.Header, packed); err != nil {
		return nil, err
	}
	var sealed bytes.Buffer
	w, err := s.to.Encrypt(&sealed)
	if err != nil {
		return nil, err
	}
	_, err = w.Write(packed)
	if err := cmp.Or(err, w.Close()); err != nil {
		return nil, err
	}
	h := d.Header
	h.SealedSHA256 = sha256.Sum256(sealed.Bytes())
	h.Signer = s.header.Signer
	h.Endorsement = s.header.Endorsement
	signed, err := s.sign(h)
	return append(signed, sealed.Bytes()...), err
}
