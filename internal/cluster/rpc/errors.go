package rpc

import (
	"errors"
	"strings"
	"unicode/utf8"

	"github.com/swarmdr/swarmdr/internal/sys/errkind"
)

var (
	// ErrNoIdentity is returned by calls of a Client, and by Identity.NodeID, if this
	// node's certificate or key is unreadable. The error wraps the cause: fs.ErrNotExist,
	// unlock.ErrLocked or unlock.ErrWrongKey.
	ErrNoIdentity = errors.New("this node has no certificate to authenticate to other agents")

	// ErrUntrusted is returned by calls of a Client if the peer's certificate does not
	// belong to a manager of this cluster.
	ErrUntrusted = errors.New("it is not a manager of this cluster")

	// ErrImpostor is returned by calls of a Client if the wrong manager of this cluster
	// answers.
	ErrImpostor = errors.New("another manager answers")

	// ErrRefused is returned by calls of a Client if the other agent does not
	// accept this node as a manager.
	ErrRefused = errors.New("the remote agent does not accept this node as a manager of its cluster")

	// ErrNoAgent is returned by calls of a Client and of a Socket if no agent answers.
	ErrNoAgent = errors.New("no agent answers")

	// ErrUnresponsive is returned by calls of a Client and of a Socket if the work began and no
	// heartbeat arrived for a while. The work may still continue.
	ErrUnresponsive = errors.New("the agent has stopped responding")

	// ErrNewer is returned by calls of a Client and of a Socket if the agent uses
	// a newer version of the protocol.
	ErrNewer = errors.New("the agent uses a newer protocol version")

	// ErrBusy is returned by a Backend, and by Client.Backup and Socket.Run, if
	// the agent is already doing such work.
	ErrBusy = errors.New("the agent is already running that operation")

	// ErrUnknownSchedule is returned by Backend.Run and Socket.Run.
	ErrUnknownSchedule = errors.New("no such schedule")

	// ErrHasLeader is returned by a Holder, and by Client.Hold, for a manager that
	// must not be stopped because it follows a leader.
	ErrHasLeader = errors.New("that manager follows a leader")

	// ErrHeld is returned by a Holder, and by Client.Hold, for a manager that is
	// already stopped for the recovery of another one.
	ErrHeld = errors.New("that manager is kept stopped for another recovery")

	// ErrInUse is returned by Listen when another agent listens on the socket.
	ErrInUse = errors.New("another agent is already listening")

	// ErrNotLoopback is returned by Listen if other machines could reach the
	// address of the plain listener.
	ErrNotLoopback = errors.New("it is not a loopback address")
)

// Codes of errors between agents.
const (
	codeBusy     = "busy"
	codeSchedule = "unknown-schedule"
	codeLeads    = "leads"
	codeHeld     = "held"
	codeFailed   = "failed"
	codeRequest  = "bad-request"
	codeNotFound = "not-found"
)

type failure struct {
	Code string       `json:"code"`
	Text string       `json:"text"`
	Kind errkind.Kind `json:"kind,omitempty"`
}

// errorCodes are the errors that a caller can distinguish. The first match wins.
var errorCodes = []struct {
	code string
	kind error
}{{codeBusy, ErrBusy}, {codeSchedule, ErrUnknownSchedule}, {codeLeads, ErrHasLeader}, {codeHeld, ErrHeld}}

func failureOf(err error) *failure {
	for _, known := range errorCodes {
		if errors.Is(err, known.kind) {
			return &failure{Code: known.code, Text: clip(err.Error())}
		}
	}
	return &failure{Code: codeFailed, Text: clip(err.Error()), Kind: errkind.Of(err)}
}

// err rebuilds the peer's error, with its text.
func (f *failure) err() error {
	e := &remoteError{code: f.Code, text: clip(f.Text)}
	for _, known := range errorCodes {
		if known.code == f.Code {
			e.kind = known.kind
		}
	}
	return f.Kind.Wrap(e)
}

type remoteError struct {
	code string
	text string
	kind error // nil if callers need not distinguish it
}

func (e *remoteError) Error() string { return e.text }
func (e *remoteError) Unwrap() error { return e.kind }

// clip returns text as one line of limited length.
func clip(text string) string {
	text = strings.Join(strings.Fields(strings.ToValidUTF8(text, "?")), " ")
	if len(text) <= maxText {
		return text
	}
	end := maxText
	for !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + "…"
}
