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
// On a file system without O_TMPFILE, such as NFS, its name begins with
// Partial until it is complete. There a killed writer leaves such a file.
func CreateFile(path string, perm fs.FileMode, fill func(io.Writer) error) error {
	return create(path, func(f *os.File) error { return f.Chmod(perm) }, fill)
}

// CreateAnyMode is CreateFile for contents that are encrypted or not secret. The mode is 0600 if the mount allows
// that. With the mount option uid=, a new file belongs to another user, and chmod needs CAP_FOWNER.
func CreateAnyMode(path string, fill func(io.Writer) error) error {
	return create(path, tryPrivateMode, fill)
}

func tryPrivateMode(f *os.File) error {
	err := f.Chmod(0o600)
	if errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) {
		return nil
	}
	return err // on a share, chmod flushes the file and may report a failed write
}

func create(path string, setMode func(*os.File) error, fill func(io.Writer) error) error {
	f, err := unnamed(filepath.Dir(path))
	if errors.Is(err, errNoUnnamed) {
		return createNamed(path, setMode, fill)
	}
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	defer f.Close()
	if err := complete(f, setMode, fill); err != nil {
		return fmt.Errorf("write %s: %w", path, err)
	}
	name := fmt.Sprintf("/proc/self/fd/%d", f.Fd())
	if err := unix.Linkat(unix.AT_FDCWD, name, unix.AT_FDCWD, path, unix.AT_SYMLINK_FOLLOW); err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return SyncDir(filepath.Dir(path))
}

// createNamed names the file with a link, or where links do not exist (exFAT) with
// a rename that replaces nothing.
func createNamed(path string, setMode func(*os.File) error, fill func(io.Writer) error) (err error) {
	f, err := os.CreateTemp(filepath.Dir(path), Partial+"*")
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	defer func() { err = errors.Join(err, ignoreMissing(os.Remove(f.Name()))) }()
	defer f.Close()
	if err := complete(f, setMode, fill); err != nil {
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

func complete(f *os.File, setMode func(*os.File) error, fill func(io.Writer) error) error {
	if err := fill(&flushingWriter{file: f}); err != nil {
		return err
	}
	return errors.Join(setMode(f), f.Sync())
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
