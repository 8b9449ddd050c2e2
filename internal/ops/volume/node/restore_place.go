package node

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// parentOfStaging returns the directory that contains the staging directory. For a directory target that is the
// target itself and not its parent, because the target may be a mount point.
func (t target) parentOfStaging() string {
	if t.File {
		return filepath.Dir(t.path)
	}
	return t.path
}

func (t target) stagingDir() string {
	if t.File {
		return t.path + datadir.StagingName
	}
	return filepath.Join(t.path, datadir.StagingName)
}

const oldInfix = ".swarmdr-old-"

func (t target) newOldPath() string {
	name := oldInfix + time.Now().UTC().Format("20060102T150405.000Z")
	if t.keepsOldInside() || (t.canKeepOldInside() && isConfined(t.path)) {
		return filepath.Join(t.path, name)
	}
	return t.path + name
}

func pathExists(paths ...string) bool {
	return slices.ContainsFunc(paths, func(path string) bool {
		_, err := os.Lstat(path)
		return err == nil
	})
}

// hasData is false for a path that does not exist.
func hasData(path string, except ...string) (bool, error) {
	has, err := datadir.Exists(path, except...)
	if errors.Is(err, fs.ErrNotExist) && !pathExists(path) {
		return false, nil
	}
	return has, err
}

// dataEntries leaves out a lost+found without files, which belongs to its file system.
func dataEntries(path string) ([]string, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	names, err := dir.Readdirnames(0)
	return slices.DeleteFunc(names, func(name string) bool {
		if name != datadir.LostAndFound {
			return false
		}
		inner, _ := os.ReadDir(filepath.Join(path, name)) // isDir decides
		return len(inner) == 0 && isDir(filepath.Join(path, name))
	}), err
}

// checkMovable refuses old data that a rename cannot take out of the target.
func (t target) checkMovable() error {
	if isMountPoint(t.path) && !t.keepsOldInside() {
		return mountPointError(t.shown(t.path))
	}
	for _, point := range readMounts().inside(t.path) {
		if has, err := hasData(point, t.own...); !isWithinAny(point, t.own) && (has || err != nil) {
			return cmp.Or(err, mountPointError(point))
		}
	}
	return nil
}

// probePrefix names an empty directory that tests what only a write can show.
const probePrefix = ".swarmdr-probe-"

// isConfined reports whether no rename leads out of a directory, as with a quota of CephFS or XFS, or a subvolume of btrfs.
func isConfined(dir string) bool {
	inside, err := os.MkdirTemp(dir, probePrefix)
	if err != nil {
		return false
	}
	outside := dir + filepath.Base(inside)
	err = os.Rename(inside, outside)
	_ = unix.Rmdir(inside) // only one of them exists
	_ = unix.Rmdir(outside)
	return errors.Is(err, syscall.EXDEV)
}

// tryTargets finds the obstacles that only a write shows. It changes no data.
func (rs *restorer) tryTargets(ctx context.Context, targets []target) error {
	for _, t := range outermostTargets(targets) {
		if t.present && !t.canKeepOldInside() && isConfined(t.path) {
			return confinedError(t.shown(t.path))
		}
	}
	for _, t := range targets {
		if err := rs.tryShare(ctx, t); err != nil {
			return err
		}
	}
	return nil
}

func confinedError(path string) error {
	return fmt.Errorf("%s has its own quota, subvolume or file system, so its old data cannot be kept beside it: stop its services, and move the data elsewhere", path)
}

// moveAside keeps a directory itself in place, because Docker or a mount may refer to it. It also keeps some
// places inside it.
func moveAside(path, old string, kept []string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return durable.Rename(path, old)
	}
	names, err := dataEntries(path)
	if err == nil {
		err = durable.MkdirAll(old)
	}
	if err == nil {
		err = unlessSquashed(old, copyAttributes(path, old))
	}
	var whole []string
	for _, name := range names {
		inner := filepath.Join(path, name)
		switch {
		case err != nil, slices.Contains(kept, inner):
		case datadir.IsDeletedOnNFS(name):
			_ = os.Rename(inner, filepath.Join(old, name)) // it is busy while it is open, and then disappears
		case containsAny(inner, kept):
			err = moveAside(inner, filepath.Join(old, name), kept)
		default:
			whole = append(whole, name)
		}
	}
	if err == nil {
		err = durable.MoveEntries(path, old, whole)
	}
	if errors.Is(err, syscall.EXDEV) {
		return errors.Join(confinedError(path), os.Remove(old))
	}
	return err
}

// isMountPoint is false before Linux 5.8, where only isConfined notices it.
func isMountPoint(path string) bool {
	var st unix.Statx_t
	return unix.Statx(unix.AT_FDCWD, path, 0, 0, &st) == nil && st.Attributes&unix.STATX_ATTR_MOUNT_ROOT != 0
}

func mountPointError(path string) error {
	return fmt.Errorf("%s is a mount point, so its old data cannot be kept beside it: move the data elsewhere", path)
}

// staged returns where restic has put a path of the snapshot. It refuses a symbolic link on the way, with which
// the snapshot of a compromised node could lead to any directory of this host.
func (t target) staged(name string) (string, error) { return inSnapshot(t.stagingDir(), name) }

func inSnapshot(dir, name string) (string, error) {
	path := filepath.Join(dir, filepath.Clean("/"+name))
	resolved, err := filepath.EvalSymlinks(path)
	if err == nil && resolved != path {
		err = fmt.Errorf("%s in the backup is a symbolic link", name)
	}
	return path, err
}

// moveIntoPlace can be repeated after an interruption, and after it has finished.
func (t target) moveIntoPlace() error {
	from, err := t.staged(t.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return durable.Remove(t.stagingDir())
	case err != nil:
		return err
	case t.File:
		_ = unix.Rmdir(t.path) // Docker creates a directory for a missing file
		if err := durable.Rename(from, t.path); err != nil {
			return err
		}
		return durable.Remove(t.stagingDir())
	}
	info, err := os.Stat(from)
	if err == nil {
		err = merge(from, t.path)
	}
	if err == nil {
		err = durable.Remove(t.stagingDir())
	}
	if err != nil {
		return err
	}
	return unlessSquashed(t.path, os.Chtimes(t.path, time.Time{}, info.ModTime()))
}

// merge moves the contents of a directory into another one. The directories that are there already stay, because
// they may be mount points, or have the data of other mounts.
func merge(from, to string) error {
	names, err := dataEntries(from)
	if err != nil {
		return err
	}
	if err := unlessSquashed(to, copyAttributes(from, to)); err != nil {
		return err
	}
	var rest []string
	for _, name := range slices.DeleteFunc(names, datadir.IsDeletedOnNFS) { // backups of earlier versions have them
		source := filepath.Join(from, name)
		target := filepath.Join(to, name)
		if exists := pathExists(target); !exists || !isDir(source) || !isDir(target) {
			if exists { // an empty directory for a file, or an interrupted copy
				_ = os.Remove(target)
			}
			rest = append(rest, name)
			continue
		}
		if err := mergeWithTime(source, target, source); err != nil {
			return err
		}
	}
	if err := durable.MoveEntries(from, to, rest); !errors.Is(err, syscall.EXDEV) {
		return err
	}
	if out, err := exec.Command("cp", "-a", "--", from+"/.", to).CombinedOutput(); err != nil {
		return fmt.Errorf("copy the files to the file system at %s: %w: %s", to, err, bytes.TrimSpace(out))
	}
	return durable.SyncFileSystem(to)
}

// mergeWithTime is merge. It then gives the destination the modification time that reference had before.
func mergeWithTime(from, to, reference string) error {
	info, err := os.Stat(reference)
	if err != nil {
		return err
	}
	if err := merge(from, to); err != nil {
		return err
	}
	return unlessSquashed(to, os.Chtimes(to, time.Time{}, info.ModTime()))
}

func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}

// setOwner prepares an empty directory for a database that does not run as root.
func (t target) setOwner() error {
	if t.Owner == (volumes.Owner{}) { // an earlier version has written the record
		return nil
	}
	if err := os.Chown(t.path, int(t.Owner.UID), int(t.Owner.GID)); unlessSquashed(t.path, err) != nil {
		return err
	}
	return unlessSquashed(t.path, unix.Chmod(t.path, t.Owner.Mode))
}

const maxAttribute = 64 << 10 // xattr(7)

// readLabel returns the SELinux label, which is empty for a missing path and on a host without SELinux.
func readLabel(path string) []byte {
	label := make([]byte, maxAttribute)
	size, _ := unix.Getxattr(path, restic.SELinuxLabel, label)
	return label[:max(size, 0)]
}

func copyLabel(from, to string) error {
	label := readLabel(from)
	if len(label) == 0 || bytes.Equal(label, readLabel(to)) {
		return nil
	}
	if err := unix.Setxattr(to, restic.SELinuxLabel, label, 0); err != nil && !errors.Is(err, unix.ENOTSUP) {
		return fmt.Errorf("set the SELinux label of %s: %w", to, err)
	}
	return nil
}

// copyAttributes copies the owner, the extended attributes and the mode of a directory.
func copyAttributes(from, to string) error {
	var st unix.Stat_t
	if err := unix.Stat(from, &st); err != nil {
		return &fs.PathError{Op: "stat", Path: from, Err: err}
	}
	names, value := make([]byte, maxAttribute), make([]byte, maxAttribute)
	n, err := unix.Listxattr(from, names)
	if errors.Is(err, unix.ENOTSUP) {
		err = nil
	}
	for name := range bytes.FieldsFuncSeq(names[:max(n, 0)], func(r rune) bool { return r == 0 }) {
		size, getErr := unix.Getxattr(from, string(name), value)
		if getErr == nil {
			getErr = unix.Setxattr(to, string(name), value[:size], 0)
		}
		if !errors.Is(getErr, unix.ENOTSUP) && !errors.Is(getErr, unix.ENODATA) { // shares list attributes that they do not keep
			err = errors.Join(err, getErr)
		}
	}
	if err == nil {
		err = unix.Chown(to, int(st.Uid), int(st.Gid))
	}
	if err == nil {
		err = unix.Chmod(to, st.Mode&0o7777)
	}
	if err != nil {
		return fmt.Errorf("set the owner, mode and attributes of %s: %w", to, err)
	}
	return nil
}
