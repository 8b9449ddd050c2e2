package snapshot

import (
	"fmt"
	"io"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

var (
	// ErrNeedPassphrase is returned by OpenIdentities for a file that is itself
	// encrypted, when no passphrase is given.
	ErrNeedPassphrase = agekey.ErrNeedPassphrase
	// ErrBadPassphrase is returned by OpenIdentities when the passphrase does not decrypt the file.
	ErrBadPassphrase = agekey.ErrBadPassphrase
)

// maxIdentityFile is in bytes. A file of a hundred post-quantum identities has
// 10 KiB.
const maxIdentityFile = 1 << 20

// Identities decrypt an encrypted archive: private keys or a passphrase. They print as
// (redacted).
type Identities struct{ open func() []age.Identity }

const redacted = "(redacted)"

// String returns a constant.
func (Identities) String() string { return redacted }

// GoString returns a constant.
func (Identities) GoString() string { return redacted }

// MarshalText returns a constant.
func (Identities) MarshalText() ([]byte, error) { return []byte(redacted), nil }

func newIdentities(ids []age.Identity) *Identities {
	return &Identities{func() []age.Identity { return ids }}
}

// Join combines the identities of several files.
func Join(all ...*Identities) *Identities {
	var ids []age.Identity
	for _, some := range all {
		ids = append(ids, some.open()...)
	}
	return newIdentities(ids)
}

// GenerateIdentity makes an X25519 key pair: the identity to keep away from the
// managers, and the recipient to give to them.
func GenerateIdentity() (identity, recipient string, err error) {
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return "", "", fmt.Errorf("generate identity: %w", err)
	}
	return id.String(), id.Recipient().String(), nil
}

// GenerateHybridIdentity is like GenerateIdentity, but makes a post-quantum key pair. Decryption with
// the age command requires version 1.3.0 or later.
func GenerateHybridIdentity() (identity, recipient string, err error) {
	id, err := age.GenerateHybridIdentity()
	if err != nil {
		return "", "", fmt.Errorf("generate identity: %w", err)
	}
	return id.String(), id.Recipient().String(), nil
}

// PassphraseIdentity decrypts data that was encrypted to a PassphraseRecipient.
func PassphraseIdentity(passphrase []byte) (*Identities, error) {
	ids, err := agekey.PassphraseIdentities(passphrase)
	if err != nil {
		return nil, err
	}
	return newIdentities(ids), nil
}

// OpenIdentities reads one file of private keys: age identities as written by `swarmdr key new` and
// age-keygen, such a file encrypted by `age -p`, or an ssh key. It calls passphrase at most once, and
// only for an encrypted file; passphrase may be nil. The file may be UTF-16, and have white space
// around its lines.
//
// It may return ErrNeedPassphrase, ErrBadPassphrase, or an error from passphrase or file. No error
// quotes the file.
func OpenIdentities(file io.Reader, passphrase func() ([]byte, error)) (*Identities, error) {
	text, err := io.ReadAll(io.LimitReader(file, maxIdentityFile+1))
	if err != nil {
		return nil, fmt.Errorf("read identity: %w", err)
	}
	if len(text) > maxIdentityFile {
		return nil, fmt.Errorf("read identity: too large: more than %d bytes", maxIdentityFile)
	}
	ids, err := agekey.ParseIdentities(text, passphrase)
	if err != nil {
		return nil, fmt.Errorf("parse identity: %w", err)
	}
	return newIdentities(ids), nil
}

// OpenEscrow decrypts the escrow of an unlock key. Errors come from unlock.OpenEscrowWith.
func (i *Identities) OpenEscrow(file []byte) (unlock.Key, error) {
	return unlock.OpenEscrowWith(file, i.open())
}
