package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Extracted is the result of Files.Extract.
type Extracted struct {
	// Files counts all but directories, and Bytes is their size.
	Files int   `json:"files"`
	Bytes int64 `json:"bytes"`
	// Skipped are the special files, and the links that would lead outside the directory.
	Skipped []string `json:"skipped,omitempty"`
}

// ErrExists means that Extract would overwrite a file.
var ErrExists = errors.New("exists, and a restore does not overwrite files")

const (
	// extractStaging is where restic writes. The next run removes what a killed one has left there.
	extractStaging = ".swarmdr-restore"
	// maxIncludes keeps restic's command line short. Beyond it, restic downloads the whole snapshot.
	maxIncludes = 500
)

// extraction writes only through root, so that no link leads it elsewhere.
type extraction struct {
	Extracted
	entries    []File
	repository *restic.Repository
	root       *os.Root
	placed     []string
	dirs       map[string]File
	// dump is the snapshot of the dump.
	dump string
	// isPrivate has the directories that are ready, and whether only this user can reach their contents.
	isPrivate map[string]bool
}

// Extract writes the entries below dir, which it creates if necessary. It places nothing before all is downloaded.
//
// The originals were also protected by directories that no backup has, such as Docker's data root. So an entry keeps its
// owner and its mode only below a directory that no other user can enter. Elsewhere it becomes private itself.
func (f *Files) Extract(ctx context.Context, dir string, progress func(string)) (Extracted, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return Extracted{}, err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return Extracted{}, err
	}
	defer root.Close() //nolint:errcheck // the file system is synced below
	lock, err := root.Open(".")
	if err != nil {
		return Extracted{}, err
	}
	defer durable.Unlock(lock)
	if errors.Is(unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB), unix.EWOULDBLOCK) { // NFS cannot lock a directory
		return Extracted{}, fmt.Errorf("another restore is writing to %s", dir)
	}
	x := &extraction{entries: f.Entries, repository: f.repository, root: root, dirs: f.dirs, dump: f.Backup.Dump, isPrivate: map[string]bool{}}
	const step = "restoring the files"
	progress(step)
	f.repository.Progress = func(done, _ int64) { progress(step + ": " + units.Size(done)) }
	if err := cmp.Or(x.removeStaging(), x.check()); err != nil {
		return Extracted{}, err
	}
	if err = x.download(ctx); err == nil {
		err = x.place()
	}
	if err != nil {
		err = errors.Join(err, x.removePlaced())
	}
	return x.Extracted, errors.Join(err, x.removeStaging(), durable.SyncFileSystem(dir))
}

// removePlaced removes the files extracted so far. Extract overwrites nothing, so they would make a retry fail.
func (x *extraction) removePlaced() (failed error) {
	for _, name := range x.placed {
		failed = errors.Join(failed, x.root.RemoveAll(name))
	}
	x.Extracted = Extracted{}
	return failed
}

func (x *extraction) removeStaging() error {
	x.unlockStaging()
	return x.root.RemoveAll(extractStaging)
}

// unlockStaging lets a user other than root move files out of read-only directories.
func (x *extraction) unlockStaging() {
	_ = fs.WalkDir(x.root.FS(), extractStaging, func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			_ = x.root.Chmod(name, 0o700) // the move reports the error
		}
		return nil
	})
}

func (x *extraction) check() error {
	var size int64
	dir, _ := filepath.Abs(x.root.Name()) // an unknown directory has the usual blocks
	dir, _ = filepath.EvalSymlinks(dir)
	block := node.BlockSize(dir)
	for _, e := range x.entries {
		size += (e.Size + block - 1) / block * block
		switch info, err := x.root.Lstat("." + e.Path); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return fmt.Errorf("in %s: %w", x.root.Name(), err)
		case !info.IsDir() || e.Type != "dir":
			return fmt.Errorf("%s %w", filepath.Join(x.root.Name(), e.Path), ErrExists)
		}
	}
	if free, err := durable.Free(x.root.Name()); err == nil && size > int64(free) {
		return fmt.Errorf("the file system of %s has %s free, and the files need %s", x.root.Name(), units.Size(free), units.Size(size))
	}
	return nil
}

func (x *extraction) download(ctx context.Context) error {
	dir := filepath.Join(x.root.Name(), extractStaging)
	x.repository.CacheDir = filepath.Join(dir, "cache")
	if err := x.root.Mkdir(extractStaging, 0o700); err != nil {
		return err
	}
	tops := map[string][]string{}
	isWanted := map[string]bool{}
	for _, e := range x.entries {
		isWanted[e.snapshot+e.stored] = true
		if !isWanted[e.snapshot+path.Dir(e.stored)] {
			tops[e.snapshot] = append(tops[e.snapshot], e.stored)
		}
	}
	for id, only := range tops {
		if len(only) > maxIncludes {
			only = nil
		}
		if err := x.repository.Restore(ctx, id, only, filepath.Join(dir, id)); err != nil {
			return err
		}
	}
	x.unlockStaging()
	return nil
}

// place moves the links last, so that no file is written through one.
func (x *extraction) place() error {
	var links []File
	for _, e := range x.entries {
		var err error
		switch e.Type {
		case "dir":
			err = x.makeDir(e.Path)
		case "file":
			err = x.move(e)
		case "symlink":
			links = append(links, e)
		default:
			x.Skipped = append(x.Skipped, e.Path)
		}
		if err != nil {
			return err
		}
	}
	return x.placeLinks(links)
}

// makeDir creates a directory and its parents. It leaves those that exist as they are.
func (x *extraction) makeDir(dir string) error {
	if _, isReady := x.isPrivate[dir]; isReady {
		return nil
	}
	name, parent := "."+dir, path.Dir(dir)
	if dir != "/" {
		if err := x.makeDir(parent); err != nil {
			return err
		}
	}
	if info, err := x.root.Lstat(name); err == nil {
		isClosed := info.Mode().Perm()&0o077 == 0 && int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid()
		x.isPrivate[dir] = info.IsDir() && (isClosed || x.isPrivate[parent]) // a link may lead out of its parent
		return nil
	}
	if err := x.root.Mkdir(name, 0o700); err != nil {
		return err
	}
	x.isPrivate[dir] = true
	if !x.isPrivate[parent] {
		return nil
	}
	e, isInBackup := x.dirs[dir]
	if !isInBackup {
		return x.root.Chmod(name, 0o755)
	}
	_ = x.root.Lchown(name, e.UID, e.GID) // only root may
	return x.root.Chmod(name, e.Mode.Perm()|0o700)
}

// move clears the setuid and setgid bits, because the backup may come from a compromised container.
func (x *extraction) move(e File) error {
	from := path.Join(extractStaging, e.snapshot, e.stored)
	to := "." + e.Path
	if err := x.makeDir(path.Dir(e.Path)); err != nil {
		return err
	}
	info, err := x.root.Lstat(from)
	if err == nil && info.Mode().IsRegular() {
		mode := info.Mode().Perm()
		if e.snapshot == x.dump || !x.isPrivate[path.Dir(e.Path)] {
			_ = x.root.Lchown(from, os.Geteuid(), -1) // where this fails, restic could not set an owner either
			mode &= 0o700
		}
		err = x.root.Chmod(from, mode)
	}
	if err != nil {
		return err
	}
	if _, err := x.root.Lstat(to); err == nil {
		return fmt.Errorf("%s %w", filepath.Join(x.root.Name(), to), ErrExists)
	}
	x.Files = x.Files + 1
	x.Bytes = x.Bytes + e.Size
	if err := x.root.Rename(from, to); err != nil {
		return err
	}
	x.placed = append(x.placed, to)
	return nil
}

// placeLinks checks the links again when all are in place, because one may lead outside through another.
func (x *extraction) placeLinks(links []File) error {
	var placed []File
	for _, e := range links {
		target, err := x.root.Readlink(path.Join(extractStaging, e.snapshot, e.stored))
		if err == nil && (path.IsAbs(target) || !filepath.IsLocal(path.Join(path.Dir(e.Path[1:]), target))) {
			x.Skipped = append(x.Skipped, e.Path)
			continue
		}
		if err != nil {
			return err
		}
		if err := x.move(e); err != nil {
			return err
		}
		placed = append(placed, e)
	}
	for _, e := range placed {
		if _, err := x.root.Stat("." + e.Path); err == nil || errors.Is(err, fs.ErrNotExist) {
			continue
		}
		x.Files = x.Files - 1
		x.Skipped = append(x.Skipped, e.Path)
		if err := x.root.Remove("." + e.Path); err != nil {
			return err
		}
	}
	slices.Sort(x.Skipped)
	return nil
}
