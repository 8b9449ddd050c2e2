package dockerd

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/sandbox"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/tasksdb"
	"github.com/swarmdr/swarmdr/internal/sys/textfile"
)

// ErrNoRestart means that dockerd was not stopped, because its next start would fail.
var ErrNoRestart = errors.New("dockerd would not start again")

const (
	// checkTimeout limits each request and program of a check.
	checkTimeout = 5 * time.Second
	// preflightValidity is how long a passed check is not repeated before a stop.
	preflightValidity = 10 * time.Second
)

// Preflight returns ErrNoRestart, with the fix, if dockerd would not restart as the same swarm node
// after a stop. It changes nothing, and skips checks that it cannot perform.
func (o *Outage) Preflight(ctx context.Context) error {
	return o.PreflightRunning(ctx, engine.Status{})
}

// PreflightRunning is like Preflight, but also uses the status of the running dockerd.
func (o *Outage) PreflightRunning(ctx context.Context, st engine.Status) error {
	s := ReadSettings(ctx, o.Client.Host())
	// Ask dockerd if only its API can supply the settings, or if o.Dir may be the wrong directory.
	if st.DataRoot == "" && o.Client.IsLocal() && (s.ConfigFile == "" || s.checkDataRoot(o.Dir) != nil) {
		soon, cancel := context.WithTimeout(ctx, checkTimeout)
		st, _ = o.Client.Status(soon)
		cancel()
	}
	dir := o.Dir
	if st.DataRoot != "" {
		dir = filepath.Join(st.DataRoot, "swarm")
	}
	checks := []error{s.Validate(ctx), s.checkConflicts(st.LiveRestore), s.checkDataRoot(dir)}
	if c, ok := o.Control.(interface{ Check(context.Context) error }); ok {
		checks = append(checks, c.Check(ctx))
	}
	if !o.ReplacesDir && dir != "" && o.Client.IsLocal() {
		checks = append(checks, checkTasks(dir))
	}
	if err := errors.Join(checks...); err != nil {
		return fmt.Errorf("%w: %w", ErrNoRestart, err)
	}
	o.checked = time.Now()
	return nil
}

// CheckStop is Preflight, except that a stopped dockerd passes: a refusal must never keep it from
// being started.
func (o *Outage) CheckStop(ctx context.Context) error { return o.checkStop(ctx, engine.Status{}) }

func (o *Outage) checkStop(ctx context.Context, st engine.Status) error {
	if time.Since(o.checked) < preflightValidity {
		return nil
	}
	err := o.PreflightRunning(ctx, st)
	if err != nil && o.isStopped(ctx) {
		return nil
	}
	return err
}

func (o *Outage) isStopped(ctx context.Context) bool {
	if u := ReadSettings(ctx, o.Client.Host()).Unit; u.Down() || u.OnDemand() {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_, err := o.Client.EngineVersion(ctx)
	return errors.Is(err, engine.ErrUnavailable)
}

// checkDataRoot compares the swarm directory of the next start with dir.
func (s Settings) checkDataRoot(dir string) error {
	if dir == "" || s.Argv == nil || s.DataRootGuessed {
		return nil
	}
	next := filepath.Join(s.DataRoot, "swarm")
	if isSame(dir, next) || isSame(filepath.Dir(dir), s.DataRoot) {
		return nil
	}
	setting := "data-root"
	if s.UsernsRemap != "" || isSame(filepath.Dir(filepath.Dir(dir)), s.BaseRoot) {
		setting = "userns-remap"
	}
	return fmt.Errorf("its next start would use %s instead of %s. Revert the change of %s in %s or on the command line of dockerd",
		next, dir, setting, s.ConfigFile)
}

func isSame(a, b string) bool {
	first, errA := os.Stat(a)
	second, errB := os.Stat(b)
	return filepath.Clean(a) == filepath.Clean(b) || (errA == nil && errB == nil && os.SameFile(first, second))
}

func checkTasks(dir string) error {
	path := filepath.Join(dir, tasksdb.File)
	if state, _ := tasksdb.Check(path); state.Damage != "" {
		return fmt.Errorf("%s is damaged: %s. It is only a cache: remove it, and dockerd creates a new one at its next start", path, state.Damage)
	}
	return nil
}

// Validate reports a configuration file or a command line that dockerd would reject, and a
// missing dockerd. It runs `dockerd --validate`, which Docker Engine 23.0 has introduced.
func (s Settings) Validate(ctx context.Context) error {
	if _, ok := errors.AsType[*SyntaxError](s.ConfigErr); ok {
		return fmt.Errorf("%w. Correct that file", s.ConfigErr)
	}
	if s.ConfigErr != nil || s.Snap() || !isDockerd(s.Argv) {
		return nil
	}
	if isBinary, err := isELF(s.Argv[0]); !isBinary {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, s.Argv[0], append([]string{"--validate"}, s.Argv[1:]...)...)
	cmd.Dir, cmd.Env = "/", append(os.Environ(), "PATH="+sandbox.Path(s.Argv[0])+":"+os.Getenv("PATH")) // it looks for docker-proxy
	out, _ := cmd.CombinedOutput()
	// Any other exit is caused by a timeout or by a unit's sandbox.
	if code := cmd.ProcessState.ExitCode(); (code != 1 && code != 125) || bytes.Contains(out, []byte("permission denied")) {
		return nil
	}
	if !bytes.Contains(out, []byte("unknown flag: --validate")) {
		return fmt.Errorf("`dockerd --validate` reports: %s. Correct %s or the command line of dockerd", rejection(out), s.ConfigFile)
	}
	if data, err := textfile.Read(s.ConfigFile); err == nil && !json.Valid(data) {
		return fmt.Errorf("%s is empty or has a byte-order mark, which this Docker Engine rejects. Save it as plain UTF-8 with at least {}", s.ConfigFile)
	}
	return nil
}

// isELF reports whether a dockerd is safe to run with a flag. A script might ignore the flag and start a dockerd.
func isELF(path string) (bool, error) {
	if !filepath.IsAbs(path) {
		return false, nil
	}
	program, err := os.Open(path)
	if isMissing(path, err) {
		return false, fmt.Errorf("%s does not exist. Install Docker Engine again", path)
	}
	defer program.Close()
	magic := make([]byte, 4)
	if _, readErr := program.Read(magic); err == nil && readErr != nil && !errors.Is(readErr, io.EOF) { // a unit's sandbox may forbid the open
		return false, fmt.Errorf("%w. Check that disk, or install Docker Engine again", readErr)
	}
	return string(magic) == "\x7fELF", nil
}

// rejection returns the first line of dockerd's output that is not a log entry.
func rejection(out []byte) string {
	for _, line := range textfile.Lines(out) {
		if !strings.HasPrefix(line, "time=") {
			return sanitize.Text(strings.TrimSuffix(line, "."))
		}
	}
	return "an error"
}

// Check reports a unit that cannot be started. Without systemd it reports nothing, because Stop
// then stops nothing.
func (s *Systemd) Check(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	u, _ := s.Unit(ctx)
	switch u.LoadState {
	case "not-found":
		return fmt.Errorf("systemd has no unit %s. Set engine.stop and engine.start in swarmdr's configuration", u.Name)
	case "masked":
		return fmt.Errorf("%s is masked. Run `systemctl unmask %[1]s`", u.Name)
	case "bad-setting", "error":
		return fmt.Errorf("systemd cannot load %s. Correct what `systemctl status %[1]s` reports", u.Name)
	}
	for _, name := range u.Requires {
		if needed, _ := (&Systemd{Service: name, Address: s.Address}).Unit(ctx); needed.LoadState == "masked" {
			return fmt.Errorf("%s requires %s, which is masked. Run `systemctl unmask %[2]s`", u.Name, name)
		}
	}
	return nil
}
