// Age-plugin-soft is an age plugin for tests. It is a fake because tests have no hardware key.
//
// The data of a recipient is an X25519 recipient, for which it writes two stanzas. The data of an
// identity is an X25519 identity, a space, and a PIN that it asks for unless that is empty.
package main

import (
	"errors"
	"os"
	"strings"

	"filippo.io/age"
	"filippo.io/age/plugin"
)

type recipient struct{ age.Recipient }

func (r recipient) Wrap(fileKey []byte) ([]*age.Stanza, error) {
	stanzas, err := r.Recipient.Wrap(fileKey)
	return append(stanzas, &age.Stanza{Type: "soft"}), err
}

func main() {
	p, err := plugin.New("soft")
	if err != nil {
		panic(err)
	}
	p.HandleRecipient(func(data []byte) (age.Recipient, error) {
		to, err := age.ParseX25519Recipient(string(data))
		return recipient{to}, err
	})
	p.HandleIdentity(func(data []byte) (age.Identity, error) {
		key, pin, _ := strings.Cut(string(data), " ")
		id, err := age.ParseX25519Identity(key)
		return identity{id, p, pin}, err
	})
	os.Exit(p.Main())
}

type identity struct {
	age.Identity
	plugin *plugin.Plugin
	pin    string
}

func (i identity) Unwrap(stanzas []*age.Stanza) ([]byte, error) {
	if i.pin != "" {
		if got, err := i.plugin.RequestValue("Enter PIN:", true); err != nil || got != i.pin {
			return nil, errors.New("wrong PIN")
		}
	}
	return i.Identity.Unwrap(stanzas)
}
