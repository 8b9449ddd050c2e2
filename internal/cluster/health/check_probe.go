package health

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// probeAll queries all ports, agents and other sources in parallel, until ctx is done.
func (f *survey) probeAll(ctx context.Context, o *Options) {
	f.probedAt = time.Now()
	voters := f.view.Voters
	addrs, ids := make([]string, len(voters)), make([]string, len(voters))
	for i, v := range voters {
		addrs[i], ids[i] = v.Addr, v.ID
	}
	var ports []probe.Result
	var gossip, data []bool
	var agents []agentReply
	staleNodes := f.view.StaleNodes
	var wg sync.WaitGroup
	answered := make(chan bool, 1)
	wg.Go(func() {
		ports = probe.Peers(ctx, addrs, time.Hour)
		answered <- !slices.ContainsFunc(ports, func(p probe.Result) bool { return p.Err != nil })
	})
	if o.AskAgents != nil && len(o.Reported) > 0 {
		wg.Go(func() { f.newReplies = o.askUnless(ctx, answered) })
	}
	wg.Go(func() { gossip = probe.Ports(ctx, addrs, probe.Gossip) })
	wg.Go(func() { data = probe.Refused(ctx, addrs, probe.Data) })
	wg.Go(func() { agents = o.queryAgents(ctx, voters, f.self) })
	f.lease = cmp.Or(f.lease, o.LastLease)
	if o.Lease != nil && f.source == "api" {
		wg.Go(func() { f.lease = o.Lease(ctx) })
	}
	if o.AskAgents != nil && len(o.Reported) == 0 {
		wg.Go(func() { f.peerReplies = o.AskAgents(ctx) })
	}
	if o.Ages != nil {
		wg.Go(func() { f.view.Backup, f.view.Drill = o.Ages(ctx) })
	}
	if len(staleNodes) > 0 {
		wg.Go(func() { probeStaleNodes(ctx, staleNodes) })
	}
	if o.Self != nil {
		wg.Go(func() { f.local, f.localErr = o.Self(ctx) })
	}
	tasks := map[string]int{}
	if f.source == "api" {
		// After an error these stay unknown and cause no finding.
		wg.Go(func() {
			var err error
			if tasks, err = o.Engine.Tasks(ctx, ids); err == nil && o.Advisor != nil {
				f.view.Movable, f.stopImpact = o.Advisor.advise(ctx, o.Engine, voters, f.self, f.view.Workers, tasks)
			}
		})
		wg.Go(func() { f.view.Rotating, _ = o.Engine.RotatesCA(ctx) })
		wg.Go(func() { f.view.Outside = o.outsideGossip(ctx, f.self) })
	}
	wg.Wait()
	f.view.At = time.Now()
	f.replies = map[voterKey]voterReplies{}
	served := dataPortInUse(ports, data)
	for i, v := range voters {
		voters[i].Tasks = tasks[v.ID]
		a := voterReplies{port: ports[i], agent: agents[i]}
		if gossip[i] {
			a.closed = append(a.closed, gossipPort)
		}
		if data[i] && served {
			a.closed = append(a.closed, dataPort)
		}
		f.replies[voterKey{v.ID, v.Addr}] = a
	}
}

// askUnless asks the agents again, unless all ports answer promptly. It does not wait for a port that drops its packets.
func (o *Options) askUnless(ctx context.Context, answered <-chan bool) map[string]Local {
	select {
	case haveAllAnswered := <-answered:
		if haveAllAnswered {
			return nil
		}
	case <-time.After(pingDelay):
	}
	return o.AskAgents(ctx)
}

// renewReplies takes the new reply of each manager that has become unreachable since its reported one. Without it, a
// running host would count as silent until the agent's next check.
func (f *survey) renewReplies() {
	for _, v := range f.view.Voters {
		key := voterKey{v.ID, v.Addr}
		known := f.replies[key]
		f.applyProbe(&v, known.port)
		if v.Reach != quorum.Unreachable || !known.agent.wasReachable {
			continue
		}
		if local, hasAnswered := f.newReplies[v.ID]; hasAnswered {
			known.agent = agentReply{queried: true, local: local, skew: known.agent.skew}
			f.replies[key] = known
		}
	}
}

// outsideGossip keeps the earlier result if the API is slow, so that a lasting split stays one.
func (o *Options) outsideGossip(ctx context.Context, self string) []quorum.GossipNode {
	outside, err := o.Engine.OutsideGossip(ctx, self)
	if err != nil {
		return o.LastOutside
	}
	outside = slices.DeleteFunc(slices.Clone(outside), func(n quorum.GossipNode) bool { return !n.Expected })
	var wg sync.WaitGroup
	for i, n := range outside {
		outside[i].Since = time.Now()
		if last := slices.IndexFunc(o.LastOutside, func(old quorum.GossipNode) bool { return old.ID == n.ID }); last >= 0 {
			outside[i].Since = o.LastOutside[last].Since
		}
		wg.Go(func() { outside[i].Listens = probe.Gossips(ctx, n.Addr) })
	}
	wg.Wait()
	return outside
}

func probeStaleNodes(ctx context.Context, staleNodes []quorum.StaleNode) {
	addrs := make([]string, len(staleNodes))
	for i, g := range staleNodes {
		addrs[i] = g.Addr
	}
	for i, port := range probe.Peers(ctx, addrs, time.Hour) {
		staleNodes[i].Closed = port.Err != nil
	}
}

// dataPortInUse reports whether a live manager accepts the overlay port. If all refuse it,
// the swarm uses another port or has no overlay network.
func dataPortInUse(ports []probe.Result, refused []bool) bool {
	for i, p := range ports {
		if p.Err == nil && !refused[i] {
			return true
		}
	}
	return false
}

// awaitAPI adopts the API's view if it arrives before ctx is done. Voters that only the API names stay
// unprobed.
func (f *survey) awaitAPI(ctx context.Context, api *apiQuery) {
	view, err := api.wait(ctx)
	f.apiErr = err
	if err != nil {
		return
	}
	view.At = f.view.At
	view.Backup = f.view.Backup
	view.Drill = f.view.Drill
	f.source = "api"
	f.view = view
}

// majorityResponds reports whether the ports of a majority accept connections. Only the API shows
// whether that majority has a leader.
func (f *survey) majorityResponds() bool {
	alive := 0
	for _, v := range f.view.Voters {
		if port := f.replies[voterKey{v.ID, v.Addr}].port; port.Slow() || port.Reach(v.ID) == quorum.Reachable {
			alive++
		}
	}
	return alive >= quorum.Majority(len(f.view.Voters))
}

// explainNoLeader returns why the API names no leader. A timeout on a reachable manager
// means that there is none.
func (f *survey) explainNoLeader() (why string, leaderless bool) {
	err := f.apiErr
	switch {
	case errors.Is(err, engine.ErrUnavailable):
		return "dockerd is not running on this host", false
	case errors.Is(err, engine.ErrNotManager):
		return "the log on this host belongs to another node than the one that dockerd runs", false
	case errors.Is(err, engine.ErrLocked):
		return "this manager is locked", false
	case errors.Is(err, engine.ErrNoLeader):
		return "", true
	case errors.Is(err, context.DeadlineExceeded):
		self := slices.IndexFunc(f.view.Voters, func(v quorum.Voter) bool { return v.ID == f.self })
		return "", self >= 0 && f.view.Voters[self].Reach == quorum.Reachable
	}
	return "", false
}

// queryAgents skips this manager and those in o.Reported.
func (o *Options) queryAgents(ctx context.Context, voters []quorum.Voter, self string) []agentReply {
	all := make([]agentReply, len(voters))
	var wg sync.WaitGroup
	for i, v := range voters {
		reported := slices.IndexFunc(o.Reported, func(m Member) bool { return m.NodeID == v.ID })
		switch {
		case v.ID == self:
		case reported >= 0:
			all[i] = reportedReply(o.Reported[reported])
		case o.Agents != nil:
			wg.Go(func() { all[i] = queryAgent(ctx, o.Agents, v) })
		}
	}
	wg.Wait()
	return all
}

func reportedReply(m Member) agentReply {
	switch {
	case m.Local != nil:
		return agentReply{queried: true, local: *m.Local, skew: m.Skew, wasReachable: m.Reach != quorum.Unreachable.String()}
	case m.NotSetUp:
		return agentReply{queried: true, err: NotSetUpError{errors.New(m.AgentError)}}
	case m.AgentError != "":
		return agentReply{queried: true, err: AgentError{errors.New(m.AgentError), m.AgentSteps, m.AgentLacksKey}}
	}
	return agentReply{}
}

func queryAgent(ctx context.Context, agents Agents, v quorum.Voter) agentReply {
	begin := time.Now()
	local, err := agents.Local(ctx, v.ID, v.Addr)
	if err != nil {
		return agentReply{queried: true, err: err}
	}
	return agentReply{queried: true, local: local, skew: skew(local.At, begin, time.Now())}
}

// skew returns the smallest possible offset of a clock, given its reading at some
// instant between begin and end.
func skew(at, begin, end time.Time) time.Duration {
	switch {
	case at.IsZero():
		return 0
	case at.Before(begin):
		return at.Sub(begin)
	case at.After(end):
		return at.Sub(end)
	}
	return 0
}
