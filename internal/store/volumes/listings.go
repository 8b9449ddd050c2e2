package volumes

import (
	"context"
	"iter"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// fewObjects is the size up to which listings cost too little to be kept.
	fewObjects = 500
	// listingLifetime limits how long a deleted object goes unnoticed.
	listingLifetime = time.Hour
)

// Listings is a store that answers each listing only once. It is safe for concurrent use.
//
// The listings of one check are saved and expire together. If records and repositories were listed at different times,
// a good backup could look damaged.
type Listings struct {
	snapshot.Store
	file     string
	isReused bool

	mutex sync.Mutex
	saved savedListings
}

type savedListings struct {
	LastRun  time.Time                    `json:"last_run"`
	Taken    time.Time                    `json:"taken"`
	ByPrefix map[string][]snapshot.Object `json:"by_prefix"`
}

// Listings returns the store with its saved listings, unless they are too old. lastRun is when the swarm's last run of
// backups ended, so each run outdates them too. Nothing may be removed on their evidence.
func (c Cache) Listings(store snapshot.Store, cluster string, lastRun time.Time) *Listings {
	l := &Listings{Store: store, saved: savedListings{LastRun: lastRun, Taken: time.Now(), ByPrefix: map[string][]snapshot.Object{}}}
	dir := c.dirOf(store, cluster)
	if dir == "" {
		return l
	}
	l.file = dir + ".json"
	saved, _ := durable.ReadJSON[savedListings](l.file, "listing") // without them, the store is asked
	if saved == nil || saved.ByPrefix == nil {
		return l
	}
	if age := time.Since(saved.Taken); saved.LastRun.Equal(lastRun) && age >= 0 && age < listingLifetime {
		l.saved = *saved
		l.isReused = true
	}
	return l
}

// List implements snapshot.Store.
func (l *Listings) List(ctx context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		objects, err := l.list(ctx, prefix)
		if err != nil {
			yield(snapshot.Object{}, err)
		}
		for _, o := range objects {
			if !yield(o, nil) {
				return
			}
		}
	}
}

func (l *Listings) list(ctx context.Context, prefix string) ([]snapshot.Object, error) {
	l.mutex.Lock()
	objects, isKnown := l.saved.ByPrefix[prefix]
	l.mutex.Unlock()
	if isKnown {
		return objects, nil
	}
	for o, err := range l.Store.List(ctx, prefix) {
		if err != nil {
			return nil, err
		}
		objects = append(objects, o)
	}
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.saved.ByPrefix[prefix] = objects
	return objects, nil
}

// Save keeps large listings for the next check. found has the backups that they list. If one of these is damaged,
// the next check queries the store again, so that a repair shows at once.
func (l *Listings) Save(found []*Backup) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	count := 0
	for _, objects := range l.saved.ByPrefix {
		count += len(objects)
	}
	hasDamage := slices.ContainsFunc(found, func(b *Backup) bool { return b.Damaged || b.EarlierDamaged })
	if l.file != "" && !l.isReused && count > fewObjects && !hasDamage {
		_ = durable.WriteJSON(l.file, l.saved) // without them, the store is asked
	}
}
