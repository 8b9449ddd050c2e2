package agent

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

const (
	// childGrace is how long a child may run after SIGTERM. A child that has stopped dockerd first
	// restarts it, which takes up to 3 minutes.
	childGrace = 4 * time.Minute
	// maxKeptOutput is the number of bytes kept of each stream.
	maxKeptOutput = 16 << 10
	// exitLost is the exit code of a child that could not be started.
	exitLost = 1
	// exitSignal plus the signal's number is the exit code of a killed child, as in shells.
	exitSignal = 128
)

type childResult struct {
	exit     int
	err      string // one line; empty if the exit code is 0
	kind     errkind.Kind
	stdout   []byte // nil if it was too long
	cpu      time.Duration
	warnings []string
}

// program is this executable, and the environment of its children.
type program struct {
	path string
	env  []string // nil to inherit from this process
}

func ownProgram() (program, error) {
	path, err := os.Executable()
	if err != nil {
		return program{}, fmt.Errorf("find the swarmdr executable: %w", err)
	}
	return program{path: path}, nil
}

// childEnv returns the environment without systemd's variables for the agent.
func childEnv(dockerHost, configFile string) []string {
	env := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains([]string{"NOTIFY_SOCKET", "WATCHDOG_PID", "WATCHDOG_USEC", "SWARMDR_CONFIG", "DOCKER_HOST"}, name)
	})
	if configFile != "" {
		env = append(env, "SWARMDR_CONFIG="+configFile)
	}
	return append(env, "DOCKER_HOST="+dockerHost)
}

// run runs a command and keeps up to maxOutput bytes of its output. If onStep is not nil, it receives
// the command's progress. When ctx is done, the child gets SIGTERM.
func (p program) run(ctx context.Context, maxOutput int, onStep func(string), args ...string) childResult {
	cmd := exec.CommandContext(ctx, p.path, args...)
	cmd.Env = p.env
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = childGrace
	stdout := &tail{max: maxOutput}
	stderr := &tail{max: maxKeptOutput}
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	errorFile, err := terminal.NewErrorFile(cmd)
	if err != nil {
		return childResult{exit: exitLost, err: err.Error()}
	}
	defer errorFile.Close()
	err = runWithProgress(cmd, onStep)
	result := childResult{exit: exitCode(cmd, err)}
	if state := cmd.ProcessState; state != nil {
		result.cpu = state.UserTime() + state.SystemTime()
	}
	for line := range strings.Lines(string(stderr.kept)) {
		if text, ok := strings.CutPrefix(line, "warning: "); ok {
			result.warnings = append(result.warnings, firstLine(text))
		}
	}
	if !stdout.cut {
		result.stdout = stdout.kept
	}
	if result.exit != 0 {
		message, kind := errorFile.Message()
		result.err, result.kind = failureReason(ctx, err, firstLine(message)), kind
	}
	return result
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
	cmd.ExtraFiles = append(cmd.ExtraFiles, w)
	cmd.Args = append(cmd.Args, "--progress-fd", strconv.Itoa(syscall.Stderr+len(cmd.ExtraFiles)))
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
	return exitLost // the child left its streams open
}

func failureReason(ctx context.Context, err error, message string) string {
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return strings.TrimSuffix("timed out: "+message, ": ")
	case ctx.Err() != nil && message != "interrupted":
		return strings.TrimSuffix("interrupted: "+message, ": ")
	case message != "":
		return message
	case err != nil:
		return err.Error()
	}
	return "no error output"
}

// firstLine returns the first line of an error, with control characters escaped.
func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return sanitize.Text(strings.TrimSpace(line))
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
		t.kept = append(t.kept[:0], t.kept[over:]...)
		t.cut = true
	}
	return len(p), nil
}
