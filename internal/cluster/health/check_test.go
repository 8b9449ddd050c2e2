package health_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// api is a fake, because a real dockerd hangs only in a broken swarm. internal/dev/e2e tests such
// swarms.
type api struct {
	view  quorum.View
	state engine.NodeState
	hangs bool
	tasks map[string]int
	fault error // returned by Quorum
}

func (a api) wait(ctx context.Context) error {
	if !a.hangs {
		return nil
	}
	<-ctx.Done()
	return ctx.Err()
}

func (a api) Status(ctx context.Context) (engine.Status, error) {
	return engine.Status{NodeID: "n1", State: a.state}, a.wait(ctx)
}

func (a api) Quorum(ctx context.Context) (quorum.View, error) {
	view := a.view
	view.Voters = slices.Clone(view.Voters)
	if a.fault != nil {
		return view, a.fault
	}
	return view, a.wait(ctx)
}

func (a api) Tasks(ctx context.Context, _ []string) (map[string]int, error) {
	return a.tasks, a.wait(ctx)
}

func (a api) OutsideGossip(ctx context.Context, _ string) ([]quorum.GossipNode, error) {
	return nil, a.wait(ctx)
}

func (a api) RotatesCA(ctx context.Context) (bool, error) { return false, a.wait(ctx) }

func (a api) Workloads(ctx context.Context) (workload.Swarm, error) {
	return workload.Swarm{}, a.wait(ctx)
}

var errLateDeadline = errors.New("the request may outlast the timeout of the check")

// agents answers by node ID. Requests for other nodes hang.
type agents map[string]func() (health.Local, error)

func (a agents) Local(ctx context.Context, id, _ string) (health.Local, error) {
	if answer := a[id]; answer != nil {
		return answer()
	}
	if deadline, ok := ctx.Deadline(); !ok || time.Until(deadline) > health.DefaultTimeout {
		return health.Local{}, errLateDeadline
	}
	<-ctx.Done()
	return health.Local{}, ctx.Err()
}

// seven returns seven managers, three of which hang.
func seven(t *testing.T) []quorum.Voter {
	var all []quorum.Voter
	for _, id := range []string{"n1", "n2", "n3", "n4"} {
		all = append(all, quorum.Voter{ID: id, Hostname: "m" + id[1:], Addr: manager(t, id), Reach: quorum.Reachable, Leader: id == "n2"})
	}
	for _, id := range []string{"n5", "n6", "n7"} {
		all = append(all, quorum.Voter{ID: id, Hostname: "m" + id[1:], Addr: hang(t), Reach: quorum.Reachable})
	}
	return all
}

const leaderTimeout = 5 * time.Second

// check fails unless the check's own timeouts end the requests that hang. TestCheckUsesALateAPIAnswer measures the
// durations in virtual time.
func check(t *testing.T, o health.Options) health.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), tier.Timeout)
	defer cancel()
	result, err := health.Check(ctx, o)
	require.NoError(t, errors.Join(err, ctx.Err()))
	for _, m := range result.Quorum.Managers {
		if m.AgentError == errLateDeadline.Error() {
			t.Errorf("agent of %s: %s", m.NodeID, m.AgentError)
		}
	}
	return result
}

func member(t *testing.T, q health.Quorum, id string) health.Member {
	t.Helper()
	for _, m := range q.Managers {
		if m.NodeID == id {
			return m
		}
	}
	t.Fatalf("no %s in %+v", id, q.Managers)
	return health.Member{}
}

func TestCheckWithManagersThatHang(t *testing.T) {
	voters := seven(t)
	result := check(t, health.Options{
		Engine: api{view: quorum.View{Voters: voters, LeaderKnown: true, Workers: 1}, tasks: map[string]int{"n3": 2}},
		Agents: agents{
			"n1": func() (health.Local, error) {
				t.Error("it asks its own agent")
				return health.Local{}, nil
			},
			"n2": func() (health.Local, error) {
				return health.Local{NodeID: "n2", At: time.Now().Add(time.Hour), Index: 9}, nil
			},
			"n3": func() (health.Local, error) { return health.Local{}, errors.New("no agent") },
		},
	})
	q := result.Quorum
	if q.Source != "api" || q.Voters != 7 || q.Reachable != 4 || q.MayFail != 0 || !q.HasQuorum || q.Status != "critical" {
		t.Errorf("%+v", q)
	}
	m2, m3, m5 := member(t, q, "n2"), member(t, q, "n3"), member(t, q, "n5")
	if m2.Local == nil || m2.Local.Index != 9 || !m2.Local.Leader || m2.Skew < 59*time.Minute || m2.Skew > time.Hour {
		t.Errorf("%+v", m2)
	}
	if m3.AgentError != "no agent" || m3.Tasks != 2 || m3.CertificateNotAfter.IsZero() || m5.Reach != "unknown" || m5.AgentError == "" {
		t.Errorf("%+v %+v", m3, m5)
	}
	for _, code := range []string{quorum.CodeClock, quorum.CodeAgent, quorum.CodeTasks, quorum.CodeNoMargin, quorum.CodeUnchecked} {
		if !slices.ContainsFunc(q.Findings, func(f quorum.Finding) bool { return f.Code == code }) {
			t.Errorf("no %s in %+v", code, q.Findings)
		}
	}
}

func TestCheckWithoutAPI(t *testing.T) {
	tier.Need(t, tier.Quick)
	voters := seven(t)
	read := 0
	log := func(context.Context) (health.Members, error) {
		read++
		return health.Members{Self: "n1", Voters: voters}, nil
	}
	first := check(t, health.Options{Engine: api{hangs: true}, Log: log, Self: func(context.Context) (health.Local, error) {
		return health.Local{NodeID: "n1", Hostname: "m1", Index: 4}, nil
	}})
	if q := first.Quorum; q.Source != "log" || q.Reachable != 4 || q.Status != "critical" || q.SafeToStop || q.Why != "the swarm has no leader" {
		t.Errorf("%+v", q)
	}
	self := member(t, first.Quorum, "n1")
	if !self.Self || self.Local == nil || first.Local.Index != 4 || len(self.Local.Peers) != 6 {
		t.Errorf("%+v", self)
	}
	if p := self.Local.Peers["n5"]; p.Reach != "unreachable" || !slices.Contains(p.Closed, "2377/tcp") || p.Error == "" {
		t.Errorf("%+v", p)
	}
	again := check(t, health.Options{Engine: api{hangs: true}, Log: log, Known: first.Members})
	if again.Quorum.Reachable != 4 || read != 1 {
		t.Errorf("the log was read %d times: %+v", read, again.Quorum)
	}
}

// Another node at a manager's address does not count as that manager.
func TestCheckFindsAnUnexpectedNode(t *testing.T) {
	voters := []quorum.Voter{
		{ID: "n1", Addr: manager(t, "n1"), Reach: quorum.Reachable, Leader: true, Labels: map[string]string{"rack": "r1"}},
		{ID: "n2", Addr: manager(t, "n9"), Reach: quorum.Unreachable},
		{ID: "n3", Addr: manager(t, "n3"), Reach: quorum.Reachable, Labels: map[string]string{"rack": "r2"}},
	}
	result := check(t, health.Options{Engine: api{view: quorum.View{Voters: voters, LeaderKnown: true}}, ZoneLabel: "rack"})
	if m := member(t, result.Quorum, "n2"); m.UnexpectedNode != "n9" || m.Reach != "unreachable" || !m.CertificateNotAfter.IsZero() {
		t.Errorf("%+v", m)
	}
	if z := result.Quorum.Zones; len(z) != 2 || z[0].Name != "r1" || z[0].HoldsNow {
		t.Errorf("%+v", z)
	}
}

// A manager behind a NAT does not have its own address. It counts as moved only if the
// others cannot reach it either.
func TestCheckForALostAddress(t *testing.T) {
	for reach, lost := range map[quorum.Reach]bool{quorum.Reachable: false, quorum.Unreachable: true} {
		voters := []quorum.Voter{
			{ID: "n1", Addr: "127.0.0.2:1", Reach: reach}, // nothing listens there
			{ID: "n2", Addr: manager(t, "n2"), Reach: quorum.Reachable, Leader: true},
			{ID: "n3", Addr: manager(t, "n3"), Reach: quorum.Reachable},
		}
		result := check(t, health.Options{
			Engine: api{view: quorum.View{Voters: voters, LeaderKnown: true}},
			Self:   func(context.Context) (health.Local, error) { return health.Local{NodeID: "n1"}, nil },
		})
		found := slices.ContainsFunc(result.Quorum.Findings, func(f quorum.Finding) bool { return f.Code == quorum.CodeDynamic })
		if found != lost {
			t.Errorf("%s for the others: %+v", reach, result.Quorum.Findings)
		}
	}
}

func TestCheckInNoSwarm(t *testing.T) {
	if _, err := health.Check(t.Context(), health.Options{Engine: api{state: engine.StateInactive}}); !errors.Is(err, health.ErrNoSwarm) {
		t.Errorf("%v", err)
	}
	lost := errors.New("no log")
	_, err := health.Check(t.Context(), health.Options{
		Engine: api{hangs: true}, Timeout: 200 * time.Millisecond,
		Log: func(context.Context) (health.Members, error) { return health.Members{}, lost },
	})
	if !errors.Is(err, lost) {
		t.Errorf("%v", err)
	}
}

// If dockerd is not in a swarm but a manager's log is on disk, the others are still probed.
func TestCheckWhereTheManagerIsNotStarted(t *testing.T) {
	voters := seven(t)
	result := check(t, health.Options{
		Engine: api{state: engine.StateInactive, fault: engine.ErrNotManager},
		Self:   func(context.Context) (health.Local, error) { return health.Local{NodeID: "n5", Index: 9}, nil },
		Log:    func(context.Context) (health.Members, error) { return health.Members{Self: "n5", Voters: voters}, nil },
	})
	reported := slices.ContainsFunc(result.Quorum.Findings, func(f quorum.Finding) bool {
		return f.Code == quorum.CodeLeader && strings.Contains(f.Text, "belongs to another node")
	})
	if q := result.Quorum; q.Source != "log" || q.Reachable != 4 || !reported {
		t.Errorf("%+v", q)
	}
}

// Replies that the local agent has collected are reused.
func TestCheckReusesReplies(t *testing.T) {
	voters := seven(t)[:3]
	result := check(t, health.Options{
		Engine: api{view: quorum.View{Voters: voters, LeaderKnown: true}},
		Reported: []health.Member{
			{NodeID: "n2", Local: &health.Local{Peers: map[string]health.Peer{"n3": {Reach: "unreachable"}}}, Skew: 2 * time.Second},
			{NodeID: "n3", AgentError: "gone"},
		},
	})
	var codes []string
	for _, f := range result.Quorum.Findings {
		codes = append(codes, f.Code)
	}
	if !slices.Equal(codes, []string{quorum.CodeNoMargin, quorum.CodeClock, quorum.CodeAgent, quorum.CodeCut}) {
		t.Errorf("%v", codes)
	}
}

// A host without an agent takes the links and the autopilot's findings from the other agents, and
// nothing else.
func TestCheckAsksOtherAgents(t *testing.T) {
	advice := quorum.Finding{Code: quorum.CodeAutopilot, Status: quorum.StatusWarning, Text: "the autopilot needs help"}
	result := check(t, health.Options{
		Engine: api{view: quorum.View{Voters: seven(t)[:3], LeaderKnown: true}},
		AskAgents: func(context.Context) map[string]health.Local {
			return map[string]health.Local{
				"n2": {Autopilot: []quorum.Finding{advice}, UnitDisabled: true},
				"n3": {Autopilot: []quorum.Finding{advice}, Peers: map[string]health.Peer{"n1": {Reach: "unreachable"}}},
			}
		},
	})
	if v := result.Verdict; v.MayFail != 0 || !slices.Equal(v.Warnings, []string{"m3 cannot reach m1, although other managers can", advice.Text}) {
		t.Error(v.Describe())
	}
}
