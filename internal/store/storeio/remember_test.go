package storeio_test

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// countingStore counts the downloads, and fails them with err.
type countingStore struct {
	snapshot.Store
	downloads int
	err       error
}

func (s *countingStore) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	s.downloads++
	if s.err != nil {
		return nil, s.err
	}
	return s.Store.Get(ctx, name)
}

func TestRemember(t *testing.T) {
	server := s3test.Any(t)
	bucket := s3test.Open(t, server.Options(server.Bucket(t)))
	store := &countingStore{Store: bucket}
	stateDir := t.TempDir()
	put := func(name, text string) { require.NoError(t, bucket.Raw().Put(t.Context(), name, []byte(text))) }
	read := func(view snapshot.Store) (all string, err error) {
		for o, listErr := range view.List(t.Context(), "") {
			data, getErr := storeio.Get(t.Context(), view, o.Name, 100)
			all += string(data)
			err = errors.Join(err, listErr, getErr)
		}
		return all, err
	}
	look := func() (string, error) { return read(storeio.Remember(store, stateDir)) }
	want := func(when, text string, downloads int) {
		t.Helper()
		store.downloads = 0
		if got, err := look(); err != nil || got != text || store.downloads != downloads {
			t.Errorf("%s: got %q with %d downloads (%v), want %q with %d", when, got, store.downloads, err, text, downloads)
		}
	}
	eachCopy := func(change func(path string) error) {
		paths, _ := filepath.Glob(filepath.Join(stateDir, "*", "*"))
		for _, path := range paths {
			require.NoError(t, change(path))
		}
	}

	for _, name := range []string{"a", "b", "c"} {
		put(name, name)
	}
	want("at first", "abc", 3)
	want("unchanged", "abc", 1)
	put("b", "B")
	want("overwritten within a second", "aBc", 2)
	eachCopy(func(path string) error { return os.Truncate(path, 32) })
	want("partial copies", "aBc", 3)
	eachCopy(func(path string) error { return os.Chtimes(path, time.Time{}, time.Now().Add(-61*time.Minute)) })
	want("after an hour", "aBc", 3)
	store.downloads = 0
	if got, err := read(storeio.Refresh(store, stateDir)); err != nil || got != "aBc" || store.downloads != 3 {
		t.Errorf("a refresh: got %q with %d downloads (%v)", got, store.downloads, err)
	}
	want("after a refresh", "aBc", 1)
	store.err = errors.New("bit rot")
	if _, err := read(storeio.Refresh(store, stateDir)); !errors.Is(err, store.err) {
		t.Errorf("a refresh of damaged objects: %v", err)
	}
	store.err = nil
	want("after a failed refresh", "aBc", 3)
	require.NoError(t, bucket.Delete(t.Context(), "c"))
	want("deleted", "aB", 1)

	store.err = errors.New("access denied")
	if _, err := look(); !errors.Is(err, store.err) {
		t.Errorf("keys that may only list: %v", err)
	}
}
