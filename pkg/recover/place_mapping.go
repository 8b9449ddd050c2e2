package recover

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// joinedHost is a host of the mapping that is in the swarm now.
type joinedHost struct {
	MappedHost
	named NamedDaemon
	now   Status
}

// joinedHosts returns the hosts of the mapping with their status. It omits the workers that could not be joined, or
// whose step comes later.
func (p *placer) joinedHosts(ctx context.Context) (all []joinedHost, err error) {
	for _, h := range p.plan().Mapping {
		step := slices.IndexFunc(p.plan().Steps, h.replaceStep().is)
		isReplaced := p.journal.IsDone(step) && !p.journal.hasFailedToReplace(h)
		if h.Worker && !isReplaced {
			continue
		}
		d, err := p.mappedDaemon(h)
		if err != nil {
			return nil, err
		}
		st, err := awaitNodeID(ctx, h.String(), d.Daemon)
		if err != nil {
			return nil, err
		}
		all = append(all, joinedHost{h, d, st})
	}
	return all, nil
}

func (p *placer) mappedDaemon(h MappedHost) (NamedDaemon, error) {
	d := p.o.Gather.daemonOf(h)
	if d.Daemon == nil || (h.Worker && d.Host != h.Host) {
		return d, fmt.Errorf("the plan has the host %s for %s, but that is %w", h.Host, h.Option, ErrNotSpecified)
	}
	return d, nil
}

// replaceWorker joins the host that replaces a lost worker. It records a failure as a Problem and lets the run
// continue, because the rest of the swarm needs its data too.
func (p *placer) replaceWorker(ctx context.Context, nodeID string) error {
	h, _ := p.plan().HostOf(nodeID)
	d, err := p.mappedDaemon(h)
	if err != nil {
		return err
	}
	if p.journal.hasFailedToReplace(h) {
		p.late = append(p.late, nodeID)
	}
	d.Name = h.Name
	if h.Shares != nil {
		err = p.share(ctx, nodeID, d)
	} else {
		err = p.view.members().replaceWorker(ctx, nodeID, d)
	}
	return p.noteFailure(ctx, StepReplaceWorker, h, "It was not replaced", err)
}

func (p *placer) renameHosts(ctx context.Context) error {
	hosts, err := p.joinedHosts(ctx)
	if err != nil {
		return err
	}
	return p.view.members().changeConstraints(ctx, p.plan().constraintChanges(func(h MappedHost) string {
		joined, _ := find.First(hosts, func(j joinedHost) bool { return j.NodeID == h.NodeID && j.Option == h.Option })
		return joined.now.Hostname
	}))
}

// share gives a host that has joined the place of one more node.
func (p *placer) share(ctx context.Context, oldID string, d NamedDaemon) error {
	st, err := statusOf(ctx, d.Daemon)
	if err != nil {
		return err
	}
	old, err := p.view.oldPlace(ctx, oldID)
	if err != nil {
		return err
	}
	old.Hostname = cmp.Or(old.Hostname, d.Name)
	return p.view.members().share(ctx, old, st.NodeID)
}

// restoreData records a Problem for each service whose restore fails. That service stays held.
func (p *placer) restoreData(ctx context.Context) error {
	data := p.o.Gather.Data
	plan := p.plan()
	if data == nil {
		return fmt.Errorf("the plan restores data, but the backups are %w", ErrNotSpecified)
	}
	hosts, err := p.joinedHosts(ctx)
	if err != nil {
		return err
	}
	nodeIDs := map[string]string{}
	for _, h := range hosts {
		nodeIDs[h.NodeID] = h.now.NodeID
	}
	d, err := p.view.members().editor(ctx)
	if err != nil {
		return err
	}
	var problems []Problem
	restartDuring(ctx, d, plan.expectedTasks(), func() { problems, err = data.Restore(ctx, plan, nodeIDs) })
	if err != nil {
		problems = append(problems, Problem{Node: plan.Evidence.Hostname, Reason: plan.describeFailedRestore(err)})
	}
	return p.replaceFailures(ctx, StepRestoreData, func(Problem) bool { return true }, problems...)
}

func (p *Plan) describeFailedRestore(err error) string {
	var names []string
	for _, b := range p.openRestores() {
		names = append(names, b.Service)
	}
	if names = slices.Compact(names); len(names) == 0 {
		return fmt.Sprintf("The restore has not finished: %v.", err)
	}
	return fmt.Sprintf("The data of %s was not restored: %v.", words.ListSome(names, 5), err)
}

// setUp sets up the backups on a host. A failure is an error only on this host, from which the others get their
// settings. On other hosts it is a Problem.
func (p *placer) setUp(ctx context.Context, s Step) error {
	h, _ := find.First(p.plan().Mapping, func(h MappedHost) bool { return h.setUpStep().Target == s.Target })
	if p.o.SetUp == nil || p.journal.hasFailedToReplace(h) {
		return nil
	}
	if h.IsHere() {
		return p.o.SetUp(ctx, p.journal, h)
	}
	if _, hasRun := p.setUps[h.Option]; !hasRun {
		p.setUpTogether(ctx, h)
	}
	return p.noteFailure(ctx, StepSetUp, h, "It makes no backups yet", p.setUps[h.Option])
}

// setUpTogether sets up a host, and with RunOptions.ConcurrentSetUp all other hosts that are left.
func (p *placer) setUpTogether(ctx context.Context, next MappedHost) {
	hosts := slices.DeleteFunc(slices.Clone(p.plan().Mapping), func(h MappedHost) bool {
		if h.Option == next.Option {
			return false
		}
		step := slices.IndexFunc(p.plan().Steps, h.setUpStep().is)
		isDue := step >= 0 && !p.journal.IsDone(step)
		isOtherMember := !h.IsHere() && !p.journal.hasFailedToReplace(h)
		return !p.o.ConcurrentSetUp || !isDue || !isOtherMember
	})
	errs := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() { errs[i] = p.o.SetUp(ctx, p.journal, h) })
	}
	wg.Wait()
	p.setUps = map[string]error{}
	for i, h := range hosts {
		p.setUps[h.Option] = errs[i]
	}
}

func (h MappedHost) setUpStep() Step {
	name := h.String()
	if h.IsHere() {
		name = "this host"
	}
	return Step{StepSetUp, h.Option, "set up the backups of " + name}
}

// planSetUp makes the last steps match the options, apart from those that are done.
func (p *Plan) planSetUp(o PlanOptions, isDone func(step int) bool) {
	for i := len(p.Steps) - 1; p.Steps[i].Kind == StepSetUp && !isDone(i); i-- {
		p.Steps = p.Steps[:i]
	}
	for _, h := range p.Mapping {
		if o.SetUp != nil && h.Shares == nil && o.SetUp(h) && !p.hasStep(StepSetUp, h.Option) {
			p.Steps = append(p.Steps, h.setUpStep())
		}
	}
}

// hasDroppedSetUp reports whether a problem is the failed setup of a host that the plan no longer sets up.
func (p *Plan) hasDroppedSetUp(problem Problem) bool {
	isPlanned := func(h MappedHost) bool { return h.subject() == problem.Node && p.hasStep(StepSetUp, h.Option) }
	return problem.Step == StepSetUp && !slices.ContainsFunc(p.Mapping, isPlanned)
}

// noteFailure records the result of a step for a host.
func (p *placer) noteFailure(ctx context.Context, kind StepKind, h MappedHost, what string, err error) error {
	var problems []Problem
	if err != nil {
		problems = []Problem{{Node: h.subject(), Reason: fmt.Sprintf("%s: %v.", what, err)}}
	}
	return p.replaceFailures(ctx, kind, func(old Problem) bool { return old.Node == h.subject() }, problems...)
}

func (p *placer) replaceFailures(ctx context.Context, kind StepKind, isOld func(Problem) bool, problems ...Problem) error {
	for i := range problems {
		problems[i].Step, problems[i].Remedy = kind, cmp.Or(problems[i].Remedy, "Correct the cause, and repeat this command.")
	}
	return p.replaceProblems(ctx, func(old Problem) bool { return old.Step == kind && isOld(old) }, problems...)
}

func (j *Journal) hasFailedToReplace(h MappedHost) bool {
	return slices.ContainsFunc(j.Problems, func(p Problem) bool { return p.Step == StepReplaceWorker && p.Node == h.subject() })
}

// reopenFailed makes a repeated run do the first step that has left a Problem again, and the later steps for
// hosts and services. A restore without a result counts too, because earlier releases recorded none.
func (j *Journal) reopenFailed() {
	awaitsVerdict := j.Recovered().IsZero() || len(j.Problems) > 0
	first := slices.IndexFunc(j.Plan.Steps, func(s Step) bool {
		if s.Kind == StepRestoreData && awaitsVerdict && len(j.Plan.openRestores()) > 0 {
			return true
		}
		return slices.ContainsFunc(j.Problems, func(p Problem) bool { return p.Step == s.Kind })
	})
	j.Done = slices.DeleteFunc(j.Done, func(d Done) bool {
		s := j.Plan.Steps[d.Step]
		return first >= 0 && d.Step >= first && (s.Kind == StepReplaceWorker || s.isForServices())
	})
}
