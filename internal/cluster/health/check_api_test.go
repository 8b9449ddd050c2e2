package health_test

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// lateAPI is a fake: a real dockerd cannot be made busy for an exact time.
type lateAPI struct {
	api
	after     time.Duration
	statusErr error
}

func (a lateAPI) Status(ctx context.Context) (engine.Status, error) {
	if a.statusErr != nil {
		return engine.Status{}, a.statusErr
	}
	return a.api.Status(ctx)
}

func (a lateAPI) Quorum(ctx context.Context) (quorum.View, error) {
	select {
	case <-time.After(a.after):
		return a.api.Quorum(ctx)
	case <-ctx.Done():
		return quorum.View{}, ctx.Err()
	}
}

// three returns managers that answer at once.
func three(t *testing.T) []quorum.Voter {
	return seven(t)[:3]
}

// A late answer from the API is used if it arrives within leaderTimeout.
func TestCheckUsesALateAPIAnswer(t *testing.T) {
	voters := three(t)
	for _, c := range []struct {
		name   string
		after  time.Duration
		log    error
		source string
		took   time.Duration
		read   int
	}{
		{"soon", 100 * time.Millisecond, nil, "api", 100 * time.Millisecond, 0},
		{"late", 900 * time.Millisecond, nil, "api", 900 * time.Millisecond, 1},
		{"late and without a log", 900 * time.Millisecond, errors.New("no log"), "api", 900 * time.Millisecond, 1},
		{"over a slow line", 1500 * time.Millisecond, nil, "api", 1500 * time.Millisecond, 1},
		{"never", time.Hour, nil, "log", leaderTimeout, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				read := 0
				begin := time.Now()
				result, err := health.Check(t.Context(), health.Options{
					Engine: lateAPI{api: api{view: quorum.View{Voters: voters, LeaderKnown: true}}, after: c.after},
					Log: func(context.Context) (health.Members, error) {
						read++
						return health.Members{Self: "n1", Voters: voters}, c.log
					},
				})
				require.NoError(t, err)
				q := result.Quorum
				leaderless := slices.ContainsFunc(q.Findings, func(f quorum.Finding) bool { return f.Code == quorum.CodeNoLeader })
				if leaderless != (c.source == "log") {
					t.Errorf("status %s, %s", q.Status, q.Sentence)
				}
				if q.Source != c.source || q.Reachable != 3 || member(t, q, "n2").Leader != (c.source == "api") || !member(t, q, "n1").Self {
					t.Errorf("%+v", q)
				}
				if took := time.Since(begin); took != c.took || read != c.read {
					t.Errorf("it took %v, the log was read %d times", took, read)
				}
			})
		})
	}
}

func TestCheckAsksTheAPIBesideManagersThatHang(t *testing.T) {
	voters := seven(t)
	begun := make(chan struct{})
	result := check(t, health.Options{
		Engine: waitingAPI{api{view: quorum.View{Voters: voters, LeaderKnown: true}}, begun},
		Log: func(context.Context) (health.Members, error) {
			close(begun)
			return health.Members{Self: "n1", Voters: voters}, nil
		},
	})
	if q := result.Quorum; q.Source != "api" || q.Reachable != 4 || !q.HasQuorum || !member(t, q, "n2").Leader {
		t.Errorf("%+v", q)
	}
	if m := member(t, result.Quorum, "n5"); m.Reach != "unknown" {
		t.Errorf("%+v", m)
	}
}

// waitingAPI answers once the managers are about to be asked.
type waitingAPI struct {
	api
	begun chan struct{}
}

func (a waitingAPI) Quorum(ctx context.Context) (quorum.View, error) {
	select {
	case <-a.begun:
		return a.api.Quorum(ctx)
	case <-ctx.Done():
		return quorum.View{}, ctx.Err()
	}
}

// A manager that only the API lists keeps the API's reachability until the next check probes it.
func TestCheckDiscoversAManager(t *testing.T) {
	voters := three(t)
	voters[2].Addr = hang(t)
	swarm := api{view: quorum.View{Voters: voters, LeaderKnown: true}}
	options := health.Options{
		Engine: lateAPI{api: swarm, after: 900 * time.Millisecond},
		Self:   func(context.Context) (health.Local, error) { return health.Local{NodeID: "n1"}, nil },
		Known:  health.Members{Self: "n1", Voters: voters[:2]},
	}
	synctest.Test(t, func(t *testing.T) {
		result, err := health.Check(t.Context(), options)
		require.NoError(t, err)
		if q := result.Quorum; q.Voters != 3 || q.Reachable != 3 || member(t, q, "n3").UnexpectedNode != "" || len(result.Local.Peers) != 1 {
			t.Errorf("%+v, peers %v", q, result.Local.Peers)
		}
		options.Engine, options.Known = swarm, result.Members
	})
	if q := check(t, options).Quorum; q.Voters != 3 || q.Reachable != 2 || member(t, q, "n3").Reach != "unknown" {
		t.Errorf("%+v", q)
	}
}

// A check identifies this manager even if dockerd does not answer.
func TestCheckIdentifiesThisManager(t *testing.T) {
	voters := three(t)
	result := check(t, health.Options{
		Engine: lateAPI{api: api{view: quorum.View{Voters: voters, LeaderKnown: true}}, statusErr: errors.New("busy")},
		Self:   func(context.Context) (health.Local, error) { return health.Local{NodeID: "n1", Index: 3}, nil },
	})
	if m := member(t, result.Quorum, "n1"); !m.Self || m.Local == nil || result.Local.Index != 3 || len(result.Local.Peers) != 2 || !result.Quorum.SafeToStop {
		t.Errorf("%+v, %+v", m, result.Quorum)
	}
}
