package volume_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// contestedStore is a fake that times a real backup, which runs just before the first write of a name with that part.
type contestedStore struct {
	snapshot.Store
	part   string
	backUp func()
}

func (s contestedStore) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	if strings.Contains(name, s.part) {
		s.backUp()
	}
	return s.Store.Put(ctx, name, write)
}

// copyAroundFirstBackup lets the node make its first backup in the new store after the copy has seen that there is no repository.
func copyAroundFirstBackup(part string) func(*world) {
	return func(w *world) {
		wantBothAfterMove(w, func(o volumes.CopyOptions) {
			o.To = contestedStore{o.To, part, sync.OnceFunc(func() { w.BackUp("") })}
			_, err := volumes.Copy(w.Context(), o)
			require.NoError(w, err)
		})
	}
}

// The copy runs while restic derives the key of the node's repository, which takes it over a second.
func testCopyDuringCreation(w *world) {
	wantBothAfterMove(w, func(o volumes.CopyOptions) {
		w.Nodes["n1"].Host.Config.Volumes.Restic = "" // the tests' wrapper derives a cheap key
		copied := make(chan error, 1)
		copyLater := func() {
			time.Sleep(500 * time.Millisecond)
			_, err := volumes.Copy(w.Context(), o)
			copied <- err
		}
		isStarted := false
		progress := func(step string) {
			if strings.Contains(step, "creating the repository") {
				isStarted = true
				go copyLater()
			}
		}
		_, err := volumebackup.RunIn(w.Context(), w.Open(), volumebackup.Options{Progress: progress})
		if !isStarted {
			w.Fatalf("the backup has created no repository: %v", err)
		}
		require.NoError(w, errors.Join(err, <-copied))
	})
}

// wantBothAfterMove calls move to copy a backup into a new store, and to make another one there.
func wantBothAfterMove(w *world, move func(volumes.CopyOptions)) {
	dir, from := w.DeployApp(), file.New(w.Store)
	first := time.Now()
	w.Write(dir, files{"second": "photo"})
	useStores(w, w.TempDir())
	move(volumes.CopyOptions{From: from, To: file.New(w.Store), Cluster: w.Cluster, Signer: w.Host.Signer})
	w.WantExtracted("app", files{"up/second": "photo"}, "second")
	w.BackUp("")
	w.MustRestore("app", volumerestore.Options{KeepOld: true, Source: volume.Source{At: first}})
	w.Want(dir, volumetest.Photos)
}
