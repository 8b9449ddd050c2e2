package volumes

import (
	"context"
	"errors"
	"io"
	"iter"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newCache(t *testing.T) Cache { return Cache{Dir: t.TempDir(), MaxAge: time.Hour} }

// putCached records an empty backup through the cache.
func (m *manager) putCached(c Cache, s snapshot.Store) *Backup {
	b := m.backup(day, workload.Live, Contents{})
	require.NoError(m, c.Put(m.Context(), s, b, m.signer))
	return b
}

func (m *manager) cachedIndex(c Cache, s snapshot.Store) *Index {
	x, err := c.Read(m.Context(), []snapshot.Store{s}, "c", nil)
	require.NoError(m, err)
	return x
}

// frozen lists the same whole second for each object, as a real store does for changes that follow each other closely.
type frozen struct{ snapshot.Store }

func (f frozen) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		for o, err := range f.Store.List(ctx, prefix) {
			o.Modified = day
			if !yield(o, err) {
				return
			}
		}
	}
}

func TestETagShowsChangeOfCachedRecord(t *testing.T) {
	server := s3test.Any(t)
	store := frozen{s3test.Open(t, server.Options(server.Bucket(t)))}
	m := newManager(t, "")
	cache := newCache(t)
	b := m.putCached(cache, store)
	wantNewest(t, m.cachedIndex(cache, faulty{store, true}), time.Time{}, b, "")

	require.NoError(t, store.Delete(t.Context(), b.object()))
	require.NoError(t, storeio.Put(t.Context(), store, b.object(), make([]byte, len(b.signed))))
	wantNewest(t, m.cachedIndex(cache, store), time.Time{}, nil, errMalformed.Error())
}

// TestOlderListingKeepsNewCopy lets an agent reuse its listing while a run writes a record.
func TestOlderListingKeepsNewCopy(t *testing.T) {
	m := newManager(t, t.TempDir())
	store := file.New(m.dir)
	cache := newCache(t)
	older := cache.Listings(t.Context(), store, "c", workload.New(workload.Swarm{}))
	older.saved.Taken = time.Now().Add(-time.Minute)
	m.cachedIndex(cache, older)

	b := m.putCached(cache, store)
	wantNewest(t, m.cachedIndex(cache, older), time.Time{}, nil, "")
	wantNewest(t, m.cachedIndex(cache, faulty{store, true}), time.Time{}, b, "")
}

// unlisting is a store whose listings fail.
type unlisting struct{ snapshot.Store }

func (unlisting) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return faulty{}.List(ctx, prefix)
}

func TestPutNeedsReadBackButNoListing(t *testing.T) {
	m := newManager(t, t.TempDir())
	store := file.New(m.dir)
	cache := newCache(t)
	b := m.putCached(cache, unlisting{store})
	wantNewest(t, m.cachedIndex(cache, store), time.Time{}, b, "")

	unread := m.backup(day.Add(time.Hour), workload.Live, Contents{})
	if err := cache.Put(t.Context(), faulty{store, true}, unread, m.signer); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("without a read-back, got %v", err)
	}
	if _, err := m.cachedIndex(cache, faulty{store, true}).All(t.Context(), ""); err == nil {
		t.Error("the cache has a record that was never read from the store")
	}
}
