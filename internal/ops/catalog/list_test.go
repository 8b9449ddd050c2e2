package catalog

import (
	"context"
	"io"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

func TestListOfALargeStore(t *testing.T) {
	c := &Catalog{store: snapshottest.NewMem()}
	signer, _, err := snapshot.GenerateSigner("test")
	require.NoError(t, err)
	const digest = "0000000000000000000000000000000000000000000000000000000000000000"
	add := func(node string, minute int, timeline *snapshot.Timeline) {
		at := time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC)
		m := &snapshot.Manifest{
			Format: 1, Name: snapshot.NewName("c", node, at), Created: at, Hostname: "host-" + node, Timeline: timeline,
			Contents: snapshot.Contents{ClusterID: "c", NodeID: node}, SealedSize: 1, SealedSHA256: digest, Files: []snapshot.File{{Path: "a", SHA256: digest}},
		}
		signed, err := snapshot.SignManifest(m, signer)
		require.NoError(t, err)
		for name, data := range map[string][]byte{m.Name.Manifest(): signed, m.Name.Archive(): {0}} {
			require.NoError(t, c.store.Put(t.Context(), name, func(w io.Writer) error { _, err := w.Write(data); return err }))
		}
	}
	wantRead := func(all bool, want int) {
		t.Helper()
		l, err := c.List(t.Context(), "", all)
		require.NoError(t, err)
		if len(l.Manifests) != want || l.Hostnames["gone"] != "host-gone" || l.TimelineOf(l.Entries[1].Name) == nil {
			t.Errorf("%d manifests, want %d; hosts %v", len(l.Manifests), want, l.Hostnames)
		}
	}
	add("gone", 0, nil)
	for i := range enoughManifests + 10 {
		add("n", 1+i, nil)
	}
	wantRead(false, enoughManifests+1)
	wantRead(true, enoughManifests+11)
	add("n", 1000, &snapshot.Timeline{ID: snapshot.NewTimelineID()})
	wantRead(false, enoughManifests+12)
}

// unreadableMarker simulates a disk that fails to read the keep marker of one snapshot.
type unreadableMarker struct {
	snapshot.Store
	name string
}

func (s unreadableMarker) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if strings.HasPrefix(name, s.name) && strings.HasSuffix(name, ".keep") {
		return nil, syscall.EIO
	}
	return s.Store.Get(ctx, name)
}

func TestListBesideAnUnreadableMarker(t *testing.T) {
	store := snapshottest.NewMem()
	var names []snapshot.Name
	for i, point := range []string{"first", "second"} {
		name := snapshot.NewName("c", "n", time.Date(2026, 1, 1, i, 0, 0, 0, time.UTC))
		for _, object := range []string{name.Manifest(), name.Archive()} {
			require.NoError(t, store.Put(t.Context(), object, func(w io.Writer) error { _, err := w.Write([]byte{0}); return err }))
		}
		require.NoError(t, snapshot.ProtectAs(t.Context(), store, name, point, "test"))
		names = append(names, name)
	}
	c := &Catalog{store: unreadableMarker{store, string(names[0])}}
	l, err := c.List(t.Context(), "", false)
	require.NoError(t, err)
	if len(l.Entries) != 2 || l.Points[names[1]] != "second" || !strings.Contains(strings.Join(l.Warnings, "\n"), "input/output error") {
		t.Errorf("got %d snapshots, the points %v and the warnings %q", len(l.Entries), l.Points, l.Warnings)
	}
}
