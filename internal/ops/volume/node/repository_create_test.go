package node

import (
	"context"
	"errors"
	"iter"
	"strings"
	"testing"
	"testing/fstest"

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

func TestCreationYieldsToAnEarlierConfig(t *testing.T) {
	ctx, store := t.Context(), file.New(t.TempDir())
	copied := map[string]string{"r/keys/copied": "key of the copy", "r/config": "config of the copy"}
	local := fstest.MapFS{"r/keys/own": {Data: []byte("own key")}, "r/config": {Data: []byte("own config")}}
	r := &repository{Repository: &restic.Repository{Path: "r"}, store: store}
	err := r.create(ctx, func() error {
		for name, data := range copied { // after the look for a config
			require.NoError(t, storeio.Put(ctx, store, name, []byte(data)))
		}
		return r.upload(ctx, local)
	})
	if !errors.Is(err, snapshot.ErrExist) {
		t.Fatalf("got %v, want %v", err, snapshot.ErrExist)
	}
	for o, err := range store.List(ctx, "r/") {
		require.NoError(t, err)
		data, err := storeio.Get(ctx, store, o.Name, 100)
		require.NoError(t, err)
		if string(data) != copied[o.Name] {
			t.Errorf("%s has %q, want %q", o.Name, data, copied[o.Name])
		}
		delete(copied, o.Name)
	}
	if len(copied) > 0 {
		t.Errorf("the store has lost %v", copied)
	}
}
