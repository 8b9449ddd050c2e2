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

// Fixture is a lab with a test's files and settings.
type Fixture struct {
	*testing.T
	Lab       *lab.Lab
	Dir       string // identity, store
	Recipient string
	Env       []string // added to the lab's environment for commands
	// Programs has the swarmdr of the hosts that run another version.
	Programs   map[string]string
	Transcript *labtest.Transcript
	// AwayWorker has a task and does not know the managers' new addresses. While it is set, a
	// recovery must report that worker and nothing else, which then counts as exit code 0.
	AwayWorker string
}

// NewFixture makes the test parallel. A test that measures time or load calls NewLoneFixture.
func NewFixture(t *testing.T, o lab.Options) *Fixture {
	t.Helper()
	t.Parallel()
	labtest.AwaitProcessors(t)
	return NewLoneFixture(t, o)
}

// NewLoneFixture is for a test that runs before the parallel tests, and for a test's second lab.
func NewLoneFixture(t *testing.T, o lab.Options) *Fixture {
	t.Helper()
	return newFixtureOn(t, labtest.Up(t, withPrograms(o)))
}

func newFixtureOn(t *testing.T, l *lab.Lab) *Fixture {
	t.Helper()
	f := &Fixture{T: t, Lab: l, Dir: t.TempDir(), Transcript: labtest.NewTranscript(t)}
	f.Recipient = strings.TrimSpace(f.MustRun(exec.Command(Exe, "key", "new", f.Identity())))
	return f
}

// With returns a copy of the fixture for a subtest.
func (f *Fixture) With(t *testing.T) *Fixture {
	g := *f
	g.T = t
	return &g
}

// Identity returns the path of the identity file that decrypts the fixture's backups.
func (f *Fixture) Identity() string { return filepath.Join(f.Dir, "identity.txt") }

// StoreDir returns the directory of the fixture's store.
func (f *Fixture) StoreDir() string { return filepath.Join(f.Dir, "store") }

// Store returns the file:// URL of StoreDir.
func (f *Fixture) Store() string { return "file://" + f.StoreDir() }

// Node returns the lab's host with that name, such as m1 or w1.
func (f *Fixture) Node(name string) *lab.Node {
	f.Helper()
	n, err := f.Lab.Node(name)
	f.Check(err)
	return n
}

// Client returns a new API client for the host's dockerd.
func (f *Fixture) Client(node string) *client.Client {
	f.Helper()
	c, err := f.Node(node).Client()
	f.Check(err)
	return c
}

// Command returns a swarmdr command that runs on a host.
func (f *Fixture) Command(node string, args ...string) *lab.Cmd {
	f.Helper()
	cmd := f.Node(node).Command(f.Context(), cmp.Or(f.Programs[node], Exe), args...)
	cmd.Env = append(cmd.Env, f.Env...)
	return cmd
}

// On runs swarmdr on a host and returns stdout. It fails the test unless the exit code is 0.
func (f *Fixture) On(node string, args ...string) string {
	f.Helper()
	out, stderr, code := f.Try(node, args...)
	if code != 0 {
		f.Fatalf("on %s: swarmdr %s: exit %d\n%s%s", node, strings.Join(args, " "), code, out, stderr)
	}
	return out
}

// Try is like On, but accepts any exit code.
func (f *Fixture) Try(node string, args ...string) (stdout, stderr string, code int) {
	f.Helper()
	cmd := f.Command(node, args...)
	var out, errs strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errs
	err := cmd.Run()
	if cmd.ProcessState == nil {
		f.Fatalf("on %s: swarmdr %s: %v", node, strings.Join(args, " "), err)
	}
	code = cmd.ProcessState.ExitCode()
	f.Transcript.Ran(node, "swarmdr "+strings.Join(args, " "), code, errs.String())
	report := out.String()
	if f.AwayWorker != "" && len(args) > 1 && args[0] == "recover" && args[1] == "run" && (code == 0 || code == 8) {
		problem := regexp.MustCompile(`(?m)^Problem +node ` + f.AwayWorker + `: The node has not connected to the managers.*\n.*recover worker --managers.*\n`)
		if code != 8 || !problem.MatchString(report) {
			f.Errorf("exit %d, want 8 and a report of %s\n%s", code, f.AwayWorker, report)
		}
		if problem.MatchString(report) && strings.Contains(report, "but 1 problem needs attention") {
			code = 0
		}
	}
	return out.String(), errs.String(), code
}

// MustRun runs a command and returns stdout. It fails the test unless the exit code is 0.
func (f *Fixture) MustRun(cmd *exec.Cmd) string {
	f.Helper()
	out, err := cmd.Output()
	if err != nil {
		f.Fatalf("%s: %v", strings.Join(cmd.Args, " "), err)
	}
	return string(out)
}

// WantExit runs swarmdr and expects this exit code and this text on stderr.
func (f *Fixture) WantExit(code int, words, node string, args ...string) {
	f.Helper()
	out, stderr, got := f.Try(node, args...)
	if got != code || !strings.Contains(stderr, words) {
		f.Errorf("swarmdr %s: exit %d, want %d and %q\n%s%s", strings.Join(args, " "), got, code, words, out, stderr)
	}
	if code != 0 && !strings.Contains(stderr, "hint: ") {
		f.Errorf("swarmdr %s: no hint\n%s", strings.Join(args, " "), stderr)
	}
}

// WantPrinted runs swarmdr and expects these texts on stdout.
func (f *Fixture) WantPrinted(node string, args []string, words ...string) {
	f.Helper()
	out := f.On(node, args...)
	for _, w := range words {
		if !strings.Contains(out, w) {
			f.Errorf("no %q in\n%s", w, out)
		}
	}
}

// Check stops the test if err is not nil.
func (f *Fixture) Check(err error) {
	f.Helper()
	require.NoError(f, err)
}

// Decode unmarshals JSON, and stops the test if that fails.
func (f *Fixture) Decode(text string, into any) {
	f.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		f.Fatalf("%v in\n%s", err, text)
	}
}

func (f *Fixture) Write(path, text string) {
	f.Helper()
	f.Check(os.WriteFile(path, []byte(text), 0o600))
}

// Read returns the contents of a file.
func (f *Fixture) Read(path string) string {
	f.Helper()
	data, err := os.ReadFile(path)
	f.Check(err)
	return string(data)
}

// Succeed runs a shell line on a host, expects exit code 0, and returns stdout.
func (f *Fixture) Succeed(node, line string) string {
	f.Helper()
	out, code := f.Shell(node, line)
	if code != 0 {
		f.Fatalf("on %s: %s: exit %d", node, line, code)
	}
	return out
}

// shellPath includes the restic that the run has chosen.
func (f *Fixture) shellPath() string {
	dirs := []string{f.Dir, filepath.Dir(Exe), "/usr/local/bin"}
	if restic, err := exec.LookPath("restic"); err == nil {
		dirs = append(dirs, filepath.Dir(restic))
	}
	return strings.Join(append(dirs, "/usr/bin:/bin:/usr/sbin:/sbin"), ":")
}

// Shell runs a line on a host, in the fixture's directory, and returns its stdout and exit code.
func (f *Fixture) Shell(node, line string) (string, int) {
	f.Helper()
	cmd := f.Node(node).Command(f.Context(), "bash", "-c", line)
	cmd.Dir = f.Dir
	cmd.Env = append(append(cmd.Env, f.Env...), "PATH="+f.shellPath())
	var out, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &stderr
	if err := cmd.Run(); err != nil && cmd.ProcessState == nil {
		f.Fatalf("%s: %v", line, err)
	}
	f.Transcript.Ran(node, line, cmd.ProcessState.ExitCode(), stderr.String())
	said := regexp.MustCompile(`(SWM(KEY|TKN)-1-)\S+`).ReplaceAllString(out.String()+stderr.String(), "${1}…")
	f.Logf("[%s] %s: exit %d\n%s", node, line, cmd.ProcessState.ExitCode(), said)
	return out.String(), cmd.ProcessState.ExitCode()
}

// Exists reports whether os.Stat succeeds for the path.
func Exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// WantNo fails the test if the text contains a secret.
func (f *Fixture) WantNo(text string) {
	f.Helper()
	if strings.Contains(text, Canary) || strings.Contains(text, "SWMKEY") || strings.Contains(text, "SWMTKN") {
		f.Error("the output contains a secret")
	}
}
