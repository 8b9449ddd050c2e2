package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/docker/cli/cli/connhelper/ssh"
)

// All sessions with a host share one connection until this process exits, because `ufw limit ssh` rejects the
// sixth connection in 30 seconds.

const (
	// maxSessions is one below sshd's default for MaxSessions, because sshd frees a session a little later than ssh.
	maxSessions = 9
	// sessionWait is the wait for a free session. Another connection is opened then, as sessions may wait for each other.
	sessionWait = 3 * time.Second
	// loginPause follows each failed login. ufw counts rejected connections too, so faster attempts would never succeed.
	loginPause = 7 * time.Second
	// sshFailed is the exit code of ssh for its own errors.
	sshFailed = 255
)

// sshTarget is a host, and the flags with which ssh reaches it.
type sshTarget struct {
	spec  *ssh.Spec
	flags []string
}

func parseSSH(host string, flags ...string) (sshTarget, error) {
	spec, err := ssh.ParseURL(host)
	return sshTarget{spec, flags}, err
}

// command returns the command line of ssh, up to the host. The first value of an option wins.
func (t sshTarget) command(flags ...string) []string {
	defaults := []string{"-o", "ConnectTimeout=8", "-o", "ServerAliveInterval=5", "-o", "ServerAliveCountMax=18", "-T"}
	return slices.Concat([]string{"ssh"}, t.flags, flags, defaults, t.spec.Args())
}

// sshConnection logs in when it is first used, and again after it has broken.
type sshConnection struct {
	sshTarget
	sessions chan struct{}

	mutex sync.Mutex
	last  *sshLogin
}

// sshLogin is an attempt to connect. Its other fields are valid once done is closed.
type sshLogin struct {
	done chan struct{}
	user sshUser
	// socket is empty if the sharing is left to the user's own configuration.
	socket  string
	err     error
	retryAt time.Time
}

// sshError has the output of an ssh that could not log in.
type sshError struct{ output string }

func (e sshError) Error() string { return strings.TrimSpace(e.output) }

var sshConnections sync.Map

func (t sshTarget) connection(number int) *sshConnection {
	key := fmt.Sprintf("%d %q", number, t.command())
	c, _ := sshConnections.LoadOrStore(key, &sshConnection{sshTarget: t, sessions: make(chan struct{}, maxSessions)})
	return c.(*sshConnection)
}

// session returns the command line that runs a command on the host. Call release when it has exited.
func (t sshTarget) session(ctx context.Context, command ...string) (argv []string, release func(), err error) {
	quoted, err := t.spec.Command(nil, command...)
	if err != nil {
		return nil, nil, err
	}
	for number := 0; ; number++ {
		c := t.connection(number)
		l, err := c.login(ctx, false)
		if err != nil {
			return nil, nil, err
		}
		flags := batchFlags()
		if l.socket != "" {
			flags = append(flags, "-o", "ControlMaster=no", "-S", l.socket)
		}
		select {
		case c.sessions <- struct{}{}:
			argv = slices.Concat(l.user.prefix, t.command(flags...), quoted[len(quoted)-1:])
			return argv, sync.OnceFunc(func() { <-c.sessions }), nil
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(sessionWait):
		}
	}
}

// batchFlags forbid prompts, unless the user has a program for them.
func batchFlags() []string {
	if os.Getenv("SSH_ASKPASS") != "" {
		return nil
	}
	return []string{"-o", "BatchMode=yes"}
}

// login returns the current login. mayAsk lets ssh ask about the host key, and repeats a failed login at once.
func (c *sshConnection) login(ctx context.Context, mayAsk bool) (*sshLogin, error) {
	c.mutex.Lock()
	if c.last == nil || c.last.isOutdated(mayAsk) {
		c.last = &sshLogin{done: make(chan struct{})}
		go c.last.attempt(c.sshTarget, mayAsk)
	}
	l := c.last
	c.mutex.Unlock()
	select {
	case <-l.done:
		return l, l.err
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (l *sshLogin) isOutdated(retry bool) bool {
	select {
	case <-l.done:
	default:
		return false
	}
	if l.err != nil {
		return retry || time.Now().After(l.retryAt)
	}
	if l.socket == "" {
		return retry
	}
	_, err := os.Stat(l.socket)
	return err != nil
}

// attempt keeps the error of the operator's own ssh if no user can log in.
func (l *sshLogin) attempt(t sshTarget, mayAsk bool) {
	defer close(l.done)
	var pause time.Duration
	for _, user := range sshUsers() {
		if l.err != nil && !isDenied(l.err.Error()) {
			break // root has no settings of its own with which it could get further
		}
		socket, err := t.connect(user, mayAsk && user.isOperator)
		if err == nil || user.isOperator {
			l.user = user
			l.socket, l.err = socket, err
		}
		if err == nil {
			return
		}
		pause += loginPause
	}
	l.retryAt = time.Now().Add(pause)
}

// superviseScript runs a command until its own input ends, and then removes a directory. The input also ends
// if this process is killed.
const superviseScript = `dir=$1; shift
trap '' HUP INT
exec 3<&0
"$@" &
ssh=$!
exec 2>/dev/null
{ read -r line <&3; kill $ssh; } &
trap '' TERM
wait $ssh
code=$?
kill $!
rm -rf "$dir"
exit $code`

// connect starts a master process of ssh, and returns its socket. Without a socket and an error, each session
// connects as the user's configuration specifies.
func (t sshTarget) connect(user sshUser, mayAsk bool) (socket string, err error) {
	if user.command(t.command("-O", "check")...).Run() == nil {
		return "", nil // the user's own connection may have needed a password
	}
	dir, err := user.socketDir()
	if err != nil {
		return "", nil //nolint:nilerr // a full disk must not prevent a recovery
	}
	socket = filepath.Join(dir, "socket")
	flags := batchFlags()
	timeout := time.After(loginTimeout)
	if mayAsk {
		flags = []string{"-o", "NumberOfPasswordPrompts=0"}
		timeout = nil
	}
	master := t.command(append(flags, "-N", "-o", "ControlMaster=yes", "-o", "ControlPersist=no", "-S", socket)...)
	cmd := user.command(append([]string{"/bin/sh", "-c", superviseScript, "sh", dir}, master...)...)
	output := capped{maxBytes: maxRemoteOutput}
	cmd.Stderr = &output
	cmd.WaitDelay = time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: !mayAsk}
	input, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return "", errors.Join(err, os.Remove(dir))
	}
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	for {
		select {
		case err := <-exited:
			if !hasExitCode(err, sshFailed) {
				return "", nil // the session reports that ssh is missing
			}
			return "", sshError{cmp.Or(string(output.text), "ssh has failed without a message")}
		case <-timeout:
			_ = input.Close()
			return "", sshError{"the login timed out"}
		case <-time.After(10 * time.Millisecond):
			if _, err := os.Stat(socket); err == nil {
				return socket, nil
			}
		}
	}
}

func hasExitCode(err error, code int) bool {
	exit, ok := errors.AsType[*exec.ExitError](err)
	return ok && exit.ExitCode() == code
}

// OfferHostKey logs in to the host of an ssh:// URL. ssh shows an unknown host key on the controlling terminal, and asks
// whether to trust it.
func OfferHostKey(ctx context.Context, host string) {
	if t, err := parseSSH(host); err == nil {
		_, _ = t.connection(0).login(ctx, true) // the next session reports what is left to do
	}
}
