package recover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// ErrJoinUnsafe is returned by NewPlan if the leader's Docker Engine could not send the raft snapshot to a
// joining manager, and the plan cannot join that host as a worker instead.
var ErrJoinUnsafe = errors.New("a joining manager could break the quorum")

// joinFault applies quorum.JoinFault to the managers that the swarm has, and those that would join it.
func (p *Plan) joinFault(leaders, joining []quorum.Voter, o PlanOptions) string {
	if len(joining) == 0 {
		return ""
	}
	if len(joining) > 1 { // one may become the leader before another joins
		leaders = slices.Concat(leaders, joining)
	}
	size := p.Evidence.stateBytes
	if p.Method != Rebuild {
		size = max(size, p.Evidence.storedBytes)
	}
	fault := quorum.JoinFault(leaders, size)
	unknown, hasUnknown := find.First(leaders, func(m quorum.Voter) bool { return quorum.ParseVersion(m.Engine) == nil })
	switch {
	case o.PatchedEngine && fault != "":
		p.Warnings = append(p.Warnings, "The managers join only because you have declared Docker Engine as patched. Without the patch, "+fault+".")
		return ""
	case !o.PatchedEngine && fault == "" && hasUnknown && size >= quorum.JoinLimit:
		p.Warnings = append(p.Warnings, "The Docker Engine version of "+unknown.Hostname+" is unknown. If it is 29.1 to 29.4, upgrade it first, because it may be unable to send this swarm's raft snapshot to a joining manager.")
	}
	return fault
}

// planRecoveredJoins decides whether managers may join the survivor.
func (p *Plan) planRecoveredJoins(o PlanOptions) error {
	e := &p.Evidence
	var joining []quorum.Voter
	var running []string
	for _, m := range e.Managers {
		joining = append(joining, e.voter(m.Name, m.NodeID, m.Status.Engine))
	}
	for _, name := range o.Promote {
		joining = append(joining, e.voter(name, e.worker(name).NodeID, ""))
	}
	for _, w := range e.Demoted {
		joining = append(joining, e.voter(w.Hostname, w.NodeID, ""))
	}
	for _, peer := range e.Peers {
		if peer.Alive && e.Rewind == nil { // before a rewind they leave
			running = append(running, peer.Hostname)
		}
		if peer.Alive && !e.isNamed(peer.NodeID) {
			joining = append(joining, e.voter(peer.Hostname, peer.NodeID, ""))
		}
	}
	self := e.voter(cmp.Or(e.Engine.Hostname, e.Hostname), e.Contents.NodeID, e.Engine.Engine)
	if p.JoinFault = p.joinFault([]quorum.Voter{self}, joining, o); p.JoinFault == "" {
		return nil
	}
	if len(running) > 0 {
		return fmt.Errorf("%w: %s. Stop dockerd on %s, which would otherwise rejoin automatically", ErrJoinUnsafe, p.JoinFault, words.List(running))
	}
	p.Unpromoted = o.Promote
	for _, w := range e.Demoted {
		p.Warnings = append(p.Warnings, fmt.Sprintf("Stop dockerd on %s before the run, and until the managers are upgraded. It was just demoted, and could rejoin as a manager.", w.Hostname))
	}
	return nil
}

// voter takes the version from the log if dockerd has not reported one.
func (e *Evidence) voter(name, nodeID, version string) quorum.Voter {
	if version == "" && e.state != nil {
		if n, _ := e.state.Node(nodeID); n != nil && n.Description != nil && n.Description.Engine != nil {
			version = n.Description.Engine.EngineVersion
		}
	}
	return quorum.Voter{Hostname: name, Engine: version}
}

// planServingJoins decides whether managers may join a swarm with a quorum. A worker cannot complete a recovery, and a
// promotion is all that its plan would do, so both are refused.
func (p *Plan) planServingJoins(o PlanOptions) error {
	e := &p.Evidence
	var leaders, joining []quorum.Voter
	for _, n := range e.Serving.Nodes {
		voter := quorum.Voter{Hostname: n.Hostname, Engine: n.Engine}
		if n.Voter && n.Reachable && !p.joins(n.ID) {
			leaders = append(leaders, voter)
		} else if slices.Contains(o.Promote, n.Hostname) || slices.Contains(o.Promote, n.ID) {
			joining = append(joining, voter)
		}
	}
	for _, b := range p.Broken {
		m, _ := find.First(e.Managers, func(m Manager) bool { return m.Name == b.Hostname })
		joining = append(joining, e.voter(b.Hostname, b.NodeID, m.Status.Engine))
	}
	switch p.JoinFault = p.joinFault(leaders, joining, o); {
	case p.JoinFault == "":
	case len(p.Broken) == 0:
		return fmt.Errorf("%w: %s", ErrJoinUnsafe, p.JoinFault)
	case p.Broken[0].Here:
		return fmt.Errorf("%w: %s. Plan on a working manager instead, and name this host there. That plan measures the raft snapshot, and joins %s as a worker if necessary", ErrJoinUnsafe, p.JoinFault, e.Hostname)
	}
	return nil
}

// JoinsAsWorker reports whether the host of a manager joins as a worker, because of Plan.JoinFault.
func (p *Plan) JoinsAsWorker(h MappedHost) bool {
	return p.JoinFault != "" && !h.Worker && !h.IsHere() && (!p.serves() || p.joins(h.NodeID))
}

// PromoteLater names the nodes that stay workers because of Plan.JoinFault.
func (p *Plan) PromoteLater() (names []string) {
	for _, h := range p.Mapping {
		if p.JoinsAsWorker(h) {
			names = append(names, h.String())
		}
	}
	return append(names, p.Unpromoted...)
}

// votingManagers returns the named managers that get a vote in a recovered swarm.
func (p *Plan) votingManagers() []Manager {
	if p.JoinFault != "" {
		return nil
	}
	return p.Evidence.Managers
}

func (p *Plan) demotions() (changes []workload.Change) {
	for _, h := range p.Mapping {
		if p.JoinsAsWorker(h) && h.NodeID != "" {
			changes = append(changes, workload.SetRole(h.NodeID, false))
		}
	}
	return changes
}
