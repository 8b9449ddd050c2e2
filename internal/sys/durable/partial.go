package durable

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// CreateDir atomically creates a new directory, and never replaces an existing one: fs.ErrExist is in
// the error's tree if path exists. fill gets an empty directory beside it (0700), which is then synced
// and renamed. If the writer is killed, that directory stays; the next call for the same path removes
// it.
func CreateDir(path string, fill func(dir string) error) (err error) {
	path = filepath.Clean(path)
	if _, err := os.Lstat(path); err == nil {
		return fmt.Errorf("create %s: %w", path, fs.ErrExist)
	}
	if err := RemovePartial(path); err != nil {
		return err
	}
	prefix := fmt.Sprintf("%s%s-%d-*", Partial, filepath.Base(path), os.Getpid())
	partial, err := os.MkdirTemp(filepath.Dir(path), prefix)
	if err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.RemoveAll(partial))
		}
	}()
	if err := fill(partial); err != nil {
		return err
	}
	if err := SyncTree(partial); err != nil {
		return err
	}
	if err := renameNoReplace(partial, path); err != nil {
		return fmt.Errorf("create %s: %w", path, err)
	}
	return SyncDir(filepath.Dir(path))
}

// RemovePartial removes the partial directories that killed writers of path left behind.
func RemovePartial(path string) error {
	prefix := Partial + filepath.Base(path) + "-"
	entries, err := os.ReadDir(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("find leftover temporary files of %s: %w", path, err)
	}
	for _, e := range entries {
		rest, ok := strings.CutPrefix(e.Name(), prefix)
		pid, _, _ := strings.Cut(rest, "-")
		writer, err := strconv.Atoi(pid)
		if !ok || err != nil || writer <= 0 || !e.IsDir() || alive(writer) {
			continue
		}
		if err := os.RemoveAll(filepath.Join(filepath.Dir(path), e.Name())); err != nil {
			return fmt.Errorf("remove leftover temporary file: %w", err)
		}
	}
	return nil
}

// alive can mistake another process for the writer. The partial directory then stays until that
// process exits.
func alive(pid int) bool {
	return !errors.Is(unix.Kill(pid, 0), unix.ESRCH)
}
