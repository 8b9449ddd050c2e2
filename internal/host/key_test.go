package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestCachedKey: a process that outlives its systemd unit keeps the credential, and
// reads a newer one while the file exists.
func TestCachedKey(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("CREDENTIALS_DIRECTORY", dir)
	path := filepath.Join(dir, "unlock-key")
	write := func() unlock.Key {
		key, err := unlock.GenerateKey()
		if err == nil {
			err = os.WriteFile(path, []byte(key.Reveal()), 0o600)
		}
		require.NoError(t, err)
		return key
	}
	first := write()
	o := New(config.Config{UnlockKeyFile: "credential:unlock-key"}, Options{})
	require.NoError(t, o.cacheUnlockKey(t.Context()))
	second := write()
	if got, err := o.UnlockKey(t.Context()); err != nil || got.Reveal() != second.Reveal() {
		t.Errorf("not the newer key: %v", err)
	}
	require.NoError(t, os.Remove(path))
	if got, err := o.UnlockKey(t.Context()); err != nil || got.Reveal() != first.Reveal() {
		t.Errorf("not the key that was cached: %v", err)
	}
	other := New(o.Config, Options{KeyFile: path})
	if err := other.cacheUnlockKey(t.Context()); err != nil || other.cachedKey != nil {
		t.Errorf("a file is cached: %v", err)
	}
}
