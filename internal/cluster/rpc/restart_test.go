package rpc

import (
	"context"
	"errors"
	"strings"
	"testing"
)

// restarter is a Backend that implements Restarter, and fails for one token.
type restarter struct{ backend }

func (restarter) Restart(_ context.Context, r HoldRequest) error {
	if r.Token == "unsafe" {
		return errors.New("not safe for " + r.From)
	}
	return nil
}

func TestRestart(t *testing.T) {
	s := newSwarm(t)
	a, c := s.agent(restarter{}), s.client(s.identity(m2))
	if err := c.Restart(t.Context(), a.Peer, HoldRequest{Token: "k3jx7wq2ma"}); err != nil {
		t.Error(err)
	}
	if err := c.Restart(t.Context(), a.Peer, HoldRequest{Token: "unsafe"}); err == nil || !strings.Contains(err.Error(), "not safe for "+m2) {
		t.Errorf("got %v", err)
	}
	if err := c.Restart(t.Context(), s.agent(backend{}).Peer, HoldRequest{Token: "k3jx7wq2ma"}); err == nil {
		t.Error("an agent without the route reports success")
	}
}
