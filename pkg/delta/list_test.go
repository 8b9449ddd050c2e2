package delta_test

import (
	"context"
	"io"
	"iter"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/pkg/delta"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// countingStore counts the names that it lists.
type countingStore struct {
	snapshot.Store
	listed int
}

func (s *countingStore) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return s.ListAfter(ctx, prefix, "")
}

func (s *countingStore) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		for o, err := range snapshot.ListAfter(ctx, s.Store, prefix, after) {
			s.listed++
			if !yield(o, err) {
				return
			}
		}
	}
}

func TestListingsJump(t *testing.T) {
	s := &countingStore{Store: newRig(t).Store}
	put := func(first, last uint64) {
		name := delta.Name{Cluster: "c", Merged: first < last, First: first, Last: last, From: at('a'), Until: at('a'), Digest: "0123456789abcdef"}
		require.NoError(t, delta.Put(t.Context(), s, name, nil))
	}
	put(1, 2990)
	for i := range uint64(3000) {
		put(i+1, i+1)
	}
	for _, cluster := range []string{"c", "shipped", "z"} {
		require.NoError(t, s.Put(t.Context(), snapshot.NewName(cluster, "n", at('a')).Manifest(), func(io.Writer) error { return nil }))
	}
	if names, err := snapshot.List(t.Context(), s, ""); err != nil || len(names) != 3 || s.listed != 4 {
		t.Errorf("%v, %v, after %d names", names, err, s.listed)
	}
	if spans, err := delta.Spans(t.Context(), s, "c"); err != nil || len(spans) != 1 || spans[0].Last != 3000 || s.listed > 600 {
		t.Errorf("%v, %v, after %d names", spans, err, s.listed)
	}
}
