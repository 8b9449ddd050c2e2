package restore

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/reach"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Report is the result of planning.
type Report struct {
	// Question is nil unless a host, an address or the kit is missing. It also accompanies a refusal that an answer may resolve.
	Question *Question
	// NamesNodes means that the options already answer a part of the question.
	NamesNodes bool
	// Move is nil unless the options do not allow for a changed address.
	Move *Move
	// Diagnosis is zero if no evidence could be gathered.
	Diagnosis reach.Diagnosis
	// Unready has the names, as in the options, of the nodes whose hosts do not answer or fail their checks.
	Unready []string

	// Plan and the fields below are empty after an error.
	Plan *recovery.Plan
	// Source is the chosen store, if a snapshot was read. Run arrives at the same token if it is given that store,
	// regardless of which other stores are reachable by then.
	Source host.Candidate
	Writes StoredWrites
	// Forecasts are what the plan does with the backups of volumes.
	Forecasts []volumerestore.Forecast
	// Verdicts are what the backups show for the services that need them.
	Verdicts []inventory.Verdict
	// Restarts names the services with tasks on the InterruptedHosts.
	Restarts []string
	// ShareWriters is set only with Options.NoSetup.
	ShareWriters []workload.ShareWriter
}

// Plan gathers the evidence and returns what Run would do. It changes nothing.
func (t *Target) Plan(ctx context.Context, o Options) (r Report, err error) {
	if err := t.configure(ctx, &o, ""); err != nil {
		return r, err
	}
	e, err := t.gatherEvidence(ctx)
	if o.ExpectsNoQuorum && e != nil && e.Serving != nil {
		return r, recovery.ErrQuorumReturned
	}
	writes := t.searchWrites(ctx, e)
	if refusal := checkFork(e, o, writes); refusal != nil {
		return r, refusal
	}
	otherSide, refusal := t.checkPartition(ctx, e, o)
	if refusal != nil {
		return r, refusal
	}

	var d reach.Diagnosis
	if e != nil {
		d = e.Diagnose(reach.Store{}) // the operator has overruled any evidence in the stores
	}
	if d.Step == reach.Join && errors.Is(err, recovery.ErrAmbiguousHost) { // no choice of a place would be accepted
		err = nil
	}
	answers := o.withoutFences(otherSide)
	q := t.newQuestion(ctx, e, d, answers)
	if q != nil && len(otherSide) > 0 && t.lacksKit(o) { // only the store has their last writes
		q.NeedsKit = true
	}
	mayHideRefusals := err != nil
	if err == nil {
		r, err = t.report(ctx, e, o, writes)
		mayHideRefusals = errors.Is(err, recovery.ErrNotHere)
	}
	if mayHideRefusals && e != nil && q != nil {
		err = errors.Join(err, t.furtherRefusals(ctx, e, q, o))
	}
	if replaced := t.explainReplacedSwarm(ctx, e, o, err); replaced != nil {
		return r, replaced
	}
	r.Diagnosis = d
	r.Move = newMove(e, d, o)
	if q != nil && (err == nil || isAnswerable(err) || len(q.Nodes) == 0) {
		r.Question = q
	}
	r.NamesNodes = answers.NamesNodes()
	return r, err
}

func (t *Target) report(ctx context.Context, e *recovery.Evidence, o Options, writes func() StoredWrites) (Report, error) {
	p, err := t.newPlan(ctx, e, o)
	if err != nil {
		return Report{Unready: unreadyNodes(e, err)}, err
	}
	r := Report{Plan: p, Unready: unreadyNodes(e, nil), Forecasts: t.data.Forecasts(p), Restarts: restartedServices(p)}
	if err := errors.Join(p.Preflight(ctx, t.outage), t.completePlan(ctx, p, r.Forecasts, o)); err != nil {
		return Report{Unready: unreadyNodes(e, err)}, err
	}
	if t.snapshot != nil {
		r.Source = t.snapshot.Candidate
	}
	if s := p.Evidence.Snapshot; s != nil {
		s.Store = t.snapshot.Store.URL()
		s.SameMachine = isSameMachine(p)
	}
	if o.NoSetup {
		r.ShareWriters = t.data.ShareWriters(p)
	}
	warnOfNewer(ctx, t.host, p)
	r.Writes = writes()
	if r.Writes.err != nil && e.Serving != nil { // otherwise another warning names that store
		p.Warnings = append(p.Warnings, fmt.Sprintf("cannot check whether the managers without a vote have stored writes that this swarm lacks: %v", r.Writes.err))
	}
	warnOfGossipKeys(p, time.Now())
	r.Verdicts = t.data.Verdicts(p)
	return r, nil
}

// isSameMachine reports whether the backups of volumes have found the recovered manager on this machine.
func isSameMachine(p *recovery.Plan) bool {
	if p.Services == nil {
		return false
	}
	model := p.Services.Model
	machine := node.MachineOf(filepath.Dir(p.Evidence.Dir))
	return model.Policy().Runs.Machines.Has(model.Lineage().Own().ID, p.Evidence.Contents.NodeID, machine)
}

func unreadyNodes(e *recovery.Evidence, err error) []string {
	refusal, _ := errors.AsType[hostsError](err)
	names := refusal.nodes
	for _, m := range slices.Concat(e.Managers, e.NewWorkers) {
		if m.Error != "" && m.Shares == nil {
			names = append(names, m.Name)
		}
	}
	return names
}

func (t *Target) newPlan(ctx context.Context, e *recovery.Evidence, o Options) (*recovery.Plan, error) {
	p, err := recovery.NewPlan(e, o.Plan)
	if err != nil && !errors.Is(err, recovery.ErrNotHere) {
		return nil, classifyRefusal(e, err)
	}
	own := t.suggestOwnSnapshot(ctx, e, o.Snapshot)
	if own == "" {
		return p, err
	}
	if err != nil {
		return nil, fmt.Errorf("%w\n%s", err, own)
	}
	p.Warnings = append(p.Warnings, own)
	return p, nil
}

// completePlan adds what the backups and the checks of the hosts show. It refuses a plan whose hosts are not ready.
func (t *Target) completePlan(ctx context.Context, p *recovery.Plan, forecasts []volumerestore.Forecast, o Options) error {
	p.Warn(t.data.Warnings(p)...)
	checks, err := t.checkHosts(ctx, p, forecasts, o)
	if err != nil {
		return err
	}
	for _, c := range checks {
		for _, text := range slices.Concat(c.notes, c.warnings) {
			p.Warn(workload.Warning{Host: c.label(), Text: text})
		}
		if c.login.HasSudoRule {
			p.SudoRules = append(p.SudoRules, c.label())
		}
	}
	return nil
}

// InterruptedHosts returns the hosts that may run tasks, and that the run stops or rejoins.
func InterruptedHosts(p *recovery.Plan) []recovery.MappedHost {
	hasQuorum := p.Situation == recovery.ManagerBroken || p.Situation == recovery.StaleNodes
	stopsDockerd := func(s recovery.Step) bool { return s.Kind == recovery.StepStop || s.Kind == recovery.StepAside }
	return slices.DeleteFunc(slices.Clone(p.Mapping), func(h recovery.MappedHost) bool {
		if h.IsHere() {
			return !slices.ContainsFunc(p.Steps, stopsDockerd)
		}
		isInSwarm := slices.ContainsFunc(p.Evidence.Managers, func(m recovery.Manager) bool {
			return m.Name == h.Option && m.Error == "" && m.Status.State != recovery.StateInactive
		})
		rejoins := !hasQuorum || slices.ContainsFunc(p.Broken, func(b recovery.Broken) bool { return b.Hostname == h.Option })
		return !isInSwarm || !rejoins
	})
}

// DiscardedLogs names the managers whose logs are newer than the recovered one, and those whose logs may be.
func DiscardedLogs(p *recovery.Plan) (newer, unknown []string) {
	for _, a := range p.Ahead {
		newer = append(newer, a.Hostname)
	}
	for _, f := range p.Fences {
		if f.Lost != "" && !slices.Contains(newer, f.Name) {
			unknown = append(unknown, f.Name)
		}
	}
	slices.Sort(unknown)
	return newer, unknown
}

// restartedServices returns nothing for a snapshot, which does not show what runs now.
func restartedServices(p *recovery.Plan) (names []string) {
	if p.Services == nil || p.Evidence.Snapshot != nil {
		return nil
	}
	hosts := InterruptedHosts(p)
	for _, s := range p.Services.Model.Services() {
		nodes := p.Services.Model.NodesOf(s.Name)
		if slices.ContainsFunc(hosts, func(h recovery.MappedHost) bool { return slices.Contains(nodes, h.NodeID) }) {
			names = append(names, s.Name)
		}
	}
	return names
}
