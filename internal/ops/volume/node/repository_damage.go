package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// checkRepository runs restic's check. It returns restic.ErrDamaged only for what the store confirms.
func (mt *maintainer) checkRepository(ctx context.Context, r *repository) error {
	if err := mt.checkIndexFiles(ctx, r); err != nil {
		return err
	}
	complaints, failure := r.Check(ctx)
	if err := r.confirmPacks(ctx, complaints); err != nil {
		return errors.Join(err, failure)
	}
	hasFailedRequest := complaints.Retried || len(complaints.Missing) > 0
	if failure == nil || ctx.Err() != nil || (complaints.Contents == "" && hasFailedRequest) {
		return failure
	}
	mt.step("checking the repository in %s again, without this host's cache", r.store.URL())
	r.EmptyCache()
	uncached := *r.Repository
	uncached.CacheDir = ""
	complaints, failure = uncached.Check(ctx)
	switch {
	case complaints.Contents == "":
		return errors.Join(r.confirmPacks(ctx, complaints), failure)
	case !complaints.Retried: // restic has read everything from the store, which has answered each request
		err := fmt.Errorf("%w: restic reports %q", restic.ErrDamaged, complaints.Contents)
		if complaints.IsAboutIndex() {
			return restic.IndexError{Err: err}
		}
		return err
	}
	// restic also repeats a request whose answer is damaged.
	return errors.Join(r.confirmHashes(ctx), failure)
}

// checkIndexFiles verifies the hash of each new or changed index file, and of all once a day. restic reads them from its
// cache, but every restore needs them all from the store.
func (mt *maintainer) checkIndexFiles(ctx context.Context, r *repository) error {
	known, _ := durable.ReadJSON[[]string](mt.noteFile(r, "hashed"), "digests") // without it, all are read
	var verified []string
	for o, err := range r.store.List(ctx, r.Path+indexDir) {
		if err != nil {
			return err
		}
		version := digest(fmt.Sprintln(o.Name, o.Size, o.Modified.UnixNano(), o.ETag, time.Now().YearDay()))
		if known == nil || !slices.Contains(*known, version) {
			if err := r.checkHash(ctx, o.Name); err != nil {
				return err
			}
		}
		verified = append(verified, version)
	}
	_ = durable.WriteJSON(mt.noteFile(r, "hashed"), verified) // a failure costs only another reading
	return nil
}

// confirmPacks asks the store for the packs that restic has complained about.
func (r *repository) confirmPacks(ctx context.Context, c restic.Complaints) error {
	if len(c.Missing)+len(c.Resized) == 0 {
		return nil
	}
	names, err := r.objects(ctx, packDir)
	if err != nil {
		return err
	}
	find := func(id string) (string, bool) {
		prefix := path.Join(r.Path, "data", id[:2], id)
		i, _ := slices.BinarySearch(names, prefix)
		if i == len(names) || !strings.HasPrefix(names[i], prefix) {
			return "", false
		}
		return names[i], true
	}
	for _, id := range c.Missing {
		if _, found := find(id); !found {
			return fmt.Errorf("%w: pack %s does not exist", restic.ErrDamaged, id)
		}
	}
	for _, id := range c.Resized {
		if name, found := find(id); found {
			if err := r.checkHash(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// confirmHashes reads the objects up to the first damaged one, and the packs last.
func (r *repository) confirmHashes(ctx context.Context) error {
	for _, dir := range []string{keyDir, indexDir, snapshotDir, packDir} {
		names, err := r.objects(ctx, dir)
		if err != nil {
			return err
		}
		for _, name := range names {
			if err := r.checkHash(ctx, name); err != nil {
				return err
			}
		}
	}
	return nil
}

// objects returns the sorted names of the objects with a prefix in the repository that are named by their hashes.
func (r *repository) objects(ctx context.Context, prefix string) (names []string, err error) {
	for o, err := range r.store.List(ctx, r.Path+prefix) {
		if err != nil {
			return nil, err
		}
		if volumes.IsNamedByHash(o.Name) {
			names = append(names, o.Name)
		}
	}
	return names, context.Cause(ctx)
}

// checkHash verifies the hash of an object. It accepts a missing object, because a paused copy may remove its first
// pass meanwhile. restic reports a missing pack.
func (r *repository) checkHash(ctx context.Context, name string) error {
	err := volumes.CopyObject(ctx, io.Discard, r.store, name)
	switch {
	case errors.Is(err, snapshot.ErrNotExist):
		return nil
	case errors.Is(err, restic.ErrDamaged) && strings.HasPrefix(name, r.Path+keyDir) && r.KeyHint != "": // the other key is intact
		return nil
	case errors.Is(err, restic.ErrDamaged) && strings.HasPrefix(name, r.Path+indexDir):
		return restic.IndexError{Err: err}
	}
	return err
}
