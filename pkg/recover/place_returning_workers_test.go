package recover

import (
	"context"
	"testing"
	"time"

	"github.com/moby/swarmkit/v2/api"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// gossipingHost is an Overlay in which only this host accepts connections to the gossip port.
type gossipingHost string

func (gossipingHost) Closed(_ context.Context, addrs []string) []bool {
	return make([]bool, len(addrs))
}
func (gossipingHost) Restart(context.Context, Node, string) error   { return errDown }
func (h gossipingHost) Gossips(_ context.Context, host string) bool { return host == string(h) }

func TestRunWaitsOnlyForWorkerThatRuns(t *testing.T) {
	const addr = "192.0.2.9"
	for name, test := range map[string]struct {
		running              gossipingHost
		connectsAfter, limit time.Duration
	}{
		"it finds a manager late": {addr, 75 * time.Second, 90 * time.Second},
		"it never finds one":      {addr, time.Hour, 3 * time.Minute},
		"it is lost":              {"", time.Hour, 30 * time.Second},
	} {
		bubble(t, name, func(t *testing.T) {
			s := newScheduledSwarm(t, "w1", func(_ *api.Service, _ *api.Task, n *api.Node) { n.Status.Addr = addr })
			o := s.options(t, PlanOptions{})
			o.Overlay = test.running
			o.Wait = 5 * time.Minute
			begin := time.Now()
			s.f.refresh = func() error {
				s.workerUp = time.Since(begin) > test.connectsAfter
				return s.refresh()
			}
			j, err := runScheduled(t, o)
			if took := time.Since(begin); took > test.limit {
				t.Errorf("the run took %v", took)
			}
			if test.connectsAfter > test.limit {
				wantProblem(t, j, err, "db", "held")
				return
			}
			require.NoError(t, err)
			s.f.want(t, "db", "on w1")
		})
	}
}

func TestOldNodeOfConnectedHostIsNotAwaited(t *testing.T) {
	nodes := []workload.Node{{ID: "old", Addr: "192.0.2.9"}, {ID: "new", Addr: "192.0.2.9", Ready: true}}
	if got := returningWorkers(t.Context(), gossipingHost("192.0.2.9"), nodes); len(got) > 0 {
		t.Errorf("got %+v", got)
	}
}
