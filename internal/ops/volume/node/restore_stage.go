package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// canPrefetch reports whether the files of t can be downloaded while its tasks run. restic must not write where
// a container could redirect it with a symbolic link, so it needs a place beside the mount that none can reach.
func (t target) canPrefetch(users []user, table mountTable) bool {
	parent := filepath.Dir(t.path)
	isReachable := slices.ContainsFunc(users, func(u user) bool { return u.Writable && u.place.contains(table.placeOf(parent)) })
	isFreshDirRestore := t.HasFiles() && t.path != "" && !t.resumed && !t.File
	isExposed := (t.onHost && isReachable) || t.isOnShare() // the containers of other nodes are unknown
	return isFreshDirRestore && !isMountPoint(t.path) && pathExists(parent) && !isExposed
}

// fetch downloads the files of the targets ahead of a restore. It changes no mount.
func (rs *restorer) fetch(ctx context.Context) error {
	targets, j, err := rs.lockTargets(ctx)
	if err != nil {
		return err
	}
	users, table, err := rs.runningUsers(ctx)
	if err != nil {
		return err
	}
	targets = slices.DeleteFunc(targets, func(t target) bool { return rs.skips(t) || t.prefetched })
	if err := rs.checkSpaceFor(ctx, targets); err != nil {
		return err
	}
	if err := rs.tryTargets(ctx, targets); err != nil {
		return err
	}
	for _, t := range outermostTargets(targets) { // a place beside an inner mount would move with the outer one
		if !t.canPrefetch(users, table) {
			continue
		}
		if err := rs.forgetPrefetched(t, j); err != nil {
			return err
		}
		if err := rs.download(ctx, t, t.prefetchDir()); err != nil {
			return errors.Join(fmt.Errorf("restore %s: %w", t.Data, err), durable.Remove(t.prefetchDir()))
		}
		j[t.prefetchDir()] = t.Snapshot
		if err := rs.saveJournal(j); err != nil {
			return err
		}
	}
	return nil
}

func (rs *restorer) discard(ctx context.Context) error {
	targets, j, err := rs.lockTargets(ctx)
	for _, t := range targets {
		if j[t.stagingDir()] == rs.stagedValue(t) {
			err = errors.Join(err, rs.unstage(t, j))
		}
		if t.path == "" || t.File {
			continue
		}
		if err := rs.forgetPrefetched(t, j); err != nil {
			return err
		}
		err = errors.Join(err, durable.Remove(t.prefetchDir()))
	}
	return err
}

// forgetPrefetched keeps a later, interrupted download from counting as complete.
func (rs *restorer) forgetPrefetched(t target, j journal) error {
	if j[t.prefetchDir()] == "" {
		return nil
	}
	delete(j, t.prefetchDir())
	return rs.saveJournal(j)
}

// hasRecentRestore protects a complete download, because its restore holds no lock while it waits for other nodes.
func (w *worker) hasRecentRestore() bool {
	info, err := os.Stat(statePath(w.Host, journalFile))
	return err == nil && time.Since(info.ModTime()) < 24*time.Hour
}

// removePrefetched removes what an interrupted restore has downloaded beside the mounts of a backup. It does nothing while a
// restore runs on this host, because that may have another name for the same directory.
func (b *backup) removePrefetched(ctx context.Context) {
	for _, m := range b.Mounts {
		l, err := b.locate(ctx, m)
		t := target{Mount: m, location: l}
		if err != nil || !isDir(t.path) || !pathExists(t.prefetchDir()) {
			continue
		}
		if err := (&restorer{worker: b.worker}).removePrefetched(t); err != nil && !errors.Is(err, durable.ErrLocked) {
			b.step("warning: %s is left of an interrupted restore, and cannot be removed: %v", t.prefetchDir(), err)
		}
	}
}

func (rs *restorer) removePrefetched(t target) error {
	lock, err := tryLock(statePath(rs.Host, restoreLock), durable.Lock)
	if err != nil {
		return err
	}
	defer lock.Close()
	j, err := rs.readJournal()
	if err != nil {
		return err
	}
	if j[t.prefetchDir()] != "" && rs.hasRecentRestore() {
		return nil
	}
	rs.savedJournal = maps.Clone(j)
	if err := rs.forgetPrefetched(t, j); err != nil {
		return err
	}
	rs.step("removing %s, which an interrupted restore has left", t.prefetchDir())
	return durable.Remove(t.prefetchDir())
}

func (t target) prefetchDir() string { return t.path + datadir.StagingName }

// stage fills the staging directory of t. No container may use t.
func (rs *restorer) stage(ctx context.Context, t target) error {
	if err := durable.Remove(t.stagingDir()); err != nil {
		return err
	}
	if !t.prefetched || durable.Rename(t.prefetchDir(), t.stagingDir()) != nil { // a project quota forbids the rename
		if err := durable.Remove(t.prefetchDir()); err != nil {
			return err
		}
		if err := rs.download(ctx, t, t.stagingDir()); err != nil {
			return err
		}
	}
	dir, err := t.staged(t.Path)
	if err == nil && t.Paused != "" && t.ChangesSnapshot == "" {
		err = t.addPaused(dir)
	}
	if err != nil {
		return err
	}
	if err := rs.renameReserved(t, dir); err != nil {
		return err
	}
	for _, name := range t.emptied {
		if err := empty(dir, name); err != nil {
			return err
		}
	}
	return rs.dropOwn(t, dir)
}

// dropOwn removes from dir what a backup of an earlier version, or of another host, has in the places of t.own.
func (rs *restorer) dropOwn(t target, dir string) error {
	for _, path := range t.own {
		name := path[len(t.path)+1:]
		if isNASDirectory(path) {
			if !pathExists(path) || !pathExists(filepath.Join(dir, name)) {
				continue
			}
			rs.step("warning: %s belongs to the file server, so the backup's files with that name are not restored", t.shown(path))
		}
		if err := removeInside(dir, name); err != nil {
			return err
		}
	}
	return nil
}

// renameReserved gives another name to files in the backup that would collide with the staging directory.
func (rs *restorer) renameReserved(t target, dir string) error {
	reserved := filepath.Join(dir, datadir.StagingName)
	if t.File || !pathExists(reserved) {
		return nil
	}
	name := datadir.StagingName + "-from-backup"
	for pathExists(filepath.Join(dir, name)) {
		name += "-2"
	}
	rs.step("warning: swarmdr needs the name %s in %s, so the files with that name are restored as %s", datadir.StagingName, t.Data, name)
	return durable.Rename(reserved, filepath.Join(dir, name))
}

func (t target) addPaused(dir string) error {
	paused, err := t.staged(t.Paused)
	if err != nil {
		return err
	}
	if err := mergeWithTime(paused, dir, dir); err != nil {
		return err
	}
	return durable.SyncFileSystem(dir)
}

// empty removes a file below dir, or the contents of a directory. Links do not lead it out of dir.
func empty(dir, name string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // it is only read
	if info, err := root.Lstat(name); err != nil || !info.IsDir() {
		return root.RemoveAll(name)
	}
	entries, err := fs.ReadDir(root.FS(), name)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := root.RemoveAll(filepath.Join(name, e.Name())); err != nil {
			return err
		}
	}
	return durable.SyncFileSystem(dir)
}

// removeInside removes a file or a directory below dir. Links do not lead it out of dir.
func removeInside(dir, name string) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close() //nolint:errcheck // it is only read
	return cmp.Or(root.RemoveAll(name), durable.SyncFileSystem(dir))
}

// download replaces dir with the files in the backup of t, and makes them durable.
func (rs *restorer) download(ctx context.Context, t target, dir string) error {
	r, err := rs.source(ctx)
	if err != nil {
		return err
	}
	removeCache, err := rs.useOwnCache(r)
	defer removeCache()
	if err := errors.Join(err, durable.Remove(dir), durable.MkdirAll(dir)); err != nil {
		return err
	}
	if err := copyLabel(t.path, dir); err != nil { // the files inherit it, and Docker does not relabel a bind
		return err
	}
	if t.isOnShare() {
		r.MayLoseOwner = func(path string) bool { return !t.isContent(path) }
	}
	r.NotReadBack = sync.OnceFunc(func() {
		text := fmt.Sprintf("The files of %s were not read back, because its file system refuses some metadata. That needs restic 0.17 or later.", t.Data)
		rs.result.RestoreWarnings = append(rs.result.RestoreWarnings, text)
	})
	rs.reportProgress(r, stepRestoring+t.Data.String())
	return syncDuring(dir, func() error {
		if err := restorePart(ctx, r, t.Part, dir); err != nil {
			return err
		}
		rs.warnOfLostACLs(t, dir)
		return t.checkInnerSpace(dir)
	})
}

// syncDuring makes what write creates below dir durable. It also syncs while write runs, so that the disk
// works while restic decrypts.
func syncDuring(dir string, write func() error) error {
	done := make(chan error, 1)
	go func() { done <- write() }()
	var syncErr error // the kernel reports a failed write only once
	for {
		select {
		case err := <-done:
			return cmp.Or(err, syncErr, durable.SyncFileSystem(dir))
		case <-time.After(100 * time.Millisecond):
			syncErr = cmp.Or(syncErr, durable.SyncFileSystem(dir))
		}
	}
}
