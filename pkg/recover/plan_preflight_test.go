package recover

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// fakeRefusal is a Control whose dockerd would not start again. The real one imports this package.
type fakeRefusal struct{ Control }

func (fakeRefusal) CheckStop(context.Context) error { return errFault }

func (fakeRefusal) Stop(context.Context) error { return errFault }

// The journal must not record a stop that was refused.
func TestRefusedStop(t *testing.T) {
	bubble(t, "rollback", func(t *testing.T) {
		s, j, o, _ := undoCase(t, PlanOptions{Method: Rebuild})
		back := RollbackOptions{Survivor: s, Control: fakeRefusal{s}, StateDir: o.StateDir, Key: s.swarm.Key}
		if _, err := Rollback(t.Context(), j.Plan.Token, back); !errors.Is(err, errFault) {
			t.Errorf("got %v", err)
		}
		_, err := Run(t.Context(), j.Plan.Token, o)
		require.NoError(t, err)
	})
	bubble(t, "failover", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		r.o.Control = fakeRefusal{s}
		if err := r.verifier.verifyFailover(t.Context()); !errors.Is(err, errFault) || r.journal.LeaderStopped {
			t.Errorf("%v, %+v", err, r.journal)
		}
	})
	bubble(t, "overlay", func(t *testing.T) {
		r, f := overlayCase(t, map[string]int{"m1": 1})
		r.o.Control = fakeRefusal{f}
		require.NoError(t, r.verifier.verifyOverlays(t.Context()))
		if p := r.journal.Problems; len(p) != 1 || !strings.Contains(p[0].Reason, errFault.Error()) {
			t.Errorf("problems %+v", p)
		}
	})
}
