package unlock

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"

	"filippo.io/age"
	"filippo.io/age/armor"

	"github.com/swarmdr/swarmdr/internal/sys/agekey"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	// ErrNoRecipient is returned by Key.Escrow without any recipient.
	ErrNoRecipient = errors.New("no recipient: an escrow must be encrypted to at least one")
	// ErrNotEscrow is returned by CheckEscrowFor and OpenEscrowWith for a file that
	// Key.Escrow did not make, or that was changed later.
	ErrNotEscrow = errors.New("not an unlock key escrow")
	// ErrNoIdentity is returned by OpenEscrowWith if none of the identities decrypts the file: it was
	// encrypted to other recipients.
	ErrNoIdentity = errors.New("none of the identities decrypts the escrow")

	errKeyExposed = fmt.Errorf("%w: it contains the key unencrypted", ErrNotEscrow)
)

const (
	escrowMagic = "age-encryption.org/v1\n"
	// maxEscrowSize limits the work for an untrusted file. An escrow for 20 post-quantum recipients
	// has 40 KiB.
	maxEscrowSize = 1 << 20
	// escrowPayload is the size of the part after the header: a nonce of 16 bytes,
	// the text of the key with its newline, and a tag of 16 bytes (C2SP age.md).
	escrowPayload = 16 + len(keyPrefix) + 43 + 1 + 16
)

// Escrow encrypts the key to public keys of age or ssh, the same as for a snapshot. Each recipient can
// decrypt it alone. The result is an armored age file. Its plaintext is the text of the key and a
// newline, so that `age -d -i IDENTITY` prints the key as dockerd expects it.
//
// Errors: ErrNoRecipient, *KeyFormatError for the zero Key, and age's error for a recipient that it
// cannot use.
func (k Key) Escrow(recipients []string) ([]byte, error) {
	if k.IsZero() {
		return nil, &KeyFormatError{Reason: "it is empty"}
	}
	to, err := parseRecipients(recipients)
	if err != nil {
		return nil, err
	}
	var file bytes.Buffer
	armored := armor.NewWriter(&file)
	encrypted, err := age.Encrypt(armored, to...)
	if err != nil {
		return nil, fmt.Errorf("encrypt unlock key: %w", err)
	}
	if _, err := io.WriteString(encrypted, k.Reveal()+"\n"); err != nil {
		return nil, fmt.Errorf("encrypt unlock key: %v", err)
	}
	if err := errors.Join(encrypted.Close(), armored.Close()); err != nil {
		return nil, fmt.Errorf("encrypt unlock key: %v", err)
	}
	return file.Bytes(), nil
}

// CheckRecipients reports whether Escrow can encrypt to these recipients.
func CheckRecipients(names []string) error {
	_, err := parseRecipients(names)
	return err
}

func parseRecipients(names []string) ([]age.Recipient, error) {
	var to []age.Recipient
	var all []string
	for i, name := range names {
		before := len(to)
		for _, line := range textfile.Lines([]byte(name)) {
			public, key, err := agekey.ParseRecipient(line)
			if err != nil {
				return nil, fmt.Errorf("parse recipient %d: %w", i+1, err)
			}
			to = append(to, key)
			all = append(all, public)
		}
		if len(to) == before {
			return nil, fmt.Errorf("parse recipient %d: it is empty", i+1)
		}
	}
	if len(to) == 0 {
		return nil, ErrNoRecipient
	}
	return to, agekey.CheckMix(all)
}

// CheckEscrowFor checks an escrow that was read back, without an identity. It must be a complete age file for the
// recipients that Key.Escrow was given, with the length of an unlock key, and must not contain key in
// plaintext. Verifying that it decrypts requires an identity. The error has ErrNotEscrow in its tree.
func CheckEscrowFor(file []byte, key Key, recipients []string) error {
	to, err := parseRecipients(recipients)
	if err != nil {
		return err
	}
	binary, err := unarmor(file)
	if err != nil {
		return err
	}
	header, payload, ok := bytes.Cut(binary, []byte("\n---"))
	_, payload, whole := bytes.Cut(payload, []byte("\n"))
	if !ok || !whole {
		return fmt.Errorf("%w: its header is truncated", ErrNotEscrow)
	}
	if n := bytes.Count(header, []byte("\n-> ")); !agekey.StanzasFit(n, to) {
		return fmt.Errorf("%w: it is encrypted to %s, not %d", ErrNotEscrow, words.Count(n, "recipient", "recipients"), len(to))
	}
	if len(payload) != escrowPayload {
		return fmt.Errorf("%w: its payload has %d bytes, not %d", ErrNotEscrow, len(payload), escrowPayload)
	}
	if key.isIn(file) || key.isIn(binary) {
		return errKeyExposed
	}
	return nil
}

// isIn reports whether b contains the key, as text or as bytes.
func (k Key) isIn(b []byte) bool {
	return !k.IsZero() && (bytes.Contains(b, []byte(k.Reveal()[len(keyPrefix):])) || bytes.Contains(b, k.kek()))
}

// OpenEscrowWith decrypts a file from Key.Escrow, or any age file of an unlock key, armored or not. Errors:
// ErrNotEscrow, ErrNoIdentity, and *KeyFormatError if the content is not a key. No error quotes the input.
func OpenEscrowWith(file []byte, ids []age.Identity) (Key, error) {
	binary, err := unarmor(file)
	if err != nil {
		return Key{}, err
	}
	plain, err := age.Decrypt(bytes.NewReader(binary), ids...)
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		return Key{}, cmp.Or(agekey.PluginFailure(noMatch), ErrNoIdentity)
	}
	if err != nil {
		return Key{}, fmt.Errorf("%w: %v", ErrNotEscrow, err)
	}
	text, err := io.ReadAll(io.LimitReader(plain, maxEscrowSize))
	if err != nil {
		return Key{}, fmt.Errorf("%w: %v", ErrNotEscrow, err)
	}
	return FindKey(text)
}

// tooLarge is an ErrNotEscrow for a file of that many bytes.
type tooLarge int

func (n tooLarge) Error() string {
	return fmt.Sprintf("too large for an escrow: it has %d bytes", int(n))
}
func (tooLarge) Is(target error) bool { return target == ErrNotEscrow }

// unarmor returns the age file in binary form.
func unarmor(file []byte) ([]byte, error) {
	if len(file) > maxEscrowSize {
		return nil, tooLarge(len(file))
	}
	if trimmed := agekey.CleanArmor(file); bytes.HasPrefix(trimmed, []byte(armor.Header)) {
		binary, err := io.ReadAll(armor.NewReader(bytes.NewReader(trimmed)))
		if err != nil {
			return nil, fmt.Errorf("%w: %v", ErrNotEscrow, err)
		}
		file = binary
	}
	if !bytes.HasPrefix(file, []byte(escrowMagic)) {
		return nil, fmt.Errorf("%w: it is not an age file", ErrNotEscrow)
	}
	return file, nil
}
