package rpc

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/replacement"
	"github.com/swarmdr/swarmdr/internal/sys/nodecert"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// echo trusts all but m3, and reports who called.
type echo struct{}

func (echo) Trusts(nodeID string) bool { return nodeID != m3 }

func (echo) Answer(_ context.Context, r membership.Request) (membership.Report, error) {
	return membership.Report{Knows: []string{r.From}}, nil
}

// TestStandby: a worker answers the autopilot of a manager, and nothing else works.
func TestStandby(t *testing.T) {
	s := newSwarm(t)
	dir := swarmDir(t, s.ca.issue(node{id: "w1", roles: []string{nodecert.WorkerRole}}), unlock.Key{}, s.ca.cert)
	serve := func(id *Identity, nodeID string) Peer {
		a := s.serve(ServerOptions{Identity: id, Standby: echo{}, Listen: "127.0.0.1:0"}, defaultLimits())
		return Peer{NodeID: nodeID, Addr: a.Addr}
	}
	spare, manager := serve(NewIdentity(IdentityOptions{Dir: dir, Manager: s.roster.Has}), "w1"), serve(s.identity(m2), m2)

	report, err := CallStandby(t.Context(), s.identity(m1), spare, membership.Request{})
	require.NoError(t, err)
	if report.NodeID != "w1" || !report.Worker || report.Knows[0] != m1 {
		t.Errorf("report: %+v", report)
	}
	if _, err := CallStandby(t.Context(), s.identity(m1), Peer{NodeID: "w2", Addr: spare.Addr}, membership.Request{}); !errors.Is(err, ErrImpostor) {
		t.Errorf("another node at the address: %v", err)
	}
	if _, err := s.client(s.identity(m1)).Local(t.Context(), spare); err == nil {
		t.Error("a worker serves the calls between managers")
	}
	worker := NewIdentity(IdentityOptions{Dir: dir, orWorker: true})
	for name, c := range map[string]struct {
		from  *Identity
		to    Peer
		order membership.Order
	}{
		"a worker calls a manager": {worker, manager, ""},
		"a worker calls a spare":   {worker, spare, ""},
		"an unknown manager":       {s.identity(m3), spare, ""},
		"an unknown order":         {s.identity(m1), spare, "wipe"},
		"no invitation":            {s.identity(m1), spare, membership.OrderRejoin},
	} {
		if _, err := CallStandby(t.Context(), c.from, c.to, membership.Request{Order: c.order}); err == nil {
			t.Errorf("%s: it is answered", name)
		}
	}
}

// TestFirstCallAfterANewUnlockKey has a manager that has missed a rotation, and whose key file has only the new key.
func TestFirstCallAfterANewUnlockKey(t *testing.T) {
	s := newSwarm(t)
	old, err := unlock.GenerateKey()
	require.NoError(t, err)
	renewed, err := unlock.GenerateKey()
	require.NoError(t, err)
	var current atomic.Pointer[unlock.Key]
	current.Store(&old)
	id := NewIdentity(IdentityOptions{
		Dir: swarmDir(t, s.ca.issue(node{id: m2}), old, s.ca.cert),
		Key: func() (unlock.Key, error) { return *current.Load(), nil },
	})
	_, err = id.NodeID()
	require.NoError(t, err)
	a := s.serve(ServerOptions{Identity: id, Standby: echo{}, Listen: "127.0.0.1:0"}, defaultLimits())

	current.Store(&renewed)
	_, err = CallStandby(t.Context(), s.identity(m1), Peer{NodeID: m2, Addr: a.Addr}, membership.Request{})
	require.NoError(t, err)
}

func (echo) AnswerStanding(_ context.Context, r StandingRequest) replacement.Answer {
	return replacement.Answer{Hostname: r.NodeID + " at " + r.IP}
}

// TestStanding: any node of the cluster may ask, and only a manager's answer counts.
func TestStanding(t *testing.T) {
	s := newSwarm(t)
	w1 := node{id: "w1", roles: []string{nodecert.WorkerRole}}
	worker := IdentityOptions{Dir: swarmDir(t, s.ca.issue(w1), unlock.Key{}, s.ca.cert)}
	stranger := IdentityOptions{Dir: swarmDir(t, newSwarm(t).ca.issue(w1), unlock.Key{}, s.ca.cert)}
	serve := func(id *Identity) string {
		return s.serve(ServerOptions{Identity: id, Standing: echo{}, Listen: "127.0.0.1:0"}, defaultLimits()).Addr
	}
	manager := serve(s.identity(m1))
	if got, err := AskStanding(t.Context(), worker, manager, StandingRequest{Alarm: "w1.example.com"}); got.Hostname != "w1 at 127.0.0.1" {
		t.Errorf("the answer is %+v: %v", got, err)
	}
	if _, err := AskStanding(t.Context(), worker, serve(NewIdentity(worker)), StandingRequest{}); !errors.Is(err, ErrUntrusted) {
		t.Errorf("a worker answers: %v", err)
	}
	if _, err := AskStanding(t.Context(), stranger, manager, StandingRequest{}); err == nil {
		t.Error("a node of another CA is answered")
	}
	if _, err := AskStanding(t.Context(), worker, manager, StandingRequest{Alarm: "w1. Run `this`"}); err == nil {
		t.Error("a sentence passes as a host name")
	}
}
