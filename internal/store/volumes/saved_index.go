package volumes

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrOutdated means that the saved listings are missing, or differ from a store.
var ErrOutdated = errors.New("the saved listings are out of date")

// ReadSaved is like Read, but uses the saved listings of all stores, or else returns ErrOutdated. lastRun is as for
// Listings. Call Confirm before relying on a backup.
func (c Cache) ReadSaved(ctx context.Context, stores []snapshot.Store, cluster string, trusted []string, lastRun time.Time) (*Index, error) {
	saved := map[string]*Listings{}
	for _, store := range stores {
		listings := c.Listings(store, cluster, lastRun)
		if !listings.isReused {
			return nil, ErrOutdated
		}
		saved[store.URL()] = listings
	}
	return c.read(ctx, stores, cluster, trusted, saved)
}

// listerOf returns what answers the large listings of a store.
func (x *Index) listerOf(store snapshot.Store) snapshot.Store {
	if saved := x.saved[store.URL()]; saved != nil {
		return saved
	}
	return store
}

// Confirm asks the stores about each copy of some backups. It returns ErrOutdated if one has lost its record or a restic
// snapshot, or if its record or a later one differs from the index. Its cost does not depend on the earlier backups.
func (x *Index) Confirm(ctx context.Context, backups []*Backup) error {
	var copies []*Backup
	for _, b := range backups {
		copies = append(copies, x.Copies(ctx, b.Name())...)
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxRequests)
	for _, b := range copies {
		g.Go(func() error { return x.confirmRecords(ctx, b) })
		g.Go(func() error { return confirmSnapshots(ctx, b) })
	}
	return g.Wait()
}

func (x *Index) confirmRecords(ctx context.Context, b *Backup) error {
	var known []string
	for _, e := range slices.Backward(x.series[path.Dir(b.Name())]) {
		if e.store.URL() == b.Store.URL() && e.object >= b.object() {
			known = append(known, e.cached)
		}
	}
	var stored []string
	dir := x.cache.dirOf(b.Store, x.cluster)
	justBefore := strings.TrimSuffix(b.object(), recordSuffix)
	for o, err := range snapshot.ListAfter(ctx, b.Store, path.Dir(b.object())+"/", justBefore) {
		if err != nil {
			return err
		}
		stored = append(stored, cachedFile(dir, o)) // it depends on the name, the size and the time
	}
	if !slices.Equal(known, stored) || slices.Contains(stored, "") {
		return ErrOutdated
	}
	return nil
}

// confirmSnapshots reads them. That costs less than a listing of one name, and also shows a change.
func confirmSnapshots(ctx context.Context, b *Backup) error {
	for _, id := range b.SnapshotIDs() {
		err := CopyObject(ctx, io.Discard, b.Store, b.Repository+"/snapshots/"+id)
		if errors.Is(err, snapshot.ErrNotExist) || errors.Is(err, restic.ErrDamaged) {
			return ErrOutdated
		}
		if err != nil {
			return err
		}
	}
	return nil
}
