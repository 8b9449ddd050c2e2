package health

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

const (
	// DefaultTimeout bounds a check, except for reading a large log and waiting for a leader.
	DefaultTimeout = 1400 * time.Millisecond
	// apiShare is the part of the timeout that the API gets before the probes start. Without a
	// leader it takes 20 s to fail.
	apiShare = 0.5
	// minProbeTime is left for the probes even after a slow API or log. It allows a round trip
	// of one second.
	minProbeTime = 1100 * time.Millisecond
	// leaderTimeout is how long the API may take to name a leader while a majority accepts
	// connections. It allows a latency of one second each way.
	leaderTimeout = 5 * time.Second
)

// ErrNoSwarm is returned by Monitor.Check on a node that is not in a swarm.
var ErrNoSwarm = errors.New("this node is not part of a swarm")

// NotSetUpError is returned by Agents.Local for a manager that has no agent, and no sign of an
// earlier one.
type NotSetUpError struct{ Err error }

func (e NotSetUpError) Error() string { return e.Err.Error() }

// AgentError is returned by Agents.Local if a remedy is known. The remedy applies only if the manager is reachable.
type AgentError struct {
	Err    error
	Remedy remedy.Remedy
	// LacksKey means that an agent answers there without a node key, so that it cannot prove who it is.
	LacksKey bool
}

func (e AgentError) Error() string { return e.Err.Error() }

// Engine is the part of the Docker API that a check uses, concurrently.
type Engine interface {
	Status(ctx context.Context) (engine.Status, error)
	Quorum(ctx context.Context) (quorum.View, error)
	Tasks(ctx context.Context, nodes []string) (map[string]int, error)
	RotatesCA(ctx context.Context) (bool, error)
	Workloads(ctx context.Context) (workload.Swarm, error)
	OutsideGossip(ctx context.Context, self string) ([]quorum.GossipNode, error)
}

// Agents queries the agents of other managers, concurrently. addr is the host:port of the raft member;
// its agent listens on the same host. Local returns when ctx is done.
type Agents interface {
	Local(ctx context.Context, nodeID, addr string) (Local, error)
}

// Members are the voters from an earlier check or from the log on disk.
type Members struct {
	Self   string // node ID of this manager
	Voters []quorum.Voter
	Lease  *Lease // as recorded in the log
	// StateBytes is the size of a new raft snapshot, if the log was read.
	StateBytes int64
}

// Options are the inputs of one check. All are optional.
type Options struct {
	// Known are the voters of an earlier check. They are used if the API does not answer, because the
	// members cannot change without a quorum. If there are none, Log reads them from disk.
	Known Members
	Log   func(ctx context.Context) (Members, error)
	// Replay reads the log for Members.StateBytes.
	Replay func(ctx context.Context) (Members, error)
	// Reported are recent replies of other agents. Agents queries the rest.
	Reported []Member
	Agents   Agents
	// AskAgents returns the replies of the managers' agents by node ID, without the agents that fail. If there are
	// Reported replies, it only renews those of the managers that have become unreachable.
	AskAgents func(ctx context.Context) map[string]Local
	// AgentErr is Records.AgentErr. It causes a warning, because the inputs from that agent are missing.
	AgentErr error
	// Callers is Local.Callers.
	Callers map[string]string
	// If the API does not answer, LastLease is used until it expires.
	LastLease *Lease
	// LastOutside is Quorum.Outside of an earlier check.
	LastOutside []quorum.GossipNode

	Ages     func(ctx context.Context) (backup, drill quorum.Age)
	Failing  []quorum.Failing
	Shipping *Shipping // as reported by this manager's agent
	Kit      *quorum.Kit
	// UnitDisabled means that systemd will not start the agent after a reboot. Follows means that the agent
	// follows rotations of the unlock key, and had the right key at its last check.
	UnitDisabled, Follows bool
	// Undelivered lists the recipients that the agent's notifications do not reach, with the reasons.
	Undelivered []string
	// PageError is why the agent serves no status page.
	PageError string
	// FsyncSlowFor is the agent's Local.FsyncSlowFor, for a command that checks only once.
	FsyncSlowFor time.Duration
	// SingleManager means that one manager is intended. Cluster is the swarm that this host is expected to be in.
	SingleManager bool
	Cluster       host.ClusterRecord
	Stores        []quorum.Store
	Data          quorum.Findings
	Autopilot     []quorum.Finding
	PatchedEngine bool          // overrules quorum.JoinFault
	ZoneLabel     string        // the node label that names the zone
	Rates         quorum.Rates  // if zero, the monitor measures them
	Timeout       time.Duration // DefaultTimeout if 0

	// Monitor.Check sets these.
	Engine  Engine
	Self    func(ctx context.Context) (Local, error)
	Lease   func(ctx context.Context) *Lease
	Advisor *DrainAdvisor
	// SnapshotBytes returns the size for quorum.JoinFault.
	SnapshotBytes func(ctx context.Context, logBytes int64) int64
}

// Result is the outcome of a check.
type Result struct {
	Quorum   Quorum
	Local    Local
	LocalErr error // why this manager could not be inspected
	Verdict  quorum.Verdict
	// Members are the next check's Known.
	Members Members
	Lease   *Lease
}

func check(ctx context.Context, o Options) (Result, error) {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	begin := time.Now()
	end := begin.Add(o.Timeout)
	api := startAPIQuery(ctx, o.Engine)
	defer api.stop()
	f, err := o.findVoters(ctx, api, end)
	if err != nil {
		return Result{}, err
	}
	if earliest := time.Now().Add(minProbeTime); end.Before(earliest) {
		end = earliest
	}
	probing, cancel := context.WithDeadline(ctx, end)
	defer cancel()
	f.probeAll(probing, &o)
	if f.source != "api" {
		f.awaitAPI(probing, api)
	}
	if f.source != "api" && f.majorityResponds() {
		waiting, cancel := context.WithDeadline(ctx, begin.Add(leaderTimeout))
		defer cancel()
		f.awaitAPI(waiting, api)
	}
	f.renewReplies()
	f.checkJoins(ctx, &o)
	return f.result(o), nil
}

// survey collects the replies during a check.
type survey struct {
	source string // api, log
	self   string
	view   quorum.View

	probedAt    time.Time // when the probes began
	replies     map[voterKey]voterReplies
	peerReplies map[string]Local
	newReplies  map[string]Local
	local       Local
	localErr    error
	apiErr      error
	lease       *Lease

	stopImpact    *workload.Impact
	snapshotBytes int64
}

type voterKey struct{ id, addr string }

type voterReplies struct {
	port   probe.Result
	closed []string // ports other than raft's
	agent  agentReply
}

type agentReply struct {
	queried bool
	local   Local
	skew    time.Duration
	err     error
	// wasReachable means that the reply is from an earlier check, which has not found the manager unreachable.
	wasReachable bool
}

// findVoters uses the API, then the known voters, then the log. Only the API shows the
// leader and stale nodes.
func (o *Options) findVoters(ctx context.Context, api *apiQuery, end time.Time) (*survey, error) {
	first, cancel := context.WithTimeout(ctx, time.Duration(float64(o.Timeout)*apiShare))
	defer cancel()
	st, err := o.Engine.Status(first)
	if err == nil && st.State == engine.StateInactive && !o.hasLog(ctx) {
		return nil, ErrNoSwarm
	}
	f := &survey{source: "api", self: cmp.Or(st.NodeID, o.Known.Self)}
	if f.view, err = api.wait(first); err == nil {
		return f, nil
	}
	known, err := o.fallbackVoters(ctx, err)
	if err == nil {
		return offlineSurvey(known), nil
	}
	// The API is the only source left.
	last, cancelLast := context.WithDeadline(ctx, end)
	defer cancelLast()
	if view, lateErr := api.wait(last); lateErr == nil {
		f.view = view
		return f, nil
	}
	return nil, err
}

// hasLog reports whether this host has a manager's log. dockerd may be about to start the manager, or
// may be unable to start it because files beside the log are lost.
func (o *Options) hasLog(ctx context.Context) bool {
	if o.Self == nil {
		return false
	}
	local, err := o.Self(ctx)
	return err == nil && local.Index > 0
}

func (o *Options) fallbackVoters(ctx context.Context, apiErr error) (Members, error) {
	switch {
	case len(o.Known.Voters) > 0:
		return o.Known, nil
	case o.Log == nil:
		return Members{}, apiErr
	}
	return o.Log(ctx)
}

func offlineSurvey(known Members) *survey {
	f := &survey{source: "log", self: known.Self, lease: known.Lease}
	for _, v := range known.Voters {
		f.view.Voters = append(f.view.Voters, quorum.Voter{
			ID: v.ID, Hostname: v.Hostname, Addr: v.Addr, Labels: v.Labels, Availability: v.Availability, Engine: v.Engine,
		})
	}
	return f
}
