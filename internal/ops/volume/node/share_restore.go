package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

const squashAdvice = "Give root on that host full access to the share during the restore. For NFS, export it with rw and no_root_squash"

func isWritable(dir string) bool { return unix.Access(dir, unix.W_OK) == nil }

// nearestExisting returns a path, or the lowest directory above it that exists.
func nearestExisting(path string) string {
	for !pathExists(path) {
		path = filepath.Dir(path)
	}
	return path
}

// canKeepOldInside is false for a dump, which needs an empty directory.
func (t target) canKeepOldInside() bool { return t.isOnShare() && t.HasFiles() && !t.File }

// keepsOldInside reports whether the share of t has no place beside t for its old data.
func (t target) keepsOldInside() bool {
	isTop := readMounts().at(t.path).point == t.path
	return t.canKeepOldInside() && (isTop || !isWritable(filepath.Dir(t.path)))
}

// oldInside returns the old data that restores have kept inside a directory.
func oldInside(dir string) (paths []string) {
	names, _ := fs.Glob(os.DirFS(dir), oldInfix+"*") // the pattern is valid
	for _, name := range names {
		paths = append(paths, filepath.Join(dir, name))
	}
	return paths
}

// checkShareAccess refuses a share whose server would not let root move the files. It writes nothing.
func (t target) checkShareAccess() error {
	if !t.isOnShare() {
		return nil
	}
	dirs := []string{nearestExisting(t.parentOfStaging())}
	if t.present && !t.keepsOldInside() {
		dirs = append(dirs, filepath.Dir(t.path))
	}
	names, _ := dataEntries(t.path) // it may be missing, or a file
	for _, name := range names {
		if inner := filepath.Join(t.path, name); isDir(inner) && !isWithinAny(inner, t.others) {
			dirs = append(dirs, inner) // a rename changes its entry ".."
		}
	}
	for _, dir := range dirs {
		if err := unix.Access(dir, unix.W_OK); err != nil {
			return fmt.Errorf("root cannot write to %s (%v). %s", t.shown(dir), err, squashAdvice)
		}
	}
	return nil
}

// tryShare checks the backup and the share ahead of the download, which cannot begin while the tasks run.
func (rs *restorer) tryShare(ctx context.Context, t target) error {
	if !t.isOnShare() || t.resumed {
		return nil
	}
	owners, err := rs.ownersToSet(ctx, t)
	if err != nil {
		return err
	}
	return t.tryOwners(owners)
}

// tryOwners refuses a share on which root cannot give the files their owners. Only a write shows that.
// GlusterFS cannot change the owner of an unlinked file, so it uses an empty directory, which is no data if a kill leaves it.
func (t target) tryOwners(owners []volumes.Owner) (err error) {
	probe, err := os.MkdirTemp(nearestExisting(t.parentOfStaging()), probePrefix)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.Remove(probe)) }()
	for _, o := range owners {
		if err := os.Lchown(probe, int(o.UID), int(o.GID)); err != nil {
			return fmt.Errorf("the backup of %s has files of the owner %d:%d, which the share does not let root set (%v). %s",
				t.Data, o.UID, o.GID, errors.Unwrap(err), squashAdvice)
		}
	}
	return nil
}

func (rs *restorer) ownersToSet(ctx context.Context, t target) (owners []volumes.Owner, err error) {
	isOpenToAll := t.Owner.Mode&0o7 == 0o7
	if t.File || (!isOpenToAll && t.Owner != ownerOf(t.path)) {
		owners = append(owners, t.Owner)
	}
	r, err := rs.source(ctx)
	if err != nil {
		return nil, err
	}
	note := func(e restic.Entry) {
		if o := (volumes.Owner{UID: uint32(e.UID), GID: uint32(e.GID)}); t.isContent(e.Path) && !slices.Contains(owners, o) {
			owners = append(owners, o)
		}
	}
	for id, paths := range map[string][]string{t.Snapshot: t.Paths(), t.ChangesSnapshot: t.ChangesPaths()} {
		if id == "" {
			continue
		}
		if err := r.List(ctx, id, paths, note); err != nil {
			return nil, remoteError{err.Error(), ErrUnreadable}
		}
	}
	return owners, nil
}

// isContent is false for the paths of a snapshot that are the directory of t, or lead to it.
func (t target) isContent(path string) bool {
	return slices.ContainsFunc([]string{t.Path, t.Paused}, func(top string) bool {
		return top != "" && volumes.IsWithin(path, top) && (path != top || t.File)
	})
}

// unlessSquashed drops the refusal to change the attributes of a directory on a share. Under root_squash, root may write
// to directories that it does not own, such as the top of an export.
func unlessSquashed(dir string, err error) error {
	if errors.Is(err, fs.ErrPermission) && isOnMountedShare(dir) {
		return nil
	}
	return err
}
