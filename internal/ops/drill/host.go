package drill

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// isolatedHost controls the drill's sandbox from outside. It implements recovery.Control without
// draining, which recovered adds.
type isolatedHost struct {
	cmd    *exec.Cmd
	orders *json.Encoder
	out    *json.Decoder
	client *engine.Client
	ended  chan struct{}
	stderr bytes.Buffer // output on stderr; valid after the process has exited
}

// hostFlags create the namespaces for the first process of a sandbox.
const hostFlags = syscall.CLONE_NEWNS | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC

// startHost starts argv in a new sandbox, which lasts until close is called or this process exits.
func startHost(ctx context.Context, argv []string, spec hostSpec) (*isolatedHost, error) {
	h := &isolatedHost{ended: make(chan struct{})}
	if err := h.launch(argv); err != nil {
		if errors.Is(err, syscall.EPERM) {
			err = ErrNotAllowed
		}
		return nil, err
	}
	err := h.send(ctx, order{Do: doSetUp, Host: &spec}, nil)
	if err == nil {
		h.client, err = engine.Connect("unix://"+h.path(dockerSocket), engine.Options{})
	}
	if err != nil {
		h.close()
		return nil, err
	}
	return h, nil
}

// launch keeps the thread that started the process until the process has exited, because the kernel
// kills the process when that thread exits.
func (h *isolatedHost) launch(argv []string) error {
	h.cmd = exec.Command(argv[0], argv[1:]...)
	h.cmd.Env = []string{"PATH=" + sandbox.SystemPath}
	h.cmd.Dir = "/"
	h.cmd.Stderr = &h.stderr
	h.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: hostFlags, Setsid: true, Pdeathsig: syscall.SIGKILL}
	in, err := h.cmd.StdinPipe()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrHost, err)
	}
	out, err := h.cmd.StdoutPipe()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrHost, err)
	}
	h.orders, h.out = json.NewEncoder(in), json.NewDecoder(out)
	started := make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := h.cmd.Start()
		started <- err
		if err == nil {
			_ = h.cmd.Wait() // the process is always killed
			close(h.ended)
		}
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("%w: start: %w", ErrHost, err)
	}
	return nil
}

// path converts a path in the sandbox to one that this process can open.
func (h *isolatedHost) path(p string) string {
	return fmt.Sprintf("/proc/%d/root%s", h.cmd.Process.Pid, p)
}

// send sends an order and waits for the reply. If ctx is done first, it kills the sandbox.
func (h *isolatedHost) send(ctx context.Context, o order, into *answer) error {
	if into == nil {
		into = &answer{}
	}
	var err error
	done := make(chan struct{})
	go func() {
		defer close(done)
		if err = h.orders.Encode(o); err == nil {
			err = h.out.Decode(into)
		}
	}()
	select {
	case <-done:
	case <-ctx.Done():
		_ = h.cmd.Process.Kill()
		<-done
		return context.Cause(ctx)
	}
	if err != nil {
		h.close()
		return fmt.Errorf("%w exited: %s: %w: %s", ErrHost, o.Do, err, strings.TrimSpace(h.stderr.String()))
	}
	if into.Error != "" {
		return fmt.Errorf("%w: %s", ErrHost, into.Error)
	}
	return nil
}

func (h *isolatedHost) Start(ctx context.Context) error {
	if err := h.send(ctx, order{Do: doStart}, nil); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	if err := h.client.WaitAPI(ctx); err != nil {
		return fmt.Errorf("%w: dockerd is unreachable: %w: %s", ErrHost, err, sandbox.LogTail(h.path(dockerLog)))
	}
	return nil
}

func (h *isolatedHost) Stop(ctx context.Context) error { return h.send(ctx, order{Do: doStop}, nil) }

func (h *isolatedHost) inspect(ctx context.Context) (*Closed, error) {
	a := answer{}
	err := h.send(ctx, order{Do: doInspect}, &a)
	return a.Closed, err
}

// explain adds the cause to a recovery error: how dockerd exited, or that it was too slow. It hides
// recovery.ErrLeftDown: the dockerd of a drill need not be restarted.
func (h *isolatedHost) explain(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if errors.Is(err, recovery.ErrLeftDown) {
		return fmt.Errorf("%w: %v", ErrHost, err)
	}
	if errors.Is(err, ErrHost) {
		return err
	}
	if ended := h.exitReason(ctx); ended != "" {
		return fmt.Errorf("%w: %s: %w", ErrEngine, ended, err)
	}
	if errors.Is(err, recovery.ErrTimeout) {
		return fmt.Errorf("%w: %w", ErrSlow, err)
	}
	return err
}

// answerTimeout is the time for a running dockerd to return its version.
const answerTimeout = 5 * time.Second

// exitReason returns "" if dockerd runs. A dockerd that closed a connection may be about to exit, and
// still accepts connections until then.
func (h *isolatedHost) exitReason(ctx context.Context) string {
	short, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if h.client.WaitAPI(short) == nil {
		return ""
	}
	a := answer{}
	_ = h.send(ctx, order{Do: doExplain}, &a) // the error of the recovery matters more
	return a.Ended
}

// close kills the sandbox. When it returns, nothing is left.
func (h *isolatedHost) close() {
	if h.client != nil {
		h.client.Close()
	}
	_ = h.cmd.Process.Kill() // it may have exited already
	<-h.ended
}

// Memory opens a directory in memory that no other process can find, because it
// is not mounted anywhere. Its name is valid for this process while it is open.
// Open files in it remain usable after that. Without the right to mount, the
// error is ErrNotAllowed.
func Memory() (*os.File, error) {
	fd, err := mountNowhere()
	if errors.Is(err, unix.EPERM) {
		return nil, ErrNotAllowed
	}
	if err != nil {
		return nil, fmt.Errorf("mount memory: %w", err)
	}
	return os.NewFile(uintptr(fd), fmt.Sprintf("/proc/self/fd/%d", fd)), nil
}

func mountNowhere() (int, error) {
	fs, err := unix.Fsopen("tmpfs", unix.FSOPEN_CLOEXEC)
	if err != nil {
		return 0, err
	}
	defer func() { _ = unix.Close(fs) }()
	_ = unix.FsconfigSetFlag(fs, "noswap") // since Linux 6.4
	if err := unix.FsconfigSetString(fs, "mode", "0700"); err != nil {
		return 0, err
	}
	if err := unix.FsconfigCreate(fs); err != nil {
		return 0, err
	}
	return unix.Fsmount(fs, unix.FSMOUNT_CLOEXEC, unix.MOUNT_ATTR_NOSUID|unix.MOUNT_ATTR_NODEV|unix.MOUNT_ATTR_NOEXEC)
}
