package recover

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// planRewind resets this manager to an earlier moment and joins the others to it again.
// The swarm may still serve. The others would continue with what is rewound, so each of
// them leaves first, or the operator says that it will not come back.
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
		return fmt.Errorf("dockerd is node %s and %s that of %s: %w", id, e.Dir, e.Contents.NodeID, ErrOtherSwarm)
	}
	if e.Removed {
		return fmt.Errorf("%s: %w", e.Hostname, ErrNotVoter)
	}
	switch {
	case o.Method == ForceNewCluster:
		return fmt.Errorf("a rewind writes the log anew: use the method %s", Rebuild)
	case o.Advertise != "":
		return fmt.Errorf("a rewind keeps the address %s", e.Contents.Address)
	case o.DiscardTail:
		return fmt.Errorf("a rewind goes to index %d, and not to the commit index", e.Rewind.Index)
	case e.Damage != nil:
		return fmt.Errorf("rewind %s: %w", e.Dir, ErrDamaged)
	}
	return cmp.Or(e.refuseCertificate(), refuseManagers(e), e.refuseUnheld())
}

// refuseUnheld refuses while a manager answers that cannot be made to leave. It has to be
// named, and its daemon has to answer.
func (e *Evidence) refuseUnheld() error {
	var names []string
	for _, p := range e.Peers {
		if p.Alive && !e.isReached(p.NodeID) {
			names = append(names, p.Hostname)
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("%w: %s", ErrManagersRunning, strings.Join(names, ", "))
	}
	return nil
}

// isReached reports whether the manager's daemon was named and answers. A daemon that hangs
// counts: it lost its leader a moment ago, as after an interrupted rewind, and will
// answer soon.
func (e *Evidence) isReached(nodeID string) bool {
	m, ok := find(e.Managers, func(m Manager) bool { return m.NodeID == nodeID })
	return ok && (m.Error == "" || m.hangs)
}

func rewindWarnings(e *Evidence) []string {
	var texts []string
	if !e.Leads {
		texts = append(texts, "this manager does not follow a leader: its log may end before what the swarm did last")
	}
	for _, o := range e.Rewind.Lost {
		if o.Kind == raftlog.KindNode {
			texts = append(texts, fmt.Sprintf("node %s joined since: it must leave and join again", o.Name))
		}
	}
	return texts
}

// rewindSteps prepares the copy before the others leave. Until then everything can be
// undone.
func rewindSteps(p *Plan, o PlanOptions) []Step {
	e := &p.Evidence
	all := append(p.holdSteps(), []Step{
		{Kind: StepStop, Text: "stop dockerd on " + e.Hostname + "; whatever is written from now on is lost too"},
		{Kind: StepPrepare, Text: fmt.Sprintf("in a copy: write a fresh raft log with the state of index %d and %s as the only member", e.Rewind.Index, e.Hostname)},
	}...)
	for _, m := range e.Managers {
		if m.Error == "" || m.hangs {
			all = append(all, Step{StepLeaveForRewind, m.Name, fmt.Sprintf("let %s leave the swarm, and check that it has left", m.Name)})
		}
	}
	all = append(all,
		Step{Kind: StepSwap, Text: "set the old directory aside, complete, and put the copy in its place by one rename"},
		Step{Kind: StepStart, Text: "start dockerd on " + e.Hostname},
		Step{Kind: StepRevive, Text: describeRevive(p, e)},
		Step{Kind: StepCompare, Text: fmt.Sprintf("compare every object with the state of index %d", e.Rewind.Index)},
	)
	return append(all, finalSteps(p, o)...)
}

// rewindFacts returns what the token of a rewind stands for: the moment, the changes, and
// who takes part. Reports of daemons, managers that have already left, and changes that
// the swarm makes by itself do not count.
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
