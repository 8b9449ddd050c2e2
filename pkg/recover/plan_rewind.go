package recover

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// planRewind resets this manager to an earlier point in time and joins the others to it again. The
// swarm may still have a quorum. The others would keep the changes that the rewind discards, so each
// of them leaves first, or the operator confirms that it will not come back.
func planRewind(p *Plan, e *Evidence, o PlanOptions) error {
	if err := errors.Join(refuseRewind(e, o), e.refuseNoSpace()); err != nil {
		return err
	}
	if err := p.planFences(e, o); err != nil {
		return err
	}
	p.Method, p.Why = Rebuild, fmt.Sprintf("the log goes back to index %d", e.Rewind.Index)
	p.Warnings = append(p.Warnings, rewindWarnings(e)...)
	if err := p.planManagers(e, o); err != nil {
		return err
	}
	p.warnLabels()
	p.Steps = rewindSteps(p, o)
	return nil
}

func refuseRewind(e *Evidence, o PlanOptions) error {
	if id := e.Engine.NodeID; id != "" && id != e.Contents.NodeID {
		return fmt.Errorf("dockerd runs as node %s, but %s belongs to node %s: %w", id, e.Dir, e.Contents.NodeID, ErrOtherSwarm)
	}
	if e.Removed {
		return fmt.Errorf("%s: %w", e.Hostname, ErrNotVoter)
	}
	switch {
	case o.Method == ForceNewCluster:
		return fmt.Errorf("a rewind writes a new log. Use the method %s", Rebuild)
	case o.Advertise != "":
		return fmt.Errorf("a rewind keeps the address %s", e.Contents.Address)
	case o.DiscardTail:
		return fmt.Errorf("a rewind goes to index %d, so it cannot also discard the tail", e.Rewind.Index)
	case e.Damage != nil:
		return fmt.Errorf("rewind %s: %w", e.Dir, ErrDamaged)
	}
	return cmp.Or(e.refuseCertificate(), refuseManagers(e), e.refuseUnreached())
}

// refuseUnreached refuses if a manager is reachable but cannot be made to leave. It has to be named,
// and its dockerd has to answer.
func (e *Evidence) refuseUnreached() error {
	var names []string
	for _, p := range e.Peers {
		if p.Alive && !e.isReached(p.NodeID) {
			names = append(names, p.Hostname)
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("%w: %s", ErrManagersRunning, words.List(names))
	}
	return nil
}

// isReached reports whether the manager's dockerd was named and answers. A dockerd that hangs counts:
// it lost its leader a moment ago, as after an interrupted rewind, and will answer soon.
func (e *Evidence) isReached(nodeID string) bool {
	m, ok := find.First(e.Managers, func(m Manager) bool { return m.NodeID == nodeID })
	return ok && (m.Error == "" || m.hangs)
}

func rewindWarnings(e *Evidence) []string {
	var texts []string
	if !e.Leads {
		texts = append(texts, "this manager has no leader, so its log may lack the swarm's latest changes")
	}
	for _, o := range e.Rewind.Lost {
		if o.Kind == raftlog.KindNode {
			texts = append(texts, fmt.Sprintf("node %s joined after that point, so it must leave and rejoin", o.Name))
		}
	}
	return texts
}

// rewindSteps prepares the copy before the others leave. Until then everything can be
// undone.
func rewindSteps(p *Plan, o PlanOptions) []Step {
	e := &p.Evidence
	all := append(p.holdSteps(), []Step{
		{Kind: StepStop, Text: "stop dockerd on " + e.Hostname + " (later writes to the swarm are lost too)"},
		{Kind: StepPrepare, Text: fmt.Sprintf("in a copy: write a new raft log with the state at index %d and %s as the only member", e.Rewind.Index, e.Hostname)},
	}...)
	for _, m := range e.Managers {
		if m.Error == "" || m.hangs {
			all = append(all, Step{StepLeaveForRewind, m.Name, fmt.Sprintf("make %s leave the swarm", m.Name)})
		}
	}
	all = append(all,
		Step{Kind: StepSwap, Text: swapText},
		Step{Kind: StepStart, Text: "start dockerd on " + e.Hostname},
		Step{Kind: StepRevive, Text: describeRevive(p, e)},
		Step{Kind: StepCompare, Text: fmt.Sprintf("compare every object with the state at index %d", e.Rewind.Index)},
	)
	return append(all, finalSteps(p, o)...)
}

// rewindFacts returns what the token of a rewind covers: the point in time, the changes, and the
// managers involved. Reports from dockerd, managers that have already left, and changes that the swarm
// makes by itself do not count.
func rewindFacts(p *Plan) []any {
	e := &p.Evidence
	facts := []any{p.Situation, e.Dir, e.Contents.ClusterID, e.Contents.NodeID, p.Address, e.Rewind.Index, e.Rewind.Changes}
	for _, peer := range e.Peers {
		facts = append(facts, peer.NodeID)
	}
	for _, m := range e.Managers {
		facts = append(facts, m.Name, m.Host, m.Addr)
	}
	return append(facts, p.promote, p.Fenced)
}
