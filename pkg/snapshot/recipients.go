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

// Recipients can decrypt what is encrypted to them: owners of age keys, or whoever
// knows a passphrase.
type Recipients struct {
	names []string
	keys  []age.Recipient
}

// ParseRecipients reads age public keys: "age1…" (X25519), "age1pq1…" (hybrid
// post-quantum), "age1tag1…" and "age1tagpq1…" (keys in hardware), "ssh-ed25519 …" and
// "ssh-rsa …" as in authorized_keys, and those of age plugins, which it does not run. It
// ignores duplicates.
//
// Errors are ErrNoRecipient for an empty list, ErrMixedRecipients for
// post-quantum keys with others, and those of a malformed key. They give the
// number of the key and do not quote it, because it may be a private one.
func ParseRecipients(names []string) (*Recipients, error) {
	r := &Recipients{}
	for i, name := range names {
		public, key, err := agekey.ParseRecipient(name)
		if err != nil {
			return nil, fmt.Errorf("parse recipient %d: %w", i+1, err)
		}
		if !slices.Contains(r.names, public) {
			r.names, r.keys = append(r.names, public), append(r.keys, key)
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

// PassphraseRecipient encrypts to whoever knows the passphrase. age allows no other
// recipient beside it. Sealing and opening take a second and 256 MiB each. A
// newline at the end of passphrase is ignored.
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

// IsPassphrase reports whether a passphrase stands in the place of keys.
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
