package rpc

import (
	"context"
	"errors"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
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
