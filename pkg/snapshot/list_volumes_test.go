package snapshot_test

import (
	"context"
	"fmt"
	"io"
	"iter"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/snapshot/snapshottest"
)

// meteredLister counts the objects that its listings yield.
type meteredLister struct {
	snapshot.Store
	yielded int
}

func (m *meteredLister) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return m.ListAfter(ctx, prefix, "")
}

func (m *meteredLister) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		snapshot.ListAfter(ctx, m.Store, prefix, after)(func(o snapshot.Object, err error) bool { m.yielded++; return yield(o, err) })
	}
}

func TestEntriesSkipTheBackupsOfVolumes(t *testing.T) {
	store, clusters := &meteredLister{Store: snapshottest.NewMem()}, []string{"a", "t", "volume", "volume0", "z"}
	put := func(dir string) {
		require.NoError(t, store.Put(t.Context(), dir+"/20251121T000000.000Z.json", func(io.Writer) error { return nil }))
	}
	for _, cluster := range clusters {
		put(cluster + "/n")
	}
	for i := range 10 {
		for _, prefix := range []string{snapshot.DeltaPrefix, "volume-data/", "volume-index/"} {
			put(fmt.Sprint(prefix, i))
		}
	}
	entries, err := snapshot.Entries(t.Context(), store, "")
	require.NoError(t, err)
	if len(entries) != len(clusters) || store.yielded > len(clusters)+2 {
		t.Errorf("found %v among %d objects", entries, store.yielded)
	}
}
