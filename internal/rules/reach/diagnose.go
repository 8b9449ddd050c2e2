package reach

import "slices"

// Diagnosis is the result of Diagnose. The zero value knows no node.
type Diagnosis struct {
	// Self is zero on a new host.
	Self Node
	// Others are all other nodes, in the order of the facts.
	Others []Node
	Quorum Quorum
	Step   Step
	// Target is the manager that the step names, or zero.
	Target Node
}

// Quorum is where the swarm has a quorum.
type Quorum int

// The places of a quorum.
const (
	// NotElsewhere means that this manager knows no leader, and that the others cannot have one without it.
	NotElsewhere Quorum = iota
	// MayBeElsewhere means that this host knows too little about a majority of the managers.
	MayBeElsewhere
	Elsewhere
	Here
)

// Step is what the operator does next.
type Step int

// The steps.
const (
	// Nothing is wrong with the nodes.
	Nothing Step = iota
	// Repair opens ports, and starts or unlocks dockerd. The nodes then return by themselves.
	Repair
	// PlanHere recovers from this host, and asks for the host of each node that needs one.
	PlanHere
	// PlanThere recovers from the Target, whose log is newer. So a chain of such steps cannot return to a host.
	PlanThere
	// MoveAlone gives the only manager its new address.
	MoveAlone
	// Join makes this host a manager of the swarm that the Target is in.
	Join
	// LeaveFork is Join for a manager that must first stop its forced cluster.
	LeaveFork
)

// Diagnose finds the quorum and the next step.
func Diagnose(f Facts) Diagnosis {
	d := Diagnosis{Others: make([]Node, 0, len(f.Nodes))}
	for _, n := range f.Nodes {
		if n.ID == f.Self {
			d.Self = n
		} else {
			d.Others = append(d.Others, n)
		}
	}
	d.Quorum = d.findQuorum(f.Store)
	d.Step, d.Target = d.nextStep(f.Store)
	return d
}

func (d Diagnosis) findQuorum(store Store) Quorum {
	if d.Self.Answer == HasLeader {
		return Here
	}
	if d.count(hasLeader) > 0 {
		return Elsewhere
	}

	// The store says nothing about a manager that has found the others again.
	if store.WentOn && !d.isMajority(d.countVotes(d.Self.Role == Voter, Connected)) {
		return Elsewhere
	}

	isConnected := d.Self.State() == Connected
	mayFollowLeader := func(n Node) bool {
		switch n.State() {
		case Connected, Unchecked: // their leader would reach this manager too
			return !isConnected && n.Answer != HasNoLeader
		case Silent, Unexplained:
			return true
		case Blocked:
			return n.Answer != HasNoLeader
		default:
			return false
		}
	}
	if d.isMajority(d.count(mayFollowLeader)) {
		return MayBeElsewhere
	}
	return NotElsewhere
}

func (d Diagnosis) nextStep(store Store) (Step, Node) {
	// A manager that has moved gets no replies, so its vote does not count.
	hasVote := d.Self.Role == Voter && !d.Self.HasMoved
	working, isWorking := d.workingManager()

	switch {
	case store.IsFork:
		return LeaveFork, d.Node(store.Writer)
	case d.Self.HasMoved && d.countVoters() == 1:
		return MoveAlone, Node{}
	case d.Quorum == Here:
		return d.stepWithQuorum(), Node{}
	case !hasVote && isWorking:
		return Join, working
	case !hasVote && d.Quorum == Elsewhere:
		return PlanThere, d.Node(store.Writer)
	case d.Quorum == Elsewhere, d.canReturn(hasVote):
		return Repair, Node{}
	}

	if newest := d.newestLog(); newest.ID != d.Self.ID {
		return PlanThere, newest
	}
	return PlanHere, Node{}
}

func (d Diagnosis) stepWithQuorum() Step {
	switch {
	case slices.ContainsFunc(d.Others, In(Silent, Stuck, Replaced, Moved, DiskFailed)):
		return PlanHere
	case slices.ContainsFunc(d.Others, Node.IsAbsent):
		return Repair
	}
	return Nothing
}

// workingManager returns another manager that has a leader, or one of a majority that answers.
func (d Diagnosis) workingManager() (Node, bool) {
	fits := hasLeader
	if d.isMajority(d.count(In(Connected))) {
		fits = In(Connected)
	}
	for _, n := range d.Others {
		if n.Role == Voter && fits(n) {
			return n, true
		}
	}
	return Node{}, false
}

// canReturn reports whether the managers that run at their addresses are a majority.
func (d Diagnosis) canReturn(hasVote bool) bool {
	return d.isMajority(d.countVotes(hasVote, Connected, Stopped, Locked, Blocked, Unexplained))
}

// NeedsAtMostOne reports whether one further manager would make a majority with those that are connected.
func (d Diagnosis) NeedsAtMostOne() bool {
	return d.isMajority(1 + d.countVotes(d.Self.Role == Voter && d.Self.State() == Connected, Connected))
}

// ToStartFirst returns the managers whose dockerd is down, including this one, if an unlock would wait for them.
func (d Diagnosis) ToStartFirst() []Node {
	stopped := d.Voters(In(Stopped))
	isStopped := d.Self.State() == Stopped
	if isStopped {
		stopped = append(stopped, d.Self)
	}
	if d.isMajority(d.countVotes(d.Self.Role == Voter && !isStopped, Connected, Locked)) {
		return nil
	}
	return stopped
}

// countVotes counts the other voters in these states, and this manager if it has a vote.
func (d Diagnosis) countVotes(hasVote bool, states ...State) int {
	votes := d.count(In(states...))
	if hasVote {
		votes++
	}
	return votes
}

// newestLog returns this manager unless another one is known to have a newer log.
func (d Diagnosis) newestLog() Node {
	newest := d.Self
	for _, n := range d.Others {
		if n.Role == Voter && n.Log.IsNewerThan(newest.Log) {
			newest = n
		}
	}
	return newest
}

// MayBeCutOff reports whether the other managers have a quorum without this host, or may have one.
func (d Diagnosis) MayBeCutOff() bool { return d.Quorum == Elsewhere || d.Quorum == MayBeElsewhere }

// Node returns another node, or zero.
func (d Diagnosis) Node(id string) Node {
	if i := slices.IndexFunc(d.Others, func(n Node) bool { return n.ID == id }); i >= 0 {
		return d.Others[i]
	}
	return Node{}
}

// Voters returns the other voters that fit.
func (d Diagnosis) Voters(fits func(Node) bool) []Node {
	return slices.DeleteFunc(slices.Clone(d.Others), func(n Node) bool { return n.Role != Voter || !fits(n) })
}

func (d Diagnosis) count(fits func(Node) bool) (voters int) {
	for _, n := range d.Others {
		if n.Role == Voter && fits(n) {
			voters++
		}
	}
	return voters
}

// In returns a test for these states.
func In(states ...State) func(Node) bool {
	return func(n Node) bool { return slices.Contains(states, n.State()) }
}

func hasLeader(n Node) bool { return n.Answer == HasLeader }

func (d Diagnosis) countVoters() int {
	voters := d.count(func(Node) bool { return true })
	if d.Self.Role == Voter {
		voters++
	}
	return voters
}

func (d Diagnosis) isMajority(votes int) bool { return 2*votes > d.countVoters() }
