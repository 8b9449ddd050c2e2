package engine

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/api/pkg/stdcopy"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// ErrOutputUncertain means that a command has succeeded, but that dockerd may have discarded the end
// of its output.
var ErrOutputUncertain = errors.New("the end of its output may be missing")

// ExitError means that a command in a container has failed.
type ExitError struct {
	Code int
	// Output is the end of its error output. It may contain passwords or data, so it is not part of the message.
	Output string
}

func (e ExitError) Error() string { return fmt.Sprintf("the command exited with code %d", e.Code) }

// CommandOutput returns the Output of the ExitError in err, or "".
func CommandOutput(err error) string {
	exit, _ := errors.AsType[ExitError](err)
	return exit.Output
}

// Exec runs a command in a container, as the container's user. It returns an error unless the command
// has exited with code 0 and out has all its output; see ErrOutputUncertain. out may be nil. in may be
// nil; otherwise the command must read all of it. If ctx ends, the command is killed, provided that
// this process can see it. Errors quote neither its arguments nor its output; see ExitError.
func (c *Client) Exec(ctx context.Context, id string, argv []string, in io.Reader, out io.Writer) error {
	var exec client.ExecCreateResult
	err := c.call(ctx, "create the command", callTimeout, func(ctx context.Context) (err error) {
		exec, err = c.api.ExecCreate(ctx, id, client.ExecCreateOptions{Cmd: argv, AttachStdin: in != nil, AttachStdout: true, AttachStderr: true})
		return err
	})
	if err != nil {
		return err
	}
	output := newExecOutput()
	stream, err := c.api.ExecAttach(ctx, exec.ID, client.ExecAttachOptions{})
	if err != nil {
		return classify("start the command", err)
	}
	defer stream.Close()
	defer context.AfterFunc(ctx, stream.Close)()
	defer c.killExec(context.WithoutCancel(ctx), exec.ID, id)
	sent := make(chan error, 1)
	go func() {
		var err error
		if in != nil {
			_, err = io.Copy(stream.Conn, in)
			_ = stream.CloseWrite() // the command may have exited after its last line
		}
		sent <- err
	}()
	var message lastBytes
	read := func(to io.Writer) error {
		_, err := stdcopy.StdCopy(to, &message, stream.Reader)
		return err
	}
	complete := true
	if out == nil {
		err = read(io.Discard)
	} else {
		complete, err = output.copy(ctx, out, read, stream.Close, func(ctx context.Context) bool {
			r, err := c.api.ExecInspect(ctx, exec.ID, client.ExecInspectOptions{})
			return err == nil && r.Running
		})
	}
	if err != nil {
		return errors.Join(ctx.Err(), fmt.Errorf("read the output of the command: %w", err))
	}
	if code, err := c.exitCode(ctx, exec.ID); err != nil {
		return err
	} else if code != 0 {
		return ExitError{Code: code, Output: strings.Join(strings.Fields(string(message)), " ")}
	}
	if !complete {
		return fmt.Errorf("%w, because the output was still open 2 seconds after the command had exited. The host may be overloaded, or the command may leave a process in the background", ErrOutputUncertain)
	}
	select {
	case err = <-sent:
	case <-time.After(callTimeout):
		err = context.DeadlineExceeded
	}
	if err != nil {
		return fmt.Errorf("the command did not read all of its input: %v", err)
	}
	return nil
}

// killExec kills a command that is still running, with its children, because the Docker API cannot. A
// dump that nobody reads would otherwise keep its locks in the database.
func (c *Client) killExec(ctx context.Context, execID, containerID string) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	r, err := c.api.ExecInspect(ctx, execID, client.ExecInspectOptions{})
	if err == nil && r.Running && r.PID > 1 && isInContainer(r.PID, containerID) {
		_ = syscall.Kill(-r.PID, syscall.SIGKILL) // runc makes it the leader of a process group
	}
}

// exitCode waits, because dockerd closes the streams before it records the exit.
func (c *Client) exitCode(ctx context.Context, execID string) (code int, err error) {
	err = c.call(ctx, "wait for the command", callTimeout, func(ctx context.Context) error {
		return await.Until(ctx, 20*time.Millisecond, func() (bool, error) {
			r, err := c.api.ExecInspect(ctx, execID, client.ExecInspectOptions{})
			code = r.ExitCode
			return !r.Running, err
		})
	})
	return code, err
}

// lastBytes keeps the end of a stream.
type lastBytes []byte

func (b *lastBytes) Write(p []byte) (int, error) {
	const keep = 300
	*b = append(*b, p...)
	*b = (*b)[max(0, len(*b)-keep):]
	return len(p), nil
}
