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

// running is a command that runs in the background.
type running struct {
	*fixture
	cmd       *lab.Cmd
	out, errs lockedText
	said      lockedText // stdout and stderr, interleaved
	ended     chan error
}

func (f *fixture) begin(node string, args ...string) *running {
	f.Helper()
	r := &running{fixture: f, cmd: f.command(node, args...), ended: make(chan error, 1)}
	r.cmd.Stdout, r.cmd.Stderr = io.MultiWriter(&r.out, &r.said), io.MultiWriter(&r.errs, &r.said)
	f.check(r.cmd.Start())
	f.transcript.Logf("[%s] begun: swarmdr %s", node, strings.Join(args, " "))
	go func() { r.ended <- r.cmd.Wait() }()
	return r
}

// runWatching runs swarmdr to completion. It passes each progress line and the process to the callback as the
// line arrives, and returns all lines.
func (f *fixture) runWatching(node string, args []string, heard func(line string, run *os.Process)) (said string, err error) {
	f.Helper()
	cmd := f.command(node, args...)
	stderr, err := cmd.StderrPipe()
	f.check(err)
	f.check(cmd.Start())
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		said += lines.Text() + "\n"
		heard(lines.Text(), cmd.Process)
	}
	err = cmd.Wait()
	f.transcript.Ran(node, "swarmdr "+strings.Join(args, " "), cmd.ProcessState.ExitCode(), said)
	return said, err
}

// end waits for the command, and returns its output and exit code, -1 for a signal.
func (r *running) end() (stdout, stderr string, code int) {
	r.Helper()
	select {
	case <-r.ended: // the exit code reports any error
	case <-time.After(runTimeout):
		r.Fatalf("%v does not end\n%s", r.cmd.Args, &r.said)
	}
	return r.out.String(), r.errs.String(), r.cmd.ProcessState.ExitCode()
}

func (r *running) wantDone() {
	r.Helper()
	if _, _, code := r.end(); code != 0 {
		r.Errorf("%v: exit %d\n%s", r.cmd.Args, code, &r.said)
	}
}

// wantFinished expects the last line of a finished recovery.
func (r *running) wantFinished() {
	r.Helper()
	if _, _, code := r.end(); code != 0 || !strings.Contains(r.said.String(), "finished") {
		r.Fatalf("exit %d\n%s", code, &r.said)
	}
}

// says waits for a text on stderr.
func (r *running) says(words string) {
	r.Helper()
	r.soon("it says "+words, func() bool { return strings.Contains(r.errs.String(), words) })
}

// killed kills the command with SIGKILL.
func (r *running) killed() {
	r.Helper()
	r.check(r.cmd.Process.Kill())
	r.end()
}

// lockedText is safe for concurrent use.
type lockedText struct {
	mu sync.Mutex
	b  strings.Builder
}

func (l *lockedText) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.Write(p)
}

func (l *lockedText) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.b.String()
}
