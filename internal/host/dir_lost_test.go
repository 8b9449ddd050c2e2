package host

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
)

func TestOnlyAManagerLosesItsDirectory(t *testing.T) {
	for subdir, isManager := range map[string]bool{"raft/wal-v3-encrypted": true, "raft": false, "worker": false} {
		h := New(config.Config{StateDir: t.TempDir()}, Options{})
		dir := t.TempDir()
		require.NoError(t, os.MkdirAll(filepath.Join(dir, subdir), 0o700))
		require.NoError(t, os.Mkdir(filepath.Join(dir, "certificates"), 0o700))
		require.WriteFile(t, filepath.Join(dir, nodecert.CertFile), "")
		require.NoError(t, h.RememberSwarmDir(dir))
		if h.LostSwarmDir() != "" {
			t.Errorf("with %s: the directory counts as lost while it exists", subdir)
		}
		require.NoError(t, os.RemoveAll(dir))
		if got := h.LostSwarmDir(); (got == dir) != isManager {
			t.Errorf("with %s: the lost directory is %q", subdir, got)
		}
	}
}
