package engine

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ErrNoSwarmdr is returned by RemotePosition for a host without the command.
var ErrNoSwarmdr = errors.New("swarmdr is not installed there")

const (
	remoteTimeout   = 30 * time.Second
	maxRemoteOutput = 1 << 20 // bytes
)

// RemotePosition runs `swarmdr recover evidence -o json` on the host of an
// ssh:// URL, as Docker's own tools run `docker system dial-stdio` there. It
// returns ErrNoSwarmdr where that is not installed.
func RemotePosition(ctx context.Context, host string) (*recovery.Position, error) {
	ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
	defer cancel()
	p := &recovery.Position{}
	if err := RemoteSwarmdr(ctx, host, nil, p, "recover", "evidence", "-o", "json"); err != nil {
		return nil, err
	}
	return p, nil
}

// RemoteSwarmdr calls RunSwarmdr with an input, which may be nil, and decodes the JSON output into result.
func RemoteSwarmdr(ctx context.Context, host string, input []byte, result any, args ...string) error {
	out := capped{maxBytes: maxRemoteOutput}
	err := RunSwarmdr(ctx, host, func(cmd *exec.Cmd) error {
		cmd.Stdin = bytes.NewReader(input)
		cmd.Stdout = &out
		return cmd.Run()
	}, args...)
	if err != nil {
		return err
	}
	if err := json.Unmarshal([]byte(afterMarker(out.text)), result); err != nil {
		return fmt.Errorf("read the output of swarmdr on %s: %v", host, err)
	}
	return nil
}

// RunSwarmdr is the one way to run swarmdr on the host of an ssh:// URL. It runs as root if the user may
// use sudo without a password. run connects the command's input and output, and runs it. RunSwarmdr
// explains its error, and returns ErrNoSwarmdr where swarmdr is not installed. See also SkipLoginOutput.
func RunSwarmdr(ctx context.Context, host string, run func(*exec.Cmd) error, args ...string) error {
	message, err := runRemote(ctx, host, run, append([]string{"swarmdr"}, args...)...)
	if err != nil && ctx.Err() == nil {
		return remoteError(host, err, message)
	}
	return err
}

// RemoteHost describes the login on another host.
type RemoteHost struct {
	// IsRoot means that the user is root, or may use sudo without a password.
	IsRoot    bool
	User      string
	HasRestic bool
	HasDocker bool
	// HasSudoRule means that SudoRuleFile exists.
	HasSudoRule bool
	// Firewall is empty unless ufw or firewalld is active.
	Firewall string
	// Distributions are ID and ID_LIKE from /etc/os-release.
	Distributions []string
	// zones is the output of zonesScript.
	zones string
}

// The values of RemoteHost.Firewall. UFWWithDenials has rules that may take precedence over a new one.
const (
	UFW            = "ufw"
	UFWWithDenials = "ufw-deny"
	Firewalld      = "firewalld"
)

// SudoRuleFile is where the operator is advised to allow sudo for the duration of a recovery.
const SudoRuleFile = "/etc/sudoers.d/swarmdr"

const inspectScript = `test -r /etc/os-release && . /etc/os-release; has() { command -v "$1" >/dev/null; echo $?; }; firewall=-; ` +
	`grep -qs ^ENABLED=yes /etc/ufw/ufw.conf && firewall=` + UFW + ` && ` +
	`grep -Eqs "^### tuple ### (deny|reject)" /etc/ufw/user.rules /etc/ufw/user6.rules && firewall=` + UFWWithDenials + `; ` +
	`command -v firewall-cmd >/dev/null && systemctl -q is-active firewalld 2>/dev/null && firewall=` + Firewalld + `; ` +
	`test -e ` + SudoRuleFile + `; rule=$?; ` +
	`echo "$(has restic) $(has docker) $firewall $(id -u) ${SUDO_USER:-$(id -un)} $rule $ID $ID_LIKE"; ` +
	`test $firewall = ` + Firewalld + ` && ` + zonesScript + `; true`

// LoginError means that a login will not work until the operator corrects something. A host that is switched off
// gives another error.
type LoginError struct{ error }

func (e LoginError) Unwrap() error { return e.error }

// InspectRemote needs no swarmdr on the host of the ssh:// URL. Its error may be a LoginError.
func InspectRemote(ctx context.Context, host string) (RemoteHost, error) {
	ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
	defer cancel()
	out, message, err := remoteOutput(ctx, host, "sh", "-c", inspectScript)
	h, ok := parseInspection(out)
	known := cmp.Or(hostKeyError(host, message), loginError(host, message))
	_, pathErr := exec.LookPath("ssh")
	switch {
	case err == nil && ok:
		return h, nil
	case pathErr != nil:
		return h, LoginError{errors.New("the login fails, because this host has no ssh. Install the OpenSSH client on this host")}
	case known != nil:
		return h, LoginError{known}
	}
	reason := explainFailure(message + string(out))
	other := fmt.Errorf("the login fails: %s. Check that `ssh` reaches it from this host without a prompt", reason)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.Exited() && exit.ExitCode() != sshFailed {
		return h, LoginError{other} // the account may run no commands, like root in many cloud images
	}
	return h, other
}

// InspectLocal describes this host like InspectRemote. It returns the zero value after an error.
func InspectLocal(ctx context.Context) RemoteHost {
	out, _ := exec.CommandContext(ctx, "sh", "-c", inspectScript).Output()
	h, _ := parseInspection(out)
	return h
}

func parseInspection(out []byte) (h RemoteHost, ok bool) {
	first, zones, _ := strings.Cut(strings.TrimSpace(string(out)), "\n")
	fields := strings.Fields(first)
	if len(fields) < 6 {
		return h, false
	}
	return RemoteHost{
		HasRestic: fields[0] == "0", HasDocker: fields[1] == "0", Firewall: strings.TrimPrefix(fields[2], "-"),
		IsRoot: fields[3] == "0", User: fields[4], HasSudoRule: fields[5] == "0", Distributions: fields[6:], zones: zones,
	}, true
}

// RemoteIsEmptyDir implements recovery.NamedDaemon.IsEmptyDir for an ssh:// URL. It needs no
// swarmdr on that host.
func RemoteIsEmptyDir(ctx context.Context, host, path string) (bool, error) {
	if !filepath.IsAbs(path) { // find could take it for an option
		return false, fmt.Errorf("%q is not an absolute path", path)
	}
	out, message, err := remoteOutput(ctx, host, datadir.ExistsCommand(path)...)
	if hasExitCode(err, 1) && strings.HasSuffix(message, ": No such file or directory\n") {
		return false, fs.ErrNotExist
	}
	if err != nil { // not wrapped: a missing ssh program must not look like a missing path
		return false, fmt.Errorf("look for %s on %s: %v", path, host, err)
	}
	return len(out) == 0, nil
}

// asRoot runs its arguments with sudo, unless that is needless or impossible. sudo's own PATH lacks
// /usr/local/bin on some distributions.
const asRoot = `[ "$(id -u)" != 0 ] && sudo -n true >/dev/null 2>&1 && exec sudo -n env "PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin" "$@"; exec "$@"`

// throughScript passes a command to a script. The script replaces the login shell, which then prints nothing at its exit.
func throughScript(script string, command []string) []string {
	return append([]string{"exec", "sh", "-c", script, "sh"}, command...)
}

func runRemote(ctx context.Context, host string, run func(*exec.Cmd) error, command ...string) (stderr string, err error) {
	target, err := parseSSH(host)
	if err != nil {
		return "", err
	}
	argv, release, err := target.session(ctx, throughScript(markOutput+asRoot, command)...)
	if failed, ok := errors.AsType[sshError](err); ok {
		return failed.output, errors.New("ssh cannot log in")
	}
	if err != nil {
		return "", err
	}
	defer release()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	errs := capped{maxBytes: maxRemoteOutput}
	cmd.Stderr = &errs
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} // on a shared connection, ssh exits even on an ignored SIGHUP
	err = run(cmd)
	return afterMarker(errs.text), err
}

func remoteOutput(ctx context.Context, host string, command ...string) (stdout []byte, stderr string, err error) {
	out := capped{maxBytes: maxRemoteOutput}
	stderr, err = runRemote(ctx, host, func(cmd *exec.Cmd) error {
		cmd.Stdout = &out
		return cmd.Run()
	}, command...)
	return []byte(afterMarker(out.text)), stderr, err
}

// notFound is a shell's exit code for an unknown command.
const notFound = 127

func remoteError(host string, err error, message string) error {
	if changed := hostKeyError(host, message); changed != nil {
		return changed
	}
	if hasExitCode(err, notFound) {
		return fmt.Errorf("%s: %w", host, ErrNoSwarmdr)
	}
	if strings.Contains(message, raftlog.ErrWorkerDir.Error()) { // ssh passes on only the output of that host's release
		return fmt.Errorf("run swarmdr on %s: %w", host, raftlog.ErrWorkerDir)
	}
	return fmt.Errorf("run swarmdr on %s: %v: %s", host, err, explainFailure(message))
}

// explainFailure returns the error that swarmdr has printed after its progress, or else the first line of ssh.
func explainFailure(stderr string) string {
	if _, own, found := strings.Cut("\n"+stderr, "\nswarmdr: "); found {
		return strings.Join(strings.Fields(strings.Replace(own, "\nhint:", ". Hint:", 1)), " ")
	}
	for line := range strings.Lines(stderr) {
		if line = strings.TrimSpace(line); strings.Contains(line, "Permission denied") {
			return line + ": ssh needs a key that works without a prompt"
		} else if line != "" && !isSSHNotice(line) {
			return line
		}
	}
	return "no answer"
}

// isSSHNotice reports whether ssh prints the line for a successful login too. OpenSSH 10.1 and later begin
// their warning about a server without a post-quantum key exchange with asterisks.
func isSSHNotice(line string) bool {
	return strings.HasPrefix(line, "Warning: Permanently added") || strings.HasPrefix(line, "** ")
}

// capped keeps only the start of its input. It must not have a ReadFrom, which would
// bypass the limit.
type capped struct {
	text     []byte
	maxBytes int
}

func (c *capped) Write(p []byte) (int, error) {
	c.text = append(c.text, p[:min(c.maxBytes-len(c.text), len(p))]...)
	return len(p), nil
}
