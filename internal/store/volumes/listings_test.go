package volumes

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestSavedListings(t *testing.T) {
	const many = fewObjects + 1
	for name, c := range map[string]struct {
		objects  int
		found    Backup
		between  func(Cache, *workload.Swarm)
		isReused bool
	}{
		"nothing has happened": {objects: many, isReused: true},
		"a small store":        {objects: fewObjects},
		"a damaged backup":     {objects: many, found: Backup{Damaged: true}},
		"another run":          {objects: many, between: func(_ Cache, s *workload.Swarm) { s.Policy.Runs.Ended = time.Now().Add(-time.Second) }},
		"a recovery":           {objects: many, between: func(_ Cache, s *workload.Swarm) { s.Lineage = append(s.Lineage.OrInitial(), workload.Fork{ID: "next"}) }},
		"an hour later":        {objects: many, between: func(Cache, *workload.Swarm) { time.Sleep(time.Hour) }},
		"a damaged cache": {objects: many, between: func(cache Cache, _ *workload.Swarm) {
			saved, _ := filepath.Glob(cache.Dir + "/*.json")
			require.NoError(t, os.WriteFile(saved[0], []byte("{"), 0o600))
		}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dir := t.TempDir()
				for i := range c.objects {
					require.WriteFile(t, fmt.Sprintf("%s/p/%d", dir, i), "x")
				}
				cache := Cache{Dir: t.TempDir()}
				var swarm workload.Swarm
				swarm.Policy.Runs.Ended = time.Now()
				check := func() int {
					listings := cache.Listings(t.Context(), file.New(dir), "cluster", workload.New(swarm))
					names, err := list(t.Context(), listings, "p/")
					require.NoError(t, err)
					listings.Save([]*Backup{&c.found})
					return len(names)
				}
				check()
				require.NoError(t, os.Remove(dir+"/p/0"))
				if c.between != nil {
					c.between(cache, &swarm)
				}
				if got := check(); (got == c.objects) != c.isReused {
					t.Errorf("after the removal of one of %d objects, %d are listed", c.objects, got)
				}
				for range 2 { // a use of the listings must not renew them
					time.Sleep(minListingLifetime / 2)
					check()
				}
				if got := check(); got != c.objects-1 {
					t.Errorf("an hour after the removal of one of %d objects, %d are listed", c.objects, got)
				}
			})
		})
	}
}

// memoryStore is a fake with one directory, which can be large at no cost.
type memoryStore struct {
	snapshot.Store
	objects int
	err     error
	// listed counts the objects in all answers.
	listed int
}

func (s *memoryStore) URL() string { return "memory" }

func (s *memoryStore) List(_ context.Context, prefix string) iter.Seq2[snapshot.Object, error] {
	return func(yield func(snapshot.Object, error) bool) {
		if s.err != nil {
			yield(snapshot.Object{}, s.err)
			return
		}
		for i := range s.objects {
			if name := fmt.Sprintf("p/%06d", i); strings.HasPrefix(name, prefix) {
				s.listed++
				if !yield(snapshot.Object{Name: name, Size: 1}, nil) {
					return
				}
			}
		}
	}
}

// watcher returns a function that checks the store as an agent does, and returns the number of objects.
func (s *memoryStore) watcher(t *testing.T) func() (int, error) {
	cache := Cache{Dir: t.TempDir()}
	return func() (int, error) {
		listings := cache.Listings(t.Context(), s, "cluster", workload.New(workload.Swarm{}))
		names, err := list(t.Context(), listings, "p/")
		if err == nil {
			listings.Save(nil)
		}
		return len(names), err
	}
}

func TestLargerStoreIsListedLessOften(t *testing.T) {
	t.Parallel()
	for objects, hours := range map[int]int{9_999: 1, 10_000: 2, 50_000: 8} {
		synctest.Test(t, func(t *testing.T) {
			store := &memoryStore{objects: objects}
			check := store.watcher(t)
			wantListed := func(when string, want int) {
				t.Helper()
				store.listed = 0
				if got, err := check(); got != objects || err != nil || store.listed != want {
					t.Errorf("%d objects, %s: the store has listed %d, want %d. The check finds %d: %v", objects, when, store.listed, want, got, err)
				}
			}
			wantListed("at first", objects)
			for range hours - 1 {
				time.Sleep(time.Hour)
				wantListed("after an hour", 1)
			}
			time.Sleep(time.Hour - time.Minute)
			wantListed("within an hour", 0)
			time.Sleep(time.Minute)
			wantListed("at the end of the interval", objects)
		})
	}
}

func TestSpotCheckShowsTotalLossWithinAnHour(t *testing.T) {
	t.Parallel()
	const objects = 3 * objectsPerHour
	for name, change := range map[string]memoryStore{
		"an emptied directory": {},
		"an unavailable store": {err: errors.New("the store is unavailable")},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				store := &memoryStore{objects: objects}
				check := store.watcher(t)
				for range 2 { // the second one is a spot check
					_, err := check()
					require.NoError(t, err)
					time.Sleep(time.Hour)
				}
				*store = change
				for range 2 { // a failed spot check must not count as done
					if got, err := check(); got != 0 || !errors.Is(err, change.err) {
						t.Errorf("the check finds %d objects: %v", got, err)
					}
				}
			})
		})
	}
}
