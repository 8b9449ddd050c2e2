package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	maxObject   = 1 << 20 // bytes of a record, or of a restic snapshot file
	maxRequests = 8
	// maxClockSkew is how far the clock of a manager may be ahead.
	maxClockSkew = 5 * time.Minute
)

// Index is a listing of the backups of one cluster. It is not safe for concurrent use.
type Index struct {
	// Warnings name the stores and records that could not be used.
	Warnings []string
	// Notes name the other timelines whose backups are newer than those that Newest has returned.
	Notes []string
	// Listed has the times in the names of all records, by the URL of each store that could be listed.
	Listed map[string][]time.Time

	lineage        workload.Lineage // see Follow
	runs           workload.RunLog  // see FollowSwarm
	runsRead       time.Time
	failedListings []error
	cache          Cache
	cluster        string
	trusted        []string
	series         map[string][]*entry // by SERVICE/NODE, the newest first
	// repositories has a func() (repositoryState, error) for each store and repository.
	repositories sync.Map
}

type entry struct {
	store  snapshot.Store
	object string
	cached storeio.Copy
	backup *Backup // once it was read
	// ignored is what is wrong with the record, and failed is the error of the store.
	ignored, failed error
	// untrusted is the record if only its signer is wrong.
	untrusted *Backup
}

// Read lists the records in the stores, and fails only if all stores fail. With no trusted signers,
// every correctly signed record is accepted. Errors wrap snapshot.ErrStore.
func Read(ctx context.Context, stores []snapshot.Store, cluster string, trusted []string) (*Index, error) {
	return Cache{}.Read(ctx, stores, cluster, trusted)
}

// Read is like the function Read, but the index uses the cache.
func (c Cache) Read(ctx context.Context, stores []snapshot.Store, cluster string, trusted []string) (*Index, error) {
	x := &Index{cache: c, cluster: cluster, trusted: trusted, series: map[string][]*entry{}, Listed: map[string][]time.Time{}}
	for _, store := range stores {
		if err := x.list(ctx, store); err != nil {
			x.failedListings = append(x.failedListings, storeio.Error(store, err))
			x.Warnings = append(x.Warnings, storeio.Error(store, err).Error())
		}
	}
	if len(stores) > 0 && len(x.failedListings) == len(stores) {
		return nil, errors.Join(x.failedListings...)
	}
	for _, entries := range x.series {
		slices.SortStableFunc(entries, func(a, b *entry) int { return cmp.Compare(b.object, a.object) })
	}
	return x, nil
}

func (x *Index) list(ctx context.Context, store snapshot.Store) error {
	prefix := indexPrefix + x.cluster + "/"
	dir := x.cache.dirOf(store, x.cluster)
	isListed := map[storeio.Copy]bool{}
	var starts []time.Time
	taken := time.Now()
	if listings, ok := store.(*Listings); ok {
		taken = listings.saved.Taken
	}
	for o, err := range store.List(ctx, prefix) {
		if err != nil {
			return err
		}
		if parts := strings.Split(strings.TrimPrefix(o.Name, prefix), "/"); len(parts) == 3 && strings.HasSuffix(o.Name, recordSuffix) {
			key := parts[0] + "/" + parts[1]
			e := &entry{store: store, object: o.Name, cached: storeio.CopyOf(dir, o)}
			x.series[key] = append(x.series[key], e)
			isListed[e.cached] = true
			starts = append(starts, startedOf(o.Name))
		}
	}
	x.Listed[store.URL()] = starts
	evict(dir, isListed, taken)
	return nil
}

// ListedStart returns the time that Index.Listed has for the backup.
func (b *Backup) ListedStart() time.Time { return startedOf(b.object()) }

// Cluster returns the ID of the cluster.
func (x *Index) Cluster() string { return x.cluster }

// IsEmpty reports whether the stores have no record.
func (x *Index) IsEmpty() bool { return len(x.series) == 0 }

// Services returns the sorted names of the services and the included data that have records, in any timeline. It
// reads no record.
func (x *Index) Services() (names []string) {
	for key := range x.series {
		if name, _, _ := strings.Cut(key, "/"); workload.ParseSubject(name).Kind != workload.ImageSubject {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// IsLarge reports whether the records and their restic snapshots are too many to be listed often.
func (x *Index) IsLarge() bool {
	records := 0
	for _, entries := range x.series {
		records += len(entries)
	}
	return 2*records > fewObjects
}

// Starts returns when each listed backup of a service on a node began. It reads no record.
func (x *Index) Starts(service, nodeID string) (all []time.Time) {
	for _, e := range x.series[service+"/"+nodeID] {
		all = append(all, startedOf(e.object))
	}
	return slices.CompactFunc(all, time.Time.Equal)
}

// Newest returns the newest backup of each service on each node that had finished by a time. An empty
// service means all, and the zero time means now. Of two copies it returns the one in the earlier store.
// A suspect backup is followed by those up to the last good one, and a damaged one by its other copies. The result
// for all services ends with the last good copies of shared data.
func (x *Index) Newest(ctx context.Context, service string, by time.Time) ([]*Backup, error) {
	by = cmp.Or(by, time.Now().Add(maxClockSkew))
	var mutex sync.Mutex
	var leftOut []*Backup
	fits := func(b *Backup) bool {
		if b.Finished.After(by) {
			return false
		}
		if x.Includes(b) {
			return true
		}
		mutex.Lock()
		defer mutex.Unlock()
		leftOut = append(leftOut, b)
		return false
	}
	found, err := x.load(ctx, service, true, fits)
	x.noteNewer(found, leftOut)
	if err != nil || service != "" {
		return found, err
	}
	return x.withLastGood(ctx, found, fits)
}

// All returns each copy of each backup, ordered by service and node, the newest first.
func (x *Index) All(ctx context.Context, service string) ([]*Backup, error) {
	return x.load(ctx, service, false, x.Includes)
}

// Everything is like All, but includes every timeline.
func (x *Index) Everything(ctx context.Context, service string) ([]*Backup, error) {
	return x.load(ctx, service, false, func(*Backup) bool { return true })
}

// Find returns nil unless the backup with this name can be read. It may be of any timeline.
func (x *Index) Find(ctx context.Context, name string) *Backup {
	for _, e := range x.entriesOf(name) {
		if problem, err := x.read(ctx, e); problem == "" && err == nil && e.backup != nil {
			return e.backup
		}
	}
	return nil
}

// Copies returns the backup with this name in each store that can be read.
func (x *Index) Copies(ctx context.Context, name string) (all []*Backup) {
	for _, e := range x.entriesOf(name) {
		if problem, err := x.read(ctx, e); problem == "" && err == nil && e.backup != nil {
			all = append(all, e.backup)
		}
	}
	return all
}

func (x *Index) entriesOf(name string) []*entry {
	return slices.DeleteFunc(slices.Clone(x.series[path.Dir(name)]), func(e *entry) bool { return !strings.HasSuffix(e.object, "/"+name+recordSuffix) })
}

func (x *Index) load(ctx context.Context, service string, onlyNewest bool, fits func(*Backup) bool) ([]*Backup, error) {
	prefix := service + "/"
	keys := slices.DeleteFunc(slices.Collect(maps.Keys(x.series)), func(key string) bool { return service != "" && !strings.HasPrefix(key, prefix) })
	slices.Sort(keys)
	found := make([][]*Backup, len(keys))
	ignored := make([][]string, len(keys))
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxRequests)
	for i, key := range keys {
		g.Go(func() error {
			entries := x.series[key]
			for j, e := range entries {
				hasCopy := j+1 < len(entries) && entries[j+1].object == e.object
				problem, err := x.read(ctx, e)
				if err != nil && !hasCopy {
					return err
				}
				if problem = cmp.Or(problem, errlist.Text(err)); problem != "" {
					ignored[i] = append(ignored[i], problem)
				}
				if b := e.backup; b != nil && fits(b) {
					found[i] = append(found[i], b)
					if onlyNewest && len(b.Suspect) == 0 && (!b.Damaged || !hasCopy) {
						break
					}
				}
			}
			return nil
		})
	}
	err := g.Wait()
	x.Warnings = slices.Compact(slices.Sorted(slices.Values(append(x.Warnings, slices.Concat(ignored...)...))))
	return slices.Concat(found...), err
}

// read sets e.backup, unless the record has just expired or has a problem.
func (x *Index) read(ctx context.Context, e *entry) (problem string, err error) {
	if e.backup != nil {
		return "", nil
	}
	defer func() { e.failed = err }()
	var b *Backup
	var ignored error
	err = x.cache.download(ctx, e, func(data []byte) bool {
		b, ignored = x.open(e, data)
		return ignored == nil || errors.Is(ignored, errUntrusted)
	})
	if errors.Is(err, snapshot.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", storeio.Error(e.store, err)
	}
	if e.ignored = ignored; ignored != nil {
		return e.unreadable().String(), nil
	}
	inspect, _ := x.repositories.LoadOrStore([2]string{e.store.URL(), b.Repository},
		sync.OnceValues(func() (repositoryState, error) {
			return inspectRepository(ctx, e.store, b.Repository)
		}))
	state, err := inspect.(func() (repositoryState, error))()
	if err != nil {
		return "", err
	}
	b.Damaged, b.EarlierDamaged = !state.has(b), b.OldestDamaged != "" && len(x.entriesOf(b.OldestDamaged)) > 0
	b.EarlierRepairable = b.EarlierDamaged && state.followsRepairable()
	e.backup = b
	return "", nil
}

func (x *Index) open(e *entry, data []byte) (*Backup, error) {
	b, err := parse(data)
	switch {
	case err != nil:
		return nil, err
	case b.object() != e.object:
		return nil, errOtherBackup
	case len(x.trusted) > 0 && !slices.Contains(x.trusted, b.Signer):
		b.Store, e.untrusted = e.store, b
		return nil, fmt.Errorf("%w: %s, in timeline %s", errUntrusted, b.Signer, b.Lineage.Own().ID)
	}
	b.Store = e.store
	return b, nil
}

// Password decrypts the password of a backup's repository. After the recipients change, the new
// identity can decrypt it only from newer records. It may return snapshot.ErrNoIdentity.
func (x *Index) Password(ctx context.Context, b *Backup, with *snapshot.Identities) (string, error) {
	password, err := b.decryptKey(with)
	if errors.Is(err, snapshot.ErrNoIdentity) {
		newest, _ := x.Newest(ctx, "", time.Time{}) // the first error is more informative
		for _, other := range newest {
			if other.Repository == b.Repository {
				if password, err := other.decryptKey(with); err == nil {
					return password, nil
				}
			}
		}
	}
	if err != nil {
		return "", fmt.Errorf("decrypt the key of backup %s: %w", b.Name(), err)
	}
	return password, nil
}

// Put completes the IDs of a backup's restic snapshots, signs its record, stores it, and reads it back.
// It returns ErrNotStored if the node has written to another store.
func Put(ctx context.Context, s snapshot.Store, b *Backup, signingKey string) error {
	return Cache{}.Put(ctx, s, b, signingKey)
}

// Put is like the function Put, but keeps the record in the cache.
func (c Cache) Put(ctx context.Context, s snapshot.Store, b *Backup, signingKey string) (err error) {
	b.Parts = slices.Clone(b.Parts)
	b.Store = s
	complete := map[string]string{}
	for _, id := range b.snapshotFields() {
		if complete[*id] == "" {
			if complete[*id], err = FindSnapshot(ctx, s, b.Repository, *id); err != nil {
				return err
			}
		}
		*id = complete[*id]
	}
	if b.signed, err = b.sign(signingKey); err != nil {
		return err
	}
	return c.store(ctx, b)
}

// IsLocked reports whether the store would refuse to remove the record of a backup.
func IsLocked(ctx context.Context, b *Backup) (bool, error) {
	locker, ok := b.Store.(snapshot.Locker)
	if !ok {
		return false, nil
	}
	until, err := locker.LockedUntil(ctx, b.object())
	if err != nil {
		return false, storeio.Error(b.Store, err)
	}
	return until.After(time.Now()), nil
}

// Delete removes the record of a backup. It returns snapshot.ErrLocked if the record is locked.
func Delete(ctx context.Context, b *Backup) error {
	if err := b.Store.Delete(ctx, b.object()); err != nil {
		return storeio.Error(b.Store, err)
	}
	return nil
}
