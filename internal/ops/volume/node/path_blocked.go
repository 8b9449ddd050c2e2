package node

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// A mount that blocks must affect only the data on it. A request therefore treats paths in two ways:
//
//   - It needs the paths of its own data. It checks their mounts first, and then watches them. If one blocks later, the whole
//     request is canceled, which ends a pause, and is abandoned. Its process exits, and with it the blocked threads.
//   - It only glances at all other paths, such as the mounts of other containers. If they do not answer, it goes on without them.

// neededMounts are those that a request watches. They may be used concurrently.
type neededMounts struct {
	mutex sync.Mutex
	all   mounts.Table
}

// add returns mounts.ErrBlocked unless the mounts of a path and below it answer.
func (n *neededMounts) add(ctx context.Context, path string) error {
	table := mounts.Read()
	found := append(table.Below(filepath.Clean(path)), table.Of(path))
	if err := cmp.Or(found.Check(ctx, mounts.Timeout)...); err != nil {
		return err
	}
	n.mutex.Lock()
	defer n.mutex.Unlock()
	for _, m := range found {
		if m.MayBlock() && !slices.Contains(n.all, m) {
			n.all = append(n.all, m)
		}
	}
	return nil
}

// awaitBlocked returns an error when one of the mounts blocks, or when ctx is done. It is less patient once the request has ended.
func (n *neededMounts) awaitBlocked(ctx, request context.Context) error {
	return await.Until(ctx, time.Second, func() (bool, error) {
		n.mutex.Lock()
		all := slices.Clone(n.all)
		n.mutex.Unlock()
		return false, cmp.Or(all.Check(request, mounts.TransferTimeout)...)
	})
}

// cleanUpTimeout is the time that a request on a blocked mount gets to resume its tasks and to stop restic.
const cleanUpTimeout = 15 * time.Second

// runWatched carries out the request, or abandons it.
func (w *worker) runWatched(ctx context.Context) Result {
	watch, abandon := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abandon(nil)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		err := w.needed.awaitBlocked(watch, ctx)
		cancel(err)
		_ = await.Sleep(watch, cleanUpTimeout) // it ends early if the request returns
		abandon(err)
	}()
	result, err := await.OrAbandon(watch, func(context.Context) (Result, error) {
		err := w.run(ctx)
		return w.result, err
	})
	result.Failure = newFailure(err)
	return result
}

// glance returns the result of a look at a path, or mounts.ErrBlocked.
func glance[T any](table mounts.Table, path string, look func(path string) (T, error)) (T, error) {
	ctx, cancel := context.WithTimeout(context.Background(), mounts.GlanceTimeout) // the look may block behind a link, which no probe follows
	defer cancel()
	return mounts.Call(ctx, table.Of(path), mounts.GlanceTimeout, func(context.Context) (T, error) { return look(path) })
}

// resolveOther is resolve for a path that the request does not need. It returns a path on a blocked mount as it is.
func resolveOther(table mounts.Table, path string) (string, error) {
	resolved, err := glance(table, path, resolve)
	if errors.Is(err, mounts.ErrBlocked) {
		return filepath.Clean(path), nil
	}
	return resolved, err
}

// mountsOfVolume returns what dockerd has mounted for a volume. Docker 20.10 reads a volume's creation time there, so it can
// neither inspect nor list the volume while that mount blocks.
func mountsOfVolume(table mounts.Table, name string) (own mounts.Table) {
	suffix := "/volumes/" + name + "/_data"
	for _, m := range table {
		if strings.HasSuffix(m.Point, suffix) {
			own = append(own, m)
		}
	}
	return own
}

var isVolumeData = regexp.MustCompile(`/volumes/[^/]+/_data$`).MatchString

// blockedVolumes returns the mounts of volumes that do not answer at once.
func blockedVolumes(ctx context.Context) mounts.Table {
	all := slices.DeleteFunc(mounts.Read(), func(m mounts.Mount) bool { return !isVolumeData(m.Point) })
	all.Check(ctx, mounts.GlanceTimeout) // so that the waits overlap
	return slices.DeleteFunc(all, func(m mounts.Mount) bool { return len(mounts.Table{m}.Check(ctx, mounts.GlanceTimeout)) == 0 })
}

// volumeNames calls list, unless that could block. It then reads the directory of the local volumes.
func volumeNames(ctx context.Context, list func(context.Context) ([]string, error)) ([]string, error) {
	blocked := blockedVolumes(ctx)
	if len(blocked) == 0 {
		return list(ctx)
	}
	entries, err := os.ReadDir(filepath.Join(blocked[0].Point, "../.."))
	var names []string
	for _, entry := range entries {
		if entry.IsDir() {
			names = append(names, entry.Name())
		}
	}
	return names, err
}

// noteBlocked sets Result.Blocked for the mounts of containers. Only a Check without mounts waits for its Timeout.
func (w *worker) noteBlocked(ctx context.Context, containers []engine.Container) {
	table := mounts.Read()
	blockedVolumes(ctx) // or hostPath would wait for one after another
	var used mounts.Table
	for _, c := range containers {
		for _, m := range c.Mounts {
			path, _ := w.hostPath(ctx, table, m) // it has a path even with an error
			used = append(used, table.Of(path))
		}
	}
	timeout := mounts.GlanceTimeout
	if len(w.Mounts) == 0 {
		timeout = max(timeout, w.Timeout)
	}
	w.result.Blocked = nil
	for _, err := range used.Check(ctx, timeout) {
		w.result.Blocked = append(w.result.Blocked, err.Error())
	}
	slices.Sort(w.result.Blocked)
}
