package volume_test

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// contestedStore is a fake that times a real backup, which runs just before the first write.
type contestedStore struct {
	snapshot.Store
	backUp func()
}

func (s contestedStore) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	s.backUp()
	return s.Store.Put(ctx, name, write)
}

// The node creates its repository in the new store after the copy has seen that there is none.
func testCopyBesideFirstBackup(w *world) {
	dir, from := w.DeployApp(), file.New(w.Store)
	first := time.Now()
	w.Write(dir, files{"second": "photo"})
	copyToNewStore := func(isInUse bool) error {
		useStores(w, w.TempDir())
		to := contestedStore{file.New(w.Store), sync.OnceFunc(func() { w.BackUp("") })}
		_, err := volumes.Copy(w.Context(), volumes.CopyOptions{From: from, To: to, Cluster: w.Cluster, Signer: w.Host.Signer, IsInUse: isInUse})
		return err
	}
	w.WantError(copyToNewStore(false), "during the copy: run the command again")
	_, err := volumes.Copy(w.Context(), volumes.CopyOptions{From: from, To: file.New(w.Store), Cluster: w.Cluster, Signer: w.Host.Signer})
	require.NoError(w, err)
	w.MustRestore("app", volumerestore.Options{KeepOld: true, Source: volume.Source{At: first}})
	w.Want(dir, volumetest.Photos)
	w.Write(dir, files{"second": "photo"})

	require.NoError(w, copyToNewStore(true))
	w.BackUp("")
	w.WantExtracted("app", files{"up/second": "photo"}, "second")
	w.MustRestore("app", volumerestore.Options{KeepOld: true, Source: volume.Source{At: first}})
	w.Want(dir, volumetest.Photos)
}
