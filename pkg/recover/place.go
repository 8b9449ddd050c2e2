package recover

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	"github.com/swarmdr/swarmdr/internal/sys/words"
	"github.com/swarmdr/swarmdr/pkg/recover/holds"
)

// placer restores the services, the workers and their data. In the journal, it writes Redirected.
type placer struct {
	*runState
	view     *swarmView
	dir      *directory
	joiner   *joiner
	verifier *verifier
	// late are the IDs of the workers whose replacement has failed in an earlier run.
	late []string
	// setUps has the results of setUpTogether, by MappedHost.Option.
	setUps map[string]error
}

// holdServices holds services in a swarm with a quorum.
func (p *placer) holdServices(ctx context.Context) error {
	d, err := p.view.members().editor(ctx)
	if err != nil {
		return err
	}
	for _, g := range p.plan().guards() {
		if err := holds.Apply(ctx, d, g, func() error { return d.EditService(ctx, g.ServiceID, g.Apply) }); err != nil {
			return err
		}
	}
	return nil
}

// findData labels each host of the recovery that has the data of a held service. By now every host
// answers, even one that was down for the plan or has a new node ID.
func (p *placer) findData(ctx context.Context) error {
	d, err := p.view.members().editor(ctx)
	if err != nil {
		return err
	}
	if err := p.joiner.followHosts(ctx); err != nil {
		return err
	}
	hosts, err := p.joinedHosts(ctx)
	if err != nil {
		return err
	}
	for _, h := range hosts {
		// The step is repeated for a worker that has joined late. Other hosts may have half of their data by then.
		if !p.journal.Recovered().IsZero() && !slices.Contains(p.late, h.NodeID) {
			continue
		}
		if err := p.findDataOn(ctx, d, h); err != nil {
			return err
		}
	}
	var ids []string
	for _, g := range p.plan().guards() {
		ids = append(ids, g.ServiceID)
	}
	return resubmit(ctx, d, ids...)
}

func (p *placer) findDataOn(ctx context.Context, d ServiceEditor, h joinedHost) error {
	e := &p.plan().Evidence
	fates := p.plan().Fates()
	swarm, err := d.Workloads(ctx)
	if err != nil {
		return err
	}
	host := e.inspectorOf(h.MappedHost, h.named)
	host.model = workload.New(swarm)
	host.editor, _ = h.named.Daemon.(ServiceEditor)
	if host.isRemote {
		host.dataRoot = h.now.DataRoot
	}
	for _, g := range p.plan().guards() {
		for _, home := range g.Homes() {
			hasItsName := h.NodeID == "" && home.Hostname == h.now.Hostname // only without a node ID does the name decide
			if home.NodeID != h.NodeID && !hasItsName {
				continue
			}
			if p.plan().Services.Sharing.Omits(g.Service, home.NodeID) { // what the host has under that name is not its data
				continue
			}
			renamed := h.now.NodeID != home.NodeID && slices.ContainsFunc(home.Data, func(d workload.Data) bool {
				return strings.Contains(d.Source, home.NodeID) // a template now leads to another volume
			})
			if h.now.Hostname != home.Hostname {
				waits, err := awaitRenamedData(ctx, d, g, home, h.now)
				if err != nil {
					return err
				}
				renamed = renamed || waits
			}
			fate := fates.Of(g.Service, home.NodeID)
			// Files that have appeared since the plan are not the data: Swarm starts a global service as soon as the host joins.
			isPromised := includesAny(requirementsOf(g.Service, home.Data), fates.Promised(home.NodeID))
			if renamed || g.IsRestoring(home.NodeID) || isPromised {
				continue
			}
			expectsBackup := fate.Action == workload.Restore && !fate.Replaces
			host.newDisk = expectsBackup || !e.hasOldDisk(h.MappedHost)
			needs := withoutShareVolumes(host.model, requirementsOf(g.Service, home.Data), func(string) bool { return false })
			if !host.inspect(ctx, needs).hasData(home.Data) {
				continue
			}
			if err := holds.Allow(ctx, d, h.now.NodeID, g.NodeLabel); err != nil {
				return err
			}
			if expectsBackup {
				p.plan().noteKept(fate.Placed, workload.DescribeKept(h.now.Hostname, home.Data))
			}
			if h.now.NodeID == home.NodeID || e.swapsID(home.NodeID) {
				continue
			}
			if err := d.EditService(ctx, g.ServiceID, func(s *workload.Service) {
				s.MoveHomeTo(home.NodeID, workload.Node{ID: h.now.NodeID, Hostname: h.now.Hostname})
			}); err != nil {
				return err
			}
		}
	}
	return nil
}

// awaitRenamedData keeps a service off a host with a new name, if the name of a mount contains the host name. Its
// task would get an empty volume there, even if the host has the old one.
func awaitRenamedData(ctx context.Context, d ServiceEditor, g workload.Guard, home workload.Home, now Status) (waits bool, err error) {
	swarm, err := d.Workloads(ctx)
	s, _ := find.First(swarm.Services, func(s workload.Service) bool { return s.ID == g.ServiceID })
	if err != nil || !slices.ContainsFunc(s.LocalData(), func(one workload.Data) bool { return strings.Contains(one.Source, ".Node.Hostname") }) {
		return false, err
	}
	swarm.Nodes = []workload.Node{{ID: now.NodeID, Hostname: now.Hostname}} // the swarm may still list the old name
	renamed := workload.Home{NodeID: now.NodeID, Hostname: now.Hostname, Tasks: home.Tasks}
	renamed.Data, _ = workload.New(swarm).DataOn(s.Name, now.NodeID)
	if err := d.EditService(ctx, s.ID, func(s *workload.Service) { s.AwaitInPlaceOf(home.NodeID, renamed) }); err != nil {
		return true, err
	}
	return true, holds.Forbid(ctx, d, now.NodeID, g.NodeLabel)
}

// oldAddresses is the Problem.Reason of a worker that has not found the moved managers.
const oldAddresses = "The node has not connected to the managers at their new addresses, so the state of its tasks is unknown."

// excuseWorkers marks as ready the workers that cannot know the new addresses yet, and returns
// their IDs. The operator redirects them after the run. If the run waited for them, the swarm would
// declare them down and restart their containers.
func (p *Plan) excuseWorkers(nodes []workload.Node) (ids []string) {
	addrs := p.NewAddresses()
	keepsAddress := func(old Peer) bool { return slices.Contains(addrs, old.Addr) }
	if p.serves() || !p.moved() || slices.ContainsFunc(p.Evidence.Peers, keepsAddress) {
		return nil // the workers find a manager at its old address
	}
	for i, n := range nodes {
		if !n.Manager && !n.Ready {
			nodes[i].Ready = true
			ids = append(ids, n.ID)
		}
	}
	return ids
}

// workerProblems reports the workers among excused that should run tasks.
func (p *Plan) workerProblems(swarm workload.Swarm, excused []string) (problems []Problem) {
	busy := map[string]bool{}
	for _, t := range swarm.Tasks {
		busy[t.NodeID] = busy[t.NodeID] || t.Desired == "running"
	}
	for _, g := range p.guards() {
		for _, home := range g.Present { // a retirement has stopped its task
			busy[home.NodeID] = true
		}
	}
	for _, n := range swarm.Nodes {
		if slices.Contains(excused, n.ID) && (n.Expected || busy[n.ID]) {
			problems = append(problems, Problem{Kind: problemOldAddresses, Node: n.Name(), Reason: oldAddresses, Remedy: fmt.Sprintf(
				"Run `swarmdr recover worker --managers %s` on %s. If that host is lost, run `docker node rm --force %s`.",
				strings.Join(p.NewAddresses(), ","), n.Name(), n.ID)})
		}
	}
	return problems
}

// expectedTasks returns how many tasks each service should run after the recovery, by its ID.
func (p *Plan) expectedTasks() map[string]int {
	expected := maps.Collect(maps.All(p.Services.Running))
	for _, g := range p.guards() {
		if !g.Finished { // a task that is still pending at the release could start anywhere
			expected[g.ServiceID] = allTasks
		}
	}
	return expected
}

// withoutGivenUp leaves out each service that was down before, has got no data, and is no longer held.
func (p *Plan) withoutGivenUp(expected map[string]int, now []workload.Service) map[string]int {
	for _, s := range now {
		_, isHeld := s.Hold()
		hasRestore := slices.ContainsFunc(p.Services.Restores, func(b DataBackup) bool { return b.Service == s.Name })
		if p.Services.Running[s.ID] == 0 && !isHeld && s.EndedHold == nil && !hasRestore {
			delete(expected, s.ID)
		}
	}
	return expected
}

// checkServices waits for the tasks that ran before, releases the services that run with all
// their data, and records what is left.
func (p *placer) checkServices(ctx context.Context) error {
	d, err := p.view.members().editor(ctx)
	if err != nil {
		return err
	}
	if err := p.startContainers(ctx); err != nil { // a service may need one, such as a registry
		return err
	}
	now, _ := d.Workloads(ctx) // an election may be under way, and the wait below reports a lasting error
	before := p.plan().withoutGivenUp(p.plan().expectedTasks(), now.Services)
	var excused []string
	var workers []Problem
	var nodes []workload.Node
	read := func(ctx context.Context) (workload.Swarm, error) {
		swarm, err := d.Workloads(ctx)
		if err != nil {
			return swarm, err
		}
		for i, n := range swarm.Nodes {
			_, swarm.Nodes[i].Expected = slices.BinarySearch(p.plan().Services.GlobalNodes, n.ID)
		}
		excused = p.plan().excuseWorkers(swarm.Nodes)
		workers = p.plan().workerProblems(swarm, excused)
		nodes = swarm.Nodes
		return swarm, nil
	}
	wait := serviceWait{timeout: p.o.Wait, skipsBlocked: true}
	for _, b := range p.plan().Services.Restores {
		wait.probation = max(wait.probation, b.Probation)
	}
	model, short, err := awaitServices(ctx, d, wait, before, read)
	if err == nil && p.awaitReturningWorkers(ctx, d, nodes, short) {
		model, short, err = awaitServices(ctx, d, wait, before, read)
	}
	if err == nil && p.switchImages(ctx, model, short) {
		model, short, err = awaitServices(ctx, d, wait, before, read)
	}
	if err != nil {
		return err
	}
	if err := p.noteConnectedWorkers(nodes, excused); err != nil {
		return err
	}
	split, restarting, err := p.verifier.mergeGossip(ctx)
	if err != nil {
		return err
	}
	end := outcome{plan: p.plan(), model: model, short: short, failed: p.journal.failedSteps(), unsettled: append(excused, restarting...)}
	problems, release := end.verdict()
	if err := endSlowStarts(ctx, d, model, release...); err != nil {
		return err
	}
	for _, id := range release {
		if err := unhold(ctx, d, id); err != nil {
			return err
		}
	}
	if len(p.plan().guards()) > 0 {
		if err := removeUnusedLabels(ctx, d); err != nil {
			return err
		}
	}
	isOld := func(old Problem) bool {
		if old.Service != "" && old.Step == "" {
			return true // the tasks of the service were just checked again
		}
		return slices.Contains([]string{problemOldAddresses, problemOutsideGossip, problemDemotedDown}, old.Kind)
	}
	if err := p.audit(ctx, end, isOld, slices.Concat(workers, split, problems)); err != nil {
		return err
	}
	if len(workers) == 0 {
		p.reportServices(before, short)
	}
	if p.plan().serves() {
		return nil
	}
	return p.verifier.reportPiles(ctx)
}

// reportServices also counts the services that were down before.
func (p *placer) reportServices(before map[string]int, short []workload.Shortfall) {
	down := map[string]bool{}
	for _, f := range slices.Concat(short, cmp.Or(p.journal.Audit, &workload.Audit{}).Short) {
		down[f.ServiceID] = true
	}
	all := maps.Clone(down)
	for id := range before {
		all[id] = true
	}
	if len(p.journal.Problems)+len(down) == 0 {
		p.o.Progress(fmt.Sprintf("The services are back: %d of %s as before.", len(all), words.Count(len(all), "runs", "run")))
		return
	}
	p.o.Progress(fmt.Sprintf("All tasks are running for %d of %s.", len(all)-len(down), words.Count(len(all), "service", "services")))
}

// hasCheckedServices reports whether the plan checks the services, and no such step is left.
func (j *Journal) hasCheckedServices() bool {
	for i, s := range j.Plan.Steps {
		if s.Kind == StepServices && !j.IsDone(i) {
			return false
		}
	}
	return j.Plan.Services != nil
}
