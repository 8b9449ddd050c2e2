package recover

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// healthyCase returns a swarm of three that m3 leads. leader is the node ID that m1 follows while m3 is
// down, or empty.
func healthyCase(t *testing.T, leader string) (*run, *fakeSwarm) {
	r, s, m1 := rejoinCase(t)
	m1.asVoter("new-m1")
	s.others["m2"].asVoter("new-m2")
	m1.leader = leader
	return r, s
}

func TestFailover(t *testing.T) {
	bubble(t, "another leads", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		if err := r.verifier.verifyFailover(t.Context()); err != nil || !r.journal.LeaderStopped || r.journal.Unproven != "" {
			t.Errorf("%v, %+v", err, r.journal)
		}
		if got := strings.Join(s.calls, ","); !strings.HasPrefix(got, "stop,start") || s.down || s.state != StateActive {
			t.Errorf("calls %s, %s", got, s.state)
		}
	})
	bubble(t, "nobody leads", func(t *testing.T) {
		r, s := healthyCase(t, "")
		if err := r.verifier.verifyFailover(t.Context()); !errors.Is(err, ErrTimeout) {
			t.Errorf("got %v", err)
		}
		if s.down {
			t.Error("it was left down")
		}
	})
	bubble(t, "after a run that was killed", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		s.down = true
		if err := r.verifier.verifyFailover(t.Context()); err != nil || s.down {
			t.Errorf("%v, down: %v", err, s.down)
		}
	})
	bubble(t, "two managers and an election", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		s.joined = s.joined[:1]
		s.state = StatePending
		s.after(10*time.Second, func() { s.state = StateActive })
		if err := r.verifier.verifyFailover(t.Context()); err != nil || slices.Contains(s.calls, "stop") {
			t.Errorf("%v, calls %v", err, s.calls)
		}
	})
	bubble(t, "three of five", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		s.joined = append(s.joined, Node{ID: "id-4", Voter: true}, Node{ID: "id-5", Voter: true})
		if err := r.verifier.verifyFailover(t.Context()); err != nil || slices.Contains(s.calls, "stop") || r.journal.Unproven == "" {
			t.Errorf("%v, calls %v", err, s.calls)
		}
	})
	bubble(t, "two managers", func(t *testing.T) {
		r, s := healthyCase(t, "new-m2")
		s.joined = s.joined[:1]
		if err := r.verifier.verifyFailover(t.Context()); err != nil || len(s.calls) > 0 || r.journal.Unproven == "" {
			t.Errorf("%v, calls %v, unproven: %q", err, s.calls, r.journal.Unproven)
		}
	})
}

// Another manager already leads, because a join may make the survivor step down. That alone does not
// verify a failover.
func TestFailoverOfAnotherLeader(t *testing.T) {
	for _, stopped := range []bool{false, true} {
		bubble(t, fmt.Sprintf("stopped before: %v", stopped), func(t *testing.T) {
			r, s := healthyCase(t, "new-m2")
			s.joined[0].Leader = true
			r.journal.LeaderStopped = stopped
			if err := r.verifier.verifyFailover(t.Context()); err != nil || slices.Contains(s.calls, "stop") {
				t.Errorf("%v, calls %v", err, s.calls)
			}
			j, err := OpenJournal(r.o.StateDir)
			require.NoError(t, err)
			if explained := strings.HasPrefix(j.Unproven, "m1 is the leader, and "); explained == stopped {
				t.Errorf("unproven: %q", j.Unproven)
			}
		})
	}
}
