package autopilot

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const (
	leasePurpose = "a step of the autopilot"
	// busyInterval is the time between two rounds while a step may become due at any time.
	busyInterval = time.Second
	// apiTimeout bounds requests to dockerd: without a leader it takes 20 s to answer.
	apiTimeout = 8 * time.Second
)

// SwarmAPI is the part of [engine.Client] that a Pilot uses.
type SwarmAPI interface {
	JournalStore
	JoinTokens(ctx context.Context) (engine.JoinTokens, error)
	Nodes(ctx context.Context) ([]engine.Node, error)
	OutsideGossip(ctx context.Context, self string) ([]quorum.GossipNode, error)
	UpdateNode(ctx context.Context, nodeID string, change func(*swarm.NodeSpec)) error
	Workloads(ctx context.Context) (workload.Swarm, error)
}

// Local is the part of this host's [Spare] that a Pilot uses.
type Local interface {
	IsManager() bool
	Answer(ctx context.Context, r membership.Request) (membership.Report, error)
}

// PilotOptions configure a Pilot. All fields are required, and are used concurrently.
type PilotOptions struct {
	Config func() *config.Config
	Engine SwarmAPI
	// Manager is the same dockerd as Engine, in the form that recovery.Membership needs.
	Manager recovery.Survivor
	Network Network
	Self    Local
	// Sizes returns LogBytes and SnapshotBytes of membership.View.
	Sizes func() (log, snapshot int64)
	// Changed is called when there is a new Status. It must not block.
	Changed func()
	Log     *slog.Logger
}

// Pilot is the autopilot of one manager. Its methods may be called concurrently.
type Pilot struct {
	o       PilotOptions
	absence absence
	memory  journalMemory
	timers  timers
	waits   waits
	// services is nil unless the last decision needed them.
	services *services
	wake     chan struct{}
	status   atomic.Pointer[membership.Status]
	serving  atomic.Bool
}

// NewPilot returns a pilot that does nothing before Run.
func NewPilot(o PilotOptions) *Pilot { return &Pilot{o: o, wake: make(chan struct{}, 1)} }

// policyOf returns the policy that a configuration specifies.
func policyOf(c *config.Config) membership.Policy {
	a := c.Autopilot
	return membership.Policy{
		Act: a.Acts(), Managers: a.Managers, ReplaceAfter: time.Duration(a.ReplaceAfter), Cooldown: time.Duration(a.Cooldown),
		Spares: a.Spares, ZoneLabel: c.ZoneLabel, PatchedEngine: c.PatchedEngine,
	}
}

// Status returns the result of the last round. It is nil on a worker, and if the autopilot
// is not configured. Do not change it.
func (p *Pilot) Status() *membership.Status { return p.status.Load() }

// Serving reports whether the swarm answered this manager in the last round.
func (p *Pilot) Serving() bool { return p.serving.Load() }

// Reaches returns the IDs of the voters whose ports answer this manager.
func (p *Pilot) Reaches() []string { return p.absence.present() }

// Run observes and acts until ctx is done. Call it once.
func (p *Pilot) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() { p.absence.watch(ctx, p.o.Network, p.wake) })
	for ctx.Err() == nil {
		select {
		case <-time.After(p.round(ctx)):
		case <-p.wake:
		case <-ctx.Done():
		}
	}
	return nil
}

// round runs one round and returns the delay until the next.
func (p *Pilot) round(ctx context.Context) time.Duration {
	c := p.o.Config()
	interval := time.Duration(c.Agent.Interval)
	if !c.Autopilot.Enabled() || !p.o.Self.IsManager() {
		p.status.Store(nil)
		p.memory = journalMemory{}
		p.absence.setVoters("", nil)
		p.absence.assess(&membership.View{})
		p.timers = nil
		p.waits = waits{}
		p.services = nil
		return min(interval, probeInterval)
	}
	v, s := p.decide(ctx, portCheckAge)
	acts := s.Policy.Act && v.Leads()
	next := s.Decision
	switch {
	case acts && (next.Due() || v.Journal.Open()):
		if err := p.actUnderLease(ctx, v); err != nil && ctx.Err() == nil {
			p.o.Log.Warn("the autopilot cannot act now", "err", err)
		}
		return busyInterval
	case !next.Until.IsZero():
		return min(interval, time.Until(next.Until))
	case acts && next.Stuck, v.Err != nil:
		return min(interval, probeInterval)
	case acts && !next.Idle():
		return busyInterval
	}
	return interval
}

// decide observes, decides, and publishes the result.
func (p *Pilot) decide(ctx context.Context, portAge time.Duration) (membership.View, *membership.Status) {
	policy := policyOf(p.o.Config())
	v, err := p.observe(ctx, policy, portAge)
	if err != nil {
		v = membership.View{Err: err}
	}
	p.serving.Store(err == nil)
	v.Workloads = p.lazyWorkloads(ctx)
	v.Pending, v.Blocked = p.waits.elapsed(v)
	s := membership.Describe(v, policy, time.Now())
	before := p.Status()
	p.waits.record(s)
	if len(v.Nodes) == 0 && before != nil {
		s.Journal = before.Journal // keep the history on the status page
	}
	if wait := s.Decision.Wait; wait != "" && ctx.Err() == nil && (before == nil || before.Decision.Wait != wait) {
		p.o.Log.Info("the autopilot waits", "reason", wait)
	}
	p.status.Store(s)
	p.o.Changed()
	return v, s
}

// waits measures View.Pending and View.Blocked.
type waits struct {
	since timers
	done  map[membership.Kind]int // as in the journal
}

func (w *waits) elapsed(v membership.View) (pending, blocked time.Duration) {
	if len(v.Nodes) > 0 && !maps.Equal(w.done, v.Journal.Done) {
		*w = waits{done: v.Journal.Done}
	}
	return w.since.elapsed("pending"), w.since.elapsed("blocked")
}

func (w *waits) record(s *membership.Status) {
	var conditions []string
	switch {
	case s.Decision.Idle() || s.Journal.Pause.Active(s.At):
	case s.Decision.Until.IsZero():
		conditions = []string{"pending", "blocked"}
	default:
		conditions = []string{"pending"}
	}
	w.since = w.since.keep(s.At, conditions)
}

func (p *Pilot) actUnderLease(ctx context.Context, v membership.View) error {
	self, _ := v.Node(v.Self)
	return lease.With(ctx, p.o.Engine, lease.Options{
		Owner: self.ID, Host: self.Hostname, Purpose: leasePurpose, Seen: filepath.Join(p.o.Config().StateDir, "lease-seen.json"),
		// A manager has only one agent, so such a lease was left by a killed agent.
		Gone: func(h lease.Holder) bool { return h.Owner == self.ID && h.Purpose == leasePurpose },
	}, p.act)
}

// act takes steps as long as one is due.
func (p *Pilot) act(ctx context.Context, held *lease.Lease) error {
	for {
		p.services = nil // never base a step on cached services
		v, s := p.decide(ctx, freshPortCheckAge)
		var err error
		switch {
		case !s.Policy.Act || !v.Leads():
			return nil
		case s.Decision.Due():
			err = p.runStep(ctx, &action{Pilot: p, held: held, view: v, policy: s.Policy, step: *s.Decision.Step})
		case v.Journal.Open():
			err = p.endStep(ctx, held, v, membership.Interrupted, "")
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
}

// runStep returns an error only if the journal cannot be written. The step's error goes
// into the journal.
func (p *Pilot) runStep(ctx context.Context, a *action) error {
	err := p.updateJournal(ctx, func(j *membership.Journal) error {
		if !reflect.DeepEqual(*j, a.view.Journal) { // a pause, for example
			return errors.New("the journal has changed since the decision")
		}
		j.Begin(a.step, a.view, a.policy, time.Now().UTC())
		return a.held.Renew(ctx)
	})
	if err != nil {
		return fmt.Errorf("record the step: %w", err)
	}
	p.o.Log.Warn("the autopilot starts a step", "step", a.step.Kind, "text", a.step.Text)
	if err := a.run(ctx); err != nil {
		p.o.Log.Error("the autopilot has failed", "step", a.step.Kind, "err", err)
		return p.endStep(ctx, a.held, a.view, membership.Failed, err.Error())
	}
	p.o.Log.Info("the autopilot has finished", "step", a.step.Kind)
	return p.endStep(ctx, a.held, a.view, membership.Done, "")
}

func (p *Pilot) endStep(ctx context.Context, held *lease.Lease, v membership.View, outcome membership.Outcome, failure string) error {
	self, _ := v.Node(v.Self)
	return p.updateJournal(ctx, func(j *membership.Journal) error {
		j.End(outcome, failure, self.Name(), time.Now().UTC())
		return held.Renew(ctx) // without the lease, the open step may belong to another agent
	})
}
