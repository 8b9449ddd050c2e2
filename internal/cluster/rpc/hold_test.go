package rpc

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// holder is a Backend that implements Holder.
type holder struct {
	backend
	evidence func(context.Context) (recovery.Position, error)
	hold     func(context.Context, HoldRequest) (recovery.Position, error)
}

func (h holder) Evidence(ctx context.Context) (recovery.Position, error) { return h.evidence(ctx) }

func (h holder) Hold(ctx context.Context, r HoldRequest) (recovery.Position, error) {
	return h.hold(ctx, r)
}

func (h holder) Release(ctx context.Context, r HoldRequest) (recovery.Position, error) {
	r.Token = "release " + r.Token
	return h.hold(ctx, r)
}

func TestEvidence(t *testing.T) {
	s := newSwarm(t)
	var fails error
	a := s.agent(holder{evidence: func(context.Context) (recovery.Position, error) {
		return recovery.Position{NodeID: m1, Term: 7, Index: 12, Leads: true}, fails
	}})
	c := s.client(s.identity(m2))
	got, err := c.Evidence(t.Context(), a.Peer)
	if err != nil || got.NodeID != m1 || got.Term != 7 || got.Index != 12 || !got.Leads {
		t.Errorf("got %+v, %v", got, err)
	}
	fails = errors.New("the log is gone")
	if got, err := c.Evidence(t.Context(), a.Peer); err == nil || !strings.Contains(err.Error(), "the log is gone") || got.NodeID != "" {
		t.Errorf("got %+v, %v", got, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Evidence(ctx, a.Peer); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
}

// The owner of a hold comes from the caller's certificate, not from the request.
func TestHold(t *testing.T) {
	s := newSwarm(t)
	var asked HoldRequest
	a := s.agent(holder{hold: func(_ context.Context, r HoldRequest) (recovery.Position, error) {
		asked = r
		return recovery.Position{NodeID: m1, Stopped: true, Hold: &recovery.Hold{Token: r.Token, From: r.From}}, nil
	}})
	c := s.client(s.identity(m2))
	got, err := c.Hold(t.Context(), a.Peer, HoldRequest{Token: "k3jx7wq2ma", From: m3})
	if err != nil || !got.Stopped || got.Hold == nil || asked != (HoldRequest{"k3jx7wq2ma", m2}) {
		t.Errorf("asked %+v, got %+v, %v", asked, got, err)
	}
	if _, err := c.Release(t.Context(), a.Peer, HoldRequest{Token: "k3jx7wq2ma"}); err != nil || asked != (HoldRequest{"release k3jx7wq2ma", m2}) {
		t.Errorf("asked %+v, %v", asked, err)
	}
	asked = HoldRequest{}
	for _, token := range []string{"", "--from", "a b"} {
		if _, err := c.Hold(t.Context(), a.Peer, HoldRequest{Token: token}); err == nil {
			t.Errorf("token %q is accepted", token)
		}
		body := struct{ Token, From string }{token, m3}
		base, err := c.base(a.Peer)
		require.NoError(t, err)
		if _, err := c.caller.work(t.Context(), base, "/v1/hold", body, nil); err == nil {
			t.Errorf("the body %+v is accepted", body)
		}
	}
	if asked != (HoldRequest{}) {
		t.Errorf("asked %+v", asked)
	}
}

func TestHoldRefused(t *testing.T) {
	s := newSwarm(t)
	var fails error
	a := s.agent(holder{hold: func(context.Context, HoldRequest) (recovery.Position, error) { return recovery.Position{}, fails }})
	c := s.client(s.identity(m2))
	for _, want := range []error{ErrHasLeader, ErrHeld} {
		fails = fmt.Errorf("no: %w", want)
		if _, err := c.Hold(t.Context(), a.Peer, HoldRequest{Token: "a"}); !errors.Is(err, want) {
			t.Errorf("got %v", err)
		}
	}
	s.setManagers(m1, m3) // m2 is no longer a manager
	if _, err := s.client(s.identity(m2)).Hold(t.Context(), a.Peer, HoldRequest{Token: "a"}); err == nil || errors.Is(err, ErrHasLeader) || errors.Is(err, ErrHeld) {
		t.Errorf("got %v", err)
	}
}

// Stopping dockerd continues even if the caller disconnects.
func TestHoldContinuesWithoutItsCaller(t *testing.T) {
	s := newSwarm(t)
	begun, left, ended := make(chan bool), make(chan bool), make(chan error, 1)
	a := s.agentOf(s.identity(m1), holder{hold: func(ctx context.Context, _ HoldRequest) (recovery.Position, error) {
		close(begun)
		<-left
		select {
		case <-ctx.Done():
		case <-time.After(200 * time.Millisecond):
		}
		ended <- ctx.Err()
		return recovery.Position{}, nil
	}}, short())
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() {
		_, err := s.client(s.identity(m2)).Hold(ctx, a.Peer, HoldRequest{Token: "a"})
		done <- err
	}()
	<-begun
	cancel()
	if err := <-done; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	close(left)
	if err := <-ended; err != nil {
		t.Errorf("the hold was canceled: %v", err)
	}
}

// An agent without a Holder returns an error. The socket does not serve these requests.
func TestNoHolder(t *testing.T) {
	s := newSwarm(t)
	a := s.agent(backend{})
	c := s.client(s.identity(m2))
	if _, err := c.Evidence(t.Context(), a.Peer); !isNotFound(err) {
		t.Errorf("got %v", err)
	}
	if _, err := c.Hold(t.Context(), a.Peer, HoldRequest{Token: "a"}); !isNotFound(err) {
		t.Errorf("got %v", err)
	}
	socket := t.TempDir() + "/agent.sock"
	s.serve(ServerOptions{Socket: socket, Backend: holder{}}, defaultLimits())
	for _, request := range []string{"GET /v1/evidence", "POST /v1/hold", "POST /v1/release"} {
		if got := rawHTTP(t, socket, request+" HTTP/1.1\r\nHost: a\r\n\r\n"); !strings.HasPrefix(got, "HTTP/1.1 404") {
			t.Errorf("%s: %q", request, got)
		}
	}
}

func isNotFound(err error) bool {
	remote, ok := errors.AsType[*remoteError](err)
	return ok && remote.code == codeNotFound
}
