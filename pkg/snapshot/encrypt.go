package snapshot

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"github.com/klauspost/compress/zstd"

	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	// ErrNoIdentity is returned by Fetch when none of the identities decrypts the archive, because it
	// was encrypted to other recipients.
	ErrNoIdentity = errors.New("none of the identities decrypts the archive")
	// ErrPlugin is returned when the age plugin of a recipient or an identity is missing or fails. It
	// does not imply that the archive is damaged. A plugin is a program in PATH. Its prompts require a
	// controlling terminal.
	ErrPlugin = agekey.ErrPlugin
	// ErrNotSealed is returned by Backup, Reseal and Fetch when a stored archive
	// is not an age file. Backup and Reseal also return it when the number of
	// recipients is wrong.
	ErrNotSealed = errors.New("the stored archive is not an age file")
	// ErrDamaged is returned by Fetch for an archive that matches its manifest but
	// cannot be fully decrypted or decompressed.
	ErrDamaged = errors.New("the archive is damaged")
)

const (
	ageMagic = "age-encryption.org/v1\n"
	// maxWindow limits the memory for decompression, in bytes.
	maxWindow = 64 << 20
)

// Encrypt begins an age file in dst. Closing the writer ends it.
func (r *Recipients) Encrypt(dst io.Writer) (io.WriteCloser, error) {
	if err := r.check(); err != nil {
		return nil, err
	}
	sealed, err := age.Encrypt(dst, r.keys...)
	if err != nil {
		return nil, fmt.Errorf("encrypt: %w", err)
	}
	return sealed, nil
}

// Decrypt decrypts the age file in src. Errors are ErrNoIdentity, ErrPlugin and ErrDamaged.
func (ids *Identities) Decrypt(src io.Reader) (io.Reader, error) {
	opened, err := age.Decrypt(src, ids.open()...)
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		return nil, cmp.Or(agekey.PluginFailure(noMatch), ErrNoIdentity)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return opened, nil
}

// encryptArchive compresses and encrypts the output of fill, and writes it to dst.
func encryptArchive(dst io.Writer, to *Recipients, fill func(io.Writer) error) error {
	sealed, err := to.Encrypt(dst)
	if err != nil {
		return err
	}
	packed, err := newPacker(sealed)
	if err != nil {
		return err
	}
	if err := pipe(packed, fill); err != nil {
		return fmt.Errorf("encrypt: %w", err)
	}
	if err := packed.Close(); err != nil {
		return fmt.Errorf("compress: %w", err)
	}
	return sealed.Close()
}

// pipe lets fill write to dst through a pipe, so that both sides work at the
// same time.
func pipe(dst io.Writer, fill func(io.Writer) error) error {
	r, w := io.Pipe()
	copied := make(chan error, 1)
	go func() {
		_, err := io.CopyBuffer(dst, r, make([]byte, copyBuffer))
		r.CloseWithError(err)
		copied <- err
	}()
	err := fill(w)
	w.CloseWithError(err)
	return cmp.Or(<-copied, err)
}

// decryptArchive writes the plaintext of src to dst. It returns ErrDamaged for data that it
// cannot decrypt or read. The caller must check whether reading src itself failed.
func decryptArchive(dst io.Writer, with *Identities, src io.Reader) error {
	head := bufio.NewReader(src)
	if magic, err := head.Peek(len(ageMagic)); err != nil || string(magic) != ageMagic {
		return ErrNotSealed
	}
	opened, err := with.Decrypt(head)
	if err != nil {
		return err
	}
	packed, err := zstd.NewReader(opened, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(maxWindow))
	if err != nil {
		return fmt.Errorf("decompress archive: %w", err)
	}
	defer packed.Close()
	if _, err := io.Copy(dst, damageReader{packed}); err != nil {
		return fmt.Errorf("decrypt archive: %w", err)
	}
	return nil
}

// damageReader wraps read errors, to distinguish them from write errors.
type damageReader struct{ r io.Reader }

func (d damageReader) Read(p []byte) (int, error) {
	n, err := d.r.Read(p)
	if err != nil && !errors.Is(err, io.EOF) {
		err = fmt.Errorf("%w: %v", ErrDamaged, err)
	}
	return n, err
}

// checkEncryptedTo checks that got is an age file with as many recipients as expected.
// The bytes that were sent can already be wrong, so reading them back is not
// enough.
func checkEncryptedTo(got *digest, to *Recipients) error {
	if !got.sealed() {
		return ErrNotSealed
	}
	if n := got.recipients(); !agekey.StanzasFit(n, to.keys) {
		return fmt.Errorf("%w for %s: its header names %d", ErrNotSealed, words.Count(len(to.keys), "recipient", "recipients"), n)
	}
	return nil
}
