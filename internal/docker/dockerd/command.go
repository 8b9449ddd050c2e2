package dockerd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// commandTimeout is the default timeout. A stop command must meet it even for a leaderless dockerd,
// which ignores SIGTERM for minutes.
const commandTimeout = 2 * time.Minute

// Commands controls dockerd with two commands that the operator configures. Both must be idempotent,
// and the stop command must keep dockerd down. They run in their own session, safe from Ctrl-C.
type Commands struct {
	StopArgv, StartArgv []string
	Timeout             time.Duration // of each; 2 minutes if 0
	StopTimeout         time.Duration // of StopArgv; Timeout if 0
	// LockFile, if set, keeps a start from overtaking a stop whose swarmdr was killed: the stop
	// command holds the lock itself until it exits.
	LockFile string
}

// Stop runs StopArgv. See CommandError.
func (c Commands) Stop(ctx context.Context) error {
	lock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	c.Timeout = cmp.Or(c.StopTimeout, c.Timeout, commandTimeout)
	err = c.run(ctx, c.StopArgv, lock)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("dockerd did not stop within %v, see engine.stop_timeout: %w", c.Timeout, err)
	}
	if err != nil {
		return err
	}
	removeLeftoverVXLANs()
	return nil
}

// Start waits for any running StopArgv, then runs StartArgv. See CommandError.
func (c Commands) Start(ctx context.Context) error {
	lock, err := c.lock(ctx)
	if err != nil {
		return err
	}
	defer lock.Close()
	return c.run(ctx, c.StartArgv)
}

// lock returns nil without a LockFile.
func (c Commands) lock(ctx context.Context) (*os.File, error) {
	if c.LockFile == "" {
		return nil, nil
	}
	return durable.LockForChild(ctx, c.LockFile)
}

// CommandError is a failed command and its output.
type CommandError struct {
	Argv   []string
	Output string // end of stdout and stderr together, at most 4 KiB
	Err    error  // *exec.ExitError, context.DeadlineExceeded, or why it did not run
}

// Error includes the command's output on separate lines.
func (e *CommandError) Error() string {
	text := fmt.Sprintf("run %s: %v", strings.Join(e.Argv, " "), e.Err)
	if e.Output == "" {
		return text
	}
	return text + "\n" + e.Output
}

// Unwrap returns Err.
func (e *CommandError) Unwrap() error { return e.Err }

func (c Commands) run(ctx context.Context, argv []string, inherit ...*os.File) error {
	if len(argv) == 0 {
		return errors.New("run command: none given")
	}
	ctx, cancel := context.WithTimeout(ctx, orDefault(c.Timeout, commandTimeout))
	defer cancel()
	out, err := durable.Scratch(os.TempDir())
	if err != nil {
		return err
	}
	defer out.Close()
	if err := runInto(ctx, argv, out, inherit); err != nil {
		return &CommandError{Argv: argv, Output: tail(out), Err: err}
	}
	return nil
}

// runInto sends the output to a file. dockerd inherits the output from the start command, and a closed
// pipe could kill it later.
func runInto(ctx context.Context, argv []string, out *os.File, inherit []*os.File) error {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Stdout = out
	cmd.Stderr = out
	cmd.ExtraFiles = inherit
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	err := cmd.Run()
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

const tailBytes = 4096

func tail(f *os.File) string {
	size, err := f.Seek(0, io.SeekEnd)
	if err != nil {
		return ""
	}
	from := max(size-tailBytes, 0)
	data, err := io.ReadAll(io.NewSectionReader(f, from, size-from))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(data))
}
