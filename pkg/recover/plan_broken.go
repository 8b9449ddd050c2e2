package recover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// logSpace is the space that a manager needs for its log: two files of 64 MB that dockerd allocates in
// advance, and as much again for everything else.
const logSpace = 256 << 20

// ErrNodeIDInUse accompanies ErrAlive if another host participates in raft with this host's
// node ID.
var ErrNodeIDInUse = errors.New("another host has this node ID")

// Broken is a manager that does not participate in raft, in a swarm with a quorum.
type Broken struct {
	Hostname string `json:"hostname"`
	// NodeID is the ID of its node object. Addr is the address at which it joins: the address of its
	// raft member, unless the operator gives another.
	NodeID string `json:"node_id"`
	Addr   string `json:"addr,omitempty"`
	// Here means that it is the manager of this host.
	Here bool   `json:"here"`
	Why  string `json:"why"`
}

// isBroken reports whether a swarm with a quorum lacks this host's manager or a named one.
// For some seconds the swarm still lists a dead manager as reachable, so this host's
// manager must also see a leader.
func isBroken(e *Evidence, o PlanOptions) bool {
	if e.Serving == nil {
		return false
	}
	n, ok := e.Serving.node(e.Serving.Self)
	participates := ok && n.Reachable && e.Leads
	isDirIntact := e.DirError == "" && e.Damage == nil
	if !participates || !isDirIntact || len(o.Replace) > 0 {
		return true
	}
	return slices.ContainsFunc(e.Managers, func(m Manager) bool { return e.lacksVoter(m.Name) })
}

func (e *Evidence) lacksVoter(name string) bool {
	return !slices.ContainsFunc(e.Serving.nodesNamed(name), func(n Node) bool { return n.Voter && n.Reachable })
}

// brokenManagers returns the managers that have to join again: this host's, or otherwise the
// named ones. It refuses with ErrMayReturn if a manager may come back by itself.
func (e *Evidence) brokenManagers(o PlanOptions) ([]Broken, error) {
	here, err := e.brokenHere(o)
	if err != nil || here != nil {
		return here, err
	}
	var all []Broken
	for _, m := range e.Managers {
		if !e.lacksVoter(m.Name) {
			continue
		}
		b, err := e.brokenThere(m, o)
		if err != nil {
			return nil, err
		}
		all = append(all, b)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: %w", strings.Join(o.Replace, ", "), ErrUnknownManager)
	}
	return all, nil
}

// brokenHere returns this host's manager if it has to join again, and nothing if it participates in raft.
func (e *Evidence) brokenHere(o PlanOptions) ([]Broken, error) {
	n, ok := e.Serving.node(e.Serving.Self)
	isNew := !ok && e.joinsAsNewHost(o)
	if !ok && e.DirError != "" && !isNew {
		if e.Engine.State == StateInactive && slices.ContainsFunc(e.Serving.nodesNamed(e.Hostname), Node.alive) {
			return nil, &multiError{"the swarm has a running node named " + e.Hostname + ". If that is another host, rename this one and restart dockerd", []error{ErrUnknownManager}}
		}
		return nil, fmt.Errorf("the swarm directory of %s has no node ID (%s): %w", cmp.Or(e.Hostname, "this host"), e.DirError, ErrUnknownManager)
	}
	if ok && n.Ready && !n.Manager && !n.Voter {
		return nil, fmt.Errorf("%s is a healthy worker: %w", cmp.Or(e.Hostname, "this host"), ErrNotVoter)
	}
	b := Broken{Hostname: e.Hostname, NodeID: e.Serving.Self, Addr: cmp.Or(n.Addr, e.Contents.Address), Here: true}
	requested := slices.Contains(o.Replace, e.Hostname) || slices.Contains(o.Replace, n.ID)
	duplicate := e.duplicateOf(n)
	participates := n.Voter && n.Reachable && e.Leads
	isDirIntact := e.DirError == "" && e.Damage == nil
	if participates && isDirIntact && !requested {
		return nil, nil
	}
	if err := errors.Join(e.refuseClock(), e.refuseClone(n, duplicate)); err != nil {
		return nil, err
	}
	switch {
	case e.Engine.tooEarly():
		return nil, e.Engine.clockError(e.Hostname)
	case isNew:
		b.Why = "it is in no swarm, and this swarm has no node of its name, so it joins as an additional manager"
	case e.DirError != "":
		b.Why = e.DirError
	case e.Damage != nil:
		b.Why = fmt.Sprintf("its log is damaged: %s at byte %d: %s", e.Damage.File, e.Damage.Offset, e.Damage.What)
	case !n.Voter:
		b.Why = "it is no longer a voter in the swarm"
	case duplicate != "" && n.Reachable:
		return nil, &multiError{fmt.Sprintf("%s is running with the node ID of %s, and may have been given that certificate by mistake. Make %[1]s leave the swarm first", duplicate, e.Hostname), []error{ErrNodeIDInUse, ErrAlive}}
	case duplicate != "":
		b.Addr = e.Engine.withPort(n.Addr)
		b.Why = fmt.Sprintf("its raft member has the address of %s, which may have been given its certificate by mistake. Run `docker swarm leave --force` on %[1]s, and join %[1]s again", duplicate)
	case e.Engine.State == StateError && !n.Reachable:
		b.Why = "dockerd reports: " + e.Engine.Error
	case requested:
		b.Why = "requested with --replace"
	default:
		return nil, fmt.Errorf("%w: the log of %s is intact up to entry %d (dockerd: %s)", ErrMayReturn, e.Hostname, e.Contents.Index, e.daemonState())
	}
	return []Broken{b}, nil
}

// joinsAsNewHost reports whether this host is in no swarm, takes no node's name, and is all that the plan can be about.
// A recovery onto hosts with other names leaves no node of an old host.
func (e *Evidence) joinsAsNewHost(o PlanOptions) bool {
	isOutside := e.DirError != "" && e.Engine.State == StateInactive
	hasFreeName := e.Hostname != "" && len(e.Serving.nodesNamed(e.Hostname)) == 0
	namesOthers := len(o.Replace)+len(e.NewWorkers) > 0 || slices.ContainsFunc(e.Managers, func(m Manager) bool { return e.lacksVoter(m.Name) })
	return isOutside && hasFreeName && !namesOthers
}

// refuseClone refuses if the manager runs on another host and this host only has a copy
// of it, for example a cloned virtual machine.
func (e *Evidence) refuseClone(n Node, duplicate string) error {
	if !n.Reachable || duplicate != "" || isHere(n.Addr, e.Addrs) || isHere(n.Host, e.Addrs) {
		return nil
	}
	return fmt.Errorf("%w: node %s is running as %s at %s", ErrClonedManager, n.ID, n.Hostname, n.Addr)
}

// duplicateOf returns the node at whose address the swarm has this host's vote. It returns an
// empty string if there is none, or if the addresses of this host are not known.
func (e *Evidence) duplicateOf(n Node) string {
	i := slices.IndexFunc(e.Serving.Nodes, n.isVoteOf)
	if i < 0 || isHere(n.Addr, e.Addrs) {
		return ""
	}
	return e.Serving.Nodes[i].Hostname
}

func (e *Evidence) daemonState() string {
	if e.EngineError != "" {
		return e.EngineError
	}
	return strings.TrimSpace(e.Engine.State + " " + e.Engine.Error)
}

func (e *Evidence) brokenThere(m Manager, o PlanOptions) (Broken, error) {
	lost := slices.DeleteFunc(e.Serving.nodesNamed(m.Name), func(n Node) bool { return n.Reachable || (!n.Manager && !n.Voter) })
	if len(lost) != 1 {
		return Broken{}, fmt.Errorf("%s matches %s: %w", m.Name, words.Count(len(lost), "unreachable manager", "unreachable managers"), ErrUnknownManager)
	}
	n := lost[0]
	b := Broken{Hostname: m.Name, NodeID: n.ID, Addr: n.Addr}
	m.Hostname = n.Hostname
	m.Addr = n.Addr
	if err := m.refuseUnexpected(m.Status); err != nil {
		return b, err
	}
	requested := slices.Contains(o.Replace, m.Name) || slices.Contains(o.Replace, n.ID)
	switch {
	case m.Error != "" && e.HasMoved(m):
		return b, e.refuseMoved([]string{m.Name}, ErrManagerUnreachable)
	case m.Error != "":
		return b, fmt.Errorf("dockerd on %s does not answer (%s): %w", m.Name, m.Error, ErrManagerUnreachable)
	case m.Status.ClusterID != "" && m.Status.ClusterID != e.Serving.ClusterID:
		return b, fmt.Errorf("%s is in the swarm %s: %w", m.Name, m.Status.ClusterID, ErrOtherSwarm)
	case m.Status.ClusterID == "" && m.Status.NodeID != "" && !e.Serving.hasNode(m.Status.NodeID): // a worker reports no cluster ID
		return b, fmt.Errorf("%s is node %s, which is not in this swarm: %w", m.Name, m.Status.NodeID, ErrOtherSwarm)
	case m.Status.tooEarly():
		return b, m.Status.clockError(m.Name)
	case m.Status.State == StateInactive:
		b.Why = "its dockerd is not in a swarm"
	case m.Status.State == StateError:
		b.Why = "dockerd reports: " + m.Status.Error
	case !n.Voter && m.Leads:
		return b, fmt.Errorf("%w: %s has a leader that this manager does not follow", ErrQuorumAlive, m.Name)
	case requested:
		b.Why = "requested with --replace"
	case !n.Voter && n.Down && m.logOf == "":
		b.Why = "it has the manager role, but neither a vote nor a log, as after a promotion that is stuck"
	case e.HasMoved(m):
		return b, e.refuseMoved([]string{m.Name}, ErrMayReturn)
	default:
		return b, fmt.Errorf("%w: %s is %s", ErrMayReturn, m.Name, strings.TrimSpace(m.Status.State+" "+m.Status.Error))
	}
	return b, nil
}

func planBroken(p *Plan, e *Evidence, o PlanOptions) error {
	all, err := e.brokenManagers(o)
	if err != nil {
		return err
	}
	if err := refuseFinal(o); err != nil {
		return err
	}
	if len(o.Promote) > 0 || len(o.Remove) > 0 {
		return fmt.Errorf("promoting or removing nodes needs a separate plan, because %s must rejoin first", all[0].Hostname)
	}
	p.Broken = all
	if err := errors.Join(p.placeBroken(o), p.planServingJoins(o)); err != nil {
		return err
	}
	left, demotions, err := e.demoteShared()
	if err != nil {
		return err
	}
	p.Steps = demotions
	for _, b := range p.Broken {
		p.planBrokenIdentity(b, o)
		steps, err := b.steps(&left, p)
		if err != nil {
			return err
		}
		p.Steps = append(p.Steps, steps...)
		if !b.Here {
			p.warnListen(b.Hostname, b.NodeID, b.Addr)
		}
	}
	p.Why = "the swarm has a quorum, so the broken manager is removed and rejoins; no directory is copied"
	p.Steps = append(p.Steps, verifyRepairStep(left.tally()))
	return nil
}

// steps returns the steps for one manager. It checks the quorum after each of them, and
// updates left, the swarm as it will be.
func (b Broken) steps(left *Serving, p *Plan) ([]Step, error) {
	e := &p.Evidence
	n, _ := left.node(b.NodeID)
	var all []Step
	if b.Here {
		if e.Serving.Through == e.Hostname && !slices.ContainsFunc(e.Managers, func(m Manager) bool { return m.Leads }) {
			return nil, fmt.Errorf("no working manager other than %s is named: %w", e.Hostname, ErrManagerUnreachable)
		}
		if free := e.Serving.Free; free < logSpace {
			return nil, fmt.Errorf("%s: %w: %s free, but a manager needs %s", e.Dir, ErrDiskFull, units.MiB(free), units.DescribeSize(logSpace))
		}
		if err := left.refuseStop(n); err != nil {
			return nil, err
		}
		all = append(all, Step{StepAside, b.Hostname, fmt.Sprintf("stop dockerd on %s, then rename and keep %s (meanwhile %s)", b.Hostname, e.Dir, left.tally().stopped(n).describe())})
	}
	if n.Voter {
		if err := left.refuseRemoval(n); err != nil {
			return nil, err
		}
		all = append(all, demoteStep(b.Hostname, n, left.tally().without(n)))
	}
	switch m, _ := find.First(e.Managers, func(m Manager) bool { return m.Name == b.Hostname }); {
	case b.Here:
		all = append(all, Step{StepStart, b.Hostname, "start dockerd on " + b.Hostname + ", outside the swarm"})
	case m.hasNoLog:
		all = append(all, Step{StepLeave, b.Hostname, "make " + b.Hostname + " leave the swarm, which keeps its volumes"})
	default:
		all = append(all, Step{StepLeave, b.Hostname, fmt.Sprintf("make %s leave the swarm, which deletes its swarm directory (to keep the directory, run the plan on %[1]s)", b.Hostname)})
	}
	left.remove(b.NodeID)
	how := "as a worker"
	if p.JoinFault == "" {
		how = "and wait until it has caught up"
		left.Nodes = append(left.Nodes, Node{Hostname: b.Hostname, Manager: true, Voter: true, Reachable: true})
	}
	finish := "restore the labels and availability of " + b.Hostname + ", and remove its old node"
	if p.keeps(b.NodeID) {
		finish = "wait until " + b.Hostname + " has renewed the certificate for its old node ID"
	} else if b.NodeID == "" {
		finish = "remove any node that a failed join of " + b.Hostname + " has left"
	}
	return append(all,
		Step{StepJoin, b.Hostname, fmt.Sprintf("join %s at %s %s (then %s)", b.Hostname, cmp.Or(b.Addr, "an address that dockerd chooses"), how, left.tally().describe())},
		Step{StepRestoreLabels, b.Hostname, finish}), nil
}
