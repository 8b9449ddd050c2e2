package node_test

import (
	"crypto/rand"
	"net/http"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestBackupsShareTheUploadLimit(t *testing.T) {
	tier.Need(t, tier.E2E)
	const limit = 64 << 10
	r := newRig(t, 0)
	server := s3test.VersityGW(t)
	r.useBucketOf(server, server.Bucket(t), func(*http.Request) {})
	r.Host.Config.Stores[0].UploadLimit = limit
	r.start("first", files{"rows": "a row"})
	r.must(backupOf(workload.Live, volume("first"))) // creates the repository

	names := []string{"a", "b", "c", "d"}
	for _, name := range names {
		data := make([]byte, 6*limit)
		_, _ = rand.Read(data) // it never fails
		r.start(name, files{"rows": string(data)})
	}
	begin := time.Now()
	var backups errgroup.Group
	for _, name := range names {
		backups.Go(func() error {
			_, err := r.try(backupOf(workload.Live, volume(name)))
			return err
		})
	}
	require.NoError(t, backups.Wait())
	if took := time.Since(begin); took < 20*time.Second { // each restic begins with a burst of one second
		t.Errorf("the data for 24 seconds was uploaded in %v", took)
	}
}
