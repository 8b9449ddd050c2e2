package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// pausedFile lists the containers that a backup pauses. The backup holds pauseLock for as long, so
// whoever gets that lock and finds the file must resume them.
const (
	pausedFile = "volume-paused.json"
	pauseLock  = "volume-paused.lock"
)

// whilePaused runs work while the writers of the sources are paused. If this process is killed, its
// guard resumes them. If that is killed too, the agent or the next backup does.
func (b *backup) whilePaused(ctx context.Context, sources []source, work func(context.Context) error) (err error) {
	lock, err := durable.Lock(ctx, statePath(b.Host, pauseLock))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := b.resumeLocked(ctx); err != nil {
		return err
	}
	writers, err := b.writers(ctx, sources)
	if err != nil {
		return err
	}
	var ids []string
	for _, c := range writers {
		if !c.Paused { // somebody else has paused it, and will resume it
			ids = append(ids, c.ID)
		}
	}
	if err := durable.WriteJSON(statePath(b.Host, pausedFile), ids); err != nil {
		return err
	}
	b.setPausing(true)
	defer b.setPausing(false)
	var begin time.Time
	resume := sync.OnceValue(func() time.Duration { // before resumeLocked, which writes to a disk that the copy keeps busy
		for _, id := range ids {
			_ = b.Engine.Unpause(context.WithoutCancel(ctx), id) // resumeLocked repeats it
		}
		return time.Since(begin)
	})
	defer func() {
		if paused := resume(); !begin.IsZero() {
			b.step("the tasks have resumed after %s", units.Milliseconds(paused))
		}
		err = errors.Join(err, b.resumeLocked(context.WithoutCancel(ctx)))
	}()
	if err := b.StartGuard(); err != nil {
		return fmt.Errorf("start the guard of the pause: %w", err)
	}
	limited, cancel := context.WithTimeoutCause(ctx, b.Timeout,
		b.pauseTooLong())
	defer cancel()
	begin = time.Now()
	for _, id := range ids {
		if err := b.Engine.Pause(context.WithoutCancel(ctx), id); err != nil { // a cancelled request could still take effect
			return err
		}
	}
	b.step("the tasks are paused")
	stop := context.AfterFunc(limited, func() { resume() }) // a program may be slow to exit
	if err := work(limited); !stop() || err != nil {
		return cmp.Or(err, context.Cause(limited))
	}
	return b.checkNoWriter(ctx, sources)
}

func (b *backup) pauseTooLong() error {
	limit := units.DescribeDuration(b.Timeout)
	if b.Automatic {
		return remoteError{"the copy of the changed files took longer than the " + limit + " that the pause may last", ErrPauseTooLong}
	}
	return remoteError{fmt.Sprintf("the copy took longer than the %s that the label %s allows", limit, workload.PauseLabel), ErrPauseTooLong}
}

var errWriterStarted = errors.New("the copy may be inconsistent")

// checkNoWriter notices a task that the swarm has started during the copy.
func (b *backup) checkNoWriter(ctx context.Context, sources []source) error {
	writers, err := b.writers(ctx, sources)
	for _, c := range writers {
		if !c.Paused {
			return fmt.Errorf("container %s was running during the copy, so %w", c.Name, errWriterStarted)
		}
	}
	return err
}

// Arguments returns the arguments of `swarmdr volume node` for the configuration and the dockerd of h.
func Arguments(h *host.Host, flags ...string) []string {
	args := []string{"volume", "node", "--host", h.DockerHost()}
	if file := h.Options().ConfigFile; file != "" {
		args = append(args, "--config", file)
	}
	return append(args, flags...)
}

// startGuard returns once the guard would survive a SIGTERM, which systemd sends to the other
// processes of a unit whose main process was killed.
func startGuard(h *host.Host) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	guard := exec.Command(self, Arguments(h, "--guard")...)
	guard.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if inOwnNamespace() {
		guard.SysProcAttr.Unshareflags = syscall.CLONE_NEWNS
	}
	ready, err := guard.StdoutPipe()
	if err == nil {
		err = guard.Start()
	}
	if err != nil {
		return err
	}
	_, err = ready.Read(make([]byte, 1))
	go guard.Wait() //nolint:errcheck // it exits after the pause, and has nothing to report
	return err
}

const (
	guardInterval = 500 * time.Millisecond
	// guardTimeout limits the attempts to resume, and the wait for the next health check.
	guardTimeout = 10 * time.Minute
)

// Guard reports on ready that it runs, and waits for the end of a pause. It then does what the backup
// has left undone, and watches the health checks. The cancellation of ctx ends only that watch.
func (n Node) Guard(ctx context.Context, ready io.Writer) (err error) {
	if inOwnNamespace() { // the guard outlives the request, but its copies of the mounts must not
		_ = syscall.Unmount(sharesDir, syscall.MNT_DETACH)
	}
	fmt.Fprintln(ready)
	always := context.WithoutCancel(ctx)
	if lock, err := durable.Lock(always, statePath(n.Host, pauseLock)); err == nil {
		lock.Close()
	}
	deadline := time.Now().Add(guardTimeout)
	_ = await.Until(always, guardInterval, func() (bool, error) {
		isCancelled := ctx.Err() != nil
		isLate := time.Now().After(deadline)
		err = n.clean(always)
		isDone := isCancelled || (len(n.stateFiles(stagedRecords)) == 0 && (isLate || len(n.stateFiles(watchedDir+"/*")) == 0))
		if err != nil {
			isDone = isLate
		}
		return isDone, nil
	})
	return err
}

func (n Node) stateFiles(pattern string) []string {
	names, _ := fs.Glob(os.DirFS(n.Host.Config.StateDir), pattern) // the pattern is valid
	return names
}

func (n Node) clean(ctx context.Context) error {
	return errors.Join(n.Resume(ctx), n.removeAbandoned())
}

// Resume resumes the containers that a killed backup has left paused, and replaces those that fail
// their health checks after a pause. It writes nothing if there are none.
func (n Node) Resume(ctx context.Context) error {
	if !pathExists(statePath(n.Host, pausedFile)) {
		return n.watchHealth(ctx)
	}
	lock, err := tryLock(statePath(n.Host, pauseLock), durable.Lock)
	if errors.Is(err, durable.ErrLocked) {
		return nil
	} else if err != nil {
		return err
	}
	defer lock.Close()
	return n.resumeLocked(ctx)
}

func (n Node) resumeLocked(ctx context.Context) error {
	ids, err := durable.ReadJSON[[]string](statePath(n.Host, pausedFile), "paused containers")
	if ids == nil || err != nil {
		return err
	}
	for _, id := range *ids {
		err = errors.Join(err, n.Engine.Unpause(ctx, id))
	}
	for _, id := range *ids {
		marker := statePath(n.Host, watchedDir+"/"+id)
		err = cmp.Or(err, durable.MkdirAll(filepath.Dir(marker)), durable.WriteFile(marker, nil, 0o600))
	}
	if err != nil {
		return err
	}
	return durable.RemoveFile(statePath(n.Host, pausedFile))
}

// watchedDir has a file for each container that has not passed a health check since its pause.
const watchedDir = "volume-resumed"

// watchHealth does what Swarm would do. A pause marks a container as unhealthy without an event, so
// Swarm is never notified if all later checks fail (moby daemon/container/health.go).
func (n Node) watchHealth(ctx context.Context) (failed error) {
	for _, marker := range n.stateFiles(watchedDir + "/*") {
		id := filepath.Base(marker)
		if strings.HasPrefix(id, ".") { // a file that is being written
			continue
		}
		state, err := n.Engine.ContainerState(ctx, id)
		if err == nil && state.Unhealthy && state.Failed {
			state.Unhealthy, err = false, n.killTask(ctx, id)
		}
		if err == nil && !state.Unhealthy {
			err = durable.RemoveFile(statePath(n.Host, marker))
		}
		failed = errors.Join(failed, err)
	}
	return failed
}

// killTask leaves a container alone that does not belong to a service, because nothing would replace it.
func (n Node) killTask(ctx context.Context, id string) error {
	all, err := n.Engine.Containers(ctx)
	if slices.ContainsFunc(all, func(c engine.Container) bool { return c.ID == id && c.ServiceID != "" }) {
		return n.Engine.Kill(ctx, id)
	}
	return err
}
