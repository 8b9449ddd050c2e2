package recover

import (
	"fmt"
	"net/url"
	"slices"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// Fence records why an unreachable manager will not act on its old log any more. By is empty if there
// is no evidence of that. Return describes what happens if the manager comes back with its old log
// anyway.
type Fence struct {
	// Name is the host name, or the node ID if other nodes have the same name.
	Name   string   `json:"name"`
	NodeID string   `json:"node_id"`
	By     FencedBy `json:"by,omitempty"`
	// OnTrust means that nothing is known about the old host itself. The operator has confirmed the fence, or the
	// evidence is about a host that may be a new one.
	OnTrust bool   `json:"on_trust,omitempty"`
	Return  string `json:"return"`
	// Lost describes what may be lost with its log, empty if nothing is.
	Lost string `json:"lost,omitempty"`
}

// FencedBy is the reason why a manager counts as fenced.
type FencedBy string

// The reasons, the safest first.
const (
	// FencedLeft: a dockerd with its host name or its address answers, and is in no swarm.
	FencedLeft FencedBy = "left"
	// FencedReplaced: another voter of the log answers at its address, because its host
	// was reinstalled and joined again.
	FencedReplaced FencedBy = "replaced"
	// FencedAgent: its agent answers, and stops dockerd before anything is changed. The agent's report
	// afterwards verifies that.
	FencedAgent FencedBy = "agent"
	// FencedReached: its dockerd answers and has no leader. The recovery makes it leave.
	FencedReached FencedBy = "reached"
	// FencedStopped: its own host reports that no process listens on dockerd's socket.
	FencedStopped FencedBy = "stopped"
	// FencedConfirmed: the operator confirms it in PlanOptions.Fenced, or has named another host in its place.
	FencedConfirmed FencedBy = "word"
)

// planFences fills in the plan's fences. It refuses if the evidence contradicts the
// operator.
func (p *Plan) planFences(e *Evidence, o PlanOptions) error {
	peers := e.Elsewhere()
	for _, name := range o.Fenced {
		i := slices.IndexFunc(peers, func(p *Peer) bool { return p.hasName(name) && !p.Replaced() })
		if i < 0 {
			i = slices.IndexFunc(peers, func(p *Peer) bool { return p.hasName(name) })
		}
		if i < 0 {
			return fmt.Errorf("fenced %s: %w", name, ErrUnknownManager)
		}
		if peers[i].Alive {
			return fmt.Errorf("%s was named as fenced, but answers at %s: %w", name, peers[i].Addr, ErrNotFenced)
		}
		p.Fenced = append(p.Fenced, peers[i].NodeID)
	}
	slices.Sort(p.Fenced)
	p.Fenced = slices.Compact(p.Fenced)
	for _, peer := range peers {
		if peer.Alive {
			continue
		}
		f := Fence{Name: e.nameOf(*peer), NodeID: peer.NodeID, By: e.fencedBy(*peer, o)}
		f.OnTrust = f.By != "" && f.By != FencedAgent && !e.hasExamined(*peer)
		f.Return = e.describeReturn(f, false)
		if peer.NodeID == e.Contents.NodeID {
			f.Return = describeDuplicateReturn(f.By)
		}
		if p.Situation == QuorumLost {
			f.Lost = e.describeLostLog(*peer)
		}
		p.Fences = append(p.Fences, f)
		if f.By == FencedAgent && p.Situation != Rewound {
			p.warnHeld(e, peer)
		}
	}
	p.warnOthersHold(e)
	return nil
}

func (e *Evidence) fencedBy(p Peer, o PlanOptions) FencedBy {
	m, isNamed := find.First(e.Managers, func(m Manager) bool { return m.NodeID == p.NodeID })
	answers := isNamed && m.Error == ""
	isEmpty := answers && m.Status.State == StateInactive
	mayBeOldHost := e.hasExamined(p) || m.resembles(p)
	switch {
	case isEmpty && mayBeOldHost:
		return FencedLeft
	case p.Replaced():
		return FencedReplaced
	case isEmpty, slices.ContainsFunc(o.Fenced, p.hasName):
		return FencedConfirmed
	case p.holdable(e.Contents.NodeID):
		return FencedAgent
	case !answers && !m.Stopped:
		return ""
	case !mayBeOldHost:
		return FencedConfirmed
	case answers:
		return FencedReached
	}
	return FencedStopped
}

// hasExamined reports whether the host that is named for a manager has its node ID. A host name and an address show
// nothing, because a new host often gets both while the old one runs behind a partition.
func (e *Evidence) hasExamined(p Peer) bool {
	m, _ := find.First(e.Managers, func(m Manager) bool { return m.NodeID == p.NodeID })
	return m.Status.NodeID == p.NodeID || m.logOf == p.NodeID
}

// resembles reports whether a named host has the host name or the address of a manager.
func (m Manager) resembles(p Peer) bool {
	addr, _ := hostport.Split(p.Addr)
	u, err := url.Parse(m.Host)
	urlHasAddress := err == nil && u.Hostname() == addr
	hasAddress := urlHasAddress || m.Status.Addr == addr || (len(m.Addrs) > 0 && isHere(p.Addr, m.Addrs))
	return hasAddress || m.Status.Hostname == p.Hostname
}

// OnTrust returns the names of the old managers that must stay off, because nothing shows that they are.
func (p *Plan) OnTrust() (names []string) {
	for _, f := range p.Fences {
		if f.OnTrust {
			names = append(names, f.Name)
		}
	}
	e := &p.Evidence
	if s := e.Snapshot; s != nil && s.Here && !s.SameMachine && !hasCertificateOf(e.Dir, e.Contents.NodeID) {
		names = append(names, e.Hostname)
	}
	slices.Sort(names)
	return names
}

// What happens to managers that come back after their node objects were removed. Tested
// on Docker 20.10.24 with a majority of two behind a partition that healed, and with one
// of them alone.
const (
	returnsWithoutLog = "it has discarded its log"
	returnsAsJoiner   = "it leaves the old swarm and joins as a new member"
	returnsNamed      = "the recovered swarm rejects it until the recovery makes it leave the old swarm and rejoin"
	returnsHeld       = "its agent keeps it stopped until the recovery makes it leave the old swarm and rejoin"
	returnsReleased   = "its agent keeps it stopped until you run `swarmdr recover unfence` on that host. After that, "
	returnsRejected   = "the recovered swarm rejects it, and alone it finds no leader. If a majority of the old managers returns," +
		" they form a second swarm (split brain) whose writes never reach this one. A worker that reconnects" +
		" may end up in either swarm, which replaces its containers." +
		" Keep the old manager switched off, or run `docker swarm leave --force` on it."
	returnsBesideSuccessor = "it has the same node ID as the host that replaces it, and a majority of the old managers" +
		" forms a second swarm (split brain). Keep the old manager switched off, or run `docker swarm leave --force` on it."
	returnsDuplicate     = "it has the same node ID as the recovered manager. Never start it with its old swarm directory."
	returnsDuplicateHeld = "its agent keeps it stopped, because it has the same node ID as the recovered manager." +
		" Rename its old swarm directory before you run `swarmdr recover unfence` on that host."
)

// describeReturn describes what happens if a fenced manager comes back. keepsID means that its node object stays.
func (e *Evidence) describeReturn(f Fence, keepsID bool) string {
	m, isNamed := find.First(e.Managers, func(m Manager) bool { return m.NodeID == f.NodeID })
	unexamined := returnsRejected
	if keepsID {
		unexamined = returnsBesideSuccessor
	}
	switch {
	case !isNamed && f.By == FencedAgent:
		return returnsReleased + returnsRejected
	case !isNamed, f.By == FencedConfirmed && m.Status.State == StateInactive:
		return unexamined
	case f.OnTrust:
		return fmt.Sprintf("if %s is the old host, %s. Otherwise %s", m.Host, describeNamedReturn(f.By, keepsID), unexamined)
	}
	return describeNamedReturn(f.By, keepsID)
}

func describeNamedReturn(by FencedBy, keepsID bool) string {
	switch {
	case by == FencedLeft:
		return returnsWithoutLog
	case keepsID && by == FencedAgent:
		return "its agent keeps it stopped until the recovery starts it. It then discards its log and rejoins under its old node ID."
	case keepsID:
		return "once it reaches the recovered swarm, it discards its log and rejoins under its old node ID, even before its step in this plan"
	case by == FencedReached:
		return returnsAsJoiner
	case by == FencedAgent:
		return returnsHeld
	}
	return returnsNamed
}

// describeDuplicateReturn describes the return of the manager that a snapshot was taken from, if
// another host replaces it.
func describeDuplicateReturn(by FencedBy) string {
	if by == FencedAgent {
		return returnsDuplicateHeld
	}
	return returnsDuplicate
}

// Unfenced returns the unreachable managers that are not known to be fenced.
func (p *Plan) Unfenced() []string {
	var names []string
	for _, f := range p.Fences {
		if f.By == "" {
			names = append(names, f.Name)
		}
	}
	return names
}

// serving returns the managers whose dockerd processes or agents report a leader. The swarm then is
// still running but unreachable from this host.
func (e *Evidence) serving() []string {
	var names []string
	for _, m := range e.Managers {
		if m.Leads {
			names = append(names, m.Name)
		}
	}
	for _, p := range e.Elsewhere() {
		if p.Agent != nil && p.Agent.Leads && !slices.Contains(names, p.Hostname) {
			names = append(names, p.Hostname)
		}
	}
	return names
}
