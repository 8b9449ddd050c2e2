package node

import (
	"context"
	"iter"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// overtakenStore is a fake for an ordering: a copy finishes just before the keys are listed.
type overtakenStore struct {
	snapshot.Store
	finishCopy func()
}

func (s overtakenStore) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	if strings.HasSuffix(prefix, keyDir) {
		s.finishCopy()
	}
	return s.Store.List(ctx, prefix)
}

func TestCreationKeepsTheKeyOfAFinishedCopy(t *testing.T) {
	ctx, store := t.Context(), file.New(t.TempDir())
	finishCopy := func() {
		require.NoError(t, storeio.Put(ctx, store, "r/keys/copied", []byte("key")))
		require.NoError(t, storeio.Put(ctx, store, "r/config", []byte("config")))
	}
	r := &repository{Repository: &restic.Repository{Path: "r"}, store: overtakenStore{store, finishCopy}}
	require.NoError(t, r.create(ctx, func() error {
		t.Error("a second repository is created")
		return nil
	}))
	_, err := storeio.Get(ctx, store, "r/keys/copied", 10)
	require.NoError(t, err)
}
