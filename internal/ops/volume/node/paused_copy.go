package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// Each file in stagedDir lists the directories of a staged copy. The backup holds the lock beside that
// file while they exist, so whoever gets the lock and finds the file must remove them.
const (
	stagedDir     = "volume-staged"
	stagedRecords = stagedDir + "/*.json"
	// reservedSpace is the number of bytes that a staged copy leaves free for the services.
	reservedSpace = 256 << 20
)

// errCannotStage means that the tasks must stay paused during the upload.
var errCannotStage = errors.New("no local copy is possible")

// copyPaused pauses the writers only for a local copy, and then uploads that copy to each store.
func (b *backup) copyPaused(ctx context.Context) error {
	writers, err := b.writers(ctx, b.sources)
	if err != nil {
		return err
	}
	if len(writers) == 0 {
		b.toEachStore(ctx, b.copy)
		return cmp.Or(b.measure(time.Time{}), b.checkNoWriter(ctx, b.sources))
	}
	if err = b.copyStaged(ctx); !errors.Is(err, errCannotStage) {
		return err
	}
	b.warnings = []string{fmt.Sprintf("The tasks stayed paused during the upload, because %v.", err)}
	return b.copyUnstaged(ctx)
}

func (b *backup) copyStaged(ctx context.Context) (err error) {
	roots, id := outermost(b.sources), digest(fmt.Sprint(b.sources))
	record := stagedDir + "/" + id + ".json"
	if err := b.hold(ctx, lockOf(record), durable.LockFile); err != nil {
		return err
	}
	dirs, err := b.chooseStagingDirs(ctx, roots, id)
	if err == nil {
		err = cmp.Or(b.removeStaged(record), durable.WriteJSON(statePath(b.Host, record), dirs))
	}
	if err != nil {
		return err
	}
	defer func() { err = cmp.Or(b.removeStaged(record), err) }()
	if err := b.prepareStaging(roots, dirs); err != nil {
		return err
	}
	paused, err := b.whilePaused(ctx, b.sources, func(ctx context.Context) (err error) {
		for i := 0; i < len(roots) && err == nil; i++ {
			err = b.stage(ctx, roots[i], filepath.Join(dirs[i], "data"))
		}
		return err
	})
	if err != nil {
		return err
	}
	b.step("the tasks have resumed after %s", units.Milliseconds(paused))
	for i, s := range b.sources {
		root := rootOf(roots, s)
		staged := filepath.Join(dirs[root], "data", s.path[len(roots[root].path):])
		if slices.ContainsFunc(b.stagedPaths(roots[root]), func(path string) bool { return volumes.IsWithin(s.path, path) }) {
			b.sources[i].from = staged
		} else if pathExists(staged) {
			b.sources[i].paused = staged
		}
	}
	b.toEachStore(ctx, b.copy)
	return b.measure(time.Time{})
}

// maxDatabases keeps the command lines of cp and restic short. With more, their whole mount is staged.
const maxDatabases = 500

// stagedPaths returns the root itself, or some of the paths inside it.
func (b *backup) stagedPaths(root source) []string {
	if paths := b.databasesIn(root); b.OnlyDatabases && len(paths) > 0 && len(paths) <= maxDatabases {
		return paths
	}
	return []string{root.path}
}

// stage runs during the pause, when no container can put a symbolic link in the way of cp.
func (b *backup) stage(ctx context.Context, root source, to string) error {
	paths := b.stagedPaths(root)
	if paths[0] == root.path && len(root.own) == 0 {
		return copyLocally(ctx, "/", "--no-target-directory", "--", root.path, to)
	}
	var names []string
	for _, path := range paths {
		if dir, err := filepath.EvalSymlinks(filepath.Dir(path)); err == nil && dir != filepath.Dir(path) {
			return errors.New("the directory of a database was replaced by a symbolic link")
		}
		for _, suffix := range journalSuffixes {
			if !pathExists(path+suffix) || !root.contains(path+suffix) {
				continue
			}
			parts, err := without(path+suffix, root.own)
			if err != nil {
				return err
			}
			for _, part := range parts {
				names = append(names, part[len(root.path)+1:])
			}
		}
	}
	if err := errors.Join(os.Mkdir(to, 0o700), copyAttributes(root.path, to)); err != nil || len(names) == 0 {
		return err
	}
	return copyLocally(ctx, root.path, append([]string{"--parents", "--target-directory", to, "--"}, names...)...)
}

// copyUnstaged first uploads the live data, so that the pause covers reading, but little uploading.
func (b *backup) copyUnstaged(ctx context.Context) error {
	var prepared [][]string
	for _, r := range b.repositories {
		var ids []string
		for _, root := range outermost(b.sources) {
			b.reportProgress(r.Repository, "preparing "+root.Data.String())
			files := b.filesOf(root)
			files.Reread = false
			if s, err := r.Backup(ctx, files, "swarmdr"); err == nil { // otherwise the copy reports the error
				ids = append(ids, s.ID)
			}
		}
		prepared = append(prepared, ids)
	}
	paused, err := b.whilePaused(ctx, b.sources, func(ctx context.Context) error {
		b.toEachStore(ctx, b.copy)
		return cmp.Or(context.Cause(ctx), b.measure(time.Time{}))
	})
	if err == nil {
		b.step("the tasks have resumed after %s", units.Milliseconds(paused))
	}
	for i, r := range b.repositories {
		if len(prepared[i]) > 0 {
			_ = r.Forget(ctx, prepared[i], false) // a snapshot without a record only takes space
		}
	}
	return err
}

// chooseStagingDirs returns a directory for each root. It is on the same file system, so that the copy
// is encrypted if the data is and can use reflinks, and it is out of the reach of the services.
func (b *backup) chooseStagingDirs(ctx context.Context, roots []source, id string) (dirs []string, err error) {
	containers, err := b.Engine.Containers(ctx)
	if err != nil {
		return nil, err
	}
	isExposed := func(dir string) bool {
		return slices.ContainsFunc(roots, func(root source) bool { return volumes.IsWithin(dir, root.path) }) ||
			slices.ContainsFunc(containers, func(c engine.Container) bool {
				return slices.ContainsFunc(c.Mounts, func(m engine.ContainerMount) bool {
					path, err := resolve(m.Path)
					return err == nil && volumes.IsWithin(dir, path) && !workload.IsSystemPath(m.Path)
				})
			})
	}
	for n, root := range roots {
		places := []string{root.volumeDir, statePath(b.Host, stagedDir), topOf(root.path)}
		i := slices.IndexFunc(places, func(dir string) bool { return device(dir) == device(root.path) && !isExposed(dir) })
		if i < 0 {
			return nil, fmt.Errorf("%w: the file system of %s has no directory that the containers cannot reach", errCannotStage, root.Data)
		}
		place, err := resolve(places[i])
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, filepath.Join(place, fmt.Sprintf(".swarmdr-staged-%s-%d", id, n)))
	}
	return dirs, nil
}

// prepareStaging creates the directories, and checks the free space.
func (b *backup) prepareStaging(roots []source, dirs []string) error {
	needed := map[uint64]int64{}
	for i, dir := range dirs {
		if err := os.Mkdir(dir, 0o700); err != nil {
			return fmt.Errorf("%w: %v", errCannotStage, err)
		}
		var allocated int64
		for _, path := range b.stagedPaths(roots[i]) {
			own := slices.DeleteFunc(slices.Clone(roots[i].own), func(own string) bool { return !volumes.IsWithin(own, path) })
			staged := source{location: location{path: path}, own: own}
			t, err := tally(path, time.Time{}, staged.ownPatterns()...) // this also fills the kernel's cache of inodes
			if err != nil {
				return err
			}
			allocated += t.allocated
		}
		if hasReflinks(dir) {
			// A reflink waits until the file's pages are written.
			if err := durable.SyncFileSystem(dir); err != nil {
				return err
			}
			allocated = 0
		}
		needed[device(dir)] += allocated
		free, err := durable.Free(dir)
		if need := needed[device(dir)] + reservedSpace; err == nil && int64(free) < need {
			err = fmt.Errorf("%w: it needs %s in %s, but %s are free", errCannotStage, units.Size(need), filepath.Dir(dir), units.Size(int64(free)))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func hasReflinks(dir string) bool {
	from, fromErr := durable.Scratch(dir)
	to, toErr := durable.Scratch(dir)
	defer from.Close()
	defer to.Close()
	return fromErr == nil && toErr == nil && unix.IoctlFileClone(int(to.Fd()), int(from.Fd())) == nil
}

// copyLocally uses GNU cp, which keeps links, holes and all attributes.
func copyLocally(ctx context.Context, dir string, args ...string) error {
	cmd := exec.CommandContext(ctx, "cp", append([]string{"--archive", "--reflink=auto"}, args...)...)
	cmd.Dir, cmd.SysProcAttr = dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	runtime.LockOSThread() // Pdeathsig refers to the thread that starts the child
	defer runtime.UnlockOSThread()
	out, err := cmd.CombinedOutput()
	if err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	// The message names a user's file before the cause, and is stored in the record.
	message, _, _ := strings.Cut(string(out), "\n")
	return fmt.Errorf("%w: cp has failed (%v): %s", errCannotStage, err, strings.TrimSpace(message[strings.LastIndex(message, ":")+1:]))
}

func lockOf(record string) string { return strings.TrimSuffix(record, ".json") + ".lock" }

// removeStaged needs the lock of the record.
func (n Node) removeStaged(record string) error {
	dirs, err := durable.ReadJSON[[]string](statePath(n.Host, record), "staged copies")
	if dirs == nil || err != nil {
		return err
	}
	for _, dir := range *dirs {
		if err := durable.Remove(dir); err != nil {
			return fmt.Errorf("remove the staged copy: %w", err)
		}
	}
	return durable.RemoveFile(statePath(n.Host, record))
}

// eachAbandoned calls work for the record of each staged copy whose backup was killed.
func (n Node) eachAbandoned(work func(record string) error) (failed error) {
	for _, record := range n.stateFiles(stagedRecords) {
		if lock, err := tryLock(statePath(n.Host, lockOf(record)), durable.LockFile); err == nil {
			failed = errors.Join(failed, work(record), lock.Close())
		}
	}
	return failed
}

func (n Node) removeAbandoned() error { return n.eachAbandoned(n.removeStaged) }

// HasAbandonedCopy reports whether a killed backup has left files that the operation Clean removes.
func (n Node) HasAbandonedCopy() (found bool) {
	_ = n.eachAbandoned(func(string) error { found = true; return nil })
	return found
}
