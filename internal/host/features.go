package host

import (
	"context"
	"log/slog"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// detectTimeout limits how long an unresponsive bucket can delay a write.
const detectTimeout = 15 * time.Second

// DetectFeatures probes the servers of buckets that are new to this host. A failure is only
// logged: the spool or another store may take the snapshot, and the write reports it.
func DetectFeatures(ctx context.Context, stores []snapshot.Store) {
	ctx, cancel := context.WithTimeout(ctx, detectTimeout)
	defer cancel()
	for _, store := range stores {
		if bucket, ok := store.(*s3.Store); ok {
			if err := bucket.DetectFeatures(ctx); err != nil {
				slog.Warn("cannot detect which features the server supports", "store", store.URL(), "error", err)
			}
		}
	}
}
