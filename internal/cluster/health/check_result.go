package health

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/docker/probe"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/remedy"
)

func (f *survey) result(o Options) Result {
	slices.SortFunc(f.view.Voters, func(a, b quorum.Voter) int {
		return cmp.Or(cmp.Compare(a.Hostname, b.Hostname), cmp.Compare(a.ID, b.ID))
	})
	f.self = cmp.Or(f.self, f.local.NodeID) // a busy dockerd may not have answered
	f.local.Peers = f.peers()
	f.local.PeersAt = f.probedAt
	f.local.Shipping = o.Shipping
	f.local.Kit = o.Kit
	f.local.UnitDisabled = o.UnitDisabled
	f.local.Undelivered = o.Undelivered
	f.local.PageError = o.PageError
	f.local.Callers = o.Callers
	f.local.FsyncSlowFor = max(f.local.FsyncSlowFor, o.FsyncSlowFor)
	f.local.CompareCluster(o.Cluster)
	f.local.KeySource.Pending = o.Follows && f.local.KeySource.Kind == quorum.KeyFile
	for i := range f.view.Voters {
		f.annotateVoter(i, o.ZoneLabel)
		if v := &f.view.Voters[i]; v.ID == f.self && o.AgentErr != nil {
			v.AgentError = o.AgentErr.Error()
			v.AgentRemedy = remedy.RunAfter("If that lasts", remedy.Cmd("systemctl restart swarmdr"))
		}
	}
	AddPeerFacts(f.view, f.peerReplies)
	f.view.Self = f.self
	f.view.Rates, f.view.Failing, f.view.Work = o.Rates, o.Failing, f.work()
	f.view.Autopilot = o.Autopilot
	f.view.Stores = o.Stores
	f.view.Data = o.Data
	f.view.SingleManager = o.SingleManager
	if f.source != "api" {
		f.view.APIFailure, f.view.LeaderKnown = f.explainNoLeader()
	}
	v := quorum.Judge(f.view)
	s := Result{LocalErr: f.localErr, Lease: f.lease, Verdict: v, Quorum: f.report(v), Members: Members{Self: f.self, Voters: f.view.Voters}}
	for _, m := range s.Quorum.Managers {
		if m.Self && m.Local != nil {
			s.Local = *m.Local
		}
	}
	if s.Local.NodeID == "" {
		s.Local = f.local
	}
	return s
}

// AddPeerFacts sets the PeerFacts of the view's voters from their agents' replies, by node ID.
func AddPeerFacts(view quorum.View, replies map[string]Local) {
	for i, v := range view.Voters {
		if local, ok := replies[v.ID]; ok {
			view.Voters[i].PeerFacts = facts(local, 0)
		}
	}
}

// annotateVoter adds the replies of a voter's port and agent.
func (f *survey) annotateVoter(i int, zoneLabel string) {
	v := &f.view.Voters[i]
	v.Zone = v.Labels[zoneLabel]
	v.CallsFrom = f.local.Callers[v.ID]
	a, queried := f.replies[voterKey{v.ID, v.Addr}]
	if queried {
		f.applyProbe(v, a.port)
	}
	// The host may have been switched off since an earlier reply. A failed disk still explains its absence.
	if v.Reach == quorum.Unreachable && a.agent.wasReachable && a.agent.local.DiskError == "" {
		return
	}
	switch {
	case v.ID == f.self && f.localErr == nil && f.local.NodeID != "":
		v.Facts = facts(f.local, 0)
		if addr, isKnown := f.local.address(*v); isKnown && a.port.Err != nil {
			v.Facts.Moved = addr.IsGone()
			v.Facts.LacksNewAddress = !addr.HasMoved(len(f.view.Voters) == 1)
		}
	case a.agent.err != nil:
		v.AgentError, v.NotSetUp = a.agent.err.Error(), errors.As(a.agent.err, new(NotSetUpError))
		if known, ok := errors.AsType[AgentError](a.agent.err); ok && v.Reach == quorum.Reachable {
			v.AgentRemedy = known.Remedy
		}
	case a.agent.queried:
		v.Facts = facts(a.agent.local, a.agent.skew)
	}
}

// address compares the address of this host's voter with its interfaces.
func (local Local) address(self quorum.Voter) (a cause.Address, isKnown bool) {
	a = cause.Address{Advertised: cause.IPOf(self.Addr), Local: cause.IPOf(local.interfaceAddr), Reached: self.Reach == quorum.Reachable}
	all, err := net.InterfaceAddrs()
	for _, own := range all {
		if prefix, err := netip.ParsePrefix(own.String()); err == nil {
			a.Host = append(a.Host, prefix.Addr())
		}
	}
	return a, err == nil
}

func (f *survey) applyProbe(v *quorum.Voter, port probe.Result) {
	switch {
	case f.source != "api":
		v.Reach = port.Reach(v.ID)
	case port.Slow() && v.ID != f.self && v.Reach != quorum.Unreachable:
		v.Reach = quorum.Unknown // a slow link or a hang, which the leader will detect
	case v.ID != f.self || v.Reach == quorum.Unknown:
		v.Reach = quorum.Combine(v.Reach, port.Reach(v.ID))
	}
	switch {
	case port.Err != nil:
	case port.Answer.NodeID == v.ID:
		v.NotBefore = port.Answer.NotBefore
		v.NotAfter = port.Answer.NotAfter
	default:
		v.UnexpectedNode = port.Answer.NodeID
	}
}

func (f *survey) peers() map[string]Peer {
	peers := map[string]Peer{}
	for _, v := range f.view.Voters {
		a, queried := f.replies[voterKey{v.ID, v.Addr}]
		if queried && v.ID != f.self {
			peers[v.ID] = peer(v.ID, a.port, a.closed)
		}
	}
	return peers
}

// The names in Peer.Closed.
const (
	raftPort   = probe.Port + "/tcp"
	gossipPort = probe.Gossip + "/tcp"
	dataPort   = probe.Data + "/udp"
)

func peer(id string, port probe.Result, closed []string) Peer {
	p := Peer{Reach: port.Reach(id).String(), Closed: closed}
	switch {
	case port.Err != nil:
		p.Closed, p.Error = append([]string{raftPort}, closed...), port.Err.Error()
	case port.Answer.NodeID != id:
		p.Error = "another node answers: " + port.Answer.NodeID
	}
	return p
}

func facts(l Local, skew time.Duration) *quorum.Facts {
	f := &quorum.Facts{
		Locked: l.State == "locked", Condition: l.Condition, Stopped: l.plannedOutage(), Held: l.Held,
		Key: l.Key, KeyError: l.KeyError, SeenAt: l.PeersAt, UpSince: l.UpSince, Escrow: l.Escrow, Index: l.Index,
		FsyncMin: l.FsyncMin, FsyncMax: l.Fsync, FsyncSlowFor: l.FsyncSlowFor, CertificateNotBefore: l.CertificateNotBefore,
		CertificateNotAfter: l.CertificateNotAfter, RootNotAfter: l.RootNotAfter, DynamicAddr: l.DynamicAddr, Skew: skew,
		Sees: map[string]quorum.Reach{}, Closed: map[string][]string{}, Shipping: l.Shipping.Worst(), Conflict: l.Shipping.conflict(),
		Autolock: l.Autolock, KeySource: l.KeySource, KeyCopied: l.KeyCopied, Kit: l.Kit, Failing: l.Failing, UnitDisabled: l.UnitDisabled,
		ReplacedCluster: l.ReplacedCluster, Autopilot: l.Autopilot, Undelivered: l.Undelivered, PageError: l.PageError, Version: l.Version,
	}
	for id, p := range l.Peers {
		f.Sees[id], f.Closed[id] = quorum.ParseReach(p.Reach), p.Closed
	}
	return f
}

func (f *survey) report(v quorum.Verdict) Quorum {
	safe, why := v.SafeToStop(f.self)
	q := Quorum{
		Status: v.Status.String(), Sentence: v.Sentence(), Source: f.source, Voters: v.Voters, Reachable: v.Reachable,
		Majority: v.Majority, MayFail: v.MayFail, HasQuorum: v.HasQuorum, SafeToStop: safe, Why: why, StopImpact: f.stopImpact,
		Findings: append([]quorum.Finding{}, v.Findings...), Managers: []Member{},
		At: f.view.At, Unchecked: v.Unchecked, Zones: append([]quorum.Zone{}, v.Zones()...), Workers: f.view.Workers, Rates: f.view.Rates,
		SingleManager: f.view.IsSingle(), Outside: f.view.Outside, SnapshotBytes: f.snapshotBytes,
	}
	for _, m := range f.view.Voters {
		q.Managers = append(q.Managers, f.member(m))
	}
	return q
}

func (f *survey) member(v quorum.Voter) Member {
	agent := f.replies[voterKey{v.ID, v.Addr}].agent
	known, _ := errors.AsType[AgentError](agent.err)
	m := Member{
		NodeID: v.ID, Hostname: v.Hostname, Addr: v.Addr, Zone: v.Zone, Reach: v.Reach.String(), Leader: v.Leader,
		Self: v.ID == f.self, AgentError: v.AgentError, AgentSteps: v.AgentRemedy, AgentRemedy: v.AgentRemedy.String(), NotSetUp: v.NotSetUp,
		AgentLacksKey: known.LacksKey, Engine: v.Engine, Availability: v.Availability, Tasks: v.Tasks,
		CertificateNotAfter: v.NotAfter, UnexpectedNode: v.UnexpectedNode, Successor: v.Successor, Skew: agent.skew,
		facts: cmp.Or(v.Facts, v.PeerFacts),
	}
	if v.Facts == nil {
		return m
	}
	local := agent.local
	if m.Self {
		local = f.local
	}
	local.Leader = v.Leader
	local.Tasks = v.Tasks
	local.Drained = v.Availability == "drain"
	m.Local = &local
	return m
}
