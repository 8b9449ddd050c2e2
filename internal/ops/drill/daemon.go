package drill

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
)

// stopTimeout is how long a daemon gets to exit after SIGTERM. Without a leader it may
// ignore the signal for minutes.
const stopTimeout = 20 * time.Second

// daemon is a process in the sandbox.
type daemon struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{}
	how   error // valid after the process has exited
}

func startDaemon(log, path string, env []string, args ...string) (*daemon, error) {
	out, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open log: %w", err)
	}
	defer out.Close()
	cmd := exec.Command(path, args...)
	cmd.Dir = "/"
	cmd.Env = env
	cmd.Stdout = out
	cmd.Stderr = out
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", path, err)
	}
	d := &daemon{cmd: cmd, log: log, ended: make(chan struct{})}
	go func() {
		d.how = cmd.Wait()
		close(d.ended)
	}()
	return d, nil
}

// stop returns when the process has exited, if necessary after SIGKILL.
func (d *daemon) stop() error {
	if d == nil {
		return nil
	}
	if err := d.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", d.cmd.Path, err)
	}
	select {
	case <-d.ended:
		return nil
	case <-time.After(stopTimeout):
	}
	if err := d.cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("kill %s: %w", d.cmd.Path, err)
	}
	<-d.ended
	return nil
}

// exitTimeout is how long an unresponsive daemon may take to exit. Freeing gigabytes of
// memory takes seconds.
const exitTimeout = 30 * time.Second

// exitReason waits for an unresponsive daemon to exit. It returns "" if the daemon
// keeps running or was stopped on purpose.
func (d *daemon) exitReason() string {
	if d == nil {
		return ""
	}
	select {
	case <-d.ended:
		return fmt.Sprintf("%v: %s", d.how, sandbox.LogTail(d.log))
	case <-time.After(exitTimeout):
		return ""
	}
}

func (h *hostProcess) start() error {
	if h.dockerd != nil {
		return nil
	}
	e := sandbox.Engine{Dir: memoryDir, Version: h.spec.Engine, Driver: h.driver}
	if err := e.WriteConfigs(); err != nil {
		return err
	}
	containerd, err := sandbox.Containerd(h.spec.Dockerd)
	if err != nil {
		return err
	}
	if err := os.RemoveAll(e.PIDFile()); err != nil {
		return fmt.Errorf("remove stale pid file: %w", err)
	}
	env := []string{"PATH=" + sandbox.Path(h.spec.Dockerd), "HOME=" + memoryDir, "TMPDIR=" + temporaryDir}
	args := e.DockerdArgs()
	if s := h.spec.Space; s != nil { // dockerd unpacks images in its temporary directory
		args = append(args, "--cgroup-parent", s.Cgroup)
		env = append(env, "DOCKER_TMPDIR="+scratchDir+"/tmp")
	}
	if h.containerd, err = startDaemon(ctrdLog, containerd, env, e.ContainerdArgs()...); err != nil {
		return err
	}
	if h.dockerd, err = startDaemon(dockerLog, h.spec.Dockerd, env, args...); err != nil {
		return err
	}
	return errors.Join(h.containerd.await(ctrdSocket), h.dockerd.await(dockerSocket))
}

const startTimeout = 2 * time.Minute

// await returns when the daemon listens. If the daemon has exited, the error
// contains its last log line.
func (d *daemon) await(socket string) error {
	late := time.After(startTimeout)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		if c, err := net.Dial("unix", socket); err == nil {
			return c.Close()
		}
		select {
		case <-d.ended:
			return fmt.Errorf("%s exited: %s", filepath.Base(d.cmd.Path), sandbox.LogTail(d.log))
		case <-late:
			return fmt.Errorf("%s is not listening after %v: %s", filepath.Base(d.cmd.Path), startTimeout, sandbox.LogTail(d.log))
		case <-tick.C:
		}
	}
}

func (h *hostProcess) stop() error {
	err := errors.Join(h.dockerd.stop(), h.containerd.stop())
	if err == nil {
		h.dockerd, h.containerd = nil, nil
	}
	return err
}
