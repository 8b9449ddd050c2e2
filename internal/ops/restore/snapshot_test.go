package restore

import (
	"encoding/json"
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestResumesAsSnapshotManager(t *testing.T) {
	for name, c := range map[string]struct {
		snapshot *recovery.Fetched
		finished time.Time
		want     bool
	}{
		"on another host":  {snapshot: &recovery.Fetched{}, want: true},
		"finished":         {snapshot: &recovery.Fetched{}, finished: time.Now()},
		"as another voter": {snapshot: &recovery.Fetched{TakenFrom: &recovery.Peer{}}},
		"with new labels":  {snapshot: &recovery.Fetched{OtherHost: &recovery.OtherHost{}}},
		"no snapshot":      {},
	} {
		j, dir := recovery.Journal{Finished: c.finished}, t.TempDir()
		j.Plan.Evidence.Snapshot = c.snapshot
		data, err := json.Marshal(j)
		require.NoError(t, err)
		require.NoError(t, os.WriteFile(filepath.Join(dir, "recover.json"), data, 0o600))
		if got := resumesAsSnapshotManager(dir); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestWithCertificate(t *testing.T) {
	dir := withCertificate{fstest.MapFS{nodecert.CertFile: {Data: []byte("old")}, nodecert.KeyFile: {Data: []byte("key")}}, []byte("a longer one")}
	for name, want := range map[string]string{nodecert.CertFile: "a longer one", nodecert.KeyFile: "key"} {
		if got, err := textfile.ReadFS(dir, name); err != nil || string(got) != want {
			t.Errorf("%s: %q, %v", name, got, err)
		}
	}
}
