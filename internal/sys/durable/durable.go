// Package durable is the only code of swarmdr that syncs, renames and locks files. When its functions
// return, the result survives a power failure: data is synced before the rename that makes it visible,
// and the directory after.
package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// WriteFile replaces path with data:
//
//	open(dir/.path.*), write, fsync, rename(path), fsync(dir)
func WriteFile(path string, data []byte, perm fs.FileMode) (err error) {
	dir := filepath.Dir(path)
	f, err := os.CreateTemp(dir, "."+filepath.Base(path)+".*")
	if err != nil {
		return fmt.Errorf("create file in %s: %w", dir, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, ignoreMissing(os.Remove(f.Name())))
		}
	}()
	_, err = f.Write(data)
	if err := finish(f, perm, err); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return SyncDir(dir)
}

// RemoveUnfinished removes the temporary files that a killed WriteFile has left for path. Only its sole writer may call it.
func RemoveUnfinished(path string) {
	dir := filepath.Dir(path)
	entries, _ := os.ReadDir(dir) // a file that stays does no harm
	for _, e := range entries {
		if strings.HasPrefix(e.Name(), "."+filepath.Base(path)+".") {
			_ = os.Remove(filepath.Join(dir, e.Name()))
		}
	}
}

func finish(f *os.File, perm fs.FileMode, err error) error {
	if err == nil {
		err = errors.Join(f.Chmod(perm), f.Sync())
	}
	return errors.Join(err, f.Close())
}

func ignoreMissing(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// renameNoReplace takes two steps on NFS, GlusterFS and CephFS, which refuse all flags of renameat2(2). There it would
// replace a file that is created between these steps.
func renameNoReplace(from, to string) error {
	err := unix.Renameat2(unix.AT_FDCWD, from, unix.AT_FDCWD, to, unix.RENAME_NOREPLACE)
	if !errors.Is(err, unix.EINVAL) && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if _, err := os.Lstat(to); err == nil {
		return unix.EEXIST
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return unix.Rename(from, to)
}

// Exchange swaps two paths of one directory in one step, so that neither is ever
// missing: renameat2(EXCHANGE), fsync(dir).
func Exchange(a, b string) error {
	if filepath.Dir(a) != filepath.Dir(b) {
		return fmt.Errorf("exchange %s and %s: not in the same directory", a, b)
	}
	if err := unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE); err != nil {
		return fmt.Errorf("exchange %s and %s: %w", a, b, err)
	}
	return SyncDir(filepath.Dir(a))
}

// Rename renames a file or directory within its directory. The new name must not
// exist.
func Rename(from, to string) error {
	if err := renameNoReplace(from, to); err != nil {
		return fmt.Errorf("rename %s to %s: %w", from, to, err)
	}
	return SyncDir(filepath.Dir(to))
}

// MoveEntries moves entries of the directory from into the directory to without replacing existing
// entries.
func MoveEntries(from, to string, names []string) error {
	for _, name := range names {
		if err := renameNoReplace(filepath.Join(from, name), filepath.Join(to, name)); err != nil {
			return fmt.Errorf("move %s to %s: %w", filepath.Join(from, name), to, err)
		}
	}
	return errors.Join(SyncDir(to), SyncDir(from))
}

// SyncFileSystem makes everything on the file system of dir durable. Unlike SyncTree, it opens no file
// below dir, which may contain millions of files, and named pipes.
func SyncFileSystem(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	if err := unix.Syncfs(int(f.Fd())); err != nil {
		return &fs.PathError{Op: "sync", Path: dir, Err: err}
	}
	return nil
}

// RemoveFile removes a file, never a directory. A missing file is not an error.
func RemoveFile(path string) error {
	if err := unix.Unlink(path); err != nil {
		return ignoreMissing(&fs.PathError{Op: "remove", Path: path, Err: err})
	}
	return SyncDir(filepath.Dir(path))
}

// Remove removes a file or a whole directory. A missing path is not an error.
func Remove(path string) error {
	if err := os.RemoveAll(path); err != nil {
		return err
	}
	return ignoreMissing(SyncDir(filepath.Dir(path)))
}

// MkdirAll creates path and its missing parents with mode 0700 and syncs each.
func MkdirAll(path string) error {
	if _, err := os.Stat(path); err == nil {
		return nil
	}
	if err := MkdirAll(filepath.Dir(path)); err != nil {
		return err
	}
	if err := os.Mkdir(path, 0o700); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// SyncDir makes the names in dir durable.
func SyncDir(dir string) error { return syncPath(dir) }

// SyncTree makes root and everything below it durable.
func SyncTree(root string) error {
	return filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if !d.IsDir() && !d.Type().IsRegular() {
			return nil
		}
		return syncPath(path)
	})
}

func syncPath(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	if err := errors.Join(f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("sync %s: %w", path, err)
	}
	return nil
}
