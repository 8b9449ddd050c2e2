package snapshot

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
)

// Copy copies the named snapshot from one store to another in the same order as Backup: archive, read
// back, manifest. It compares existing objects instead of rewriting them, so it can complete an
// interrupted copy.
//
// ErrDigest means that the archive in either store does not match the manifest. ErrExist means that
// the destination has a different manifest of that name. Other errors come from Load and the stores.
func Copy(ctx context.Context, from, to Store, name Name, trusted []string) error {
	signed, err := readManifest(ctx, from, name)
	if err != nil {
		return err
	}
	m, _, err := openNamed(name, signed, trusted)
	if err != nil {
		return err
	}
	if err := copyArchive(ctx, from, to, m); err != nil {
		return err
	}
	err = putManifest(ctx, to, name, signed)
	if !errors.Is(err, ErrExist) {
		return err
	}
	there, err := readManifest(ctx, to, name)
	if err == nil && !bytes.Equal(there, signed) {
		err = storeError(to, fmt.Errorf("%s has different contents: %w", name.Manifest(), ErrExist))
	}
	return err
}

// copyArchive deletes its copy if the read-back check fails. It never deletes an archive that already
// existed.
func copyArchive(ctx context.Context, from, to Store, m *Manifest) error {
	err := to.Put(ctx, m.Name.Archive(), func(w io.Writer) error { return writeArchive(ctx, from, m, w) })
	if errors.Is(err, ErrExist) {
		return Check(ctx, to, m)
	}
	if err != nil {
		return storeError(to, err)
	}
	if err := Check(ctx, to, m); err != nil {
		return errors.Join(err, to.Delete(context.WithoutCancel(ctx), m.Name.Archive()))
	}
	return nil
}

// writeArchive copies the archive of m to w. It fails after the last byte if the
// digest does not match.
func writeArchive(ctx context.Context, from Store, m *Manifest, w io.Writer) error {
	r, err := from.Get(ctx, m.Name.Archive())
	if err != nil {
		return storeError(from, err)
	}
	defer r.Close()
	got := newDigest()
	if _, err := io.CopyBuffer(io.MultiWriter(w, got), r, make([]byte, copyBuffer)); err != nil {
		return err
	}
	return sameDigest(m, got)
}

// CopyMarker stores a keep marker that Protections has read from another store, with its time. It
// leaves an existing marker as it is.
func CopyMarker(ctx context.Context, to Store, m Marker) error {
	if err := storeMarker(ctx, to, m.Name.keep(), m); !errors.Is(err, ErrExist) {
		return err
	}
	return nil
}
