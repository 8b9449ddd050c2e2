package node

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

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

const (
	resumeInterval = 5 * time.Second
	guardTimeout   = 10 * time.Minute
)

// whilePaused runs work while the service's containers on this host are paused. If this process is
// killed, its guard resumes them. If that is killed too, the agent or the next backup does.
func (w *worker) whilePaused(ctx context.Context, work func(context.Context) error) (err error) {
	tasks, err := w.tasks(ctx)
	if err != nil {
		return err
	}
	var ids []string
	for _, t := range tasks {
		if !t.Paused { // somebody else has paused it, and will resume it
			ids = append(ids, t.ID)
		}
	}
	lock, err := durable.LockFile(ctx, statePath(w.Host, pauseLock))
	if err != nil {
		return err
	}
	defer lock.Close()
	if err := durable.WriteJSON(statePath(w.Host, pausedFile), ids); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, resumeLocked(context.WithoutCancel(ctx), w.Host)) }()
	if err := startGuard(w.Host); err != nil {
		return fmt.Errorf("start the guard of the pause: %w", err)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, w.Timeout,
		fmt.Errorf("the copy took longer than the %s that the label %s allows", units.DescribeDuration(w.Timeout), workload.PauseLabel))
	defer cancel()
	for _, id := range ids {
		if err := w.engine.Pause(context.WithoutCancel(ctx), id); err != nil { // a cancelled request could still take effect
			return err
		}
	}
	w.step("the tasks are paused")
	if err := work(ctx); err != nil {
		return err
	}
	return w.checkStillPaused(ctx)
}

// checkStillPaused notices a task that the swarm has started during the copy.
func (w *worker) checkStillPaused(ctx context.Context) error {
	tasks, err := w.tasks(ctx)
	for _, t := range tasks {
		if !t.Paused {
			return fmt.Errorf("container %s was running during the copy, so the copy may be inconsistent", t.Name)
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

// Guard reports on ready that it runs, waits for the end of a pause, and resumes the containers if
// the backup has not. It ignores the cancellation of ctx.
func Guard(ctx context.Context, h *host.Host, ready io.Writer) (err error) {
	fmt.Fprintln(ready)
	var deadline time.Time
	_ = await.Until(context.WithoutCancel(ctx), resumeInterval, func() (bool, error) {
		if err = Resume(context.WithoutCancel(ctx), h); deadline.IsZero() {
			deadline = time.Now().Add(guardTimeout)
		}
		return err == nil || time.Now().After(deadline), nil
	})
	return err
}

// Resume resumes the containers that a killed backup has left paused. It waits for a pause that is
// in progress, and writes nothing if there is none.
func Resume(ctx context.Context, h *host.Host) error {
	if _, err := os.Stat(statePath(h, pausedFile)); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	lock, err := durable.LockFile(ctx, statePath(h, pauseLock))
	if err != nil {
		return err
	}
	defer lock.Close()
	return resumeLocked(ctx, h)
}

func resumeLocked(ctx context.Context, h *host.Host) error {
	ids, err := durable.ReadJSON[[]string](statePath(h, pausedFile), "paused containers")
	if ids == nil || err != nil {
		return err
	}
	client, err := h.Engine()
	if err != nil {
		return err
	}
	for _, id := range *ids {
		err = errors.Join(err, client.Unpause(ctx, id))
	}
	if err != nil {
		return err
	}
	return durable.RemoveFile(statePath(h, pausedFile))
}
