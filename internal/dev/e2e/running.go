package e2e

import (
	"bufio"
	"io"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// Running is a command that runs in the background.
type Running struct {
	*Fixture
	Cmd       *lab.Cmd
	Out, errs LockedText
	Said      LockedText // stdout and stderr, interleaved
	Ended     chan error
}

// Begin starts swarmdr on a host and does not wait for it.
func (f *Fixture) Begin(node string, args ...string) *Running {
	f.Helper()
	r := &Running{Fixture: f, Cmd: f.Command(node, args...), Ended: make(chan error, 1)}
	r.Cmd.Stdout, r.Cmd.Stderr = io.MultiWriter(&r.Out, &r.Said), io.MultiWriter(&r.errs, &r.Said)
	f.Check(r.Cmd.Start())
	f.Transcript.Logf("[%s] begun: swarmdr %s", node, strings.Join(args, " "))
	go func() { r.Ended <- r.Cmd.Wait() }()
	return r
}

// RunWatching runs swarmdr to completion. It passes each progress line and the process to the callback as the
// line arrives, and returns all lines.
func (f *Fixture) RunWatching(node string, args []string, heard func(line string, run *os.Process)) (said string, err error) {
	f.Helper()
	cmd := f.Command(node, args...)
	stderr, err := cmd.StderrPipe()
	f.Check(err)
	f.Check(cmd.Start())
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		said += lines.Text() + "\n"
		heard(lines.Text(), cmd.Process)
	}
	err = cmd.Wait()
	f.Transcript.Ran(node, "swarmdr "+strings.Join(args, " "), cmd.ProcessState.ExitCode(), said)
	return said, err
}

// End waits for the command, and returns its output and exit code, -1 for a signal.
func (r *Running) End() (stdout, stderr string, code int) {
	r.Helper()
	select {
	case <-r.Ended: // the exit code reports any error
	case <-time.After(RunTimeout):
		r.Fatalf("%v does not end\n%s", r.Cmd.Args, &r.Said)
	}
	return r.Out.String(), r.errs.String(), r.Cmd.ProcessState.ExitCode()
}

// WantDone waits for the command and expects exit code 0.
func (r *Running) WantDone() {
	r.Helper()
	if _, _, code := r.End(); code != 0 {
		r.Errorf("%v: exit %d\n%s", r.Cmd.Args, code, &r.Said)
	}
}

// Says waits for a text on stderr.
func (r *Running) Says(words string) {
	r.Helper()
	r.Soon("it says "+words, func() bool { return strings.Contains(r.errs.String(), words) })
}

// Killed kills the command with SIGKILL.
func (r *Running) Killed() {
	r.Helper()
	r.Check(r.Cmd.Process.Kill())
	r.End()
}

// LockedText is safe for concurrent use.
type LockedText struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *LockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *LockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
