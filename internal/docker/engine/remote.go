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
	"slices"
	"strings"
	"time"

	"github.com/docker/cli/cli/connhelper/ssh"

	"github.com/swarmdr/swarmdr/internal/swarm/data"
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
	if err := json.Unmarshal(out.text, result); err != nil {
		return fmt.Errorf("read the output of swarmdr on %s: %v", host, err)
	}
	return nil
}

// RunSwarmdr is the one way to run swarmdr on the host of an ssh:// URL. It runs as root if the user may
// use sudo without a password. run connects the command's input and output, and runs it. RunSwarmdr
// explains its error, and returns ErrNoSwarmdr where swarmdr is not installed.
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
	// Distributions are ID and ID_LIKE from /etc/os-release.
	Distributions []string
}

const inspectScript = `test -r /etc/os-release && . /etc/os-release; command -v restic >/dev/null; echo "$? $(id -u) ${SUDO_USER:-$(id -un)} $ID $ID_LIKE"`

// InspectRemote needs no swarmdr on the host of the ssh:// URL.
func InspectRemote(ctx context.Context, host string) (RemoteHost, error) {
	ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
	defer cancel()
	out, message, err := remoteOutput(ctx, host, "sh", "-c", inspectScript)
	h, ok := parseInspection(out)
	if err != nil || !ok {
		other := fmt.Errorf("the login fails: %s. Check that `ssh` reaches it from this host without a prompt", explainFailure(message))
		return h, cmp.Or(hostKeyError(host, message), loginError(host, message), other)
	}
	return h, nil
}

// InspectLocal describes this host like InspectRemote. It returns the zero value after an error.
func InspectLocal(ctx context.Context) RemoteHost {
	out, _ := exec.CommandContext(ctx, "sh", "-c", inspectScript).Output()
	h, _ := parseInspection(out)
	return h
}

func parseInspection(out []byte) (h RemoteHost, ok bool) {
	fields := strings.Fields(string(out))
	if len(fields) < 3 {
		return h, false
	}
	return RemoteHost{HasRestic: fields[0] == "0", IsRoot: fields[1] == "0", User: fields[2], Distributions: fields[3:]}, true
}

// RemoteIsEmptyDir implements recovery.NamedDaemon.IsEmptyDir for an ssh:// URL. It needs no
// swarmdr on that host.
func RemoteIsEmptyDir(ctx context.Context, host, path string) (bool, error) {
	if !filepath.IsAbs(path) { // find could take it for an option
		return false, fmt.Errorf("%q is not an absolute path", path)
	}
	out, message, err := remoteOutput(ctx, host, data.ExistsCommand(path)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 && strings.HasSuffix(message, ": No such file or directory\n") {
		return false, fs.ErrNotExist
	}
	if err != nil { // not wrapped: a missing ssh program must not look like a missing path
		return false, fmt.Errorf("look for %s on %s: %v", path, host, err)
	}
	return len(out) == 0, nil
}

// asRoot runs its arguments with sudo, unless that is needless or impossible. sudo's own PATH lacks
// /usr/local/bin on some distributions.
const asRoot = `[ "$(id -u)" != 0 ] && sudo -n true 2>/dev/null && exec sudo -n env "PATH=$PATH:/usr/local/bin:/usr/sbin:/sbin" "$@"; exec "$@"`

// sshArguments returns the arguments of ssh for a command, which it quotes for the remote shell. Unless
// the user is root, the command runs through script.
func sshArguments(spec *ssh.Spec, flags []string, script string, command ...string) ([]string, error) {
	if spec.User != "root" {
		command = append([]string{"sh", "-c", script, "sh"}, command...)
	}
	return spec.Command(flags, command...)
}

func runRemote(ctx context.Context, host string, run func(*exec.Cmd) error, command ...string) (stderr string, err error) {
	spec, err := ssh.ParseURL(host)
	if err != nil {
		return "", err
	}
	args, err := sshArguments(spec, []string{"-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=30", "-o", "BatchMode=yes", "-T"}, asRoot, command...)
	if err != nil {
		return "", err
	}
	program := sshProgram(ctx, host)
	cmd := exec.CommandContext(ctx, program[0], slices.Concat(program[1:], args)...)
	errs := capped{maxBytes: maxRemoteOutput}
	cmd.Stderr = &errs
	cmd.WaitDelay = time.Second
	err = run(cmd)
	return string(errs.text), err
}

func remoteOutput(ctx context.Context, host string, command ...string) (stdout []byte, stderr string, err error) {
	out := capped{maxBytes: maxRemoteOutput}
	stderr, err = runRemote(ctx, host, func(cmd *exec.Cmd) error {
		cmd.Stdout = &out
		return cmd.Run()
	}, command...)
	return out.text, stderr, err
}

// notFound is a shell's exit code for an unknown command.
const notFound = 127

func remoteError(host string, err error, message string) error {
	if changed := hostKeyError(host, message); changed != nil {
		return changed
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == notFound {
		return fmt.Errorf("%s: %w", host, ErrNoSwarmdr)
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
