package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// TestManagersByContext: --manager takes a docker context, as its help says.
func TestManagersByContext(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("DOCKER_CONFIG", dir)
	sum := sha256.Sum256([]byte("second"))
	meta := filepath.Join(dir, "contexts", "meta", hex.EncodeToString(sum[:]))
	require.NoError(t, os.MkdirAll(meta, 0o700))
	const text = `{"Name":"second","Endpoints":{"docker":{"Host":"ssh://root@10.0.0.2"}}}`
	require.NoError(t, os.WriteFile(filepath.Join(meta, "meta.json"), []byte(text), 0o600))
	o := managerOptions{managers: []string{"m2=second", "m3=tcp://10.0.0.3:2376"}}
	all, err := o.connect(config.Default())
	defer closeManagers(all)
	require.NoError(t, err)
	for i, want := range []string{"ssh://root@10.0.0.2", "tcp://10.0.0.3:2376"} {
		if got := all[i+1].client.Host(); got != want {
			t.Errorf("%s: %s, want %s", all[i+1].name, got, want)
		}
	}
	o.managers = []string{"m2=third"}
	all, err = o.connect(config.Default())
	closeManagers(all)
	if exitCode(err) != exitUsage {
		t.Errorf("no such context: %v", err)
	}
}
