package snapshot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"
)

// ResealOptions configure Reseal. SignedBy, Tool and Progress are optional.
type ResealOptions struct {
	From       Store
	Manifest   *Manifest // of the snapshot in From, as Load returned it
	SignedBy   string    // the signer that Load returned
	With       *Identities
	To         Store // another store, or another prefix of the same store
	Recipients *Recipients
	Signer     string
	Tool       string
	ScratchDir string // holds the plaintext, in an unnamed file
	Progress   func(step string)
}

func (o ResealOptions) check() error {
	if err := o.Recipients.check(); err != nil {
		return err
	}
	if o.With == nil {
		return ErrNoIdentity
	}
	_, err := parseSigner(o.Signer)
	return err
}

// Reseal decrypts a snapshot, verifies it like Fetch, and stores it under the same name in another
// store, encrypted to other recipients and with a new signature. It returns the new manifest and
// leaves the snapshot in From unchanged.
//
// On an error there is no new snapshot in To, because the manifest is written last. A killed run can
// leave an archive without a manifest, like a killed Backup. If an object of that name exists, Reseal
// returns ErrExist and does not touch it. Other errors are the same as for Fetch and Backup.
func Reseal(ctx context.Context, o ResealOptions) (*Manifest, error) {
	if err := o.check(); err != nil {
		return nil, err
	}
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	if err := o.To.Ready(ctx); err != nil {
		return nil, storeError(o.To, err)
	}
	if err := checkVacant(ctx, o.To, o.Manifest.Name); err != nil {
		return nil, err
	}
	o.Progress("fetch and decrypt " + string(o.Manifest.Name))
	opened, err := Fetch(ctx, o.From, o.Manifest, o.With, o.ScratchDir)
	if err != nil {
		return nil, err
	}
	m, err := resealTo(ctx, o, opened.file)
	return m, errors.Join(err, opened.Close())
}

// checkVacant returns ErrExist if the store has an object of this snapshot.
func checkVacant(ctx context.Context, s Store, name Name) error {
	for _, object := range []string{name.Manifest(), name.Archive()} {
		r, err := s.Get(ctx, object)
		if errors.Is(err, ErrNotExist) {
			continue
		}
		if err == nil {
			err = errors.Join(ErrExist, r.Close())
		}
		return storeError(s, fmt.Errorf("%s: %w", object, err))
	}
	return nil
}

func resealTo(ctx context.Context, o ResealOptions, plain *os.File) (*Manifest, error) {
	m := *o.Manifest
	m.Recipients = o.Recipients.Names()
	m.Resealed = &Resealed{At: time.Now().UTC().Truncate(time.Millisecond), SealedSHA256: m.SealedSHA256, SignedBy: o.SignedBy}
	m.Tool = cmp.Or(o.Tool, m.Tool)
	d := &upload{store: o.To, m: &m, to: o.Recipients, signer: o.Signer, progress: o.Progress}
	o.Progress("encrypt and store " + string(m.Name))
	err := d.put(ctx, func(w io.Writer) error {
		if _, err := plain.Seek(0, io.SeekStart); err != nil {
			return err
		}
		_, err := io.CopyBuffer(w, plain, make([]byte, copyBuffer))
		return err
	})
	if err != nil {
		return nil, err
	}
	return &m, nil
}
