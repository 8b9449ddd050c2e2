package rpc

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http/httptrace"
	"sync/atomic"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

var (
	// ErrFiltered accompanies the error of a call if the host has neither accepted nor refused the connection.
	ErrFiltered = errors.New("filtered, or the host is down")

	// ErrNoNodeKey accompanies the error of a call if the other agent has no key for the TLS handshake. With
	// autolock, dockerd encrypts that key when a worker is promoted.
	ErrNoNodeKey = errors.New("the agent cannot read the key of its node")
)

// diagnosedError shows the diagnosis in place of the symptom, and matches both.
type diagnosedError struct{ diagnosis, symptom error }

func (e diagnosedError) Error() string   { return e.diagnosis.Error() }
func (e diagnosedError) Unwrap() []error { return []error{e.diagnosis, e.symptom} }

// Diagnosis returns only the part of a call's error that is ErrFiltered or ErrNoNodeKey, or nil.
func Diagnosis(err error) error {
	d, _ := errors.AsType[diagnosedError](err)
	return d.diagnosis
}

// Remedy returns what to do about a Diagnosis on a host that is known to be running, or no step.
func Remedy(err error, hostname string) remedy.Remedy {
	switch {
	case errors.Is(err, ErrFiltered):
		return remedy.Say("Open that port to the managers in the firewall of %s", hostname)
	case errors.Is(err, ErrNoNodeKey):
		return remedy.Say("It needs the unlock key, for example after a promotion").Say("On %s, run %s", hostname, remedy.Cmd("swarmdr setup"))
	}
	return nil
}

// dialWatch distinguishes a filtered port from a hung agent. Both end in the same timeout.
type dialWatch struct {
	pendingPort atomic.Pointer[string]
}

func (w *dialWatch) attach(ctx context.Context) context.Context {
	return httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		ConnectStart: func(_, addr string) {
			if _, port, err := net.SplitHostPort(addr); err == nil {
				w.pendingPort.Store(&port)
			}
		},
		ConnectDone: func(_, _ string, err error) {
			if err == nil {
				w.pendingPort.Store(nil)
			}
		},
	})
}

// explain is callError with a diagnosis, if there is one.
func (w *dialWatch) explain(ctx context.Context, err error) error {
	symptom := callError(ctx, err)
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "remote error" && op.Err.Error() == "tls: internal error" {
		return diagnosedError{ErrNoNodeKey, symptom}
	}
	if port := w.pendingPort.Load(); port != nil && isBlocked(symptom) {
		return diagnosedError{fmt.Errorf("port %s/tcp is %w", *port, ErrFiltered), symptom}
	}
	return symptom
}

// isBlocked matches a firewall that drops packets, as ufw does, or that prohibits them, as firewalld does.
func isBlocked(err error) bool {
	if failure, ok := errors.AsType[net.Error](err); ok && failure.Timeout() {
		return true
	}
	return errors.Is(err, syscall.EHOSTUNREACH)
}
