package recover

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// oldAgent fakes the agent at the old address, so that it can come back in the middle of a run.
type oldAgent struct {
	Agents
	answer AgentAnswer
}

func (a *oldAgent) Ask(context.Context, []Peer) []AgentAnswer { return []AgentAnswer{a.answer} }

// onlyMovedCase is the only manager on a host that lacks its address, from its own directory or from a snapshot.
func onlyMovedCase(t *testing.T, fromSnapshot bool) (*fakeSwarm, *oldAgent, RunOptions) {
	t.Helper()
	s := newFakeSwarm(t, fixture.Plain)
	s.state = StateError
	a := &oldAgent{answer: AgentAnswer{Err: errFault}}
	o := s.options(t.TempDir(), PlanOptions{Advertise: "10.98.0.3", Fenced: []string{s.verified().Contents.NodeID}})
	o.Gather.Managers, o.Gather.Agents, o.Gather.Advertise = nil, a, o.Plan.Advertise
	o.Gather.Addrs = []netip.Addr{netip.MustParseAddr("10.98.0.3")}
	if fromSnapshot {
		_, o.Gather.Snapshot = s.lose(t)
		o.Gather.Snapshot.Addrs = o.Gather.Addrs
	}
	return s, a, o
}

func TestMoveRefusesSecondCopy(t *testing.T) {
	for source, fromSnapshot := range map[string]bool{"directory": false, "snapshot": true} {
		for name, comeBack := range map[string]func(*fakeSwarm, *oldAgent){
			"the manager":   func(s *fakeSwarm, _ *oldAgent) { s.peersBack = true },
			"only an agent": func(_ *fakeSwarm, a *oldAgent) { a.answer.Runs = true },
		} {
			bubble(t, source+"/"+name, func(t *testing.T) {
				s, a, o := onlyMovedCase(t, fromSnapshot)
				token := planned(t, o).Token
				s.hook = func(call string, _ bool) error {
					if call == "stop" {
						comeBack(s, a)
					}
					return nil
				}
				if _, err := Run(t.Context(), token, o); !errors.Is(err, ErrStillRunning) || !strings.HasPrefix(err.Error(), "swap: ") {
					t.Errorf("the run: %v", err)
				}
				e, err := Gather(t.Context(), o.Gather)
				require.NoError(t, err)
				if _, err := NewPlan(e, o.Plan); !errors.Is(err, ErrStillRunning) {
					t.Errorf("the plan: %v", err)
				}
			})
		}
	}
}

func TestMoveNeedsConfirmation(t *testing.T) {
	bubble(t, "unfenced", func(t *testing.T) {
		_, _, o := onlyMovedCase(t, false)
		o.Plan.Fenced = nil
		if _, err := Run(t.Context(), planned(t, o).Token, o); !errors.Is(err, ErrNotFenced) {
			t.Errorf("without a confirmation: %v", err)
		}
		unchecked := o
		unchecked.Gather.Addrs, unchecked.Gather.Agents = nil, nil
		if _, err := Run(t.Context(), planned(t, unchecked).Token, o); !errors.Is(err, ErrNotFenced) {
			t.Errorf("with the token of a plan that has not checked the old address: %v", err)
		}
	})
}
