package host

import (
	"cmp"
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// UnlockKey names a source of the unlock key: a file or a command. The key itself
// is never an argument.
type UnlockKey struct {
	File    string // or credential:NAME of systemd
	Command string // for sh -c
	held    *unlock.Key
}

// FileIn returns the file that holds the unlock key on this host, or "" if none
// does.
func (k *UnlockKey) FileIn(cfg config.Config) string {
	if k.File != "" || k.Command != "" {
		return k.File
	}
	return cfg.UnlockKeyFile
}

// Read returns the zero key if no source is named: the swarm may not be autolocked.
func (k *UnlockKey) Read(ctx context.Context, cfg config.Config) (unlock.Key, error) {
	path, command := k.File, []string(nil)
	if k.Command != "" {
		command = []string{"sh", "-c", k.Command}
	}
	if path == "" && command == nil {
		path, command = cfg.UnlockKeyFile, cfg.UnlockKeyCommand
	}
	switch {
	case path != "":
		key, err := readKeyFile(path)
		if err != nil && k.held != nil {
			return *k.held, nil
		}
		return key, err
	case len(command) > 0:
		return runKeyCommand(ctx, command)
	}
	return unlock.Key{}, nil
}

// Hold keeps a key that is a credential of systemd, for a process that outlives its
// unit: systemd removes the credential when the unit ends.
func (k *UnlockKey) Hold(ctx context.Context, cfg config.Config) error {
	if !config.IsCredential(cmp.Or(k.File, cfg.UnlockKeyFile)) {
		return nil
	}
	key, err := k.Read(ctx, cfg)
	if err != nil {
		return err
	}
	k.held = &key
	return nil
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
