package recover

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// RunOptions configure the execution of a plan. Gather, Control, StateDir and Wait are required.
type RunOptions struct {
	Gather   GatherOptions
	Plan     PlanOptions
	Control  Control
	StateDir string
	// Lease is held while managers of a swarm with a quorum are repaired, and while the leader of a
	// recovered one is stopped.
	Lease Lease
	// Overlay checks the overlay networks of the recovered managers, if Gather.ProtectServices is
	// set.
	Overlay Overlay
	// CheckHosts is called before a recovery begins, which its error prevents.
	CheckHosts func(context.Context, *Plan) error
	// SetUp makes a host that PlanOptions.SetUp selects back itself up. It must be safe to repeat.
	SetUp func(context.Context, *Journal, MappedHost) error
	// ConcurrentSetUp lets Run call SetUp for all other hosts at once, after this host.
	ConcurrentSetUp bool
	// Args, if set, returns Journal.Args. Its argument is nil for a new recovery. Its error refuses to resume one.
	Args func(resumed *Journal) ([]string, error)
	// Begun is when the caller began, for example to fetch the snapshot. The default is the call of Run.
	Begun time.Time
	// Wait bounds how long Run waits for one manager.
	Wait     time.Duration
	Progress func(text string)
}

// run resumes a recovery, corrects its plan, and gives each step to the layer that owns it.
type run struct {
	*runState
	view     *swarmView
	dir      *directory
	joiner   *joiner
	verifier *verifier
	placer   *placer
}

func newRun(o RunOptions, j *Journal) *run {
	r := &run{runState: &runState{o: o, journal: j}}
	r.view = &swarmView{runState: r.runState}
	r.dir = &directory{runState: r.runState, view: r.view}
	r.joiner = &joiner{runState: r.runState, view: r.view, dir: r.dir}
	r.verifier = &verifier{runState: r.runState, view: r.view, joiner: r.joiner}
	r.placer = &placer{runState: r.runState, view: r.view, dir: r.dir, joiner: r.joiner, verifier: r.verifier}
	return r
}

// Run carries out the plan that token confirms and returns its journal. It continues a plan that was
// interrupted, and returns the journal of a finished one. Otherwise it gathers the evidence again,
// which must lead to the same token (ErrEvidenceChanged). For a rewind give an index: by then a time
// may mean another entry. Until the new directory is in place, an error leaves everything as it was,
// with dockerd running.
//
// A run that continues takes another host or address for a node that has not joined yet. It refuses other
// changes of hosts and addresses with ErrOptionsChanged.
//
// It returns ErrLocked while another process runs a recovery, ErrTimeout, ErrOtherSwarm,
// ErrObjectsMissing, ErrServicesDown, ErrEarlierRelease, and the errors of Gather, NewPlan and the Lease. An error
// from dockerd is prefixed with the name of the step.
func Run(ctx context.Context, token string, o RunOptions) (*Journal, error) {
	if o.Progress == nil {
		o.Progress = func(string) {}
	}
	o.Begun = cmp.Or(o.Begun, time.Now())
	if err := durable.MkdirAll(o.StateDir); err != nil {
		return nil, fmt.Errorf("create state directory: %w", err)
	}
	held, err := lockStateDir(ctx, o.StateDir)
	if err != nil {
		return nil, err
	}
	defer held.Close()
	j, err := resume(ctx, token, o)
	if err != nil {
		return nil, err
	}
	if j.IsOfEarlierRelease() {
		return nil, fmt.Errorf("recovery %s: %w", j.Plan.Token, ErrEarlierRelease)
	}
	args, err := o.argsFor(j)
	if err != nil {
		return j, err
	}
	r := newRun(o, j)
	if err := r.adopt(); err != nil {
		return nil, err
	}
	if err := r.joiner.restartSurvivor(ctx); err != nil {
		return j, fmt.Errorf("start the survivor: %w", err)
	}
	if err := r.correct(ctx, args); err != nil {
		return j, err
	}
	return j, r.finish(ctx)
}

// finish runs the remaining steps. If the recovery had finished with problems, it looks again.
func (r *run) finish(ctx context.Context) (err error) {
	if !r.journal.Recovered().IsZero() && len(r.journal.Problems) > 0 {
		if err = r.verifier.verifyNodes(ctx); err == nil && r.journal.hasCheckedServices() {
			err = r.placer.checkServices(ctx)
		}
	}
	if err == nil && r.journal.Finished.IsZero() {
		err = r.runPlan(ctx)
	}
	if err == nil && r.plan().Services == nil { // otherwise checkServices does it
		err = r.placer.startContainers(ctx)
	}
	if err == nil && r.plan().Services == nil && (r.journal.Audit == nil || len(r.journal.Problems) > 0) {
		err = r.placer.audit(ctx, outcome{plan: r.plan()}, hasKind(problemNotVerified), nil)
	}
	if err == nil && len(r.journal.Problems) > 0 {
		err = fmt.Errorf("the managers are recovered, but %w", ErrServicesDown)
	}
	return err
}

// runPlan runs the remaining steps. In a swarm with a quorum it holds the lease, so that no other
// operation stops a manager meanwhile. A swarm without a quorum cannot grant a lease.
func (r *run) runPlan(ctx context.Context) error {
	if !r.plan().serves() {
		return r.runSteps(ctx)
	}
	manager, _, err := r.view.servingManager(ctx)
	if err != nil {
		return err
	}
	return r.view.nameStopped(ctx, r.withLease(ctx, manager, r.runSteps))
}

func (r *run) runSteps(ctx context.Context) error {
	steps := r.plan().Steps
	for i, step := range steps {
		if r.journal.IsDone(i) {
			continue
		}
		r.o.Progress(fmt.Sprintf("[%d/%d] %s", i+1, len(steps), step.Text))
		r.view.beginStep()
		err := r.journal.noteJoining(step)
		if err == nil {
			err = r.runStep(ctx, step)
		}
		if err == nil {
			err = r.journal.markDone(i)
		}
		if errors.Is(err, errReopened) {
			return r.runSteps(ctx)
		}
		if err != nil {
			return r.failStep(ctx, step, err)
		}
	}
	return nil
}

// runStep runs a step. It retries once if the survivor's dockerd crashed, which its host restarts, or
// if the swarm lost its leader permanently.
func (r *run) runStep(ctx context.Context, s Step) error {
	err := r.runStepOnce(ctx, s)
	if err == nil || ctx.Err() != nil {
		return err
	}
	mayRetry := r.journal.isDone(StepRevive) && r.journal.Recovered().IsZero()
	if !mayRetry || !r.survivorFailed(ctx, err) {
		return err
	}
	r.o.Progress(fmt.Sprintf("starting dockerd on this host before continuing (%v)", err))
	if restartErr := r.joiner.restartSurvivor(ctx); restartErr != nil {
		return errors.Join(err, restartErr)
	}
	if !r.journal.isNext(s) {
		return errReopened
	}
	return r.runStepOnce(ctx, s)
}

func (r *run) survivorFailed(ctx context.Context, err error) bool {
	if errors.Is(err, errLeaderless) || errors.Is(err, ErrTimeout) {
		return errors.Is(err, errLeaderless)
	}
	st, statusErr := r.o.Gather.Survivor.Status(ctx)
	return statusErr != nil || st.State != StateActive
}

func lockStateDir(ctx context.Context, stateDir string) (io.Closer, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second) // Abandon may hold the lock for a moment
	defer cancel()
	return durable.Lock(ctx, lockPath(stateDir))
}
