package snapshot

import (
	"context"
	"errors"
	"fmt"
	"hash/maphash"
	"io"
	"time"
)

type upload struct {
	store    Store
	m        *Manifest
	to       *Recipients
	signer   string
	progress func(step string)
	begin    time.Time // of the backup; zero when a snapshot is re-encrypted
}

// put encrypts and stores the archive that fill writes, reads it back, and writes the manifest last.
// On failure it deletes its objects, even after a failed Put, which may still have stored the object.
// It never deletes objects that already existed.
func (d *upload) put(ctx context.Context, fill func(io.Writer) error) error {
	sent, err := d.send(ctx, fill)
	if errors.Is(err, ErrExist) {
		return err
	}
	if err == nil {
		d.progress("read back")
		err = d.confirm(ctx, sent)
	}
	if err == nil {
		return nil
	}
	ctx = context.WithoutCancel(ctx)
	if !errors.Is(err, ErrExist) {
		err = errors.Join(err, d.store.Delete(ctx, d.m.Name.Manifest()))
	}
	return errors.Join(err, d.store.Delete(ctx, d.m.Name.Archive()))
}

// send stores the archive and fills in its size and digest. It returns the echo
// to compare the stored archive with.
func (d *upload) send(ctx context.Context, fill func(io.Writer) error) (*echo, error) {
	written := newDigest()
	sent := new(echo)
	err := d.store.Put(ctx, d.m.Name.Archive(), func(w io.Writer) error {
		return encryptArchive(io.MultiWriter(w, written, sent), d.to, fill)
	})
	if err == nil {
		err = checkEncryptedTo(written, d.to)
	}
	if err != nil {
		return nil, storeError(d.store, err)
	}
	d.m.SealedSize, d.m.SealedSHA256 = written.size, written.sum()
	return sent, nil
}

func (d *upload) confirm(ctx context.Context, sent *echo) (err error) {
	if err := sent.checkReadBack(ctx, d.store, d.m.Name.Archive()); err != nil {
		return storeError(d.store, err)
	}
	if !d.begin.IsZero() {
		d.m.DurationMS = time.Since(d.begin).Milliseconds()
	}
	if d.m.Signer, err = VerifierOf(d.signer); err != nil {
		return err
	}
	signed, err := SignManifest(d.m, d.signer)
	if err != nil {
		return err
	}
	return putManifest(ctx, d.store, d.m.Name, signed)
}

// errArchiveGone means that an expiry removed the new archive as an orphan.
var errArchiveGone = errors.New("the archive was removed before its manifest was stored: try again")

func putManifest(ctx context.Context, s Store, name Name, signed []byte) error {
	sent := new(echo)
	err := s.Put(ctx, name.Manifest(), func(w io.Writer) error {
		_, err := io.MultiWriter(w, sent).Write(signed)
		return err
	})
	if err == nil {
		err = sent.checkReadBack(ctx, s, name.Manifest())
	}
	if err != nil {
		return storeError(s, err)
	}
	for o, err := range s.List(ctx, name.Archive()) {
		if err != nil || o.Name == name.Archive() {
			return err
		}
	}
	return storeError(s, errors.Join(errArchiveGone, s.Delete(context.WithoutCancel(ctx), name.Manifest())))
}

// echo checks that a store returns the bytes it was given. It hashes both with a
// secret seed, which is much faster than SHA-256.
type echo struct {
	hash maphash.Hash
	size int64
	head []byte
}

func (e *echo) Write(p []byte) (int, error) {
	e.size += int64(len(p))
	e.head = append(e.head, p[:min(len(p), len(ageMagic)-len(e.head))]...)
	return e.hash.Write(p)
}

func (e *echo) sealed() bool { return string(e.head) == ageMagic }

// checkReadBack reads the object and compares it. It returns ErrReadBack if it
// differs, and ErrNotSealed if it should be an age file and is not.
func (e *echo) checkReadBack(ctx context.Context, s Store, name string) error {
	r, err := s.Get(ctx, name)
	if err != nil {
		return err
	}
	back := new(echo)
	back.hash.SetSeed(e.hash.Seed())
	_, err = io.CopyBuffer(back, r, make([]byte, copyBuffer))
	if err := errors.Join(err, r.Close()); err != nil {
		return err
	}
	if e.sealed() && !back.sealed() {
		return ErrNotSealed
	}
	if back.size != e.size || back.hash.Sum64() != e.hash.Sum64() {
		return ErrReadBack
	}
	return nil
}

// storeError adds ErrStore and the URL to an error. It returns nil for nil.
func storeError(s Store, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w %s: %w", ErrStore, s.URL(), err)
}
