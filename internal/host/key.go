package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// UnlockKeyFile returns the file that holds the unlock key, or "" if none does.
func (h *Host) UnlockKeyFile() string {
	if h.options.KeyFile != "" || h.options.KeyCommand != "" {
		return h.options.KeyFile
	}
	return h.Config.UnlockKeyFile
}

// UnlockKey rereads the key on each call. It returns the zero key if no source is named, since the swarm may
// not be autolocked, and if a reboot has lost the key while dockerd cannot supply it.
func (h *Host) UnlockKey(ctx context.Context) (unlock.Key, error) {
	path := h.UnlockKeyFile()
	switch {
	case h.fixedKey != nil:
		return *h.fixedKey, nil
	case path != "":
		key, err := readKeyFile(path)
		if err != nil && h.cachedKey != nil {
			return *h.cachedKey, nil
		}
		if errors.Is(err, fs.ErrNotExist) && config.IsInMemory(path) {
			return h.fetchUnlockKey(ctx)
		}
		return key, err
	case h.options.KeyCommand != "":
		return runKeyCommand(ctx, []string{"sh", "-c", h.options.KeyCommand})
	case len(h.Config.UnlockKeyCommand) > 0:
		return runKeyCommand(ctx, h.Config.UnlockKeyCommand)
	}
	return unlock.Key{}, nil
}

// WithUnlockKey returns the same host with a key that is only in memory. A guard cannot read that key,
// so it leaves dockerd locked.
func (h *Host) WithUnlockKey(key unlock.Key) *Host {
	other := *h
	other.fixedKey = &key
	return &other
}

// cacheUnlockKey caches a key from a systemd credential, for a process that outlives its unit: systemd
// removes the credential when the unit stops.
func (h *Host) cacheUnlockKey(ctx context.Context) error {
	if !config.IsCredential(cmp.Or(h.options.KeyFile, h.Config.UnlockKeyFile)) {
		return nil
	}
	key, err := h.UnlockKey(ctx)
	if err == nil {
		h.cachedKey = &key
	}
	return err
}

func readKeyFile(path string) (unlock.Key, error) {
	data, err := config.ReadSecretFile(path)
	if err != nil {
		return unlock.Key{}, KeyError{fmt.Errorf("read unlock key: %w", err)}
	}
	key, err := unlock.FindKey(data)
	if err != nil {
		return unlock.Key{}, KeyError{fmt.Errorf("%s: %w", path, err)}
	}
	return key, nil
}

// runKeyCommand shows neither the output nor the errors of the command: either may
// hold the key.
func runKeyCommand(ctx context.Context, argv []string) (unlock.Key, error) {
	out, err := config.RunSecretCommand(ctx, argv)
	if ctx.Err() != nil {
		return unlock.Key{}, ctx.Err()
	}
	if err != nil {
		return unlock.Key{}, KeyError{fmt.Errorf("run unlock key command: %w", err)}
	}
	key, err := unlock.FindKey(out)
	if err != nil {
		return unlock.Key{}, KeyError{fmt.Errorf("output of the unlock key command: %w", err)}
	}
	return key, nil
}
