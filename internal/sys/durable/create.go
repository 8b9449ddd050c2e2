package durable

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Partial is the prefix of files that CreateFile has not completed. They are
// visible only on file systems without O_TMPFILE. Code that lists a directory
// must skip them.
const Partial = ".partial-"

// CreateFile writes a new file and never replaces an existing one: fs.ErrExist is
// in the error's tree if path exists. If several writers compete, one wins. The
// file gets its name when it is complete, so that a killed writer leaves nothing:
//
//	open(dir, O_TMPFILE), write…, fsync, linkat(path), fsync(dir)
//
// On a file system without O_TMPFILE (NFS, SMB, FUSE), its name begins with
// Partial until it is complete. There a killed writer leaves such a file.
func CreateFile(path string, perm fs.FileMode, fill func(io.Writer) error) error {
	f, err := unnamed(filepath.Dir(path))
	if errors.Is(err, errNoUnnamed) {
		return createNamed(path, perm, fill)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	defer f.Close()
	if err := complete(f, perm, fill); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	name := fmt.Sprintf("/proc/self/fd/%d", f.Fd())
	if err := unix.Linkat(unix.AT_FDCWD, name, unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return SyncDir(filepath.Dir(path))
}

// createNamed names the file with a link, or where links do not exist (SMB) with
// a rename that replaces nothing.
func createNamed(path string, perm fs.FileMode, fill func(io.Writer) error) (err error) {
	f, err := os.CreateTemp(filepath.Dir(path), Partial+"*")
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	defer func() { err = errors.Join(err, ignoreMissing(os.Remove(f.Name()))) }()
	defer f.Close()
	if err := complete(f, perm, fill); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	err = os.Link(f.Name(), path)
	if errors.Is(err, unix.EPERM) || errors.Is(err, errors.ErrUnsupported) {
		err = renameNoReplace(f.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return SyncDir(filepath.Dir(path))
}

func complete(f *os.File, perm fs.FileMode, fill func(io.Writer) error) error {
	if err := fill(&flushingWriter{file: f}); err != nil {
		return err
	}
	return errors.Join(f.Chmod(perm), f.Sync())
}

// flushBytes is how many bytes flushingWriter writes before it asks the kernel to start
// flushing.
const flushBytes = 8 << 20

// flushingWriter starts writing a large file to disk while the rest of it is produced, so
// that the last sync is short.
type flushingWriter struct {
	file             *os.File
	written, flushed int64
}

func (e *flushingWriter) Write(p []byte) (int, error) {
	n, err := e.file.Write(p)
	e.written += int64(n)
	if e.written-e.flushed >= flushBytes {
		// This is only a hint: the sync at the end returns errors.
		_ = unix.SyncFileRange(int(e.file.Fd()), e.flushed, e.written-e.flushed, unix.SYNC_FILE_RANGE_WRITE)
		e.flushed = e.written
	}
	return n, err
}
