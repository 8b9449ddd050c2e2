package nodedir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
)

// copyTree copies directories and regular files with their modes. It leaves out the names
// in without, preallocated and broken WAL files, and a tasks.db that is damaged or large.
// It does not sync.
func copyTree(src fs.FS, dst string, without ...string) error {
	return fs.WalkDir(src, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		if slices.Contains(without, name) || isLeftover(name) || tasksdb.IsBulky(name, d) {
			if d.IsDir() {
				return fs.SkipDir
			}
			return nil
		}
		info, err := d.Info()
		if err != nil {
			return err
		}
		to := filepath.Join(dst, name)
		switch {
		case d.IsDir():
			if err := os.Mkdir(to, 0o700); err != nil {
				return err
			}
			return os.Chmod(to, info.Mode().Perm()|0o700) // only root could fill a read-only directory
		case d.Type().IsRegular():
			err := copyFile(src, name, to, info)
			if name == TasksFile && (err != nil || !isUsable(to)) {
				return os.RemoveAll(to)
			}
			return err
		}
		return nil
	})
}

// isUsable reports whether a tasks.db is worth keeping. Without one, dockerd still stops the
// containers that have survived it, and the swarm replaces their tasks.
func isUsable(path string) bool {
	state, err := tasksdb.Check(path)
	return err == nil && state.Size > 0 && state.Damage == ""
}

// isLeftover reports whether no manager needs the file: preallocated or broken WAL files.
func isLeftover(name string) bool {
	return strings.HasSuffix(name, ".tmp") || strings.HasSuffix(name, ".broken")
}

func copyFile(src fs.FS, name, to string, info fs.FileInfo) error {
	in, err := src.Open(name)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.OpenFile(to, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Chmod(info.Mode().Perm()), out.Close())
}

// CopySize returns the size of a copy in bytes. dockerd may run meanwhile: files that disappear do not
// count.
func CopySize(src fs.FS) (size uint64, err error) {
	err = fs.WalkDir(src, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.Type().IsRegular() && !isLeftover(name) && !tasksdb.IsBulky(name, d) {
			var info fs.FileInfo
			if info, err = d.Info(); err == nil {
				size += uint64(info.Size())
			}
		}
		if errors.Is(err, fs.ErrNotExist) && name != "." {
			return nil
		}
		return err
	})
	return size, err
}
