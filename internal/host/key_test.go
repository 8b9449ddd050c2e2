package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// TestHeldKey: who outlives the unit of systemd keeps the credential that goes
// with it, and takes a newer one while it is there.
func TestHeldKey(t *testing.T) {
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
	cfg, o := config.Config{UnlockKeyFile: "credential:unlock-key"}, UnlockKey{}
	require.NoError(t, o.Hold(t.Context(), cfg))
	second := write()
	if got, err := o.Read(t.Context(), cfg); err != nil || got.Reveal() != second.Reveal() {
		t.Errorf("not the newer key: %v", err)
	}
	require.NoError(t, os.Remove(path))
	if got, err := o.Read(t.Context(), cfg); err != nil || got.Reveal() != first.Reveal() {
		t.Errorf("not the key that was held: %v", err)
	}
	other := UnlockKey{File: path}
	if err := other.Hold(t.Context(), cfg); err != nil || other.held != nil {
		t.Errorf("a file is held: %v", err)
	}
}
