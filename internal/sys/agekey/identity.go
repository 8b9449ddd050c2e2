package agekey

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"filippo.io/age"
	"filippo.io/age/armor"
	"filippo.io/age/plugin"

	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// Errors of ParseIdentities for a file that is itself encrypted.
var (
	ErrNeedPassphrase = errors.New("the identity is encrypted and needs its passphrase")
	ErrBadPassphrase  = errors.New("the passphrase does not decrypt the identity")
)

const (
	ageMagic     = "age-encryption.org/v1\n"
	secretPrefix = "AGE-SECRET-KEY-"
	pluginPrefix = "AGE-PLUGIN-"
)

// ParseIdentities reads one file of private keys: age identities, such a file encrypted
// by `age -p`, or an ssh key. It calls passphrase at most once, and only for an encrypted
// file; passphrase may be nil.
func ParseIdentities(file []byte, passphrase func() ([]byte, error)) ([]age.Identity, error) {
	text := CleanArmor(file)
	switch {
	case bytes.HasPrefix(file, []byte(ageMagic)):
		return openIdentityFile(bytes.NewReader(file), passphrase)
	case bytes.HasPrefix(text, []byte(armor.Header)):
		return openIdentityFile(armor.NewReader(bytes.NewReader(text)), passphrase)
	case bytes.HasPrefix(text, []byte("-----BEGIN")):
		id, err := parseSSHIdentity(text, passphrase)
		return []age.Identity{id}, err
	}
	return plainIdentities(file)
}

// CleanArmor reverts changes that editors or copy and paste made to an armored file or a PEM block.
func CleanArmor(file []byte) []byte {
	var text []byte
	for _, line := range textfile.Lines(file) {
		text = append(append(text, line...), '\n')
	}
	return text
}

func plainIdentities(file []byte) ([]age.Identity, error) {
	var all []age.Identity
	for number, line := range textfile.Lines(file) {
		if name, _, err := plugin.ParseIdentity(line); err == nil {
			all = append(all, pluginIdentity{newPluginKey(name, line)})
			continue
		}
		ids, err := age.ParseIdentities(strings.NewReader(line))
		if err != nil {
			return nil, fmt.Errorf("line %d: %s", number, identityProblem(line))
		}
		all = append(all, ids...)
	}
	if len(all) == 0 {
		return nil, errors.New("the file contains no key")
	}
	return all, nil
}

// identityProblem explains why a line is not an identity. The errors of age may quote the line.
func identityProblem(line string) string {
	switch {
	case strings.HasPrefix(line, "age1"), strings.HasPrefix(line, "ssh-"):
		return "it is a public key, but a private key is required"
	case strings.HasPrefix(line, "SWMKEY-"):
		return "it is a swarm unlock key, but an age identity is required"
	case strings.HasPrefix(line, "PuTTY-User-Key-File"):
		return "it is a PuTTY key: export it as an OpenSSH key"
	case !strings.HasPrefix(line, secretPrefix) && !strings.HasPrefix(line, pluginPrefix):
		return "not an age identity: it does not begin with " + strings.TrimSuffix(secretPrefix, "-")
	case len(strings.Fields(line)) > 1:
		return "malformed age identity: more text follows it on the line"
	}
	return "malformed age identity: it is truncated or mistyped"
}

// openIdentityFile decrypts the output of `age -p`.
func openIdentityFile(file io.Reader, passphrase func() ([]byte, error)) ([]age.Identity, error) {
	secret, err := askPassphrase(passphrase)
	if err != nil {
		return nil, err
	}
	ids, err := PassphraseIdentities(secret)
	if err != nil {
		return nil, err
	}
	plain, err := age.Decrypt(file, ids...)
	if noMatch := (*age.NoIdentityMatchError)(nil); errors.As(err, &noMatch) {
		return nil, passphraseError(noMatch)
	}
	if err != nil {
		return nil, fmt.Errorf("decrypt file: %v", err)
	}
	text, err := io.ReadAll(plain)
	if err != nil {
		return nil, fmt.Errorf("decrypt file: %v", err)
	}
	return plainIdentities(text)
}

// passphraseError distinguishes a wrong passphrase from a file that is not encrypted with one.
func passphraseError(noMatch *age.NoIdentityMatchError) error {
	if len(noMatch.StanzaTypes) == 1 && noMatch.StanzaTypes[0] == "scrypt" {
		return ErrBadPassphrase
	}
	return errors.New("it is encrypted, but not with a passphrase")
}

func askPassphrase(passphrase func() ([]byte, error)) ([]byte, error) {
	if passphrase == nil {
		return nil, ErrNeedPassphrase
	}
	secret, err := passphrase()
	if err != nil {
		return nil, fmt.Errorf("read passphrase: %w", err)
	}
	return secret, nil
}
