package restic

import (
	"context"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/store/relay"
)

// listsForParent reports whether it lists all snapshots to find the parent of a backup. Other versions must upload
// directly: from 0.17, restic cancels a request after five minutes without progress, and sees none behind the relay.
func (p Program) listsForParent() bool { return !p.atLeast("0.15") }

// connect runs a call, through a relay if that saves the listing of all snapshots.
func (r *Repository) connect(ctx context.Context, c call) error {
	if r.Bucket == nil || c.searchesFor == "" {
		return r.execute(ctx, c, nil)
	}
	o := relay.Options{Bucket: r.Bucket, Repository: r.Path, Snapshot: c.searchesFor, Cached: r.cachedSnapshots()}
	if c.inBackground {
		o.BeforeUpload = lowerPriority
	}
	server, err := relay.Start(o)
	if err != nil {
		return err
	}
	defer server.Close()
	return r.execute(ctx, c, server)
}

// explain summarizes restic's error output. It adds the cause that only the relay knows, if there is one.
func explain(stderr string, via *relay.Relay) string {
	if via == nil || via.Failure() == nil {
		return summarize(stderr)
	}
	return fmt.Sprintf("%s; the last error of the bucket was: %v", summarize(stderr), via.Failure())
}
