package engine

import (
	"errors"
	"io/fs"
	"strings"

	"github.com/moby/moby/client"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Every method of Client may return the errors of the first block. Swarm calls may also return the
// errors of the second block. A timeout wraps context.DeadlineExceeded, and a socket that this user
// may not open fs.ErrPermission.
var (
	// ErrUnavailable: nothing listens at the host, or it cannot be reached.
	ErrUnavailable = errors.New("dockerd is not running")
	// ErrTooOld: dockerd's API is below 1.40.
	ErrTooOld = errors.New("the Docker API version is below 1.40")

	// ErrNoLeader: the swarm has no quorum, or an election is under way.
	ErrNoLeader = errors.New("swarm has no leader")
	// ErrLocked: the manager waits for its unlock key.
	ErrLocked = errors.New("manager is locked")
	// ErrNotManager: the node is a worker, is not in a swarm, or is stuck after a failed
	// force-new-cluster (then only a restart of dockerd helps, moby#34384).
	ErrNotManager = errors.New("node is not a swarm manager")

	// ErrUnlockHangs: Unlock timed out. dockerd accepted the key and waits for a leader while it holds
	// a lock. Without a quorum, every later unlock and force-new-cluster hangs until dockerd is
	// killed. With a quorum the manager may still come up.
	ErrUnlockHangs = errors.New("unlock hangs: the swarm has no leader")
	// ErrUnlockRefused: Unlock got the wrong key.
	ErrUnlockRefused = errors.New("unlock key refused")
	// ErrJoinPending: Join timed out after dockerd's 20 s and continues in the background.
	ErrJoinPending = errors.New("join continues in the background")
)

// requestError wraps dockerd's error and, as kind, one of the errors above.
type requestError struct {
	verb        string
	kind, cause error
}

func (e *requestError) Error() string {
	return e.verb + ": " + strings.TrimPrefix(e.cause.Error(), "Error response from daemon: ")
}

func (e *requestError) Unwrap() []error {
	if e.kind == nil {
		return []error{e.cause}
	}
	return []error{e.kind, e.cause}
}

func classify(verb string, err error) error {
	if err == nil {
		return nil
	}
	if stopped, ok := errors.AsType[stoppedError](err); ok {
		return &requestError{verb: verb, kind: ErrUnavailable, cause: stopped}
	}
	return &requestError{verb: verb, kind: kindOf(err), cause: err}
}

func kindOf(err error) error {
	if client.IsErrConnectionFailed(err) {
		if strings.Contains(err.Error(), "permission denied while trying to connect") { // the client drops the cause
			return fs.ErrPermission
		}
		return ErrUnavailable
	}
	return classifyMessage(err.Error())
}

// classifyMessage matches the message, because the API has no error codes for these. The texts
// are in moby daemon/cluster/{errors,cluster}.go and swarmkit manager/state/raft/raft.go and
// manager/manager.go, unchanged from 19.03 to 29.
func classifyMessage(message string) error {
	for _, known := range []struct {
		message string
		kind    error
	}{
		{"needs to be unlocked", ErrLocked},
		{"not a swarm manager", ErrNotManager},
		{"not part of a swarm", ErrNotManager},
		{"does not have a leader", ErrNoLeader},
		{"node lost leader status", ErrNoLeader},
		{"waiting for new LB policy update", ErrNoLeader}, // gRPC in 27.5.1 to 28.2.0
		{"desc = context deadline exceeded", ErrNoLeader},
		{"daemon: context deadline exceeded", ErrNoLeader},
		{"Timeout was reached before node joined", ErrJoinPending},
		{"already part of a swarm", recovery.ErrInSwarm},
		{"failed to listen on remote API address", recovery.ErrPortHeld},
	} {
		if strings.Contains(message, known.message) {
			return known.kind
		}
	}
	return nil
}
