package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

const (
	// childGrace is how long a child may run after SIGTERM. It first starts an engine that it
	// stopped, which takes up to 3 minutes.
	childGrace = 4 * time.Minute
	// keptOutput is the number of bytes kept of each stream.
	keptOutput = 16 << 10
	// exitLost is the exit code of a child that could not be started.
	exitLost = 1
	// exitSignal plus the signal's number is the exit code of a killed child, as in shells.
	exitSignal = 128
)

type childResult struct {
	exit   int
	err    string // one line; empty if the exit code is 0
	stdout []byte // nil if it was too long
	cpu    time.Duration
}

// runChild runs a command of this program and keeps up to kept bytes of its output. If onStep
// is not nil, it receives the command's progress. When ctx ends, the child gets SIGTERM.
func (a *Agent) runChild(ctx context.Context, kept int, onStep func(string), args ...string) childResult {
	cmd := exec.CommandContext(ctx, a.Exe, args...)
	cmd.Env = a.Env
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = childGrace
	out, errs := &tail{max: kept}, &tail{max: keptOutput}
	cmd.Stdout, cmd.Stderr = out, errs
	err := runWithProgress(cmd, onStep)
	e := childResult{exit: exitCode(cmd, err)}
	if p := cmd.ProcessState; p != nil {
		e.cpu = p.UserTime() + p.SystemTime()
	}
	if !out.cut {
		e.stdout = out.kept
	}
	if e.exit != 0 {
		e.err = failureReason(ctx, err, errs.String())
	}
	return e
}

// runWithProgress returns after the last call of onStep.
func runWithProgress(cmd *exec.Cmd, onStep func(string)) error {
	if onStep == nil {
		return cmd.Run()
	}
	r, w, err := os.Pipe()
	if err != nil {
		return fmt.Errorf("create progress pipe: %w", err)
	}
	cmd.ExtraFiles, cmd.Args = []*os.File{w}, append(cmd.Args, "--progress-fd", "3")
	var reader sync.WaitGroup
	reader.Go(func() {
		defer r.Close()
		terminal.ReadSteps(r, onStep)
	})
	err = cmd.Run()
	w.Close()
	reader.Wait()
	return err
}

func exitCode(cmd *exec.Cmd, err error) int {
	if cmd.ProcessState == nil {
		return exitLost
	}
	if status, ok := cmd.ProcessState.Sys().(syscall.WaitStatus); ok && status.Signaled() {
		return exitSignal + int(status.Signal())
	}
	if code := cmd.ProcessState.ExitCode(); code != 0 || err == nil {
		return code
	}
	return exitLost // it left its streams open
}

func failureReason(ctx context.Context, err error, stderr string) string {
	message := errorLine(stderr)
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return strings.TrimSuffix("it took longer than its timeout: "+message, ": ")
	case ctx.Err() != nil && message != "interrupted":
		return strings.TrimSuffix("interrupted: "+message, ": ")
	case message != "":
		return message
	case err != nil:
		return err.Error()
	}
	return "it said nothing"
}

// errorLine returns swarmdr's error message, or else the last line.
func errorLine(stderr string) string {
	text := ""
	for line := range strings.Lines(stderr) {
		line = strings.TrimSpace(line)
		if message, ok := strings.CutPrefix(line, "swarmdr: "); ok {
			return message
		}
		if line != "" && !strings.HasPrefix(line, "hint: ") {
			text = line
		}
	}
	return text
}

// tail keeps the last max bytes written to it.
type tail struct {
	max  int
	kept []byte
	cut  bool
}

func (t *tail) Write(p []byte) (int, error) {
	t.kept = append(t.kept, p...)
	if over := len(t.kept) - t.max; over > 0 {
		t.kept, t.cut = append(t.kept[:0], t.kept[over:]...), true
	}
	return len(p), nil
}

func (t *tail) String() string { return string(t.kept) }
