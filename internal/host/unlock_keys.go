package host

import (
	"context"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// KeySources name the unlock keys of snapshots from before and after a key rotation: several
// files, or one command. Without either, the configuration names the key.
type KeySources struct {
	Files   []string
	Command string
}

// UnlockKeys are the candidate keys for a snapshot.
type UnlockKeys struct {
	given []unlock.Key
	kit   *Kit
}

// IsEmpty reports whether there is neither a key nor a kit.
func (k UnlockKeys) IsEmpty() bool { return len(k.given) == 0 && k.kit == nil }

// UnlockKeys reads the keys. It returns none if no source is named.
func (h *Host) UnlockKeys(ctx context.Context, from KeySources) (UnlockKeys, error) {
	files := from.Files
	if len(files) == 0 {
		files = []string{""}
	}
	keys := UnlockKeys{kit: h.kit}
	for _, file := range files {
		source := *h
		source.options.KeyFile = file
		source.options.KeyCommand = from.Command
		key, err := source.UnlockKey(ctx)
		if err != nil {
			return keys, err
		}
		if !key.IsZero() {
			keys.given = append(keys.given, key)
		}
	}
	return keys, nil
}

// ForManifest returns the key that the manifest names, or the zero key if none is needed. It returns
// ErrLocked without any keys, and ErrWrongKey if none of them matches.
func (k UnlockKeys) ForManifest(m *snapshot.Manifest) (unlock.Key, error) {
	want := m.Contents.KeyFingerprint
	if !m.Contents.Autolock {
		return unlock.Key{}, nil
	}
	var have []string
	for _, key := range k.given {
		if key.Fingerprint() == want {
			return key, nil
		}
		have = append(have, key.Fingerprint())
	}
	if k.kit != nil {
		key, err := k.kit.UnlockKey(want)
		if err == nil {
			return key, nil
		}
		if len(have) == 0 && !k.kit.keysOnly {
			return key, fmt.Errorf("%s needs the %w", m.Name, err)
		}
	}
	switch len(have) {
	case 0:
		return unlock.Key{}, fmt.Errorf("%s needs the unlock key %s: %w", m.Name, want, unlock.ErrLocked)
	case 1:
		return unlock.Key{}, fmt.Errorf("%s needs the unlock key %s, but the given key is %s: %w", m.Name, want, have[0], unlock.ErrWrongKey)
	}
	return unlock.Key{}, fmt.Errorf("%s needs the unlock key %s, but the given keys are %s: %w", m.Name, want, strings.Join(have, ", "), unlock.ErrWrongKey)
}
