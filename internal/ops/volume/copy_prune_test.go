package volume_test

import (
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// prunedStore is a fake that times a real prune. From a chosen request on, it has the repositories of the pruned store.
// The records of the expired backups stay, as they do until the prune has ended.
type prunedStore struct {
	snapshot.Store
	pruned       snapshot.Store
	method, part string
	isPruned     atomic.Bool
}

func (s *prunedStore) choose(method, name string) snapshot.Store {
	if method == s.method && strings.Contains(name, s.part) {
		s.isPruned.Store(true)
	}
	if s.isPruned.Load() && strings.HasPrefix(name, "volume-data/") {
		return s.pruned
	}
	return s.Store
}

func (s *prunedStore) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	return s.choose("get", name).Get(ctx, name)
}

func (s *prunedStore) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	wasPruned := s.isPruned.Load()
	store := s.choose("list", prefix)
	if !wasPruned && s.isPruned.Load() && s.part == "/index/" { // it misses the old files and the new ones
		return func(func(snapshot.Object, error) bool) {}
	}
	return store.List(ctx, prefix)
}

func TestCopyDuringPrune(t *testing.T) {
	tier.Need(t, tier.E2E)
	w := newWorld(t, "n1")
	dir := w.DeployApp()
	want := files{"photo": strings.Repeat("other", 2000)}
	w.Write(dir, want)
	w.BackUp("")
	before := t.TempDir()
	require.NoError(t, os.CopyFS(before, os.DirFS(w.Store)))
	notes, err := filepath.Glob(w.Nodes["n1"].Host.Config.StateDir + "/volume-pruned-*")
	require.NoError(t, err)
	for _, note := range notes { // makes a prune due
		require.NoError(t, os.Remove(note))
	}
	w.Host.Config.Retention = config.Retention{Last: 2}
	_, err = w.TryBackUp(volumebackup.Options{AllowShrink: true})
	require.NoError(t, err)
	pruned := file.New(w.Store)

	for _, request := range []string{"list /snapshots/", "list /index/", "list /data/", "get /data/", "get /index/", "get /snapshots/"} {
		from := &prunedStore{Store: file.New(before), pruned: pruned}
		from.method, from.part, _ = strings.Cut(request, " ")
		useStores(w, t.TempDir())
		o := volumes.CopyOptions{From: from, To: file.New(w.Store), Cluster: w.Cluster, Signer: w.Host.Signer}
		n, err := volumes.Copy(t.Context(), o)
		if errors.Is(err, snapshot.ErrNotExist) {
			n, err = volumes.Copy(t.Context(), o)
		}
		if n != 1 || err != nil {
			t.Fatalf("%s: copied %d backups: %v", request, n, err)
		}
		w.Empty(dir)
		w.MustRestore("app", volumerestore.Options{})
		w.Want(dir, want)
	}
}
