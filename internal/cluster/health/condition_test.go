package health_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/fixture"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
)

func TestInspectDockerd(t *testing.T) {
	dir := fixture.Copy(t, fixture.Plain).Dir
	for name, c := range map[string]struct {
		state           engine.NodeState
		status, pingErr error
		want            reach.Dockerd
	}{
		"active":     {state: engine.StateActive, want: reach.DockerdUp},
		"failed":     {state: engine.StateError, want: reach.DockerdDown},
		"stopped":    {status: engine.ErrUnavailable, want: reach.DockerdDown},
		"leaderless": {status: context.DeadlineExceeded, want: reach.DockerdUp},
		"hung":       {status: context.DeadlineExceeded, pingErr: context.DeadlineExceeded},
	} {
		local := inspect(t, health.NewInspector(health.LocalOptions{
			Dir:    dir,
			Status: func(context.Context) (engine.Status, error) { return engine.Status{State: c.state}, c.status },
			Ping:   func(context.Context) error { return c.pingErr },
		}))
		if local.Dockerd != c.want || local.DiskError != "" {
			t.Errorf("%s: got %+v, want %q", name, local.Condition, c.want)
		}
	}
}

func TestSlowStatusIsNoRestart(t *testing.T) {
	var status error
	inspector := health.NewInspector(health.LocalOptions{
		Dir:    fixture.Copy(t, fixture.Plain).Dir,
		Status: func(context.Context) (engine.Status, error) { return engine.Status{State: engine.StateActive}, status },
		Ping:   func(context.Context) error { return nil },
	})
	for _, outage := range []error{context.DeadlineExceeded, engine.ErrUnavailable} {
		status = outage
		inspect(t, inspector)
		status = nil
		if since := inspect(t, inspector).UpSince; since.IsZero() == errors.Is(outage, engine.ErrUnavailable) {
			t.Errorf("after %q, dockerd is up since %v", outage, since)
		}
	}
}

// The reply in the agent's last report may be older than the failure.
func TestStateOfAnUnreachableManager(t *testing.T) {
	up := quorum.Condition{Dockerd: reach.DockerdUp}
	for name, c := range map[string]struct {
		reachThen string
		reply     health.Local
		want      reach.State
	}{
		"firewall since":     {"reachable", health.Local{Condition: up, NodeID: "n2"}, reach.Blocked},
		"switched off since": {"reachable", health.Local{Condition: up}, reach.Silent},
		"disk failed before": {"reachable", health.Local{Condition: quorum.Condition{Dockerd: reach.DockerdUp, DiskError: "input/output error"}}, reach.DiskFailed},
		"firewall":           {"unreachable", health.Local{Condition: up}, reach.Blocked},
		"just started":       {"unreachable", health.Local{Condition: up, UpSince: time.Now()}, reach.Unexplained},
		"stopped":            {"unreachable", health.Local{Condition: quorum.Condition{Dockerd: reach.DockerdDown}}, reach.Stopped},
		"state unknown":      {"unreachable", health.Local{StateError: "any text"}, reach.Unexplained},
	} {
		voters := []quorum.Voter{{ID: "n1", Addr: manager(t, "n1"), Leader: true}, {ID: "n2", Addr: "127.0.0.1:1"}}
		result := check(t, health.Options{
			Engine:   api{view: quorum.View{Voters: voters, LeaderKnown: true}},
			Reported: []health.Member{{NodeID: "n2", Reach: c.reachThen, Local: &c.reply}},
			// Only a reply with a node ID is given again.
			AskAgents: func(ctx context.Context) map[string]health.Local {
				if _, isLimited := ctx.Deadline(); !isLimited {
					t.Errorf("%s: the agents get more time than the check has", name)
				}
				return map[string]health.Local{c.reply.NodeID: c.reply}
			},
		})
		if got := (&health.Report{Quorum: result.Quorum}).Diagnose().Node("n2").State(); got != c.want {
			t.Errorf("%s: the state is %d, want %d", name, got, c.want)
		}
	}
}
