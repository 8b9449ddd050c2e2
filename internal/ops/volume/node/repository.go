package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/s3"
	"github.com/swarmdr/swarmdr/internal/store/storeio"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// maintainer carries out a request that verifies, prunes or repairs this host's repositories.
type maintainer struct{ *worker }

// The directories of a repository.
const (
	packDir     = "/data/"
	indexDir    = "/index/"
	keyDir      = "/keys/"
	snapshotDir = "/snapshots/"
)

// repository is this host's current repository in a store.
type repository struct {
	*restic.Repository
	store  snapshot.Store
	exists bool
	// hasNotedKey means that KeyHint is the fast key of an earlier request.
	hasNotedKey bool
}

func (r *repository) location() Location { return Location{r.store.URL(), r.Path} }

// inEachStore calls work for each store, so that a store that fails does not hold up the others.
func (w *worker) inEachStore(ctx context.Context, work func(*repository) error) (failed []error) {
	password, err := w.ownPassword()
	if err != nil {
		return []error{err}
	}
	stores, err := w.stores()
	if err != nil {
		return []error{err}
	}
	for _, store := range stores {
		r, err := w.openRepository(ctx, store, password)
		if err == nil {
			err = work(r)
		}
		if err != nil {
			failed = append(failed, inStore(store, err))
		}
	}
	return failed
}

// inStore names the store in an error, unless the node's own disk is the cause.
func inStore(store snapshot.Store, err error) error {
	if errors.Is(err, errkind.DiskFull) {
		return err
	}
	return fmt.Errorf("store %s: %w", store.URL(), err)
}

// openRepository asks the store and not restic, which saves a run of that program.
func (w *worker) openRepository(ctx context.Context, store snapshot.Store, password string) (*repository, error) {
	if dir, ok := store.(*file.Store); ok { // its disk may not be mounted
		if err := dir.Ready(ctx); err != nil {
			return nil, err
		}
	}
	path, exists, err := volumes.CurrentRepository(ctx, store, volumes.RepositoryPath(w.Cluster, w.Hostname, password))
	if err != nil {
		return nil, err
	}
	r := &repository{Repository: w.newRepository(path, password), store: store, exists: exists}
	r.CacheDir = statePath(w.Host, backupCache)
	r.ExcludesPrune = true // by repositoryLock
	r.Bucket, _ = store.(*s3.Store)
	if exists {
		w.chooseKey(ctx, r)
	}
	r.Backend, err = host.ResticBackend(store)
	return r, err
}

// checkConfig returns restic.ErrDamaged if a repository has data but no config.
func (r *repository) checkConfig(ctx context.Context) error {
	if r.exists {
		return nil
	}
	found, err := exists(ctx, r.store, r.Path+packDir)
	if !found {
		return err
	}
	if found, err = exists(ctx, r.store, r.Path+"/config"); found || err != nil { // another backup may have created it meanwhile
		return err
	}
	return fmt.Errorf("%w: %s has no config file", restic.ErrDamaged, r.Path)
}

// withoutLocks returns the store for the objects that swarmdr adds to a repository. restic does not lock its own objects, so a
// locked one could outlast them.
func (r *repository) withoutLocks() snapshot.Store {
	if r.Bucket == nil {
		return r.store
	}
	return r.Bucket.WithoutLocks()
}

func (b *backup) initOnce(ctx context.Context, r *repository) error {
	if r.exists {
		return nil
	}
	lock, err := durable.Lock(ctx, statePath(b.Host, initLock))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := b.initialize(ctx, r); !errors.Is(err, errLockedKey) {
		return err
	}

	// restic creates no repository beside a key, so the next path is used.
	if err := volumes.MarkDamaged(ctx, r.store, r.Path, errLockedKey); err != nil {
		return err
	}
	next, err := b.openRepository(ctx, r.store, r.Password)
	if err != nil {
		return err
	}
	*r = *next
	return b.initialize(ctx, r)
}

var errLockedKey = fmt.Errorf("%w: only a locked key file is left of it", restic.ErrDamaged)

// initialize creates the repository on disk and uploads it. restic would overwrite a config that a copy has written during
// the seconds that it needs for the key. With credentials that are limited to a prefix, it may also be unable to create one: version 0.14
// asks whether the bucket exists, and later ones need a 404 for the missing config.
func (b *backup) initialize(ctx context.Context, r *repository) error {
	if isCreated, err := r.isCreated(ctx); isCreated || err != nil {
		return err
	}
	b.step("creating the repository in %s", r.store.URL())
	local := *r.Repository
	dir := filepath.Join(r.CacheDir, "init")
	local.Backend = restic.Backend{URL: dir}
	defer durable.Remove(dir) //nolint:errcheck // it has only an encrypted key, and the next call removes it
	if err := durable.Remove(dir); err != nil {
		return err
	}
	if err := local.Init(ctx); err != nil {
		return err
	}
	err := r.create(ctx, func() error { return r.upload(ctx, os.DirFS(dir)) })
	if errors.Is(err, snapshot.ErrExist) { // either a copy was faster, or versitygw takes a deleted config for an existing one
		return r.create(ctx, func() error { return r.Init(ctx) })
	}
	return err
}

func (r *repository) isCreated(ctx context.Context) (_ bool, err error) {
	if r.exists, err = exists(ctx, r.store, r.Path+"/config"); r.exists || err != nil {
		return r.exists, err
	}
	return false, r.checkConfig(ctx) // a new key would make the data that is there unreadable
}

// create calls initialize unless the repository exists. An interrupted creation leaves a key that would not match the new config.
// The keys are listed before the look for a config, so that none is taken from a copy that has finished meanwhile.
func (r *repository) create(ctx context.Context, initialize func() error) error {
	var stale []string
	for key, err := range r.store.List(ctx, r.Path+keyDir) {
		if err != nil {
			return err
		}
		stale = append(stale, key.Name)
	}
	if isCreated, err := r.isCreated(ctx); isCreated || err != nil {
		return err
	}
	for _, name := range stale {
		err := r.store.Delete(ctx, name)
		if errors.Is(err, snapshot.ErrLocked) {
			return errLockedKey
		}
		if err != nil {
			return err
		}
	}
	return initialize()
}

// upload stores the key and the config of a new repository. It removes the key again if there is another config.
func (r *repository) upload(ctx context.Context, local fs.FS) error {
	store := r.withoutLocks()
	put := func(name string) error {
		data, err := fs.ReadFile(local, name)
		if err != nil {
			return err
		}
		return storeio.Put(ctx, store, name, data)
	}
	keys, _ := fs.Glob(local, r.Path+keyDir+"*") // the pattern is valid
	if len(keys) != 1 {
		return fmt.Errorf("restic has created %d keys for %s", len(keys), r.Path)
	}
	if err := put(keys[0]); err != nil {
		return err
	}
	err := put(r.Path + "/config")
	if errors.Is(err, snapshot.ErrExist) {
		return cmp.Or(store.Delete(ctx, keys[0]), err)
	}
	return err
}

func exists(ctx context.Context, store snapshot.Store, prefix string) (bool, error) {
	for _, err := range store.List(ctx, prefix) {
		return err == nil, err
	}
	return false, nil
}

// UpkeepInterval limits the prune, the sample, and the retention of a large store to once a day. It is shorter than a
// day, so that a daily schedule with jitter misses none.
const UpkeepInterval = 20 * time.Hour

// noteFile returns the path of a file in which the host notes something about a repository.
func (w *worker) noteFile(r *repository, topic string) string {
	return statePath(w.Host, "volume-"+topic+"-"+digest(r.store.URL()+" "+r.Path)+".json")
}
