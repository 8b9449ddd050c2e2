package node

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/swarmdr/swarmdr/internal/swarm/data"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// canPrefetch reports whether the files of t can be downloaded while its tasks are still stopping.
// restic must not write inside the mount then, where a container could redirect it with a symbolic
// link. Only Docker's own volumes have a place beside the mount that the container cannot reach.
func (w *worker) canPrefetch(t target) bool {
	return t.HasFiles() && t.path != "" && !t.resumed && !t.onHost && !t.File && !isMountPoint(t.path)
}

func (t target) prefetchDir() string { return t.path + data.StagingName }

// stage fills the staging directory of t. No container may use t.
func (w *worker) stage(ctx context.Context, t target) error {
	if err := durable.Remove(t.stagingDir()); err != nil {
		return err
	}
	var err error
	if !t.prefetched {
		err = w.download(ctx, t, t.stagingDir())
	} else if durable.Rename(t.prefetchDir(), t.stagingDir()) != nil { // a project quota forbids the rename
		err = errors.Join(durable.Remove(t.prefetchDir()), w.download(ctx, t, t.stagingDir()))
	}
	if err != nil {
		return err
	}
	dir, err := t.staged()
	for _, name := range t.emptied {
		err = cmp.Or(err, empty(dir, name))
	}
	return err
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
	for _, e := range entries {
		err = cmp.Or(err, root.RemoveAll(filepath.Join(name, e.Name())))
	}
	return cmp.Or(err, durable.SyncFileSystem(dir))
}

// download replaces dir with the files in the backup of t, and makes them durable.
func (w *worker) download(ctx context.Context, t target, dir string) error {
	r, err := w.source(ctx)
	if err != nil {
		return err
	}
	if err := errors.Join(durable.Remove(dir), durable.MkdirAll(dir)); err != nil {
		return err
	}
	w.reportProgress(r, "restoring "+t.Data.String())
	only := ""
	if t.Nested {
		only = t.Path
	}
	if err := syncDuring(dir, func() error { return r.Restore(ctx, t.Snapshot, only, dir, false) }); err != nil {
		return remoteError{err.Error(), ErrUnreadable}
	}
	return nil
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
