package volume

import (
	"errors"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// The data of a backup is removed before its record, so a bucket's refusal to delete the record would come too late.
func TestLockedRecordKeepsItsData(t *testing.T) {
	t.Parallel()
	for name, lock := range map[string]func(t *testing.T, client *minio.Core, bucket, key string) error{
		"retention period": func(t *testing.T, client *minio.Core, bucket, key string) error {
			o := minio.PutObjectRetentionOptions{Mode: new(minio.Governance), RetainUntilDate: new(time.Now().Add(time.Hour))}
			return client.PutObjectRetention(t.Context(), bucket, key, o)
		},
		"legal hold": func(t *testing.T, client *minio.Core, bucket, key string) error {
			return client.PutObjectLegalHold(t.Context(), bucket, key, minio.PutObjectLegalHoldOptions{Status: new(minio.LegalHoldEnabled)})
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server := s3test.MinIO(t)
			bucket := server.LockBucket(t)
			w := newWorld(t, "n1")
			w.host.Config.Stores = []config.Store{{URL: "s3://" + bucket, Endpoint: server.Endpoint, CredentialsFile: server.CredentialsFile}}
			w.nodes["n1"].Host.Config.Stores = w.host.Config.Stores
			w.host.Config.Retention = config.Retention{Last: 1}
			w.deploy("app", labels("=true"), volumeAt("data", "/data"))
			dir := w.nodes["n1"].VolumeDir("data")
			w.write(dir, files{"file": "evidence"})
			locked := w.backUp("")[0].Backup
			require.NoError(t, lock(t, server.Client(t), bucket, "volume-index/"+w.cluster+"/"+locked.Name()+".txt"))

			for _, text := range []string{"second", "third"} {
				w.write(dir, files{"file": text})
				w.backUpPlainly()
			}
			if left := w.backups("app"); len(left) != 2 {
				t.Errorf("%d backups are left, want the locked one and the newest", len(left))
			}
			_, err := w.open().removeSelected(t.Context(), RemoveOptions{Services: []string{"app"}, Progress: w.progress})
			if !errors.Is(err, snapshot.ErrLocked) {
				t.Errorf("the removal has the error %v", err)
			}
			w.mustRestore("app", RestoreOptions{Source: Source{At: locked.Finished}, IntoVolume: "copy"})
			w.want(w.nodes["n1"].VolumeDir("copy"), files{"file": "evidence"})
		})
	}
}
