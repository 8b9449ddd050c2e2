package host

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
)

// The flag --manager accepts a docker context, as documented in its help.
func TestManagersByContext(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	sum := sha256.Sum256([]byte("second"))
	meta := filepath.Join(dir, "contexts", "meta", hex.EncodeToString(sum[:]))
	require.NoError(t, os.MkdirAll(meta, 0o700))
	const text = `{"Name":"second","Endpoints":{"docker":{"Host":"ssh://root@10.0.0.2"}}}`
	require.NoError(t, os.WriteFile(filepath.Join(meta, "meta.json"), []byte(text), 0o600))
	all, err := OtherManagers{Named: []string{"m2=second", "m3=tcp://10.0.0.3:2376"}}.Connect()
	require.NoError(t, err)
	defer CloseManagers(all)
	for i, want := range []string{"ssh://root@10.0.0.2", "tcp://10.0.0.3:2376"} {
		if got := all[i].Client.Host(); got != want {
			t.Errorf("%s: %s, want %s", all[i].Name, got, want)
		}
	}
	_, err = OtherManagers{Named: []string{"m2=third"}}.Connect()
	if !errors.As(err, &UsageError{}) || !errors.Is(err, engine.ErrNoContext) {
		t.Errorf("no such context: %v", err)
	}
}
