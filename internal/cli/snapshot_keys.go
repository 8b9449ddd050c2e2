package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// keysOptions choose the unlock keys of snapshots from several days.
type keysOptions struct {
	files   []string
	command string
}

func (o *keysOptions) AddFlags(c *cobra.Command) {
	c.Flags().StringArrayVar(&o.files, "unlock-key-file", nil, "`FILE` that holds an unlock key, or credential:NAME of systemd (repeatable; the manifest says which is needed)")
	c.Flags().StringVar(&o.command, "unlock-key-command", "", "shell `COMMAND` that prints the unlock key")
	c.MarkFlagsMutuallyExclusive("unlock-key-file", "unlock-key-command")
}

// read returns no keys if no source is named.
func (o *keysOptions) read(ctx context.Context, cfg config.Config) (unlockKeys, error) {
	sources := []host.UnlockKey{{Command: o.command}}
	if len(o.files) > 0 {
		sources = nil
	}
	for _, file := range o.files {
		sources = append(sources, host.UnlockKey{File: file})
	}
	var keys unlockKeys
	for _, source := range sources {
		key, err := source.Read(ctx, cfg)
		if err != nil {
			return nil, err
		}
		if !key.IsZero() {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

type unlockKeys []unlock.Key

// forManifest returns the key that the manifest names, or the zero key if none is needed. It
// returns ErrLocked without any keys, and ErrWrongKey if none of them fits.
func (k unlockKeys) forManifest(m *snapshot.Manifest) (unlock.Key, error) {
	want := m.Contents.KeyFingerprint
	if !m.Contents.Autolock {
		return unlock.Key{}, nil
	}
	var have []string
	for _, key := range k {
		if key.Fingerprint() == want {
			return key, nil
		}
		have = append(have, key.Fingerprint())
	}
	switch len(have) {
	case 0:
		return unlock.Key{}, fmt.Errorf("%s needs the unlock key %s: %w", m.Name, want, unlock.ErrLocked)
	case 1:
		return unlock.Key{}, fmt.Errorf("%s needs the unlock key %s, the given one is %s: %w", m.Name, want, have[0], unlock.ErrWrongKey)
	}
	return unlock.Key{}, fmt.Errorf("%s needs the unlock key %s, the given ones are %s: %w", m.Name, want, strings.Join(have, ", "), unlock.ErrWrongKey)
}
