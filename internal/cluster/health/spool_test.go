package health

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestUploadIsNoWarning(t *testing.T) {
	for name, c := range map[string]struct {
		ages      []time.Duration
		isRunning bool
		warnings  int
	}{
		"uploading":       {[]time.Duration{0}, true, 0},
		"failed":          {[]time.Duration{0}, false, 1},
		"hung":            {[]time.Duration{UploadTimeout}, true, 1},
		"earlier failure": {[]time.Duration{0, time.Minute}, true, 1},
	} {
		cfg := config.Default()
		cfg.StateDir = t.TempDir()
		credentials := filepath.Join(cfg.StateDir, "credentials")
		require.WriteFile(t, credentials, "[default]\naws_access_key_id = test\naws_secret_access_key = test\n")
		cfg.Stores = []config.Store{{URL: "s3://backups/swarm", Endpoint: "http://127.0.0.1:1", CredentialsFile: credentials}} // it gets no request
		h := host.New(cfg, host.Options{})
		for _, age := range c.ages {
			spooled := snapshot.NewName("c", "n", time.Now().Add(-age))
			require.WriteFile(t, filepath.Join(h.SpoolDir(), spooled.Archive()), "x")
			require.WriteFile(t, filepath.Join(h.SpoolDir(), spooled.Manifest()), "x")
		}
		lock, err := h.Lock(t.Context(), 0)
		require.NoError(t, err)
		t.Cleanup(func() { _ = lock.Close() })
		if !c.isRunning {
			require.NoError(t, lock.Close())
		}
		spool, err := ReadSpool(t.Context(), h)
		require.NoError(t, err)
		if all := (&Report{Spool: spool}).Problems(); len(all) != c.warnings || spool.Snapshots != len(c.ages) {
			t.Errorf("%s: the spool %+v has the findings %v", name, spool, all)
		}
	}
}
