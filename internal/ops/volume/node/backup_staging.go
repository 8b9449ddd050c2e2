package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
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

// createStagingDirs returns an empty directory for each root, and a function that removes them, also with an error.
func (b *backup) createStagingDirs(ctx context.Context, roots []source) (dirs []string, remove func() error, err error) {
	id := digest(fmt.Sprint(b.Mounts))
	b.stagedRecord = stagedDir + "/" + id + ".json"
	remove = func() error { return nil }
	if err := b.hold(ctx, lockOf(b.stagedRecord), durable.Lock); err != nil {
		return nil, remove, err
	}
	// Another backup of these mounts may wait for the lock in its turn, so a second pause must not be awaited with it.
	lock := b.locks[len(b.locks)-1]
	remove = func() error { return errors.Join(b.removeStaged(b.stagedRecord), lock.Close()) }
	if dirs, err = b.chooseStagingDirs(ctx, roots, id); err != nil {
		return nil, remove, err
	}
	if err := b.replaceStaged(b.stagedRecord, dirs); err != nil {
		return nil, remove, err
	}
	for _, dir := range dirs {
		if err := os.Mkdir(dir, 0o700); err != nil {
			return nil, remove, fmt.Errorf("%w: %v", errCannotStage, err)
		}
	}
	return dirs, remove, nil
}

// chooseStagingDirs returns a directory for each root. It is on the same file system, so that the copy
// is encrypted if the data is and can use reflinks, and it is out of the reach of the services. If a share has no such
// directory that root can write to, or its recycle bin would keep each copy, the copy is in the state directory.
func (b *backup) chooseStagingDirs(ctx context.Context, roots []source, id string) (dirs []string, err error) {
	users, table, err := b.runningUsers(ctx)
	if err != nil {
		return nil, err
	}
	isExposed := func(dir string) bool {
		return slices.ContainsFunc(roots, func(root source) bool { return volumes.IsWithin(dir, root.path) }) ||
			slices.ContainsFunc(users, func(u user) bool { return u.place.contains(table.placeOf(dir)) && !u.isWatcher() })
	}
	for n, root := range roots {
		inState := statePath(b.Host, stagedDir)
		places := []string{root.volumeDir, inState, topOf(root.path)}
		i := slices.IndexFunc(places, func(dir string) bool { return device(dir) == device(root.path) && !isExposed(dir) })
		if root.isOnShare() && (i < 0 || !isWritable(places[i]) || hasRecycleBin(places[i])) && !isExposed(inState) {
			i = slices.Index(places, inState)
		}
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

// awaitSpace waits for the local copies of other backups to be uploaded, if this one does not fit beside them.
func (b *backup) awaitSpace(ctx context.Context, all []*localCopy) error {
	const interval = 200 * time.Millisecond
	hasWaited := false
	return await.Until(ctx, interval, func() (bool, error) {
		_ = b.removeAbandoned() // they count as others if this fails
		hasOthers := slices.ContainsFunc(b.stateFiles(stagedRecords), func(record string) bool { return record != b.stagedRecord })
		err := checkStagingSpace(all)
		if !errors.Is(err, errCannotStage) || !hasOthers {
			return true, err
		}
		if !hasWaited {
			b.step("waiting for the disk space of another local copy")
		}
		hasWaited = true
		return false, nil
	})
}

// checkStagingSpace runs again during the pause. A node has one pause at a time, so no other copy grows meanwhile.
func checkStagingSpace(all []*localCopy) error {
	needed := map[uint64]int64{}
	for _, l := range all {
		if !l.hasReflinks {
			needed[device(l.dir)] += l.bytes
		}
		free, err := durable.Free(l.dir)
		if need := needed[device(l.dir)] + reservedSpace; err == nil && int64(free) < need {
			err = fmt.Errorf("%w: it needs %s in %s, but %s are free", errCannotStage, units.Size(need), filepath.Dir(l.dir), units.Size(int64(free)))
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

func lockOf(record string) string { return strings.TrimSuffix(record, ".json") + ".lock" }

// removeStaged removes a staged copy and its record. The caller must hold the lock of the record.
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

// replaceStaged keeps the old record while its directories exist, so that a later run can still remove them.
func (n Node) replaceStaged(record string, dirs []string) error {
	if err := n.removeStaged(record); err != nil {
		return err
	}
	return durable.WriteJSON(statePath(n.Host, record), dirs)
}

// eachAbandoned calls work for the record of each staged copy whose backup was killed. A copy on a blocked mount
// waits for a later call.
func (n Node) eachAbandoned(work func(record string) error) (failed error) {
	for _, record := range n.stateFiles(stagedRecords) {
		if lock, err := tryLock(statePath(n.Host, lockOf(record)), durable.Lock); err == nil {
			if n.isReachable(record) {
				failed = errors.Join(failed, work(record))
			}
			failed = errors.Join(failed, lock.Close())
		}
	}
	return failed
}

func (n Node) isReachable(record string) bool {
	dirs, _ := durable.ReadJSON[[]string](statePath(n.Host, record), "staged copies") // removeStaged reports the error
	var used mounts.Table
	for _, dir := range *cmp.Or(dirs, new([]string)) {
		used = append(used, mounts.Read().Of(dir))
	}
	return len(used.Check(context.Background(), mounts.GlanceTimeout)) == 0
}

func (n Node) removeAbandoned() error { return n.eachAbandoned(n.removeStaged) }

// HasAbandonedCopy reports whether a killed backup has left files that the operation Clean removes.
func (n Node) HasAbandonedCopy() (found bool) {
	_ = n.eachAbandoned(func(string) error { found = true; return nil })
	return found
}
