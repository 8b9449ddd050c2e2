package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path/filepath"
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
	if err := RemoteSwarmdr(ctx, host, p, "recover", "evidence", "-o", "json"); err != nil {
		return nil, err
	}
	return p, nil
}

// RemoteSwarmdr runs swarmdr on the host of an ssh:// URL, and decodes its JSON output into
// result. It returns ErrNoSwarmdr where that is not installed.
func RemoteSwarmdr(ctx context.Context, host string, result any, args ...string) error {
	out, message, err := runRemote(ctx, host, append([]string{"swarmdr"}, args...)...)
	if err != nil {
		return remoteError(host, err, message)
	}
	if err := json.Unmarshal(out, result); err != nil {
		return fmt.Errorf("read the output of swarmdr on %s: %v", host, err)
	}
	return nil
}

// RemoteIsEmptyDir implements recovery.NamedDaemon.IsEmptyDir for an ssh:// URL. It needs no
// swarmdr on that host.
func RemoteIsEmptyDir(ctx context.Context, host, path string) (bool, error) {
	if !filepath.IsAbs(path) { // find could take it for an option
		return false, fmt.Errorf("%q is not an absolute path", path)
	}
	out, message, err := runRemote(ctx, host, data.ExistsCommand(path)...)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && exit.ExitCode() == 1 && strings.HasSuffix(message, ": No such file or directory\n") {
		return false, fs.ErrNotExist
	}
	if err != nil { // not wrapped: a missing ssh program must not look like a missing path
		return false, fmt.Errorf("look for %s on %s: %v", path, host, err)
	}
	return len(out) == 0, nil
}

// RemoteCommand returns a command for the host of an ssh:// URL, quoted for the remote shell.
func RemoteCommand(ctx context.Context, host string, command ...string) (*exec.Cmd, error) {
	spec, err := ssh.ParseURL(host)
	if err != nil {
		return nil, err
	}
	spec.Path = ""
	args, err := spec.Command([]string{"-o", "ConnectTimeout=10", "-o", "ServerAliveInterval=30", "-o", "BatchMode=yes", "-T"}, command...)
	return exec.CommandContext(ctx, "ssh", args...), err
}

func runRemote(ctx context.Context, host string, command ...string) (stdout []byte, stderr string, err error) {
	cmd, err := RemoteCommand(ctx, host, command...)
	if err != nil {
		return nil, "", err
	}
	out, errs := capped{maxBytes: maxRemoteOutput}, capped{maxBytes: maxRemoteOutput}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &errs, time.Second
	err = cmd.Run()
	return out.text, string(errs.text), err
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
	first, _, _ := strings.Cut(strings.TrimSpace(message), "\n")
	if strings.Contains(first, "Permission denied") {
		first += ": ssh needs a key that works without a prompt"
	}
	return fmt.Errorf("run swarmdr on %s: %v: %s", host, err, first)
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
