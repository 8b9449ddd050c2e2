package storeio

import (
	"bytes"
	"context"
	"io"
	"iter"
	"path"
	"sync"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// Once returns a view of s that repeats no complete listing, and no download of a manifest. It is for one look at the
// store, because it sees no later change. It is safe for concurrent use.
func Once(s snapshot.Store) snapshot.Store { return &once{Store: s} }

type once struct {
	snapshot.Store
	// listings has a []snapshot.Object for each prefix, and manifests has a []byte for each name.
	listings, manifests sync.Map
}

func (s *once) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		if known, ok := s.listings.Load(prefix); ok {
			for _, o := range known.([]snapshot.Object) {
				if !yield(o, nil) {
					return
				}
			}
			return
		}
		var all []snapshot.Object
		for o, err := range s.Store.List(ctx, prefix) {
			if !yield(o, err) || err != nil {
				return
			}
			all = append(all, o)
		}
		s.listings.Store(prefix, all)
	}
}

// ListAfter implements snapshot.RangeLister.
func (s *once) ListAfter(ctx context.Context, prefix, after string) iter.Seq2[snapshot.Object, error] {
	return snapshot.ListAfter(ctx, s.Store, prefix, after)
}

// maxManifest is more than a reader of manifests accepts, so that it still notices one that is too large.
const maxManifest = 16<<20 + 1

func (s *once) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	if path.Ext(name) != snapshot.Name("").Manifest() {
		return s.Store.Get(ctx, name)
	}
	known, ok := s.manifests.Load(name)
	if !ok {
		data, err := Get(ctx, s.Store, name, maxManifest)
		if err != nil {
			return nil, err
		}
		known, _ = s.manifests.LoadOrStore(name, data)
	}
	return io.NopCloser(bytes.NewReader(known.([]byte))), nil
}
