package recover

import (
	"fmt"
	"slices"
)

// holdable reports whether the peer's agent will stop its dockerd for a recovery of the node self.
func (p Peer) holdable(self string) bool {
	if p.Alive || p.Replaced() || p.Agent == nil {
		return false
	}
	isHeldByOther := p.Agent.Hold != nil && p.Agent.Hold.From != self
	return !p.Agent.Leads && !isHeldByOther
}

// isCutOff reports whether the manager's dockerd runs, is unlocked and has no leader, but is
// unreachable. Only a repaired network brings such a manager back. Its agent can keep it stopped.
func (e *Evidence) isCutOff(m Manager) bool {
	i := slices.IndexFunc(e.Peers, func(p Peer) bool { return p.NodeID == m.NodeID })
	runs := m.Status.State == StateActive || m.Status.State == StatePending
	return i >= 0 && runs && e.Peers[i].holdable(e.Contents.NodeID)
}

// revivable reports whether the peer's agent found a dockerd that runs with its log. Unlocking or
// restarting it may bring the manager back.
func (p Peer) revivable() bool {
	a := p.Agent
	if p.Alive || p.Replaced() || a == nil {
		return false
	}
	return a.EngineError == "" && (a.Engine.State == StateLocked || a.Engine.State == StateError)
}

func (p *Plan) holdSteps() []Step {
	var all []Step
	for _, f := range p.Fences {
		if f.By == FencedAgent {
			all = append(all, Step{StepHold, f.NodeID, fmt.Sprintf("stop dockerd on %s through its agent, and keep it stopped", f.Name)})
		}
	}
	return all
}

// Held returns the managers on which dockerd stays stopped after the recovery, because the plan does
// not rejoin them.
func (p *Plan) Held() []Fence {
	var held []Fence
	for _, f := range p.Fences {
		if f.By == FencedAgent && !p.Evidence.isNamed(f.NodeID) {
			held = append(held, f)
		}
	}
	return held
}

func (p *Plan) holds(nodeID string) bool {
	return p.hasStep(StepHold, nodeID)
}

// warnHeld names managers that may come back without a recovery.
func (p *Plan) warnHeld(e *Evidence, peer *Peer) {
	if peer.Agent.Hold != nil || e.hasExpired(peer.NodeID) {
		return
	}
	text := "%s is running without a leader, according to its agent, but %s is unreachable. If you repair the network, the old managers may come back without a recovery."
	switch {
	case peer.Agent.Engine.State == StateLocked:
		text = "%s (%s) is locked but still has its log, according to its agent. If you unlock it, it may come back without a recovery."
	case peer.Agent.Stopped:
		text = "%s (%s) is stopped but still has its log, according to its agent. If you start it, it may come back without a recovery."
	}
	p.Warnings = append(p.Warnings, fmt.Sprintf("dockerd on "+text, peer.Hostname, peer.Addr))
}

// warnLocked names a cause that needs no recovery: with autolock, a reboot of all hosts
// leaves every manager locked and unreachable.
func (p *Plan) warnLocked() {
	unverified := slices.ContainsFunc(p.Fences, func(f Fence) bool { return f.By == "" || f.By == FencedConfirmed })
	hasMoved := p.Evidence.addressChanged || slices.ContainsFunc(p.Evidence.Managers, p.Evidence.HasMoved)
	if p.Evidence.Engine.State == StateLocked && unverified && p.Evidence.Origin == nil && !hasMoved {
		p.Warnings = append(p.Warnings, "dockerd on this host is locked, and the unreachable managers may only be locked too. Run `swarmdr key unlock` on each of them first, with --kit after a reboot.")
	}
}

// warnOthersHold names unreachable managers that another recovery keeps stopped.
func (p *Plan) warnOthersHold(e *Evidence) {
	for _, peer := range e.Elsewhere() {
		a := peer.Agent
		if peer.Alive || a == nil || a.Hold == nil || a.Hold.From == e.Contents.NodeID {
			continue
		}
		p.Warnings = append(p.Warnings, fmt.Sprintf("another recovery (%s, from node %s) keeps dockerd on %s stopped. Make sure that it has finished or was abandoned.", a.Hold.Token, a.Hold.From, peer.Hostname))
	}
}
