package recover

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

var (
	// ErrVotersNeedAttention accompanies ErrNothingToDo if a voter is unreachable or the number
	// of voters is even. Only the operator can decide what to do about either.
	ErrVotersNeedAttention = errors.New("a voter is unreachable, or the number of voters is even")
	// ErrServicesHeld accompanies ErrNothingToDo while a service is held, for example by a recovery on another manager.
	ErrServicesHeld = errors.New("a service is held")
	// ErrRebalanceWithQuorum is returned by NewPlan for PlanOptions.Rebalance in a swarm that has a
	// quorum.
	ErrRebalanceWithQuorum = errors.New("tasks are rebalanced only after a recovery, and this swarm has a quorum")
)

type cleanup struct {
	Serving // the swarm after the steps so far
	steps   []Step
	notes   []note
	// absent are the nodes that run, but do not take part in the swarm.
	absent []reach.Node
}

// note is a remark on a cleanup. A plan shows both parts. An error has only the text, because the
// advice names flags and commands.
type note struct{ text, advice string }

func (n note) String() string {
	if n.advice == "" {
		return n.text
	}
	return n.text + ". " + n.advice
}

// planStaleNodes removes what is left of managers that are gone, and promotes the named
// workers. It plans each step only if the quorum survives it.
func planStaleNodes(p *Plan, e *Evidence, o PlanOptions) error {
	left, demotions, err := e.demoteShared()
	if err != nil {
		return err
	}
	c, err := planCleanup(left, e.Diagnose(reach.Store{}).Absent(), o)
	if err != nil {
		return err
	}
	if len(c.steps)+len(e.NewWorkers) == 0 {
		return e.explainHeld(c.nothingToDo())
	}
	if err := errors.Join(refuseFinal(o), p.placeBroken(o), p.planServingJoins(o)); err != nil {
		return err
	}
	for _, n := range c.notes {
		p.Warnings = append(p.Warnings, n.String())
	}
	p.Why = "the swarm has a quorum, so only dead nodes are removed"
	p.Steps = slices.Concat(demotions, c.steps, []Step{verifyRepairStep(c.tally())})
	p.planSuccessors()
	return nil
}

// refuseFinal refuses the options that are only for the end of a recovery.
func refuseFinal(o PlanOptions) error {
	switch {
	case o.ProveFailover:
		return errors.New("a failover is verified only after a recovery, and this swarm has a quorum")
	case o.Rebalance:
		return ErrRebalanceWithQuorum
	}
	return nil
}

// planCleanup removes the votes of unreachable managers first, because that alone makes the
// quorum safer. It refuses with ErrCostsQuorum, ErrUnknownManager, ErrUnknownWorker
// or ErrAlive.
func planCleanup(s Serving, absent []reach.Node, o PlanOptions) (*cleanup, error) {
	c := &cleanup{Serving: s, absent: absent}
	c.Nodes = slices.Clone(s.Nodes)
	gone, err := c.goneNodes(o.Remove)
	if err != nil {
		return nil, err
	}
	for _, n := range gone {
		if err := c.demote(n); err != nil {
			return nil, err
		}
	}
	for _, n := range gone {
		c.removeNode(n)
	}
	for _, name := range o.Promote {
		if err := c.promote(name); err != nil {
			return nil, err
		}
	}
	c.addNotes()
	return c, nil
}

// nothingToDo returns ErrNothingToDo with the notes.
func (c *cleanup) nothingToDo() error {
	err := &multiError{fmt.Sprintf("%v: %s", ErrNothingToDo, c.tally()), []error{ErrNothingToDo}}
	for _, n := range c.notes {
		err.text += "; " + n.text
	}
	if slices.ContainsFunc(c.notes, func(n note) bool { return n.advice != "" }) {
		err.kinds = append(err.kinds, ErrVotersNeedAttention)
	}
	return err
}

// explainHeld adds the held services to a refusal that calls the swarm healthy.
func (e *Evidence) explainHeld(err error) error {
	if e.services == nil {
		return err
	}
	var names []string
	for _, held := range e.services.Held() {
		names = append(names, held.Name)
	}
	if len(names) == 0 {
		return err
	}
	subject := words.Plural(len(names), "the service ", "the services ") + withVerb(names, "is", "are")
	return &multiError{fmt.Sprintf("%s held, although %v", subject, err), []error{ErrServicesHeld, err}}
}

// goneNodes returns the nodes to remove: stale nodes that do not answer, old nodes of reinstalled hosts, and
// those that the operator names.
func (c *cleanup) goneNodes(names []string) ([]Node, error) {
	var gone []Node
	for _, n := range c.Nodes {
		isUnavailable := n.Down && !n.Reachable
		isStale := n.Manager && !n.Voter && !c.isAbsent(n)
		if isUnavailable && (isStale || rejoinedAs(c.Nodes, n).ID != "") {
			gone = append(gone, n)
		}
	}
	for _, name := range names {
		named, err := c.toRemove(name)
		if err != nil {
			return nil, err
		}
		for _, n := range named {
			if !slices.ContainsFunc(gone, func(g Node) bool { return g.ID == n.ID }) {
				gone = append(gone, n)
			}
		}
	}
	return gone, nil
}

func (c *cleanup) isAbsent(n Node) bool {
	return slices.ContainsFunc(c.absent, func(other reach.Node) bool { return other.ID == n.ID })
}

// toRemove returns the dead nodes with that name. There must be at least one, and all
// must be of one host.
func (c *cleanup) toRemove(name string) ([]Node, error) {
	all := c.nodesNamed(name)
	if len(all) == 0 {
		return nil, fmt.Errorf("%s: %w", name, ErrUnknownManager)
	}
	dead := slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.alive() })
	if len(dead) == 0 {
		return nil, fmt.Errorf("%s (node %s, %s): %w", name, all[0].ID, all[0].describeRole(), ErrAlive)
	}
	if hosts := oneNodePerHost(dead); len(hosts) > 1 {
		return nil, refuseAmbiguous(name, hosts)
	}
	return dead, nil
}

func (c *cleanup) demote(n Node) error {
	if !n.Voter {
		return nil
	}
	if err := c.refuseRemoval(n); err != nil {
		return err
	}
	i := slices.IndexFunc(c.Nodes, func(o Node) bool { return o.ID == n.ID })
	c.Nodes[i].Voter, c.Nodes[i].Manager = false, false
	c.steps = append(c.steps, demoteStep(n.label(), n, c.tally()))
	return nil
}

func (c *cleanup) removeNode(n Node) {
	text := fmt.Sprintf("remove %s (node %s, not a voter)", n.label(), n.ID)
	to := rejoinedAs(c.Nodes, n)
	switch {
	case len(n.Labels) > 0 && to.ID != "":
		text += fmt.Sprintf(", and give its labels (%s) to node %s", n.labelNames(), to.ID)
	case len(n.Labels) > 0:
		c.notes = append(c.notes, note{
			fmt.Sprintf("the labels of %s are lost when its node is removed: %s", n.label(), n.labelNames()),
			fmt.Sprintf("To see their values, run `docker node inspect %s` first.", n.ID),
		})
	}
	c.remove(n.ID)
	c.steps = append(c.steps, Step{StepRemoveNode, n.ID, text})
}

func (c *cleanup) promote(name string) error {
	all := c.nodesNamed(name)
	if workers := slices.DeleteFunc(slices.Clone(all), func(n Node) bool { return n.Manager || !n.Ready }); len(workers) > 1 {
		return refuseAmbiguous(name, oneNodePerHost(workers))
	}
	if len(all) != 1 || all[0].Manager || !all[0].Ready {
		return fmt.Errorf("promote %s: %w that is ready", name, ErrUnknownWorker)
	}
	i := slices.IndexFunc(c.Nodes, func(o Node) bool { return o.ID == all[0].ID })
	c.Nodes[i].Voter, c.Nodes[i].Manager, c.Nodes[i].Reachable = true, true, true
	c.steps = append(c.steps, Step{StepPromote, name, fmt.Sprintf("promote %s and wait until it is reachable (then %s)", name, c.tally().describe())})
	return nil
}

// addNotes adds notes on what is left alone, and on an even number of voters.
func (c *cleanup) addNotes() {
	staying := slices.DeleteFunc(slices.Clone(c.absent), func(n reach.Node) bool { return !c.hasNode(n.ID) })
	for _, n := range staying {
		problem, steps := reach.Explain(n)
		c.notes = append(c.notes, note{problem, steps.Sentences()})
	}
	for _, n := range c.Nodes {
		if c.isAbsent(n) {
			continue
		}
		if n.Manager && !n.Voter {
			c.notes = append(c.notes, note{text: fmt.Sprintf("%s (node %s) is not a voter but is left alone, because it is not down and its promotion may be in progress", n.label(), n.ID)})
		}
		if n.Voter && !n.Reachable {
			c.notes = append(c.notes, note{
				fmt.Sprintf("%s (node %s) is unreachable", n.label(), n.ID),
				fmt.Sprintf("Bring it back, or remove it with --remove %s.", c.nameOf(n)),
			})
		}
	}
	for _, stray := range c.Strays {
		c.notes = append(c.notes, note{text: fmt.Sprintf("the voter %s has no node object, so Docker cannot remove it, and it counts as unreachable", stray)})
	}
	if t := c.tally(); t.voters%2 == 0 {
		c.notes = append(c.notes, note{fmt.Sprintf("%d voters are an even number and tolerate no more failures than %d", t.voters, t.voters-1), c.suggestion()})
	}
}

func (c *cleanup) suggestion() string {
	var options []string
	if i := slices.IndexFunc(c.Nodes, func(n Node) bool { return !n.Manager && n.Free }); i >= 0 {
		options = append(options, "To add one, use --promote "+c.nameOf(c.Nodes[i])+".")
	}
	for _, n := range slices.Backward(c.Nodes) {
		isFollower := n.Voter && n.Reachable && !n.Leader
		if isFollower && c.tally().voters > 2 && c.refuseRemoval(n) == nil {
			options = append(options, "To remove one, run `docker node demote "+n.ID+"` ("+n.label()+"). Tasks that need a manager then move without their local data.")
			break
		}
	}
	if len(options) == 0 {
		return "Add a manager."
	}
	return strings.Join(options, " ")
}
