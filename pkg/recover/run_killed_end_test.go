package recover

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
)

// The run is killed at each effect of the last two steps, which the crash matrix leaves
// out. In the end the leader runs and the tasks are spread.
func TestEndKilledAnywhere(t *testing.T) {
	first, point := 0, 0
	bubble(t, "not killed", func(t *testing.T) {
		s, run := endCase(t)
		s.hook = func(call string, _ bool) error {
			point++
			if strings.Contains(call, "stop the leader") {
				first = point
			}
			return nil
		}
		wantEnd(t, s, run())
	})
	if first == 0 || point-first < 8 {
		t.Fatalf("the end is from %d to %d", first, point)
	}
	for n := first; n <= point; n += stride() {
		bubble(t, fmt.Sprint(n), func(t *testing.T) {
			s, run := endCase(t)
			if was, err := runKilled(s, n, run); !was || err != nil {
				t.Fatalf("killed: %v, %v", was, err)
			}
			wantEnd(t, s, run())
		})
	}
}

// endCase returns a recovery with both final steps. All tasks of a service are on one of
// two workers.
func endCase(t *testing.T) (s *fakeSwarm, run func() error) {
	s = newFakeSwarm(t, fixture.Autolock)
	s.others["m1"].leader = "new-m2"
	o := s.options(t.TempDir(), PlanOptions{Method: Rebuild, ProveFailover: true, Rebalance: true})
	o.Progress = s.progress
	token := planned(t, o).Token
	s.joined = []Node{{ID: "a", Free: true}, {ID: "b", Free: true}}
	s.services = []Service{{ID: "id-web", Name: "web", Desired: 8, Replicated: true, Tasks: map[string]int{"a": 8}}}
	return s, func() error {
		_, err := Run(t.Context(), token, o)
		return err
	}
}

func wantEnd(t *testing.T, s *fakeSwarm, err error) {
	t.Helper()
	if err != nil || s.down || s.state != StateActive || s.count("stop") < 2 || s.count("update id-web") != 1 {
		t.Errorf("%v, down %v, %s, calls %q", err, s.down, s.state, s.calls)
	}
}
