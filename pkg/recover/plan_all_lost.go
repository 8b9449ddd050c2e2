package recover

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/recover/internal/hostport"
)

// ErrNotHere is returned by NewPlan if this host does not have the address in the
// snapshot.
var ErrNotHere = errors.New("this host does not have the address of the snapshot's manager")

// planAllLost makes this host a manager of the snapshot and the only voter, and joins the
// others to it.
func planAllLost(p *Plan, e *Evidence, o PlanOptions) error {
	o.Fenced = append(e.fencedElsewhere(o.Fenced), e.sharedManagers()...)
	if err := errors.Join(e.refuseCertificate(), refuseAllLost(e, o), e.refuseNoSpace()); err != nil {
		return err
	}
	if err := errors.Join(p.refuseBehind(e, o), p.planFences(e, o), p.setAddresses(o)); err != nil {
		return err
	}
	if !e.Snapshot.Here && o.Advertise == "" {
		return e.refuseNotHere()
	}
	if err := errors.Join(p.chooseForSnapshot(), p.planManagers(e, o)); err != nil {
		return err
	}
	p.warnLost(o)
	p.warnLabels()
	p.warnOtherHost()
	p.Warnings = append(p.Warnings, e.Snapshot.Notes...)
	p.warnNotHere(p.Address)
	p.warnOtherDir()
	p.warnOutside()
	p.warnOldAddresses(o)
	p.warnDowngrade()
	p.Steps = allLostSteps(p, o)
	return nil
}

// refuseNotHere lists the hosts on which the recovery would keep the swarm's addresses.
func (e *Evidence) refuseNotHere() error {
	self := e.Snapshot.Manager
	err := fmt.Errorf("%w %s (%s)", ErrNotHere, self.Hostname, self.Addr)
	if e.isOtherVoter() {
		err = fmt.Errorf("%w, nor its own old address as %s (%s)", ErrNotHere, self.Hostname, self.Addr)
	}
	if h := e.Snapshot.OtherHost; h != nil && h.NodeID != "" {
		return fmt.Errorf("%w\nthis host was %s, but cannot keep that node ID with a snapshot of %s: %s", err, h.Hostname, self.Hostname, h.Reason)
	}
	var managers []string
	for _, p := range append([]Peer{self}, e.Peers...) {
		managers = append(managers, p.Hostname+" at "+p.Addr)
	}
	if len(managers) == 1 {
		return err
	}
	slices.Sort(managers)
	return fmt.Errorf("%w\nthe managers were: %s", err, strings.Join(managers, ", "))
}

func (p *Plan) moved() bool { return p.Address != p.Evidence.Contents.Address }

// setAddresses sets the address of each manager. If the swarm moves, the others'
// addresses in the log no longer count.
func (p *Plan) setAddresses(o PlanOptions) (err error) {
	old := p.Evidence.Contents.Address
	if o.Advertise != "" {
		if p.Address, err = hostport.Parse(o.Advertise, old); err != nil {
			return err
		}
	}
	left := len(o.Addresses)
	p.Evidence.Managers = slices.Clone(p.Evidence.Managers)
	for i := range p.Evidence.Managers {
		m := &p.Evidence.Managers[i]
		addr, given := o.Addresses[m.Name]
		switch {
		case given:
			left--
			if m.Addr, err = hostport.Parse(addr, old); err != nil {
				return fmt.Errorf("manager %s: %w", m.Name, err)
			}
		case p.Situation == AllLost && p.moved(), p.Evidence.isNewElsewhere(*m):
			m.Addr = ""
		case p.Situation == AllLost && p.Evidence.HasMoved(*m) && isHere(old, p.Evidence.Addrs): // behind NAT, dockerd would choose wrongly
			m.Addr = ""
		case p.Evidence.isOtherVoter() && o.Advertise != "" && p.doubtAddress(*m) != "": // the others may have moved without this host
			m.Addr = ""
		}
	}
	if left > 0 {
		return errors.New("an address is given for a manager that is not named")
	}
	return nil
}

func refuseAllLost(e *Evidence, o PlanOptions) error {
	if err := errors.Join(refuseDaemon(e, o), refuseDir(e, o)); err != nil {
		return err
	}
	if e.Removed {
		return fmt.Errorf("%s: %w", e.Hostname, ErrNotVoter)
	}
	return cmp.Or(refuseTwice(e.Managers), e.refuseOldHost(o), refuseRunning(e), refuseDuplicate(e), refuseNewer(e, o))
}

// refuseDaemon refuses a host that is in another swarm, or in this one with a leader.
func refuseDaemon(e *Evidence, o PlanOptions) error {
	if running := e.Snapshot.Running; running != nil {
		return running.refuse(o)
	}
	if e.Leads {
		return ErrNothingToDo
	}
	if id := e.Engine.ClusterID; id != "" && id != e.Contents.ClusterID {
		return fmt.Errorf("dockerd is in the swarm %s: %w", id, ErrOtherSwarm)
	}
	if e.Engine.State == StateActive && !e.Engine.Control {
		return fmt.Errorf("dockerd is a worker, node %s: %w", e.Engine.NodeID, ErrOtherSwarm)
	}
	return nil
}

func refuseDir(e *Evidence, o PlanOptions) error {
	id := e.Snapshot.LocalCluster
	if id == "" || id == e.Contents.ClusterID || o.OtherSwarm {
		return nil
	}
	return fmt.Errorf("%s belongs to swarm %s, but the snapshot is from swarm %s: %w", e.Dir, id, e.Contents.ClusterID, ErrOtherSwarm)
}

// refuseRunning refuses if a majority of the old managers answers.
func refuseRunning(e *Evidence) error {
	peers := append([]Peer{e.Snapshot.Manager}, e.Peers...)
	var alive []string
	for _, p := range peers {
		if p.Alive {
			alive = append(alive, p.Hostname)
		}
	}
	if len(alive) >= e.majority() {
		return fmt.Errorf("%w: %s (the quorum is %d of %d)", ErrQuorumAlive, words.List(alive), e.majority(), len(peers))
	}
	return nil
}

// refuseNewer refuses a snapshot that is older than an available log.
func refuseNewer(e *Evidence, o PlanOptions) error {
	c := e.Contents
	own := e.Snapshot.Local
	ours := own != nil && (own.ClusterID == "" || own.ClusterID == c.ClusterID)
	given := slices.Contains(o.Behind, e.thisHost()) || (own != nil && slices.Contains(o.Behind, own.NodeID))
	given = given || (e.isOtherVoter() && slices.Contains(o.Behind, e.Hostname)) // a stopped dockerd reports no host name
	isNewer := ours && (own.Term > c.Term || (own.Term == c.Term && own.Index > c.Index))
	if isNewer && !given {
		return fmt.Errorf("%w: %s on %s (node %s) ends at index %d of term %d, and the snapshot at index %d of term %d. Recover from that directory, without a snapshot",
			ErrBehind, e.Dir, e.thisHost(), own.NodeID, own.Index, own.Term, c.Index, c.Term)
	}
	if serving := e.serving(); len(serving) > 0 {
		return fmt.Errorf("%w: %s a leader", ErrQuorumAlive, withVerb(serving, "has", "have"))
	}
	return e.refuseKeptLogs(o)
}

// warnOtherDir names the swarm whose directory is renamed and kept on request.
func (p *Plan) warnOtherDir() {
	e := &p.Evidence
	if running := e.Snapshot.Running; running != nil {
		p.Warnings = append(p.Warnings, running.warning())
	} else if id := e.Snapshot.LocalCluster; id != "" && id != e.Contents.ClusterID {
		p.Warnings = append(p.Warnings, fmt.Sprintf("%s belongs to swarm %s. As requested, it is renamed and kept, and this host will be in swarm %s.", e.Dir, id, e.Contents.ClusterID))
	}
}

// thisHost returns the name of this host, which may differ from the host in the snapshot.
func (e *Evidence) thisHost() string {
	return cmp.Or(e.Engine.Hostname, "this host")
}

func allLostSteps(p *Plan, o PlanOptions) []Step {
	e := &p.Evidence
	all := append(p.holdSteps(), []Step{
		{Kind: StepStop, Text: "stop dockerd on " + e.thisHost()},
		{Kind: StepFetch, Text: fmt.Sprintf("unpack snapshot %s next to the swarm directory", e.Snapshot.Name)},
		{Kind: StepPrepare, Text: describePrepare(p, e)},
		{Kind: StepSwap, Text: "swap in the restored directory and keep the old one, if any"},
		{Kind: StepStart, Text: "start dockerd on " + e.thisHost()},
		{Kind: StepRevive, Text: describeRevive(p, e)},
		{Kind: StepCompare, Text: "compare every object with the snapshot"},
	}...)
	all = append(all, finalSteps(p, o)...)
	return append(all, Step{Kind: StepClean, Text: "remove the unpacked snapshot"})
}

// KnownLost counts the entries after the snapshot that are known from logs which are
// discarded.
func (p *Plan) KnownLost() uint64 {
	s := p.Evidence.Snapshot
	last := p.Evidence.Contents.Index
	if s != nil && s.Local != nil && (s.LocalCluster == "" || s.LocalCluster == p.Evidence.Contents.ClusterID) {
		last = max(last, s.Local.Index)
	}
	for _, a := range p.Ahead {
		last = max(last, a.Index)
	}
	return last - p.Evidence.Contents.Index
}

// NewAddresses returns the addresses, as HOST:PORT, at which workers find the managers of
// a swarm that moves. It returns none if the swarm stays.
func (p *Plan) NewAddresses() []string {
	if !p.moved() {
		return nil
	}
	addrs := []string{p.Address}
	for _, m := range p.votingManagers() {
		if m.Addr != "" {
			addrs = append(addrs, m.Addr)
		}
	}
	return addrs
}
