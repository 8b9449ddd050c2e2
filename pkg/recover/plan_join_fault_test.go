package recover

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestPlansAvoidJoinFault(t *testing.T) {
	const (
		lost    = ";peer m1 silent;peer m2 silent;manager m1 inactive;manager m2 inactive;worker w1"
		faulty  = ";survivor m3 version=29.1.3"
		serving = ";node m1 manager reachable ready leader;node m2 manager reachable ready;node w1 worker - ready free"
		broken  = serving + ";node m3 manager unreachable down"
	)
	for _, c := range []struct {
		name, input   string
		state, stored int64  // MiB
		want          string // the nodes that stay workers
	}{
		{"quorum lost", "plan promote=w1" + faulty + lost, 5, 0, "m1 m2 w1"},
		{"all lost", "plan" + faulty + ";snapshot 29.6.0" + lost, 5, 0, "m1 m2"},
		{"rewind", "plan" + faulty + " rewind" + lost, 5, 0, "m1 m2"},
		{"small", "plan" + faulty + lost, 1, 1, ""},
		{"large on disk", "plan" + faulty + lost, 1, 5, "m1 m2"},
		{"small after a rebuild", "plan method=rebuild" + faulty + lost, 1, 5, ""},
		{"upgraded", "plan;survivor m3 version=29.5.0" + lost, 5, 5, ""},
		{"a minority runs", "plan fenced=m4 behind=m5" + faulty + ";peer m4 silent;peer m5 alive" + lost, 5, 0, "refused"},
		{"broken", "plan;here m1 leads;manager m3 inactive" + broken, 5, 0, "m3"},
		{"broken here", "plan;here m3 dir=empty;through m1" + broken, 0, 0, "refused"},
		{"promotion", "plan promote=w1;here m1 leads" + serving, 5, 0, "refused"},
	} {
		t.Run(c.name, func(t *testing.T) {
			e, o := parseJoinCase(t, strings.ReplaceAll(c.input, ";", "\n"))
			e.stateBytes = c.state << 20
			e.storedBytes = c.stored << 20
			o.PatchedEngine = true
			patched, err := NewPlan(e, o)
			require.NoError(t, err)
			if patched.JoinFault != "" {
				t.Errorf("although patched: %s", patched.JoinFault)
			}
			o.PatchedEngine = false
			p, err := NewPlan(e, o)
			if c.want == "refused" && errors.Is(err, ErrJoinUnsafe) {
				return
			}
			require.NoError(t, err)
			if got := strings.Join(p.PromoteLater(), " "); got != c.want || len(p.promoted()) > 0 {
				t.Errorf("workers %q, want %q; promotions %v", got, c.want, p.promoted())
			}
			if (token(p) == token(patched)) != (c.want == "") {
				t.Error("the token does not follow the roles")
			}
		})
	}
}

func parseJoinCase(t *testing.T, input string) (*Evidence, PlanOptions) {
	if strings.Contains(input, "survivor") {
		return parseCase(t, input)
	}
	e, o := parseServing(t, input)
	e.Serving.Nodes[1].Engine = "29.1.3"
	return e, o
}

type workerTokens struct{ *fakeSwarm }

func (workerTokens) WorkerToken(context.Context) (string, error) { return "for workers", nil }

// This uses a fake because none of the engines of the tests has the fault.
func TestRejoinAsWorker(t *testing.T) {
	bubble(t, "twice", func(t *testing.T) {
		r, s, m1 := rejoinCase(t)
		r.plan().JoinFault = "too large"
		r.o.Gather.Survivor = workerTokens{s}
		m1.state = StateLocked
		s.hook = func(call string, after bool) error {
			if call == "join m1" && after {
				s.joined = []Node{{ID: m1.id, Hostname: "m1", Ready: true}}
			}
			return nil
		}
		for range 2 {
			require.NoError(t, r.joiner.rejoin(t.Context(), "m1"))
		}
		if m1.join.Token != "for workers" || s.count("join") != 1 || !slices.Contains(s.gone, s.oldID("m1")) {
			t.Errorf("token %q, calls %v", m1.join.Token, s.calls)
		}
		require.NoError(t, r.verifier.awaitManagers(t.Context()))
		require.NoError(t, r.verifier.verifyWrite(t.Context()))
	})
}
