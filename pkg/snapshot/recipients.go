package snapshot

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

var (
	// ErrNoRecipient is returned by ParseRecipients, ReadRecipients and Backup
	// without any recipient: nothing is ever stored unencrypted.
	ErrNoRecipient = errors.New("no recipient: a snapshot must be encrypted to at least one")
	// ErrMixedRecipients is returned by ParseRecipients for recipients that age
	// refuses to combine: the file would be only as safe as the weakest.
	ErrMixedRecipients = agekey.ErrMixed
)

const (
	// maxRecipients limits the header that is read back. A post-quantum recipient
	// takes 2 KiB of it.
	maxRecipients = 100
	// maxRecipientsFile is in bytes.
	maxRecipientsFile = 1 << 20
)

// Recipients are the age public keys, or the passphrase, that data is encrypted to.
type Recipients struct {
	names []string
	keys  []age.Recipient
}

// ParseRecipients reads age public keys: "age1…" (X25519), "age1pq1…" (hybrid post-quantum),
// "age1tag1…" and "age1tagpq1…" (hardware keys), "ssh-ed25519 …" and "ssh-rsa …" as in
// authorized_keys, and keys for age plugins. It runs no plugin and ignores duplicates.
//
// It returns ErrNoRecipient for an empty list, and ErrMixedRecipients if post-quantum keys are
// combined with other keys. The error for a malformed key gives its position and does not quote it,
// because it may be a private key.
func ParseRecipients(names []string) (*Recipients, error) {
	r := &Recipients{}
	for i, name := range names {
		public, key, err := agekey.ParseRecipient(name)
		if err != nil {
			return nil, fmt.Errorf("parse recipient %d: %w", i+1, err)
		}
		if !slices.Contains(r.names, public) {
			r.names = append(r.names, public)
			r.keys = append(r.keys, key)
		}
	}
	if err := r.check(); err != nil {
		return nil, err
	}
	return r, nil
}

// ReadRecipients reads a recipients file: one public key a line, as for
// ParseRecipients, blank lines and comments that begin with #. It returns the
// lines with keys. An empty file is ErrNoRecipient; other errors name the line.
func ReadRecipients(file io.Reader) ([]string, error) {
	text, err := io.ReadAll(io.LimitReader(file, maxRecipientsFile+1))
	if err != nil {
		return nil, fmt.Errorf("read recipients: %w", err)
	}
	if len(text) > maxRecipientsFile {
		return nil, fmt.Errorf("read recipients: too large: more than %d bytes", maxRecipientsFile)
	}
	var names []string
	for n, line := range textfile.Lines(text) {
		if _, _, err := agekey.ParseRecipient(line); err != nil {
			return nil, fmt.Errorf("line %d: %w", n, err)
		}
		names = append(names, line)
	}
	if len(names) == 0 {
		return nil, ErrNoRecipient
	}
	return names, nil
}

// PassphraseRecipient encrypts with a passphrase, which age does not allow to be combined with other
// recipients. Encryption and decryption each take a second and 256 MiB. A trailing newline in
// passphrase is ignored.
func PassphraseRecipient(passphrase []byte) (*Recipients, error) {
	key, err := agekey.PassphraseRecipient(passphrase)
	if err != nil {
		return nil, err
	}
	return &Recipients{[]string{agekey.PassphraseName}, []age.Recipient{key}}, nil
}

// Names returns the recipients as the manifest lists them: the public keys,
// without the comments of ssh keys, or the word "passphrase".
func (r *Recipients) Names() []string { return slices.Clone(r.names) }

// IsPassphrase reports whether a passphrase is used instead of keys.
func (r *Recipients) IsPassphrase() bool {
	return r != nil && slices.Contains(r.names, agekey.PassphraseName)
}

func (r *Recipients) check() error {
	if r == nil || len(r.keys) == 0 {
		return ErrNoRecipient
	}
	if len(r.keys) > maxRecipients {
		return fmt.Errorf("%d recipients, more than %d", len(r.keys), maxRecipients)
	}
	return agekey.CheckMix(r.names)
}
