package recover

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// fakeLease records when it is held and through which manager, or refuses.
type fakeLease struct {
	note    func(string)
	refuses error
}

func (l fakeLease) Hold(ctx context.Context, through Daemon, host string, work func(context.Context) error) error {
	st, err := through.Status(ctx)
	if err != nil {
		return err
	}
	if l.refuses != nil {
		return l.refuses
	}
	l.note("lease of " + host + " through " + st.Hostname)
	err = work(ctx)
	l.note("given back")
	return err
}

var errHeld = errors.New("the lease is held")

func TestFailoverHasTheLease(t *testing.T) {
	bubble(t, "held", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		r.journal.Plan.Evidence.Hostname = "m3"
		r.o.Lease = fakeLease{note: func(text string) { s.calls = append(s.calls, text) }}
		require.NoError(t, r.verifier.verifyFailover(t.Context()))
		if n := len(s.calls); n < 4 || s.calls[0] != "lease of m3 through m3" || s.calls[1] != "stop" || s.calls[n-1] != "given back" || s.down {
			t.Errorf("calls %q", s.calls)
		}
	})
	bubble(t, "held by another one", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		r.o.Lease = fakeLease{refuses: errHeld}
		if err := r.verifier.verifyFailover(t.Context()); !errors.Is(err, errHeld) || slices.Contains(s.calls, "stop") {
			t.Errorf("%v, calls %q", err, s.calls)
		}
	})
}

// servingCase returns a run on m1 that repairs m2.
func servingCase(t *testing.T) (*run, *fakeManagers) {
	f := newFakeManagers(t)
	f.state["m2"] = StateError
	r := f.run("m1", Broken{Hostname: "m2", NodeID: "id-m2", Addr: "m2:2377"})
	r.journal.path = filepath.Join(t.TempDir(), "recover.json")
	r.journal.Plan.Steps = []Step{{Kind: StepDemote, Target: "id-m2"}, {Kind: StepLeave, Target: "m2"}}
	return r, f
}

func TestServingHasTheLease(t *testing.T) {
	bubble(t, "held", func(t *testing.T) {
		r, f := servingCase(t)
		r.o.Lease = fakeLease{note: func(text string) { f.calls = append(f.calls, text) }}
		for range 2 { // a finished run needs no lease
			require.NoError(t, r.finish(t.Context()))
		}
		f.wantCalls(t, "lease of m1 through m1, demote id-m2, leave m2, given back")
	})
	bubble(t, "held by another one", func(t *testing.T) {
		r, f := servingCase(t)
		r.o.Lease = fakeLease{refuses: errHeld}
		if err := r.runPlan(t.Context()); !errors.Is(err, errHeld) {
			t.Error(err)
		}
		f.wantCalls(t, "")
	})
	bubble(t, "of a swarm that is lost there is none", func(t *testing.T) {
		r, f := servingCase(t)
		r.journal.Plan.Situation, r.journal.Plan.Steps = QuorumLost, nil
		r.o.Lease = fakeLease{refuses: errHeld}
		if err := r.runPlan(t.Context()); err != nil {
			t.Error(err)
		}
		f.wantCalls(t, "")
	})
}
