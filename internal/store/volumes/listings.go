package volumes

import (
	"context"
	"iter"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

const (
	// fewObjects is the size up to which listings cost too little to be kept.
	fewObjects = 500
	// listingLifetime limits how long an agent overlooks a deleted object.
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
	// Timeline is needed because a recovery resets the swarm's record of its runs, while the store keeps their backups.
	Timeline string `json:"timeline"`
	// LastRun is when the swarm's last run of backups ended, and Runs counts those that had begun.
	LastRun  time.Time                    `json:"last_run"`
	Runs     int                          `json:"runs"`
	Taken    time.Time                    `json:"taken"`
	ByPrefix map[string][]snapshot.Object `json:"by_prefix"`
}

// Listings returns the store with its saved listings, unless they are older than an hour or than a recovery, or lack a
// run that has ended. Nothing may be removed on their evidence.
func (c Cache) Listings(store snapshot.Store, cluster string, swarm *workload.Model) *Listings {
	l := c.newListings(store, cluster)
	l.saved.setRuns(swarm.Lineage(), swarm.Policy().Runs)
	l.reuse(swarm, listingLifetime)
	return l
}

func (c Cache) newListings(store snapshot.Store, cluster string) *Listings {
	l := &Listings{Store: store, saved: savedListings{Taken: time.Now(), ByPrefix: map[string][]snapshot.Object{}}}
	if dir := c.dirOf(store, cluster); dir != "" {
		l.file = dir + ".json"
	}
	return l
}

func (s *savedListings) setRuns(lineage workload.Lineage, runs workload.Runs) {
	s.Timeline = lineage.Own().ID
	s.LastRun = runs.Ended
	s.Runs = runs.Log.Count
}

func (l *Listings) reuse(swarm *workload.Model, lifetime time.Duration) {
	if l.file == "" {
		return
	}
	saved, _ := durable.ReadJSON[savedListings](l.file, "listing") // without them, the store is asked
	if saved == nil || saved.ByPrefix == nil {
		return
	}
	hasAllRuns := saved.Timeline == swarm.Lineage().Own().ID && saved.LastRun.Equal(swarm.Policy().Runs.Ended)
	if age := time.Since(saved.Taken); hasAllRuns && age >= 0 && age < lifetime {
		l.saved = *saved
		l.isReused = true
	}
}

// List implements snapshot.Store, except that the objects that a run has added come last.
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
	switch {
	case l.file == "" || l.isReused:
	case l.isWorthSaving(found):
		_ = durable.WriteJSON(l.file, l.saved) // without them, the store is asked
	default:
		_ = os.Remove(l.file) // there may be none
	}
}

func (l *Listings) isWorthSaving(found []*Backup) bool {
	count := 0
	for _, objects := range l.saved.ByPrefix {
		count += len(objects)
	}
	return count > fewObjects && !slices.ContainsFunc(found, func(b *Backup) bool { return b.Damaged || b.EarlierDamaged })
}
