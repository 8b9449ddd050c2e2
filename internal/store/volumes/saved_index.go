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

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ErrOutdated means that the saved listings are missing, or differ from a store.
var ErrOutdated = errors.New("the saved listings are out of date")

// confirmedLifetime is how long runs reuse a listing. It lasts until the next daily retention, which lists everything.
const confirmedLifetime = 25 * time.Hour

// ReadSaved is like Read, but uses the saved listings of all stores. It returns ErrOutdated if they precede a recovery,
// or lack a run, even one that has only begun. Call Confirm before relying on a backup.
func (c Cache) ReadSaved(ctx context.Context, stores []snapshot.Store, cluster string, trusted []string, swarm *workload.Model) (*Index, error) {
	x := c.newIndex(stores, cluster, trusted)
	for _, l := range x.listings {
		saved := l.load(swarm)
		if saved == nil || !isRecent(saved.Taken, confirmedLifetime) || saved.Runs != swarm.Policy().Runs.Log.Count {
			return nil, ErrOutdated
		}
		l.reuse(saved)
	}
	return x.listAll(ctx, stores)
}

// Changes are all the records that a run has written with Cache.Put, or removed.
type Changes struct{ Added, Removed []*Backup }

// SaveListings keeps large listings for the next run and for the agent, with the changes of a run. runs is the state
// after that run, and no other may have overlapped with it. found is as for Listings.Save. Errors cost only a listing.
func (x *Index) SaveListings(runs workload.Runs, changes Changes, found []*Backup) {
	for _, l := range x.listings {
		if l.file != "" && l.isWorthSaving(found) && x.apply(l, changes) == nil {
			l.saved.setRuns(x.lineage, runs)
			l.isReused = false
			l.Save(found)
		}
	}
}

func (x *Index) apply(l *Listings, changes Changes) error {
	prefix := indexPrefix + x.cluster + "/"
	records, isKnown := l.saved.ByPrefix[prefix]
	if !isKnown {
		return ErrOutdated
	}
	isListed := map[string]bool{}
	for _, o := range records {
		isListed[o.Name] = true
	}
	for _, b := range changes.Added {
		if b.Store.URL() != l.URL() || isListed[b.object()] {
			continue
		}
		if b.listed.Name == "" {
			return ErrOutdated
		}
		isListed[b.object()] = true
		records = append(records, b.listed)
		l.addSnapshots(b)
	}
	for _, b := range changes.Removed {
		if b.Store.URL() == l.URL() {
			delete(isListed, b.object())
		}
	}
	l.saved.ByPrefix[prefix] = slices.DeleteFunc(records, func(o snapshot.Object) bool { return !isListed[o.Name] })
	return nil
}

// addSnapshots needs no request, because Put has read them. Their size only has to differ from zero.
func (l *Listings) addSnapshots(b *Backup) {
	dir := b.Repository + "/snapshots/"
	if _, isKnown := l.saved.ByPrefix[dir]; !isKnown {
		return
	}
	for _, id := range b.SnapshotIDs() {
		l.saved.ByPrefix[dir] = append(l.saved.ByPrefix[dir], snapshot.Object{Name: dir + id, Size: 1})
	}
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
			known = append(known, e.version)
		}
	}
	var stored []string
	justBefore := strings.TrimSuffix(b.object(), recordSuffix)
	for o, err := range snapshot.ListAfter(ctx, b.Store, path.Dir(b.object())+"/", justBefore) {
		if err != nil {
			return err
		}
		stored = append(stored, versionOf(o))
	}
	if !slices.Equal(known, stored) {
		return ErrOutdated
	}
	return nil
}

// confirmSnapshots reads them. That costs less than a listing of one name, and also shows a change.
func confirmSnapshots(ctx context.Context, b *Backup) error {
	if b.Damaged { // it may have been repaired
		return ErrOutdated
	}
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
