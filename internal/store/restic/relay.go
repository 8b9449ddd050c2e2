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
		return r.execute(ctx, c, "")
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
	err = r.execute(ctx, c, server.URL())
	if failure := server.Failure(); err != nil && failure != nil && ctx.Err() == nil {
		return fmt.Errorf("%w; the last error of the bucket was: %v", err, failure)
	}
	return err
}
