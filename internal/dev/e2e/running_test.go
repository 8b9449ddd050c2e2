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

// running is a command that runs beside the test.
type running struct {
	*fixture
	cmd       *lab.Cmd
	out, errs lockedText
	said      lockedText // both, in their order
	ended     chan error
}

func (f *fixture) begin(node string, args ...string) *running {
	f.Helper()
	r := &running{fixture: f, cmd: f.command(node, args...), ended: make(chan error, 1)}
	r.cmd.Stdout, r.cmd.Stderr = io.MultiWriter(&r.out, &r.said), io.MultiWriter(&r.errs, &r.said)
	f.check(r.cmd.Start())
	f.story.Tell("[%s] begun: swarmdr %s", node, strings.Join(args, " "))
	go func() { r.ended <- r.cmd.Wait() }()
	return r
}

// hear runs swarmdr to its end. It hands each line of its progress to heard as it comes,
// with the process, and returns all of them.
func (f *fixture) hear(node string, args []string, heard func(line string, run *os.Process)) (said string, err error) {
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
	f.story.Ran(node, "swarmdr "+strings.Join(args, " "), cmd.ProcessState.ExitCode(), said)
	return said, err
}

// end waits for it, and returns what it said and its exit code, -1 for a signal.
func (r *running) end() (stdout, stderr string, code int) {
	r.Helper()
	select {
	case <-r.ended: // the exit code tells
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

// wantFinished wants the last line of a recovery.
func (r *running) wantFinished() {
	r.Helper()
	if _, _, code := r.end(); code != 0 || !strings.Contains(r.said.String(), "finished") {
		r.Fatalf("exit %d\n%s", code, &r.said)
	}
}

// says waits for words on stderr.
func (r *running) says(words string) {
	r.Helper()
	r.soon("it says "+words, func() bool { return strings.Contains(r.errs.String(), words) })
}

// killed ends it as the kernel would.
func (r *running) killed() {
	r.Helper()
	r.check(r.cmd.Process.Kill())
	r.end()
}

// lockedText may be written and read at once.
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
