package snapshot

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// maxManifest limits the size of a manifest, in bytes.
const maxManifest = 16 << 20

// Load reads the manifest of name and checks its signature like OpenManifest,
// with the same errors. ErrNotExist means that there is none, ErrMismatch that
// it belongs to another snapshot.
func Load(ctx context.Context, s Store, name Name, trusted []string) (m *Manifest, signedBy string, err error) {
	signed, err := readManifest(ctx, s, name)
	if err != nil {
		return nil, "", err
	}
	return openNamed(name, signed, trusted)
}

// readManifest returns the stored manifest of name with its signature.
func readManifest(ctx context.Context, s Store, name Name) ([]byte, error) {
	return readObject(ctx, s, name.Manifest(), maxManifest+1)
}

// readObject reads at most limit bytes of an object.
func readObject(ctx context.Context, s Store, object string, limit int64) ([]byte, error) {
	r, err := s.Get(ctx, object)
	if err != nil {
		return nil, storeError(s, err)
	}
	data, err := io.ReadAll(io.LimitReader(r, limit))
	return data, storeError(s, errors.Join(err, r.Close()))
}

// tooLarge is an ErrMalformed with a reason.
type tooLarge struct{}

func (tooLarge) Error() string {
	return fmt.Sprintf("too large for a manifest: more than %d bytes", maxManifest)
}
func (tooLarge) Is(target error) bool { return target == ErrMalformed }

// openNamed opens a manifest and checks that it belongs to name.
func openNamed(name Name, signed []byte, trusted []string) (m *Manifest, signedBy string, err error) {
	if len(signed) > maxManifest {
		err = tooLarge{}
	} else {
		m, signedBy, err = OpenManifest(signed, trusted)
	}
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", name.Manifest(), err)
	}
	if m.Name != name {
		return nil, "", fmt.Errorf("%s: the manifest belongs to %s: %w", name.Manifest(), m.Name, ErrMismatch)
	}
	return m, signedBy, nil
}

// ErrDigest is returned by Check and Fetch when the stored archive is not the
// one that the manifest describes.
var ErrDigest = errors.New("the archive does not match the manifest")

// Check reads the stored archive and compares its size and digest with m. It
// needs no identity. It returns ErrDigest, ErrNotSealed, or an error of the
// store.
func Check(ctx context.Context, s Store, m *Manifest) error {
	r, err := s.Get(ctx, m.Name.Archive())
	if err != nil {
		return storeError(s, err)
	}
	got := newDigest()
	_, err = io.CopyBuffer(got, r, make([]byte, copyBuffer))
	if err := errors.Join(err, r.Close()); err != nil {
		return storeError(s, err)
	}
	return sameDigest(m, got)
}

func sameDigest(m *Manifest, got *digest) error {
	if !got.sealed() {
		return fmt.Errorf("%s: %w", m.Name.Archive(), ErrNotSealed)
	}
	if got.size != m.SealedSize || got.sum() != m.SealedSHA256 {
		return fmt.Errorf("%s: %w", m.Name.Archive(), ErrDigest)
	}
	return nil
}

// Opened is a fetched and decrypted snapshot. Close deletes its plaintext.
type Opened struct {
	*Archive
	file *os.File
}

// Close deletes the plaintext.
func (o *Opened) Close() error { return o.file.Close() }

// Fetch downloads the archive of m, verifies its digest and decrypts it. The plaintext is in an
// unnamed file in scratchDir, so it disappears when the process exits.
//
// ErrDigest and ErrNotSealed mean that the archive has changed since it was stored. Fetch may also
// return ErrNoIdentity, ErrNotArchive, or an error from the store or scratchDir.
func Fetch(ctx context.Context, s Store, m *Manifest, with *Identities, scratchDir string) (*Opened, error) {
	scratch, err := durable.Scratch(scratchDir)
	if err != nil {
		return nil, err
	}
	archive, err := fetch(ctx, s, m, with, scratch)
	if err != nil {
		return nil, errors.Join(err, scratch.Close())
	}
	return &Opened{archive, scratch}, nil
}

func fetch(ctx context.Context, s Store, m *Manifest, with *Identities, scratch *os.File) (*Archive, error) {
	if err := download(ctx, s, m, with, scratch); err != nil {
		return nil, err
	}
	size, err := scratch.Seek(0, io.SeekEnd)
	if err != nil {
		return nil, err
	}
	archive, err := OpenArchive(scratch, size)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", m.Name.Archive(), err)
	}
	if err := archive.matches(m.Files); err != nil {
		return nil, fmt.Errorf("%s: %w", m.Name.Archive(), err)
	}
	return archive, nil
}

// download decrypts the archive into scratch. It hashes the whole object even if
// decryption fails, so that damage is reported as damage and not as a wrong
// identity.
func download(ctx context.Context, s Store, m *Manifest, with *Identities, scratch io.Writer) error {
	r, err := s.Get(ctx, m.Name.Archive())
	if err != nil {
		return storeError(s, err)
	}
	defer r.Close()
	got := newDigest()
	src := io.TeeReader(r, got)
	decryptErr := decryptArchive(&limitedWriter{scratch, maxPlaintext(m)}, with, src)
	if _, err := io.Copy(io.Discard, src); err != nil {
		return storeError(s, err)
	}
	if err := sameDigest(m, got); err != nil {
		return err
	}
	if decryptErr != nil {
		return fmt.Errorf("%s: %w", m.Name.Archive(), decryptErr)
	}
	return nil
}

// maxPlaintext limits the size of the decrypted archive: anybody who can write
// to the store can encrypt anything to a public key.
func maxPlaintext(m *Manifest) int64 {
	const header, rest = 4 << 10, 1 << 20 // header of a file; directories and the end of the tar
	limit := int64(rest)
	for _, f := range m.Files {
		limit += max(0, f.Size) + header
	}
	return limit
}

// limitedWriter fails with ErrDigest after left bytes.
type limitedWriter struct {
	w    io.Writer
	left int64
}

func (l *limitedWriter) Write(p []byte) (int, error) {
	if l.left -= int64(len(p)); l.left < 0 {
		return 0, fmt.Errorf("larger than its files: %w", ErrDigest)
	}
	return l.w.Write(p)
}

// matches compares every file of the archive with its digest in the manifest.
func (a *Archive) matches(files []File) error {
	n := 0
	for _, node := range a.nodes {
		if node.header.Typeflag == tar.TypeReg {
			n++
		}
	}
	if n != len(files) {
		return fmt.Errorf("%d files of %d: %w", n, len(files), ErrDigest)
	}
	for _, want := range files {
		got, err := a.hash(want.Path)
		if err != nil {
			return fmt.Errorf("%s: %w: %w", want.Path, ErrDigest, err)
		}
		if got.sum() != want.SHA256 || got.size != want.Size {
			return fmt.Errorf("%s: %w", want.Path, ErrDigest)
		}
	}
	return nil
}

func (a *Archive) hash(name string) (*digest, error) {
	f, err := a.Open(name)
	if err != nil {
		return nil, err
	}
	got := newDigest()
	_, err = io.Copy(got, f)
	return got, errors.Join(err, f.Close())
}
