package delta

import (
	"context"
	"time"

	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// ReadWholeHistory is ReadHistory with every manifest. It does not read those in loaded again,
// and leaves out the ones that have failed to load.
func ReadWholeHistory(ctx context.Context, s snapshot.Store, cluster string, trusted []string, loaded []snapshot.Loaded) (*History, error) {
	cache := map[snapshot.Name]*snapshot.Manifest{}
	for _, l := range loaded {
		if cache[l.Name] = nil; l.Err == nil {
			cache[l.Name] = l.Manifest
		}
	}
	return ReadHistory(ctx, s, cluster, HistoryOptions{Trusted: trusted, Now: time.Now(), Period: AllTime, Cache: cache})
}
