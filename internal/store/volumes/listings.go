package volumes

import (
	"context"
	"iter"
	"math/rand/v2"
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
	// An agent keeps a listing for one hour per objectsPerHour, so that its downloads do not grow with the store. It can
	// overlook deleted objects for that long. The maximum exceeds the six hours between two runs.
	objectsPerHour     = 5000
	minListingLifetime = time.Hour
	maxListingLifetime = 8 * time.Hour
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
	// LastRun is when the swarm's last run or removal of backups ended.
	LastRun     time.Time                    `json:"last_run"`
	Taken       time.Time                    `json:"taken"`
	SpotChecked time.Time                    `json:"spot_checked,omitzero"`
	ByPrefix    map[string][]snapshot.Object `json:"by_prefix"`
}

// Listings returns the store with its saved listings, unless they have expired, precede a recovery, lack a run that has
// ended, or fail a spot check. Nothing may be removed on their evidence.
func (c Cache) Listings(ctx context.Context, store snapshot.Store, cluster string, swarm *workload.Model) *Listings {
	l := &Listings{Store: store, saved: savedListings{
		Timeline: swarm.Lineage().Own().ID,
		LastRun:  swarm.Policy().Runs.Ended,
		Taken:    time.Now(),
		ByPrefix: map[string][]snapshot.Object{},
	}}
	dir := c.dirOf(store, cluster)
	if dir == "" {
		return l
	}
	l.file = dir + ".json"
	saved, _ := durable.ReadJSON[savedListings](l.file, "listing") // without them, the store is asked
	if saved == nil || saved.ByPrefix == nil || saved.Timeline != l.saved.Timeline || !saved.LastRun.Equal(l.saved.LastRun) {
		return l
	}
	if isRecent(saved.Taken, saved.lifetime()) && l.passesSpotCheck(ctx, saved) {
		l.saved = *saved
		l.isReused = true
	}
	return l
}

func (s *savedListings) count() (objects int) {
	for _, listing := range s.ByPrefix {
		objects += len(listing)
	}
	return objects
}

func (s *savedListings) lifetime() time.Duration {
	hours := time.Duration(s.count()/objectsPerHour) * time.Hour
	return min(max(hours, minListingLifetime), maxListingLifetime)
}

// isRecent is false for a time in the future, which follows a change of the clock.
func isRecent(t time.Time, limit time.Duration) bool {
	age := time.Since(t)
	return age >= 0 && age < limit
}

// passesSpotCheck asks the store once an hour for a random object of each listing. That shows an unavailable store and
// the loss of all objects of a listing as early as in a smaller store. It usually misses the loss of one service's backups.
func (l *Listings) passesSpotCheck(ctx context.Context, saved *savedListings) bool {
	if isRecent(saved.Taken, minListingLifetime) || isRecent(saved.SpotChecked, minListingLifetime) {
		return true
	}
	for _, objects := range saved.ByPrefix {
		if len(objects) > 0 && !l.isStoredAlone(ctx, objects[rand.IntN(len(objects))].Name) {
			return false
		}
	}
	saved.SpotChecked = time.Now()
	_ = durable.WriteJSON(l.file, saved) // a failure costs only another spot check
	return true
}

// isStoredAlone is false after an error, so that a new listing reports it. It is also false for the config of a repository
// that has a marker of damage, which a killed run may have left.
func (l *Listings) isStoredAlone(ctx context.Context, name string) bool {
	sizes, _ := list(ctx, l.Store, name)
	return len(sizes) == 1 && sizes[name] > 0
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
	switch {
	case l.file == "" || l.isReused:
	case l.isWorthSaving(found):
		_ = durable.WriteJSON(l.file, l.saved) // without them, the store is asked
	default:
		_ = os.Remove(l.file) // there may be none
	}
}

func (l *Listings) isWorthSaving(found []*Backup) bool {
	return l.saved.count() > fewObjects && !slices.ContainsFunc(found, func(b *Backup) bool { return b.Damaged || b.EarlierDamaged })
}
