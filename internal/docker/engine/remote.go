package engine

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"github.com/docker/cli/cli/connhelper/ssh"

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
	spec, err := ssh.ParseURL(host)
	if err != nil {
		return nil, err
	}
	spec.Path = ""
	args, err := spec.Command([]string{"-o", "ConnectTimeout=10", "-o", "BatchMode=yes", "-T"}, "swarmdr", "recover", "evidence", "-o", "json")
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, remoteTimeout)
	defer cancel()
	out, errs := capped{maxBytes: maxRemoteOutput}, capped{maxBytes: maxRemoteOutput}
	cmd := exec.CommandContext(ctx, "ssh", args...)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &errs, time.Second
	if err := cmd.Run(); err != nil {
		return nil, remoteError(host, err, string(errs.text))
	}
	p := &recovery.Position{}
	if err := json.Unmarshal(out.text, p); err != nil {
		return nil, fmt.Errorf("read what swarmdr on %s says: %v", host, err)
	}
	return p, nil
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
		first += ": ssh needs a key that it can use without asking"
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
