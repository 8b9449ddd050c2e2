package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// recoveryRun is the data step of a recovery. It turns the promises of the plan into steps, and records what became of them.
type recoveryRun struct {
	*restorer
	// lastSteps are those that the latest phase has begun.
	lastSteps []*Step
}

func newRecoveryRun(ctx context.Context, s *volume.Swarm, o Options) *recoveryRun {
	return &recoveryRun{restorer: newRestorer(ctx, s, o)}
}

func (r *recoveryRun) preparationFor(p *recovery.Plan) *preparation {
	prepared := r.newPreparation()
	prepared.isRecovery = true
	prepared.replacesLost = p.KeepOld
	return prepared
}

// recover restores the images and the data that the plan has chosen. It leaves the release of the running services
// to the caller.
func (r *recoveryRun) recover(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) (problems []recovery.Problem, err error) {
	defer r.ReportWarnings()
	if len(r.Inventory.Services)+len(p.Services.Images)+len(p.Services.Restores) == 0 {
		return nil, nil
	}
	if err := r.ReadBackups(ctx, r.At); err != nil {
		return nil, err
	}
	r.cachingNodes = map[string]workload.Node{}
	defer r.removeCaches(ctx)
	images := r.recoveredImageSteps(ctx, p.Services.Images, nodeIDs)
	chosen := p.Services.Restores
	var steps []*Step
	promises := map[*Step]*recovery.DataBackup{}
	fates := p.Fates()
	var moved []*recovery.DataBackup
	for i, b := range chosen {
		if fates.Of(b.Service, b.NodeID).Replaces {
			moved = append(moved, &chosen[i])
		} else if step := r.recoveryStep(ctx, p, b, nodeIDs[b.NodeID]); step != nil {
			steps = append(steps, step)
			promises[step] = &chosen[i]
		} else {
			r.settle(&chosen[i], nodeIDs[b.NodeID])
		}
	}
	for _, step := range steps {
		step.missing = r.stillMissing(p, fates, nodeIDs, step.node.ID)
		step.isFinal = promises[step].Final
	}
	steps = append(steps, r.heldShareSteps(ctx, p, nodeIDs)...)
	for _, step := range steps {
		r.cachingNodes[step.node.ID] = step.node
	}
	r.removeCaches(ctx) // a power cut may have damaged the caches of an earlier attempt
	prepared := r.preparationFor(p)
	prepared.prepare(ctx, steps)
	steps = slices.DeleteFunc(steps, func(s *Step) bool { return r.settleIdle(s, promises[s]) })
	r.carryOutBatches(ctx, p, prepared, images, steps)
	problems = append(imageProblems(images), r.recordResults(ctx, steps, promises)...)
	isGuarded := func(s *inventory.Service) bool {
		return slices.ContainsFunc(p.Services.Guards, func(g workload.Guard) bool { return g.ServiceID == s.ID })
	}
	if len(moved) > 0 {
		failed, err := r.replaceMoved(ctx, p, moved, nodeIDs, isGuarded)
		if problems = append(problems, failed...); err != nil {
			return problems, err
		}
	}
	if len(p.Services.Shares) > 0 {
		failed, err := r.recoverShares(ctx, p, isGuarded)
		if problems = append(problems, failed...); err != nil {
			return problems, err
		}
	}
	// The remaining services had no task before, and may still be unable to get one.
	if err := r.releaseRestored(ctx, r.lastSteps, recovery.ReleaseOptions{Wait: time.Second, Force: true}, isGuarded); err != nil {
		return problems, err
	}
	if len(problems) > 1 { // a store that has gone away is their common cause
		if err := r.ReadBackups(ctx, r.At); err != nil {
			return nil, err
		}
	}
	return problems, nil
}

// removeCaches does not wait long, because the next backup of a node removes its cache too.
func (r *recoveryRun) removeCaches(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var asking sync.WaitGroup
	for _, n := range r.cachingNodes {
		asking.Go(func() { _, _ = r.Call(ctx, n, node.Request{Op: node.Clean}, func(string) {}) })
	}
	asking.Wait()
}

// recordResults takes steps that have been carried out.
func (r *recoveryRun) recordResults(ctx context.Context, steps []*Step, promises map[*Step]*recovery.DataBackup) (problems []recovery.Problem) {
	r.noteRestored(ctx, steps)
	for _, step := range steps {
		if promise := promises[step]; promise != nil {
			step.fulfill(promise)
		}
		if step.err != nil {
			problems = append(problems, r.holdFailed(ctx, step))
			continue
		}
		r.Progress(strings.Join(append([]string{step.String()}, step.Unrestored...), " "))
		problems = append(problems, step.shortcomings()...)
		for _, old := range step.OldPaths {
			r.Progress(fmt.Sprintf("The earlier data of service %s is kept in %s on %s.", step.Service, old, step.Hostname))
		}
	}
	return problems
}

// shortcomings returns the problems of a step that has succeeded.
func (s *Step) shortcomings() (problems []recovery.Problem) {
	if len(s.doubts) > 0 {
		reason := fmt.Sprintf("It has kept suspect data on %s: %s.", s.Hostname, s.describeDoubts())
		problems = append(problems, recovery.Problem{Service: s.Service, Reason: reason, Remedy: s.doubtRemedy.Sentences()})
	}
	if len(s.excluded) > 0 {
		problems = append(problems, recovery.Problem{Service: s.Service, Reason: "Some files were not restored.", Remedy: strings.Join(s.excluded, " ")})
	}
	return problems
}

// holdFailed keeps the service of a failed step from starting on an empty volume when it is scaled up, and returns its problem.
func (r *recoveryRun) holdFailed(ctx context.Context, step *Step) recovery.Problem {
	needsTask := step.Backup != nil && step.isDump()
	consequence := ", so it is held"
	switch {
	case isNeverHeld(step.service) && !needsTask, step.isIdleWithData(), step.Stops:
		consequence = ""
	case len(step.service.Homes) == 0:
		step.home.Tasks = 1
		_, err := r.hold(ctx, step.service, step.home, func(*workload.Service) {})
		step.err = errors.Join(step.err, err)
	}
	cause := strings.ReplaceAll(step.err.Error(), "\n", "; ")
	return recovery.Problem{
		Service: step.Service, Reason: fmt.Sprintf("Its data was not restored on %s%s: %s.", step.Hostname, consequence, cause), Remedy: r.remedyFor(step),
	}
}

// chooseNow returns the backups for a plan that has not chosen them.
func (r *recoveryRun) chooseNow(nodeIDs map[string]string) (chosen []recovery.DataBackup) {
	for _, s := range r.Inventory.Services {
		for old, now := range nodeIDs {
			if home, found := homeOn(s, now, old); found {
				if b, _ := defaultBackup(volume.ItemOf(s, home)); b != nil && (len(s.Homes) > 0 || s.Requested()) {
					chosen = append(chosen, recovery.DataBackup{Service: s.Name, NodeID: old, Name: b.Name()})
				}
			}
		}
	}
	return chosen
}

// recoveryStep returns the step that restores b on a node, or nil if nothing is left to do. It also returns nil for
// a held service without a node, which the recovery itself reports.
func (r *recoveryRun) recoveryStep(ctx context.Context, p *recovery.Plan, b recovery.DataBackup, nodeID string) *Step {
	s := r.Inventory.Service(b.Service)
	if s == nil {
		return nil
	}
	h, _ := p.HostOf(b.NodeID)
	home, found := homeOn(s, nodeID, b.NodeID)
	if h.Shares != nil && len(s.Homes) > 0 { // the home on the new node belongs to another old node
		home, found = homeOn(s, b.NodeID)
	}
	hold, _ := s.Hold()
	n, isMember := r.Node(nodeID)
	step := r.newStep(s, home, n, r.Index.Find(ctx, b.Name))
	step.Hostname = cmp.Or(step.Hostname, home.Hostname)
	switch {
	case !found, len(s.Homes) == 0 && b.Restored:
		return nil
	case len(s.Homes) > 0 && !home.Awaited:
		if !h.Member || !hold.IsMissing(nodeID) || hold.Restored[nodeID] != "" {
			return nil
		}
		step.err = errors.New("that node has other data of the service")
	case !isMember && len(s.Homes) > 0:
		return nil
	case !isMember:
		step.err = ErrNoNode
	case step.Backup == nil:
		step.err = fmt.Errorf("%w with the name %s", volume.ErrNoBackup, b.Name)
	default:
		_, step.Skipped = defaultBackup(volume.ItemOf(s, home))
	}
	return step
}
