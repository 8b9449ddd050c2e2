package node

import (
	"context"
	"errors"
	"path/filepath"
	"strconv"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// Without a cache, restic makes a request for each directory, and downloads the index of the whole repository for each
// restore. A cache has only encrypted metadata.

const (
	sharedCache     = restoreCache + "/shared"
	sharedCacheLock = "volume-locks/shared-cache"
)

// useOwnCache gives a download an empty cache, unless it has the shared one. remove deletes it again.
func (rs *restorer) useOwnCache(r *restic.Repository) (remove func(), err error) {
	if r.CacheDir != "" {
		return func() {}, nil
	}
	r.CacheDir = filepath.Join(statePath(rs.Host, restoreCache), strconv.Itoa(rs.slot))
	remove = func() { _ = durable.Remove(r.CacheDir) } // the next restore in this slot removes it
	return remove, durable.Remove(r.CacheDir)
}

// withSharedCache carries out a request of a recovery.
func (w *worker) withSharedCache(ctx context.Context, do func(context.Context) error) error {
	if err := w.hold(ctx, sharedCacheLock, durable.LockShared); err != nil {
		return err
	}
	err := do(ctx)
	if err != nil { // a damaged file must not fail the next attempt too
		(&restic.Repository{CacheDir: statePath(w.Host, sharedCache)}).EmptyCache()
	}
	return err
}

// removeSharedCache leaves a cache that is in use to a later request.
func (w *worker) removeSharedCache() error {
	if !pathExists(statePath(w.Host, sharedCache)) {
		return nil
	}
	lock, err := tryLock(statePath(w.Host, sharedCacheLock), durable.Lock)
	if errors.Is(err, durable.ErrLocked) {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.Close()
	return durable.Remove(statePath(w.Host, sharedCache))
}
