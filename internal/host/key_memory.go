package host

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/store/kit"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// fetchTimeout limits the request for the key, which hangs without a leader.
const fetchTimeout = 2 * time.Second

// fetchUnlockKey asks this host's dockerd. It returns a key only once that is in memory, because a command that stops dockerd
// cannot ask again.
func (h *Host) fetchUnlockKey(ctx context.Context) (unlock.Key, error) {
	client, err := h.Engine()
	if err != nil || !client.IsLocal() {
		return unlock.Key{}, err
	}
	ctx, cancel := context.WithTimeout(ctx, fetchTimeout)
	defer cancel()
	key, err := engine.Daemon{Client: client}.UnlockKey(ctx)
	if err != nil || key.IsZero() {
		return unlock.Key{}, nil // dockerd is down, locked or without a leader, and the caller may need no key
	}
	return key, h.KeepInMemory(key)
}

// KeepInMemory gives the agent and later commands a key that a reboot has lost. It does nothing for any other source of the key.
func (h *Host) KeepInMemory(key unlock.Key) error {
	path := h.Config.UnlockKeyFile
	if _, err := os.Stat(path); err == nil || !config.IsInMemory(path) {
		return nil
	}
	if err := cmp.Or(durable.MkdirAll(filepath.Dir(path)), durable.WriteFile(path, []byte(key.Reveal()+"\n"), 0o600)); err != nil {
		return KeyError{fmt.Errorf("keep the unlock key in memory: %w", err)}
	}
	return nil
}

// ErrNoKeyForDir is returned by KeyFromKit.
var ErrNoKeyForDir = errors.New("the recovery kit has no key that unlocks this manager")

// KeyFromKit returns the key that unlocks the swarm directory dir. It tries this manager's own copy of the kit's records first,
// because the power cut that has locked the swarm may have stopped the store too.
func (h *Host) KeyFromKit(ctx context.Context, o KitOptions, dir string) (unlock.Key, error) {
	file, err := ReadKit(o)
	if err != nil {
		return unlock.Key{}, err
	}
	k := &Kit{Kit: file, Ledger: &kit.Ledger{Cluster: file.Cluster, Anchor: file.Verifier()}}
	if k.Identities, err = o.identitiesOf(file); err != nil {
		return unlock.Key{}, err
	}
	if k.Identities == nil {
		return unlock.Key{}, KeyError{ErrNoIdentity}
	}
	_ = k.read(ctx, []config.Store{{URL: "file://" + filepath.Join(h.Config.StateDir, "kit")}}) // the stores have the same records
	if key := k.keyOfDir(dir, h.Config.StateDir); !key.IsZero() {
		return key, nil
	}

	with, err := h.WithKit(ctx, o)
	if err != nil {
		return unlock.Key{}, err
	}
	if key := with.kit.keyOfDir(dir, h.Config.StateDir); !key.IsZero() {
		return key, nil
	}
	return unlock.Key{}, KeyError{ErrNoKeyForDir}
}

// identitiesOf returns nil for a kit without an identity, unless one is given.
func (o KitOptions) identitiesOf(file *kit.Kit) (all *snapshot.Identities, err error) {
	if len(o.Identities.Files) > 0 {
		all, err = o.Identities.Read()
	} else {
		all, err = o.Identities.ofKit(file)
	}
	if err != nil {
		return nil, asKeyError(err)
	}
	return all, nil
}
