package s3_test

import (
	"crypto/rand"
	"path"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

func TestMinIO(t *testing.T) {
	server := s3test.MinIO(t)
	t.Run("plain", func(t *testing.T) { conform(t, server.Options(server.Bucket(t))) })
	t.Run("versioned", func(t *testing.T) { conform(t, server.Options(server.VersionedBucket(t))) })
	for _, mode := range []string{"governance", "compliance"} {
		t.Run(mode, func(t *testing.T) {
			o := server.Options(server.LockBucket(t))
			o.LockMode = mode
			conform(t, o)
		})
	}
}

func TestVersityGW(t *testing.T) {
	server := s3test.VersityGW(t)
	conform(t, server.Options(server.Bucket(t)))
}

func TestRclone(t *testing.T) {
	for _, protocol := range []string{"local", "sftp", "webdav"} {
		t.Run(protocol, func(t *testing.T) {
			server := s3test.Rclone(t, protocol)
			o := server.Options(server.Bucket(t))
			if r := s3test.Open(t, o).Check(t.Context()); r.Failed() || verdicts(r)["listing"] != snapshot.CheckWarn {
				t.Errorf("%+v", r)
			}
			o.LockMode = "governance"
			snapshottest.Run(t, func(t *testing.T) snapshot.Store {
				if path.Base(t.Name()) == "PutRaceHasOneWin" {
					t.Skip("rclone ignores If-None-Match, and store check warns about that")
				}
				return below(t, o)
			})
		})
	}
}

func TestGofakes3(t *testing.T) {
	server := s3test.Fake(t)
	conform(t, server.Options(server.Bucket(t)))
}

// conform runs the suite in one bucket, each subtest below its own prefix. The
// parts are smaller than the large objects of the suite.
func conform(t *testing.T, o s3.Options) {
	if o.LockMode == "" {
		o.LockMode = "governance"
	}
	snapshottest.Run(t, func(t *testing.T) snapshot.Store { return below(t, o) })
}

func below(t *testing.T, o s3.Options) *s3.Store {
	o.Prefix = "suite/" + rand.Text()
	return s3test.Open(t, o)
}
