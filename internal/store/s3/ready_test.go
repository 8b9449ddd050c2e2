package s3_test

import (
	"sync"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
)

// TestReadyAbortsKilledProbe runs several clients at once, which also abort each other's probes.
func TestReadyAbortsKilledProbe(t *testing.T) {
	for what, start := range map[string]func(testing.TB) *s3test.Server{"minio": s3test.MinIO, "versitygw": s3test.VersityGW} {
		t.Run(what, func(t *testing.T) {
			server := start(t)
			o := server.Options(server.Bucket(t))
			o.Prefix = "mine"
			_, err := server.Client(t).NewMultipartUpload(t.Context(), o.Bucket, "mine/ready", minio.PutObjectOptions{})
			require.NoError(t, err)
			var clients sync.WaitGroup
			for range 7 {
				s := s3test.Open(t, o)
				clients.Go(func() {
					for range 10 {
						if err := s.Ready(t.Context()); err != nil {
							t.Error(err)
						}
					}
				})
			}
			clients.Wait()
			left, err := server.Client(t).ListMultipartUploads(t.Context(), o.Bucket, "mine/ready", "", "", "", 1000)
			if err != nil || len(left.Uploads) > 0 {
				t.Errorf("the uploads %+v are left: %v", left.Uploads, err)
			}
		})
	}
}
