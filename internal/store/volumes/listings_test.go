package volumes

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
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
					listings := cache.Listings(file.New(dir), "cluster", workload.New(swarm))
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
					time.Sleep(listingLifetime / 2)
					check()
				}
				if got := check(); got != c.objects-1 {
					t.Errorf("an hour after the removal of one of %d objects, %d are listed", c.objects, got)
				}
			})
		})
	}
}
