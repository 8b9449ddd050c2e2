package agekey

import (
	"bytes"
	"errors"

	"filippo.io/age"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// workFactor is log2 of the rounds of scrypt, the default of age: 256 MiB and about a
// second.
const workFactor = 18

var errPassphrase = errors.New("a passphrase must be a single, non-empty line")

// PassphraseRecipient encrypts to the passphrase in a file.
func PassphraseRecipient(file []byte) (age.Recipient, error) {
	text, err := passphraseText(textfile.Normalize(file))
	if err != nil {
		return nil, err
	}
	key, err := age.NewScryptRecipient(text)
	if err != nil {
		return nil, errPassphrase
	}
	key.SetWorkFactor(workFactor)
	return key, nil
}

// PassphraseIdentities returns identities for data that was encrypted to the passphrase in a file.
// Earlier versions treated a byte-order mark as part of the passphrase, so that variant is tried too.
func PassphraseIdentities(file []byte) ([]age.Identity, error) {
	text, err := passphraseText(textfile.Normalize(file))
	if err != nil {
		return nil, err
	}
	texts := []string{text}
	if raw, err := passphraseText(file); err == nil && raw != text {
		texts = append(texts, raw)
	}
	var ids []age.Identity
	for _, text := range texts {
		id, err := age.NewScryptIdentity(text)
		if err != nil {
			return nil, errPassphrase
		}
		// Otherwise anybody who can write to the store could force the allocation of gigabytes of
		// memory.
		id.SetMaxWorkFactor(workFactor)
		ids = append(ids, id)
	}
	return ids, nil
}

// passphraseText refuses a passphrase that nobody can type when age asks for it.
func passphraseText(passphrase []byte) (string, error) {
	text := bytes.TrimSuffix(bytes.TrimSuffix(passphrase, []byte("\n")), []byte("\r"))
	if len(text) == 0 || bytes.ContainsAny(text, "\r\n\x00") {
		return "", errPassphrase
	}
	return string(text), nil
}
