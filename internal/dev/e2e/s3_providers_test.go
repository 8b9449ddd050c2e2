package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestBackupToEveryProvider backs up a real manager of 20 MiB to a fake of each provider, and reads
// the backup. The store has only a URL and credentials.
func TestBackupToEveryProvider(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.bulk(21 << 20)
	for _, provider := range s3test.Providers() {
		t.Run(provider, func(t *testing.T) {
			b, back := imitatedBucket(f.with(t), provider), t.TempDir()
			name := b.backup(0, "--mode", "hot").Name
			b.swarmdr(0, "snapshot", "verify", name, "-i", b.identity())
			b.swarmdr(0, "snapshot", "copy", name, "--to", "file://"+back)
			archive, err := os.Stat(filepath.Join(back, name+".tar.zst.age"))
			b.check(err)
			if archive.Size() < 20<<20 {
				t.Errorf("the snapshot has only %d bytes", archive.Size())
			}
			b.swarmdr(0, "store", "check")
		})
	}
	t.Run("probed once, before the engine stops", func(t *testing.T) {
		const fallback = "cannot detect two concurrent writers"
		b := imitatedBucket(f.with(t), "b2")
		_, log := b.swarmdr(0, "backup", "-v", "--mode", "cold", "--allow-outage")
		if before, _, stopped := strings.Cut(log, "stop dockerd"); !stopped || !strings.Contains(before, fallback) {
			t.Errorf("the first backup said:\n%s", log)
		}
		if _, log = b.swarmdr(0, "backup", "-v", "--mode", "hot"); strings.Contains(log, fallback) {
			t.Errorf("the second backup said:\n%s", log)
		}
	})
}

func imitatedBucket(f *fixture, provider string) *bucket {
	f.Helper()
	server := s3test.Imitate(f.T, provider)
	b := &bucket{fixture: f, config: filepath.Join(f.TempDir(), "config.yaml"), url: server.Endpoint + "/" + server.Bucket(f.T) + "/swarm"}
	b.write(b.config, fmt.Sprintf("%srecipients: [%s]\nstores:\n- url: %s\n  credentials_file: %s\n",
		b.read(b.node("m1").ConfigFile()), b.recipient, b.url, server.CredentialsFile))
	return b
}
