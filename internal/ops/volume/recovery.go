package volume

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/errlist"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Recovery implements recovery.DataRestorer. It is not safe for concurrent use.
type Recovery struct {
	Host *host.Host
	// Of RestoreOptions, it uses the identities, the hosts, Wait and Progress.
	RestoreOptions
	// Point returns the time by which the backups must have finished, or the zero time.
	Point func(*recovery.Evidence) time.Time

	index     *volumes.Index
	forecasts []Forecast
	shares    map[string]recovery.ShareChecks
	// model includes the shares that only the backups have recorded.
	model *workload.Model
	// viewer, if set, replaces all hosts that look at the shares.
	viewer viewer
}

// Forecast is what a recovery does for the data of one service on one node that has a backup.
type Forecast struct {
	Service string `json:"service"`
	// NodeID is the node that had the data.
	NodeID string `json:"node_id"`
	// Hostname is the host that gets the data, or else the one that had it.
	Hostname string          `json:"hostname"`
	Backup   *volumes.Backup `json:"backup"`
	// Skipped is a newer backup that is suspect.
	Skipped *volumes.Backup `json:"skipped,omitempty"`
	// Restores is false if the host is not part of the recovery, if it has the data, or if Problem is set.
	Restores bool   `json:"restores"`
	Problem  string `json:"problem,omitempty"`
	// Kept is the data that the host has already, and that the backup does not replace.
	Kept []workload.Data `json:"kept,omitempty"`
	// ImageCautions explain that the service may start another image than it should.
	ImageCautions []string `json:"image_cautions,omitempty"`

	// isUnused means that no task uses the data.
	isUnused bool
	// movedFrom is the ID of the node that had the data, if the service runs on NodeID without it.
	movedFrom string
	// suspectCommand restores Skipped.
	suspectCommand workload.RestoreCommand
}

// Cautions returns the sentences that a user must read before the backup is restored.
func (f Forecast) Cautions() []string {
	return append(cautions(f.Backup, f.Skipped, f.suspectCommand.String()), f.ImageCautions...)
}

// Choose implements recovery.DataRestorer.
func (r *Recovery) Choose(ctx context.Context, e *recovery.Evidence, model *workload.Model) (chosen []recovery.DataBackup, err error) {
	identities, err := r.Host.Identities(r.Identities)
	services := model.DataServices()
	coversAll := model.Policy().Volumes == workload.AllData
	mayHaveBackups := e.Snapshot != nil || coversAll || slices.ContainsFunc(services, workload.DataService.Requested)
	mayHaveData := len(services) > 0 || coversAll || e.Snapshot != nil // a removed policy may have left images and included data
	readsStores := identities != nil || mayHaveBackups
	if err != nil || !mayHaveData || !readsStores {
		return nil, err
	}
	inv, index, err := readSnapshotInventory(ctx, r.Host, e.Contents.ClusterID, model, r.Point(e))
	if err != nil {
		return nil, err
	}
	r.index = index
	r.model = inv.Model
	r.forecasts = nil
	r.shares = r.checkShares(ctx, e, inv)
	problems := map[string]error{} // a hardware key may ask for a touch each time
	problem := func(b *volumes.Backup) error {
		key := b.Signer + b.Repository
		if _, known := problems[key]; !known {
			_, problems[key] = r.password(ctx, r.Host, index, b)
		}
		return problems[key]
	}
	for _, s := range model.Services() {
		for _, n := range model.Nodes() {
			b := inv.ImageToLoad(s, n)
			if b == nil || !model.MayRun(s, n.ID) {
				continue
			}
			f := Forecast{Service: s.Name, NodeID: n.ID, Hostname: n.Name(), Backup: b, Problem: errlist.Text(problem(b)), ImageCautions: imageCautions(inv, s, b, "")}
			r.forecasts = append(r.forecasts, f)
			if f.Problem == "" {
				chosen = append(chosen, recovery.DataBackup{Service: s.Name, NodeID: n.ID, Name: b.Name(), Started: b.Started, Image: s.Image})
			}
		}
	}
	for _, s := range inv.Services {
		for _, it := range s.Items {
			f := Forecast{Service: s.Name, NodeID: it.NodeID, Hostname: it.Hostname}
			isStopped := len(s.Homes) == 0
			if f.Backup, f.Skipped = defaultBackup(it); f.Backup == nil || (isStopped && !s.Requested()) {
				continue
			}
			f.ImageCautions = imageCautions(inv, s.Service, f.Backup, "")
			f.suspectCommand = inv.RestoreOf(s, it.Home, f.Skipped, localData(f.Backup))
			isHome := slices.ContainsFunc(s.Homes, func(h workload.Home) bool { return h.NodeID == it.NodeID })
			hasLeft := func(other *inventory.Item) bool { return inv.MovedFrom(s, other) == it.NodeID }
			if !isHome && !isStopped && s.Requested() && slices.ContainsFunc(s.Items, hasLeft) { // its new node accounts for this data
				continue
			}
			if isHome && s.Requested() {
				f.movedFrom = inv.MovedFrom(s, it)
			}
			b := recovery.DataBackup{Service: s.Name, NodeID: it.NodeID, Started: f.Backup.Started, Stopped: !isHome, MovedFrom: f.movedFrom}
			b.Shares = new(r.shares[s.Name])
			switch {
			case !isStopped && !isHome:
				f.isUnused = true
				f.Problem = "no task uses this data, so the run leaves it in the backup"
			case problem(f.Backup) != nil:
				f.Problem = problem(f.Backup).Error()
			default:
				b.Name = f.Backup.Name()
				b.Probation = f.Backup.Probation()
				b.Local = new(localData(f.Backup))
			}
			chosen = append(chosen, b)
			r.forecasts = append(r.forecasts, f)
		}
	}
	return chosen, nil
}

func localData(b *volumes.Backup) (all recovery.LocalData) {
	for _, p := range b.Parts {
		if !p.Shared {
			all = append(all, p.Data)
		}
	}
	return all
}

// Warnings returns the warnings about the stores and the moved services, for the plan from the last call of Choose.
func (r *Recovery) Warnings(p *recovery.Plan) []string {
	if r.index == nil || p.Services == nil {
		return nil
	}
	return slices.Concat(r.index.Warnings, r.index.Notes, r.movedWarnings(p))
}

// Forecasts attaches the backups from the last call of Choose to the fates of its plan. It omits the data that the
// recovery does not concern.
func (r *Recovery) Forecasts(p *recovery.Plan) (all []Forecast) {
	if p.Services == nil {
		return nil
	}
	fates := p.Fates()
	for _, f := range r.forecasts {
		h, isMapped := p.HostOf(f.NodeID)
		if isMapped {
			f.Hostname = h.String()
		}
		isConcerned := true
		switch fate := fates.Of(f.Service, f.NodeID); {
		case f.Backup.Method == workload.Save:
			f.Restores = slices.ContainsFunc(p.Services.Images, func(b recovery.DataBackup) bool { return b.Name == f.Backup.Name() && b.NodeID == f.NodeID })
			isConcerned = f.Restores || (isMapped && f.Problem != "" && p.Evidence.Snapshot != nil)
		case fate.Replaces:
			f.Restores = true
		case !isMapped:
			f.Problem = ""
			isConcerned = !f.isUnused && p.Evidence.Serving == nil
		case p.Services.Sharing.Omits(f.Service, f.NodeID):
			f.Problem = "it cannot share the host " + h.String()
		default:
			f.Restores = fate.Action == workload.Restore
			for _, part := range f.Backup.Parts {
				if f.Problem == "" && fate.IsPresent(part.Data) {
					f.Kept = append(f.Kept, part.Data)
				}
			}
			isConcerned = p.Evidence.Snapshot != nil || h.Worker || f.Restores || fate.Held
		}
		if isConcerned {
			all = append(all, f)
		}
	}
	return all
}

// Restore implements recovery.DataRestorer.
func (r *Recovery) Restore(ctx context.Context, p *recovery.Plan, nodeIDs map[string]string) ([]recovery.Problem, error) {
	s, err := openSwarm(ctx, r.Host)
	if err != nil {
		return nil, err
	}
	o := r.RestoreOptions
	o.At = r.Point(&p.Evidence)
	return s.newRecoveryRun(ctx, o).recover(ctx, p, nodeIDs)
}

// recoveryRun is the data step of a recovery. It turns the promises of the plan into steps, and records what became of them.
type recoveryRun struct {
	*restorer
	// lastSteps are those that the latest phase has begun.
	lastSteps []*Step
}

func (s *swarm) newRecoveryRun(ctx context.Context, o RestoreOptions) *recoveryRun {
	return &recoveryRun{restorer: s.newRestorer(ctx, o)}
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
	defer r.reportWarnings()
	if len(r.inventory.Services)+len(p.Services.Images)+len(p.Services.Restores) == 0 {
		return nil, nil
	}
	if err := r.readBackups(ctx, r.At); err != nil {
		return nil, err
	}
	images := r.recoveredImageSteps(ctx, p.Services.Images, nodeIDs)
	problems = r.movedProblems(ctx, p, nodeIDs)
	chosen := p.Services.Restores
	if p.Services.Unchosen {
		chosen = r.chooseNow(nodeIDs)
	}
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
	prepared := r.preparationFor(p)
	prepared.prepare(ctx, steps)
	steps = slices.DeleteFunc(steps, func(s *Step) bool { return r.settleIdle(s, promises[s]) })
	r.carryOutBatches(ctx, p, prepared, images, steps)
	problems = slices.Concat(imageProblems(images), problems, r.recordResults(ctx, steps, promises))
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
		if err := r.readBackups(ctx, r.At); err != nil {
			return nil, err
		}
	}
	return problems, nil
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
		problems = append(problems, recovery.Problem{Service: s.Service, Reason: reason, Remedy: s.doubtRemedy + "."})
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

func (r *recoveryRun) recoveredImageSteps(ctx context.Context, chosen []recovery.DataBackup, nodeIDs map[string]string) (steps []*Step) {
	for _, b := range chosen {
		s, exists := find(r.inventory.Model.Services(), func(s workload.Service) bool { return s.Name == b.Service && s.Image == b.Image })
		if n, isMember := r.node(nodeIDs[b.NodeID]); exists && isMember {
			steps = append(steps, r.recoveredImageStep(ctx, s, n, b.Name))
		}
	}
	return steps
}

func imageProblems(steps []*Step) (problems []recovery.Problem) {
	for _, step := range steps {
		if step.err != nil {
			problems = append(problems, recovery.Problem{Service: step.Service, Node: step.Hostname, Reason: fmt.Sprintf("Its image was not loaded on %s: %v.", step.Hostname, step.err)})
		}
	}
	return problems
}

// chooseNow returns the backups for a plan that has not chosen them.
func (r *recoveryRun) chooseNow(nodeIDs map[string]string) (chosen []recovery.DataBackup) {
	for _, s := range r.inventory.Services {
		for old, now := range nodeIDs {
			if home, found := homeOn(s, now, old); found {
				if b, _ := defaultBackup(itemOf(s, home)); b != nil && (len(s.Homes) > 0 || s.Requested()) {
					chosen = append(chosen, recovery.DataBackup{Service: s.Name, NodeID: old, Name: b.Name()})
				}
			}
		}
	}
	return chosen
}

// homeOn returns the home on the first of the nodes that has one.
func homeOn(s *inventory.Service, nodeIDs ...string) (workload.Home, bool) {
	for _, id := range nodeIDs {
		if home, found := find(homesOf(s), func(h workload.Home) bool { return h.NodeID == id }); found {
			return home, true
		}
	}
	return workload.Home{}, false
}

// recoveryStep returns the step that restores b on a node, or nil if nothing is left to do. It also returns nil for
// a held service without a node, which the recovery itself reports.
func (r *recoveryRun) recoveryStep(ctx context.Context, p *recovery.Plan, b recovery.DataBackup, nodeID string) *Step {
	s := r.inventory.Service(b.Service)
	if s == nil {
		return nil
	}
	h, _ := p.HostOf(b.NodeID)
	home, found := homeOn(s, nodeID, b.NodeID)
	if h.Shares != nil && len(s.Homes) > 0 { // the home on the new node belongs to another old node
		home, found = homeOn(s, b.NodeID)
	}
	hold, _ := s.Hold()
	n, isMember := r.node(nodeID)
	step := r.newStep(s, home, n, r.index.Find(ctx, b.Name))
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
		step.err = fmt.Errorf("%w with the name %s", ErrNoBackup, b.Name)
	default:
		_, step.Skipped = defaultBackup(itemOf(s, home))
	}
	return step
}
