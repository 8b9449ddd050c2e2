package backup_test

import (
	"errors"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// lockWorld has one node, and a bucket with object lock. Its retention keeps one backup.
type lockWorld struct {
	*world
	client *minio.Core
	bucket string
}

func newLockWorld(t *testing.T) lockWorld {
	server := s3test.MinIO(t)
	w := lockWorld{newWorld(t, "n1"), server.Client(t), server.LockBucket(t)}
	w.Host.Config.Stores = []config.Store{{URL: "s3://" + w.bucket, Endpoint: server.Endpoint, CredentialsFile: server.CredentialsFile}}
	w.Nodes["n1"].Host.Config.Stores = w.Host.Config.Stores
	w.Host.Config.Retention = config.Retention{Last: 1}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	return w
}

func recordKey(b *volumes.Backup) string {
	return "volume-index/" + b.Cluster + "/" + b.Name() + ".txt"
}

func (w lockWorld) retain(b *volumes.Backup) {
	o := minio.PutObjectRetentionOptions{Mode: new(minio.Governance), RetainUntilDate: new(time.Now().Add(time.Hour))}
	require.NoError(w, w.client.PutObjectRetention(w.Context(), w.bucket, recordKey(b), o))
}

func (w lockWorld) hold(b *volumes.Backup) { w.setHold(b, minio.LegalHoldEnabled) }

func (w lockWorld) setHold(b *volumes.Backup, status minio.LegalHoldStatus) {
	require.NoError(w, w.client.PutObjectLegalHold(w.Context(), w.bucket, recordKey(b), minio.PutObjectLegalHoldOptions{Status: &status}))
}

// The data of a backup is removed before its record, so a bucket's refusal to delete the record would come too late.
func TestLockedRecordKeepsItsData(t *testing.T) {
	t.Parallel()
	for name, lock := range map[string]func(lockWorld, *volumes.Backup){"retention period": lockWorld.retain, "legal hold": lockWorld.hold} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newLockWorld(t)
			w.Deploy("app", nil, volumetest.VolumeAt("data", "/data"))
			dir := w.Nodes["n1"].VolumeDir("data")
			w.Write(dir, files{"file": "evidence"})
			locked := w.BackUp("")[0].Backup
			lock(w, locked)

			for _, text := range []string{"second", "third"} {
				w.Write(dir, files{"file": text})
				w.BackUpPlainly()
			}
			wantBackups(w.world, "app", 2)
			_, err := w.Open().RemoveSelected(t.Context(), volume.RemoveOptions{Services: []string{"app"}, Progress: w.Progress})
			if !errors.Is(err, snapshot.ErrLocked) {
				t.Errorf("the removal has the error %v", err)
			}
			w.MustRestore("app", volumerestore.Options{Source: volume.Source{At: locked.Finished}, IntoVolume: "copy"})
			w.Want(w.Nodes["n1"].VolumeDir("copy"), files{"file": "evidence"})
		})
	}
}

func TestLockedRecordKeepsItsImage(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		outdate func(lockWorld)
		// newer is how many backups of the data, and of the image, stay without the lock.
		newer int
	}{
		"next build":      {lockWorld.replaceWebImage, 1},
		"removed service": {lockWorld.removeWebLongAgo, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newLockWorld(t)
			w.DeployImage("web", "app:1", "n1")
			w.Edit("web", func(s *workload.Service) { s.Mounts = []workload.Mount{volumetest.VolumeAt("files", "/data")} })
			w.Write(w.Nodes["n1"].VolumeDir("files"), files{"page": "text"})
			releaseImage(w.world, "1")
			locked := w.Backups("web")[0]
			w.hold(locked)
			c.outdate(w)

			w.BackUpPlainly()
			wantBackups(w.world, "web", c.newer+1)
			wantBackups(w.world, "_image.web", c.newer+1)

			w.setHold(locked, minio.LegalHoldDisabled)
			w.BackUp("")
			wantBackups(w.world, "web", c.newer)
			wantBackups(w.world, "_image.web", c.newer)
		})
	}
}

func (w lockWorld) replaceWebImage() {
	releaseImage(w.world, "2")
	editWebImageRecords(w.world, makeOld)
}

func (w lockWorld) removeWebLongAgo() {
	w.Host.Config.Volumes.ExpireRemoved = config.Duration(time.Hour)
	w.RemoveService("web")
	w.BackUp("")
	w.Elapsed = 2 * time.Hour
}
