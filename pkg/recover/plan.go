package recover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// Method is how the survivor becomes the only voter.
type Method string

// The methods; see the package comment.
const (
	Auto            Method = ""
	ForceNewCluster Method = "force-new-cluster"
	Rebuild         Method = "rebuild"
)

// PlanOptions are the operator's choices.
type PlanOptions struct {
	Method Method
	// Advertise is the new address of the survivor, IP or IP:PORT; empty keeps
	// the one in the log.
	Advertise string
	// DiscardTail drops the entries beyond the commit index on disk.
	DiscardTail bool
	// AcceptLoss discards the entries after a damaged record in the log.
	AcceptLoss bool
	// Fenced names unreachable managers that will not act on their logs any more. The operator
	// confirms that they are stopped or isolated, or discards their logs although their dockerd
	// processes run.
	Fenced []string
	// Behind names managers whose logs are newer, or not known, and are discarded.
	Behind []string
	// OtherSwarm lets a snapshot take the place of another swarm's directory.
	OtherSwarm bool
	// Promote names workers to become managers, after the others have joined.
	Promote []string
	// Replace names managers, by host name or node ID, that rejoin a swarm with a
	// quorum although their logs may be intact.
	Replace []string
	// NewID names managers, by host name or node ID, that rejoin as new nodes. Their old nodes
	// are removed, which revokes their certificates.
	NewID []string
	// Remove names nodes, by host name or node ID, that are dead and will not
	// return to a swarm with a quorum.
	Remove []string
	// Rebalance spreads the tasks of services that pile up on few nodes.
	Rebalance bool
	// ProveFailover stops the leader once, at the end, and verifies that another one is elected.
	ProveFailover bool
	// Addresses are those that managers will advertise, by name; the default is the address in the
	// log, or dockerd's choice if the swarm moves or the host is a new one without that address.
	Addresses map[string]string
	// KeepOld restores the services that Swarm has started elsewhere, without the data of a lost node. Their present
	// data is renamed and kept.
	// The same applies to a share that has lost most of its files, and to outdated files on a new host after a retirement.
	KeepOld bool
	// PatchedEngine declares that Docker Engine can send a large raft snapshot, whatever its version.
	PatchedEngine bool
	// SetUp, if set, selects the hosts for which the run ends with RunOptions.SetUp. The token does not depend on it.
	SetUp func(MappedHost) bool
}

// Plan is what a recovery will do. Its Token is a digest of its essential facts: the same evidence and
// the same options give the same token.
type Plan struct {
	Situation   Situation `json:"situation"`
	Method      Method    `json:"method"`
	Why         string    `json:"why"`
	Address     string    `json:"address"`
	DiscardTail bool      `json:"discard_tail"`
	KeepOld     bool      `json:"keep_old,omitempty"`
	// Fences describe the unreachable managers. A plan in which one is not fenced has
	// no token.
	Fences []Fence `json:"fences"`
	// Fenced are the node IDs that the operator confirms as fenced.
	Fenced []string `json:"fenced,omitempty"`
	// Ahead are newer logs that are discarded.
	Ahead []Ahead `json:"ahead,omitempty"`
	// Broken are the managers that rejoin a swarm with a quorum.
	Broken []Broken `json:"broken,omitempty"`
	// Identities record which of the hosts that rejoin keep their node IDs. NewIDs are the old IDs of
	// those in PlanOptions.NewID.
	Identities []Identity `json:"identities,omitempty"`
	NewIDs     []string   `json:"new_ids,omitempty"`
	// Mapping has the hosts that take the places of nodes.
	Mapping []MappedHost `json:"mapping"`
	// JoinFault, if set, is why no manager may join. The hosts of managers then join as workers, and
	// the workers in Unpromoted stay workers.
	JoinFault  string   `json:"join_fault,omitempty"`
	Unpromoted []string `json:"unpromoted,omitempty"`
	// Warnings are for the operator to consider.
	Warnings []string `json:"warnings,omitempty"`
	// SudoRules names the hosts with a sudo rule that only the recovery needs. RunOptions.CheckHosts may set it.
	SudoRules []string `json:"sudo_rules,omitempty"`
	// Services is nil if the swarm has none, or without GatherOptions.ProtectServices.
	Services *ServicePlan `json:"services,omitempty"`
	Evidence Evidence     `json:"evidence"`
	Steps    []Step       `json:"steps"`
	Token    string       `json:"token"`

	subjects map[string]workload.Warning // by element of Warnings

	promote  []string // the workers of PlanOptions, in the order of the steps
	replaced string   // the raft ID of this host, if it is in PlanOptions.Replace and keeps its node ID
}

// NewPlan decides from the evidence. It refuses with ErrQuorumAlive,
// ErrRevivable, ErrNothingToDo, ErrNotVoter, ErrOtherSwarm, ErrOtherNodes, ErrOtherDir, ErrUnknownManager,
// ErrUnknownWorker, ErrAlive, ErrAmbiguousName, ErrAddressTaken, ErrStillRunning, ErrJoinUnsafe or ErrNoSpaceForCopy; any other error is about the options.
func NewPlan(e *Evidence, o PlanOptions) (*Plan, error) {
	if err := e.refuseReturnedQuorum(o); err != nil {
		return nil, err
	}
	if err := errors.Join(refuseOtherDir(e.OwnDir, e.Dir), e.refuseAmbiguousNames(o), e.refuseTaken(), e.refuseWorkers(o)); err != nil {
		return nil, err
	}
	p := &Plan{Situation: situationOf(e, o), Method: o.Method, Address: e.Contents.Address, DiscardTail: o.DiscardTail, KeepOld: o.KeepOld, Evidence: *e}
	if err := planners[p.Situation](p, e, o); err != nil {
		return nil, e.explainAddressGone(err)
	}
	if e.addressGone {
		p.Warnings = append(p.Warnings, e.describeAddressGone()+". Unless NAT forwards the old address to this host, plan again with --advertise-addr ADDRESS.")
	}
	if err := cmp.Or(p.refuseUnrenamable(), p.refuseUnknownNewID(o)); err != nil {
		return nil, err
	}
	p.planMapping()
	if len(p.Unfenced()) == 0 {
		p.Token = token(p)
	}
	p.planServices()
	p.planConstraints()
	p.planSetUp(o, func(int) bool { return false })
	return p, nil
}

// planQuorumLost makes the survivor the only voter and joins the others to it.
func planQuorumLost(p *Plan, e *Evidence, o PlanOptions) error {
	o.Fenced = slices.Concat(o.Fenced, e.sharedManagers())
	if err := refuse(e, o); err != nil {
		return err
	}
	if err := errors.Join(cmp.Or(e.refuseCertificate(), e.refuseDamage(o)), e.refuseNoSpace()); err != nil {
		return err
	}
	if err := errors.Join(p.refuseBehind(e, o), p.planFences(e, o)); err != nil {
		return err
	}
	if err := p.setAddresses(o); err != nil {
		return err
	}
	if err := p.choose(p.moved()); err != nil {
		return err
	}
	p.warnLocked()
	p.warnNotHere(p.Address)
	p.warnOutside()
	p.warnOldAddresses(o)
	p.warnOlder()
	if err := p.planManagers(e, o); err != nil {
		return err
	}
	p.warnLost(o)
	p.warnLabels()
	p.Steps = steps(p, &p.Evidence, o)
	return nil
}

func refuse(e *Evidence, o PlanOptions) error {
	if id := e.Engine.NodeID; id != "" && id != e.Contents.NodeID {
		return fmt.Errorf("dockerd runs as node %s, but %s belongs to node %s: %w", id, e.Dir, e.Contents.NodeID, ErrOtherSwarm)
	}
	if e.Leads && e.Origin == nil {
		return ErrNothingToDo
	}
	if e.Removed {
		return fmt.Errorf("%s: %w", e.Hostname, ErrNotVoter)
	}
	if err := refuseManagers(e); err != nil {
		return err
	}
	if len(e.Peers) == 0 {
		return cmp.Or(e.refuseOldHost(o), refuseOnly(e, o))
	}
	alive := e.alive()
	if e.addressChanged { // it gets no replies, so its vote does not count
		alive = alive[1:]
	}
	if m, failed := find.First(e.Managers, func(m Manager) bool { return m.Error != "" }); failed && len(o.Replace) > 0 && len(alive) >= e.majority() {
		return fmt.Errorf("%w, but %s cannot rejoin through %s: %s", ErrQuorumAlive, e.Hostname, m.Name, m.Error)
	}
	if serving := e.serving(); len(serving) > 0 {
		if e.EngineError != "" && !e.hangs {
			return fmt.Errorf("%w: %s a leader, and dockerd on %s is unavailable", ErrQuorumAlive, withVerb(serving, "has", "have"), e.Hostname)
		}
		return fmt.Errorf("%w: %s a leader on the other side of a network partition", ErrQuorumAlive, withVerb(serving, "has", "have"))
	}
	if len(alive) >= e.majority() {
		if e.Engine.Control || e.hangs { // without a leader dockerd may not even report its state
			return fmt.Errorf("%w: %s", ErrNoLeader, words.List(alive))
		}
		return fmt.Errorf("%w: %s (the quorum is %d of %d)", ErrQuorumAlive, words.List(alive), e.majority(), len(e.Peers)+1)
	}
	absent := e.absentees(o)
	return cmp.Or(e.refuseReturn(absent, !e.addressChanged), e.refuseMoved(absent.moved))
}

// refuseOnly rejects recovery of a sole manager that is merely locked or starting. A
// method, a new address or an unusable directory overrides this.
func refuseOnly(e *Evidence, o PlanOptions) error {
	waits := e.Engine.State == StateLocked || e.Engine.State == StatePending
	ineligible := e.Damage != nil || e.Torn || e.CommitLags || e.Certificate.State == Expired
	if waits && !ineligible && o.Method == Auto && o.Advertise == "" {
		return fmt.Errorf("%w: %s is %s", ErrRevivable, e.Hostname, e.Engine.State)
	}
	return nil
}

func refuseManagers(e *Evidence) error {
	for _, m := range e.Managers {
		if m.NodeID == "" {
			return fmt.Errorf("%s: %w (other managers: %s)", m.Name, ErrUnknownManager, e.peerNames())
		}
		if err := m.refuseUnexpected(m.Status); err != nil {
			return err
		}
	}
	return refuseTwice(e.Managers)
}

// peerNames lists the names that are valid for a NamedDaemon.
func (e *Evidence) peerNames() string {
	names := e.namesOf(e.Peers)
	for i, p := range e.Peers {
		if p.Replaced() {
			names[i] += " (replaced)"
		}
	}
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// withVerb lists names and adds the verb in the form that fits: "m1 has", "m1 and m2 have".
func withVerb(names []string, one, many string) string {
	return words.List(names) + " " + words.Plural(len(names), one, many)
}

func refuseTwice(managers []Manager) error {
	seen := map[string]bool{}
	for _, m := range managers {
		if seen[m.Name] {
			return fmt.Errorf("manager %s is named twice", m.Name)
		}
		seen[m.Name] = true
	}
	return nil
}

func (p *Plan) choose(moved bool) error {
	switch {
	case p.Method == ForceNewCluster && moved:
		return fmt.Errorf("force-new-cluster always keeps the address %s. Use the method %s", p.Evidence.Contents.Address, Rebuild)
	case p.Method == ForceNewCluster && p.Evidence.Damage != nil:
		return fmt.Errorf("dockerd cannot start from a damaged log. Use the method %s", Rebuild)
	case p.Method == ForceNewCluster || p.Method == Rebuild:
		p.Why = "as requested"
	case p.Method != Auto:
		return fmt.Errorf("unknown method %q", p.Method)
	case p.Evidence.Damage != nil:
		p.Method = Rebuild
		p.Why = "dockerd cannot start from a damaged log"
	case moved:
		p.Method = Rebuild
		p.Why = "the address changes, and force-new-cluster keeps the old one"
	case p.Evidence.Certificate.ExternalCA:
		p.Method = Rebuild
		p.Why = "the CA is external, and force-new-cluster fails while the CA is unreachable"
	case p.DiscardTail && p.Evidence.Torn:
		p.Method = Rebuild
		p.Why = "the last log record is incomplete, which keeps some Docker versions from starting"
	default:
		p.Method = ForceNewCluster
		p.Why = "the address stays, so force-new-cluster is enough"
	}
	return nil
}

// Situation is what is wrong with a swarm according to the evidence.
type Situation string

// The situations that NewPlan knows.
const (
	// QuorumLost: this manager is left, and too few others.
	QuorumLost Situation = "quorum-lost"
	// AllLost: no manager is left, and the swarm is recovered from a snapshot.
	AllLost Situation = "all-lost"
	// ManagerBroken: the swarm has a quorum, but a manager does not participate in raft.
	ManagerBroken Situation = "manager-broken"
	// StaleNodes: the swarm has a quorum, but has remnants of managers that are gone, or an even
	// number of voters.
	StaleNodes Situation = "ghosts"
	// Rewound: the swarm goes back to an earlier point in time.
	Rewound Situation = "rewind"
)

// planners fill in the plan for a situation, or refuse.
var planners = map[Situation]func(*Plan, *Evidence, PlanOptions) error{
	QuorumLost: planQuorumLost,
	AllLost:    planAllLost,

	ManagerBroken: planBroken,
	StaleNodes:    planStaleNodes,

	Rewound: planRewind,
}

func situationOf(e *Evidence, o PlanOptions) Situation {
	switch {
	case e.Rewind != nil:
		return Rewound
	case e.Snapshot != nil:
		return AllLost
	case isBroken(e, o):
		return ManagerBroken
	case e.Serving != nil && e.Leads:
		return StaleNodes
	}
	return QuorumLost
}
