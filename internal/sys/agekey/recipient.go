// Package agekey parses the keys that snapshots and escrows are encrypted to and decrypted
// with. Every command uses it, so all accept the same keys. Its errors never quote a
// key: it may be a private one in the wrong place.
package agekey

import (
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"
	"filippo.io/age/plugin"
	"filippo.io/age/tag"

	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// ErrMixed is returned for recipients that age refuses to combine.
var ErrMixed = errors.New("these recipients cannot be mixed")

var (
	errPrivateKey         = errors.New("it is a private key, but a public key is required")
	errMalformedRecipient = errors.New("malformed age public key")
)

// PassphraseName stands for a passphrase in a list of recipients.
const PassphraseName = "passphrase"

const (
	hybridPrefix    = "age1pq1"
	tagPrefix       = "age1tag1"
	hybridTagPrefix = "age1tagpq1"
)

// ParseRecipient reads one public key of age or ssh. public is the key without white
// space and comment.
func ParseRecipient(text string) (public string, key age.Recipient, err error) {
	text = strings.TrimSpace(text)
	switch {
	case strings.Contains(text, "PRIVATE KEY") || strings.Contains(text, secretPrefix) || strings.HasPrefix(text, pluginPrefix):
		return "", nil, errPrivateKey
	case strings.Contains(text, "\n"):
		return "", nil, errors.New("malformed: it has several lines, expected one key")
	case strings.HasPrefix(text, "age1"):
		key, err = parseAgeRecipient(text)
		return text, key, err
	case strings.HasPrefix(text, "ssh-"):
		return parseSSHRecipient(text)
	case text == PassphraseName:
		return "", nil, fmt.Errorf("%w: a passphrase must be the only recipient", ErrMixed)
	}
	return "", nil, errors.New("not a public key that begins with age1, ssh-ed25519 or ssh-rsa")
}

func parseAgeRecipient(text string) (key age.Recipient, err error) {
	pluginName, _, notPlugin := plugin.ParseRecipient(text)
	switch {
	case len(strings.Fields(text)) > 1:
		return nil, errors.New("malformed age public key: more text follows it on the line")
	case strings.HasPrefix(text, hybridPrefix):
		key, err = age.ParseHybridRecipient(text)
	case strings.HasPrefix(text, tagPrefix), strings.HasPrefix(text, hybridTagPrefix):
		key, err = tag.ParseRecipient(text)
	case notPlugin == nil:
		key = pluginRecipient{newPluginKey(pluginName, text)}
	default:
		key, err = age.ParseX25519Recipient(text)
	}
	if err != nil {
		return nil, errMalformedRecipient
	}
	return key, nil
}

// CheckMix returns ErrMixed if only some of the public keys are post-quantum: the file would be only
// as safe as the weakest key. For plugin keys only the plugin can determine this, so age checks them
// when it encrypts.
func CheckMix(public []string) error {
	strong, others := 0, 0
	for _, name := range public {
		_, _, notPlugin := plugin.ParseRecipient(name)
		switch {
		case strings.HasPrefix(name, hybridPrefix), strings.HasPrefix(name, hybridTagPrefix):
			strong++
		case notPlugin != nil, strings.HasPrefix(name, tagPrefix):
			others++
		}
	}
	if strong > 0 && others > 0 {
		return fmt.Errorf("%w: %s with %s", ErrMixed, words.Count(strong, "post-quantum key", "post-quantum keys"), words.Count(others, "other", "others"))
	}
	return nil
}
