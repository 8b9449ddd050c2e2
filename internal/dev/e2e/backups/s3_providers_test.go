package backups_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestBackupToEveryProvider backs up a real manager of 20 MiB to a fake of each provider, and reads
// the backup. The store has only a URL and credentials.
func TestBackupToEveryProvider(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	bulk(f, 21<<20)
	for _, provider := range s3test.Providers() {
		t.Run(provider, func(t *testing.T) {
			b, back := imitatedBucket(f.With(t), provider), t.TempDir()
			name := backupToBucket(b, 0, "--mode", "hot").Name
			swarmdr(b, 0, "snapshot", "verify", name, "-i", b.Identity())
			swarmdr(b, 0, "snapshot", "copy", name, "--to", "file://"+back)
			archive, err := os.Stat(filepath.Join(back, name+".tar.zst.age"))
			b.Check(err)
			if archive.Size() < 20<<20 {
				t.Errorf("the snapshot has only %d bytes", archive.Size())
			}
			swarmdr(b, 0, "store", "check")
		})
	}
	t.Run("probed once, before the engine stops", func(t *testing.T) {
		const fallback = "cannot detect two concurrent writers"
		b := imitatedBucket(f.With(t), "b2")
		_, log := swarmdr(b, 0, "backup", "-v", "--mode", "cold", "--allow-outage")
		if before, _, stopped := strings.Cut(log, "stop dockerd"); !stopped || !strings.Contains(before, fallback) {
			t.Errorf("the first backup said:\n%s", log)
		}
		if _, log = swarmdr(b, 0, "backup", "-v", "--mode", "hot"); strings.Contains(log, fallback) {
			t.Errorf("the second backup said:\n%s", log)
		}
	})
}

func imitatedBucket(f *e2e.Fixture, provider string) *e2e.Bucket {
	f.Helper()
	server := s3test.Imitate(f.T, provider)
	b := &e2e.Bucket{Fixture: f, Config: filepath.Join(f.TempDir(), "config.yaml"), URL: server.Endpoint + "/" + server.Bucket(f.T) + "/swarm"}
	b.Write(b.Config, fmt.Sprintf("%srecipients: [%s]\nstores:\n- url: %s\n  credentials_file: %s\n",
		b.Read(b.Node("m1").ConfigFile()), b.Recipient, b.URL, server.CredentialsFile))
	return b
}
