package keyring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/swarmdir"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// followTimeout limits the request for the key, which hangs without a leader.
const followTimeout = 5 * time.Second

// Current returns the host's unlock key if the node key in the swarm directory dir is locked with
// it. Otherwise it returns the zero key.
func Current(ctx context.Context, h *host.Host, dir string) unlock.Key {
	file, info, err := swarmdir.ReadNodeKey(os.DirFS(dir))
	if err != nil || !info.Locked {
		return unlock.Key{}
	}
	if key, err := h.UnlockKey(ctx); err == nil && opens(file, key) {
		return key
	}
	return unlock.Key{}
}

func opens(nodeKey []byte, key unlock.Key) bool {
	_, err := unlock.OpenNodeKey(nodeKey, key)
	return err == nil
}

// Follow updates the configured key file after a rotation of the unlock key, if follow_unlock_key is
// set, and reports whether it changed the file. It queries the swarm only if the saved key does not
// decrypt the node key in the swarm directory dir. It keeps the old key as Replace does.
func Follow(ctx context.Context, h *host.Host, dir string) (followed bool, err error) {
	path := h.Config.UnlockKeyFile
	if !h.Config.FollowUnlockKey || !filepath.IsAbs(path) || path != h.UnlockKeyFile() {
		return false, nil
	}
	file, info, err := swarmdir.ReadNodeKey(os.DirFS(dir))
	if err != nil || !info.Locked {
		return false, nil // the caller needs the node key too, and reports the error
	}
	old, readErr := Read(path)
	if readErr == nil && opens(file, old) {
		return false, outlastReboot(h, old)
	}
	client, err := h.Engine()
	if err != nil {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, followTimeout)
	defer cancel()
	key, err := engine.Daemon{Client: client}.UnlockKey(ctx)
	switch {
	case errors.Is(err, engine.ErrLocked) && errors.Is(readErr, fs.ErrNotExist):
		return false, nil // a reboot has lost the key, and nothing was rotated
	case err != nil:
	case !opens(file, key):
		err = errors.New("this manager has not switched to the swarm's key yet")
	case errors.Is(readErr, fs.ErrNotExist):
		err = cmp.Or(durable.MkdirAll(filepath.Dir(path)), Write(path, key))
	default:
		_, err = Replace(path, key)
	}
	if now, _ := Read(path); err != nil && !opens(file, now) { // another process may have been faster
		return false, fmt.Errorf("save the new unlock key in %s: %w", path, err)
	}
	return true, outlastReboot(h, key)
}

// outlastReboot escrows a key that is only in memory into the state directory, so that no power cut takes its last copy.
func outlastReboot(h *host.Host, key unlock.Key) error {
	path := filepath.Join(h.Config.StateDir, EscrowName(key))
	if _, err := os.Stat(path); err == nil || !config.IsInMemory(h.Config.UnlockKeyFile) {
		return nil
	}
	recipients, err := new(host.Recipients).Read(h.Config)
	if err == nil && len(recipients) > 0 {
		err = cmp.Or(durable.MkdirAll(h.Config.StateDir), Escrow(path, key, recipients))
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("keep an encrypted copy of the unlock key: %w", err)
	}
	return nil
}

var keptSuffix = regexp.MustCompile(`^\.[0-9a-f]{12}$`)

// Kept returns the earlier keys that Replace has kept beside a key file.
func Kept(path string) (keys []unlock.Key) {
	for _, file := range keptFiles(path) {
		if key, err := Read(file); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// Files returns the key file at path if it exists, and the files of the keys that were kept beside it.
func Files(path string) (files []string) {
	if _, err := os.Stat(path); err == nil {
		files = append(files, path)
	}
	return append(files, keptFiles(path)...)
}

func keptFiles(path string) (kept []string) {
	if !filepath.IsAbs(path) {
		return nil
	}
	files, _ := os.ReadDir(filepath.Dir(path))
	for _, f := range files {
		if suffix, ok := strings.CutPrefix(f.Name(), filepath.Base(path)); ok && keptSuffix.MatchString(suffix) {
			kept = append(kept, path+suffix)
		}
	}
	return kept
}

// ForDir returns the key that decrypts the node key in the swarm directory dir: the configured key, or
// one that was kept beside the key file at path. A manager that was unreachable during a rotation
// needs the latter. If no key matches, it returns the configured key.
func ForDir(dir string, configured unlock.Key, path string) unlock.Key {
	file, _, err := swarmdir.ReadNodeKey(os.DirFS(dir))
	if err != nil || opens(file, configured) {
		return configured
	}
	for _, key := range Kept(path) {
		if opens(file, key) {
			return key
		}
	}
	return configured
}
