package host

import (
	"bytes"
	"errors"
	"fmt"
	"os"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Identities name the keys that decrypt snapshots: files of age identities or ssh keys, and a file
// with their passphrase. A passphrase alone decrypts a snapshot that was encrypted with one.
type Identities struct {
	Files      []string
	Passphrase string
}

// ErrNoIdentity is returned by Host.OpenSnapshot if no identity is given.
var ErrNoIdentity = errors.New("an age identity is required to decrypt a snapshot")

// Read loads the identities. It returns nil if none is given.
func (i *Identities) Read() (*snapshot.Identities, error) {
	if len(i.Files) == 0 && i.Passphrase == "" {
		return nil, nil
	}
	if len(i.Files) == 0 {
		secret, err := readPassphrase(i.Passphrase)
		if err != nil {
			return nil, err
		}
		ids, err := snapshot.PassphraseIdentity(secret)
		return ids, asKeyError(err)
	}
	var all []*snapshot.Identities
	for _, path := range i.Files {
		ids, err := i.open(path)
		if err != nil {
			return nil, KeyError{fmt.Errorf("%s: %w", path, err)}
		}
		all = append(all, ids)
	}
	return snapshot.Join(all...), nil
}

func (i *Identities) open(path string) (*snapshot.Identities, error) {
	file, err := i.content(path)
	if err != nil {
		return nil, err
	}
	return snapshot.OpenIdentities(bytes.NewReader(file), i.passphrase())
}

// content returns an identity file, or the identity in a kit.
func (i *Identities) content(path string) ([]byte, error) {
	file, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read identity: %w", err)
	}
	if !kit.IsKit(file) {
		return file, nil
	}
	k, err := kit.Parse(file, i.passphrase())
	if err != nil {
		return nil, err
	}
	if len(k.Identity) == 0 {
		return nil, errors.New("this recovery kit has no identity")
	}
	return k.Identity, nil
}

// passphrase returns nil if no passphrase file is given.
func (i *Identities) passphrase() func() ([]byte, error) {
	if i.Passphrase == "" {
		return nil
	}
	return func() ([]byte, error) { return textfile.Read(i.Passphrase) }
}

// Recipients name the public keys that a snapshot is encrypted to.
type Recipients struct {
	Names []string
	File  string // one key per line
}

// Read returns the given keys, or else the configured recipients.
func (r *Recipients) Read(cfg config.Config) ([]string, error) {
	names := r.Names
	if r.File != "" {
		inFile, err := readRecipients(r.File)
		if err != nil {
			return nil, UsageError{err}
		}
		names = append(names, inFile...)
	}
	if len(names) == 0 {
		names = cfg.Recipients
	}
	return names, nil
}

func readRecipients(path string) ([]string, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read recipients: %w", err)
	}
	defer f.Close()
	names, err := snapshot.ReadRecipients(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return names, nil
}

// Parse returns the recipients of a snapshot. They are the passphrase in a file, if
// one is named, and otherwise public keys.
func (r *Recipients) Parse(cfg config.Config, passphraseFile string) (*snapshot.Recipients, error) {
	if passphraseFile != "" {
		secret, err := readPassphrase(passphraseFile)
		if err != nil {
			return nil, err
		}
		to, err := snapshot.PassphraseRecipient(secret)
		return to, asKeyError(err)
	}
	names, err := r.Read(cfg)
	if err != nil {
		return nil, err
	}
	to, err := snapshot.ParseRecipients(names)
	if err != nil {
		return nil, UsageError{err}
	}
	return to, nil
}

func readPassphrase(path string) ([]byte, error) {
	secret, err := textfile.Read(path)
	if err != nil {
		return nil, KeyError{fmt.Errorf("read passphrase: %w", err)}
	}
	return secret, nil
}

func asKeyError(err error) error {
	if err == nil {
		return nil
	}
	return KeyError{err}
}
