package e2e

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// fixture is a lab with a test's files and settings.
type fixture struct {
	*testing.T
	lab       *lab.Lab
	dir       string // identity, store
	recipient string
	env       []string // added to the lab's environment for commands
	// programs has the swarmdr of the hosts that run another version.
	programs   map[string]string
	transcript *labtest.Transcript
	// awayWorker has a task and does not know the managers' new addresses. While it is set, a
	// recovery must report that worker and nothing else, which then counts as exit code 0.
	awayWorker string
}

// newFixture makes the test parallel. A test that measures time or load calls newLoneFixture.
func newFixture(t *testing.T, o lab.Options) *fixture {
	t.Helper()
	t.Parallel()
	return newLoneFixture(t, o)
}

// newLoneFixture is for a test that runs before the parallel tests, and for a test's second lab.
func newLoneFixture(t *testing.T, o lab.Options) *fixture {
	t.Helper()
	o.Swarmdr = exe
	return newFixtureOn(t, labtest.Up(t, o))
}

func newFixtureOn(t *testing.T, l *lab.Lab) *fixture {
	t.Helper()
	f := &fixture{T: t, lab: l, dir: t.TempDir(), transcript: labtest.NewTranscript(t)}
	f.recipient = strings.TrimSpace(f.run(exec.Command(exe, "key", "new", f.identity())))
	return f
}

// with returns a copy of the fixture for a subtest.
func (f *fixture) with(t *testing.T) *fixture {
	g := *f
	g.T = t
	return &g
}

func (f *fixture) identity() string { return filepath.Join(f.dir, "identity.txt") }
func (f *fixture) storeDir() string { return filepath.Join(f.dir, "store") }
func (f *fixture) store() string    { return "file://" + f.storeDir() }

func (f *fixture) node(name string) *lab.Node {
	f.Helper()
	n, err := f.lab.Node(name)
	f.check(err)
	return n
}

func (f *fixture) client(node string) *client.Client {
	f.Helper()
	c, err := f.node(node).Client()
	f.check(err)
	return c
}

// command returns a swarmdr command that runs on a host.
func (f *fixture) command(node string, args ...string) *lab.Cmd {
	f.Helper()
	cmd := f.node(node).Command(f.Context(), cmp.Or(f.programs[node], exe), args...)
	cmd.Env = append(cmd.Env, f.env...)
	return cmd
}

// on runs swarmdr on a host and returns stdout. It fails the test unless the exit code is 0.
func (f *fixture) on(node string, args ...string) string {
	f.Helper()
	out, stderr, code := f.try(node, args...)
	if code != 0 {
		f.Fatalf("on %s: swarmdr %s: exit %d\n%s%s", node, strings.Join(args, " "), code, out, stderr)
	}
	return out
}

// try is like on, but accepts any exit code.
func (f *fixture) try(node string, args ...string) (stdout, stderr string, code int) {
	f.Helper()
	cmd := f.command(node, args...)
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if cmd.ProcessState == nil {
		f.Fatalf("on %s: swarmdr %s: %v", node, strings.Join(args, " "), err)
	}
	code = cmd.ProcessState.ExitCode()
	f.transcript.Ran(node, "swarmdr "+strings.Join(args, " "), code, errs.String())
	report := out.String()
	if f.awayWorker != "" && len(args) > 1 && args[0] == "recover" && args[1] == "run" && (code == 0 || code == 8) {
		problem := regexp.MustCompile(`(?m)^  node ` + f.awayWorker + `: The node has not connected to the managers.*\n.*recover worker --managers.*\n`)
		if code != 8 || !problem.MatchString(report) {
			f.Errorf("exit %d, want 8 and a report of %s\n%s", code, f.awayWorker, report)
		}
		if report = problem.ReplaceAllString(report, ""); strings.HasSuffix(report, "\nNEEDS ATTENTION\n") {
			code = 0
		}
	}
	return out.String(), errs.String(), code
}

func (f *fixture) run(cmd *exec.Cmd) string {
	f.Helper()
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("%s: %v", strings.Join(cmd.Args, " "), err)
	}
	return string(out)
}

// wantExit runs swarmdr and expects this exit code and this text on stderr.
func (f *fixture) wantExit(code int, words, node string, args ...string) {
	f.Helper()
	out, stderr, got := f.try(node, args...)
	if got != code || !strings.Contains(stderr, words) {
		f.Errorf("swarmdr %s: exit %d, want %d and %q\n%s%s", strings.Join(args, " "), got, code, words, out, stderr)
	}
	if code != 0 && !strings.Contains(stderr, "hint: ") {
		f.Errorf("swarmdr %s: no hint\n%s", strings.Join(args, " "), stderr)
	}
}

// wantPrinted runs swarmdr and expects these texts on stdout.
func (f *fixture) wantPrinted(node string, args []string, words ...string) {
	f.Helper()
	out := f.on(node, args...)
	for _, w := range words {
		if !strings.Contains(out, w) {
			f.Errorf("no %q in\n%s", w, out)
		}
	}
}

func (f *fixture) check(err error) {
	f.Helper()
	require.NoError(f, err)
}

func (f *fixture) decode(text string, into any) {
	f.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		f.Fatalf("%v in\n%s", err, text)
	}
}

func (f *fixture) write(path, text string) {
	f.Helper()
	f.check(os.WriteFile(path, []byte(text), 0o600))
}

func (f *fixture) read(path string) string {
	f.Helper()
	data, err := os.ReadFile(path)
	f.check(err)
	return string(data)
}

// succeed runs a shell line on a host, expects exit code 0, and returns stdout.
func (f *fixture) succeed(node, line string) string {
	f.Helper()
	out, code := f.shell(node, line)
	if code != 0 {
		f.Fatalf("on %s: %s: exit %d", node, line, code)
	}
	return out
}
