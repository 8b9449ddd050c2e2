// Package backup backs up managers. [Run] backs up this manager and delivers the snapshot to
// every store. [RunAll] has each manager's agent do that, one manager after another.
//
// Package snapshot makes the snapshot. This package adds what concerns the whole swarm and
// this host: the lease that keeps two managers from being stopped at once, the check
// that a stop separates no service from its data, the lock, the spool, and the check for disk
// space.
package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

// Options define a backup. Only Mode is required.
type Options struct {
	Mode snapshot.Mode
	DataPolicy
	// The snapshot is encrypted with the passphrase in PassphraseFile, or else to Recipients,
	// or else to the configured recipients.
	Recipients     host.Recipients
	PassphraseFile string
	// AllowOutage lets the only manager of a swarm be stopped.
	AllowOutage bool
	// NoWriteBarrier makes a hot backup write nothing to the swarm.
	NoWriteBarrier bool
	// Retiring marks the last backup of a manager that is being retired. Such a manager refuses all
	// other backups.
	Retiring bool
	// Lease is OWNER:NONCE of the lease that a rolling backup holds for this backup.
	Lease string
	// LockWait is how long to wait for this manager's lock, a leader and the lease.
	LockWait time.Duration
	// Progress receives the steps until the snapshot is made, and DeliveryProgress receives the later
	// steps. By default the steps are logged.
	Progress, DeliveryProgress func(step string)
}

func (o *Options) setDefaults() {
	for _, progress := range []*func(string){&o.Progress, &o.DeliveryProgress} {
		if *progress == nil {
			*progress = func(step string) { slog.Info(step) }
		}
	}
}

func (o *Options) refuseRetired(h *host.Host) error {
	r, err := dockerd.ReadRetirement(h.Config.StateDir)
	if r != nil && !o.Retiring {
		return dockerd.ErrRetired
	}
	return err
}

// Result is a new snapshot and the places that have it.
type Result struct {
	*snapshot.Manifest
	Delivery
	Decision
}

// Run backs up this manager. It calls host.SaveMemory, which affects the whole process. If it returns
// both a result and an error, some store does not have the snapshot yet, or dockerd did not start
// after an earlier run had stopped it. Run does not start a dockerd that was stopped by someone else.
// It also returns a result with dockerd.ErrContainerStopped.
func Run(ctx context.Context, h *host.Host, o Options) (*Result, error) {
	o.setDefaults()
	r, err := newRun(ctx, h, o)
	if err != nil {
		return nil, err
	}
	wait := &leaseWait{
		takeLock: func(ctx context.Context) (io.Closer, error) { return h.Lock(ctx, o.LockWait) },
		deadline: time.Now().Add(o.LockWait), progress: o.Progress, seenFile: h.LeaseSeenFile(),
	}
	if err := wait.lock(ctx); err != nil {
		return nil, err
	}
	defer wait.unlock()                        //nolint:errcheck // closing a lock file loses nothing
	if err := o.refuseRetired(h); err != nil { // a retirement may have begun during the wait
		return nil, err
	}
	// A run that was killed may have left files in the spool, and dockerd stopped.
	r.to.sweep(ctx)
	notStarted := r.outage.EnsureStarted(ctx)
	if notStarted != nil && !errors.Is(notStarted, snapshot.ErrEngineDown) {
		return nil, notStarted
	}
	r.host = withoutActivation(ctx, h)
	result, err := r.backUp(ctx, o, wait)
	if err == nil && r.stopped {
		err = r.outage.Containers().Finish(ctx)
	}
	return result, errors.Join(notStarted, err)
}

// backUp runs under this manager's lock.
func (r *run) backUp(ctx context.Context, o Options, wait *leaseWait) (*Result, error) {
	st, offline, err := r.readStatus(ctx)
	if err != nil {
		return nil, err
	}
	h := r.host
	switch {
	case offline != "":
		if _, err := snapshot.RequiredSpace(r.Dir, snapshot.Hot); err != nil {
			return nil, fmt.Errorf("%s: %w", offline, err)
		}
		if !o.Retiring { // then the stop is intended, and the mode is hot
			r.goOffline(offline)
		}
	case o.Mode == snapshot.Cold:
		if err := r.leased.acquire(ctx, st, wait); err != nil {
			return nil, err
		}
		defer r.leased.release(ctx)
	}
	r.Engine = r.leased
	r.Hostname = st.Hostname
	r.EngineVer = st.Version
	r.nodeID = st.NodeID
	r.preflight = func(ctx context.Context) error { return r.outage.PreflightRunning(ctx, st) }
	if !o.NoWriteBarrier && offline == "" {
		r.Mark = writeBarrier(h, r.outage.Client, st.NodeID)
	}
	noteSwarm(ctx, h, r.Dir, st.Managers)
	updateKit(ctx, h) // first, so that no snapshot is stored without its unlock key
	result, err := r.makeSnapshot(ctx)
	if result != nil && result.Contents.Autolock && result.Contents.KeyFingerprint != r.Key.Fingerprint() {
		updateKit(ctx, h)
	}
	return result, err
}

// run is one backup of this manager.
type run struct {
	snapshot.BackupOptions
	host    *host.Host // has no API client while dockerd must not receive requests
	to      *destination
	trusted []string
	outage  *dockerd.Outage
	leased  *leasedEngine

	nodeID    string
	preflight func(context.Context) error
	askAgents func(context.Context) map[string]health.Local
	policy    DataPolicy
	decision  Decision
	warn      func(text string)
	stopped   bool // dockerd was stopped once
}

// newRun does all checks that need neither the lock nor the swarm.
func newRun(ctx context.Context, h *host.Host, o Options) (*run, error) {
	if err := o.refuseRetired(h); err != nil {
		return nil, err
	}
	stores, err := h.Stores()
	if err != nil {
		return nil, err
	}
	r := &run{to: &destination{stores: stores, spool: h.Spool(stores), max: int64(h.Config.Spool.Max), progress: o.DeliveryProgress}}
	r.policy, r.warn = o.DataPolicy, warner(h)
	r.host = withoutActivation(ctx, h)
	if r.BackupOptions, err = r.snapshotOptions(ctx, o); err != nil {
		return nil, err
	}
	if r.trusted, err = h.TrustedSigners(ctx); err != nil {
		return nil, err
	}
	if r.outage, err = h.Outage(); err != nil {
		return nil, err
	}
	if systemd, ok := r.outage.Control.(*dockerd.Systemd); ok {
		systemd.WaitForUnit = true
	}
	r.leased = &leasedEngine{Engine: r.outage, swarm: r.outage.Client}
	r.askAgents = func(ctx context.Context) map[string]health.Local { return AskAgents(ctx, r.host) }
	r.outage.AllowOutage = o.AllowOutage
	r.outage.LeaseCheck = r.checkStop
	return r, r.leased.useToken(o.Lease)
}

func (r *run) snapshotOptions(ctx context.Context, o Options) (b snapshot.BackupOptions, err error) {
	h := r.host
	b = snapshot.BackupOptions{Mode: o.Mode, Tool: "swarmdr " + h.Options().Version, Progress: o.Progress}
	if b.Recipients, err = o.Recipients.Parse(h.Config, o.PassphraseFile); err != nil {
		return b, err
	}
	b.ReadKey = func(ctx context.Context) (unlock.Key, error) {
		followKey(ctx, r.host)
		return h.UnlockKey(ctx)
	}
	if b.Key, err = b.ReadKey(ctx); err != nil {
		return b, err
	}
	if b.Signer, err = h.Signer(); err != nil {
		return b, err
	}
	if b.ScratchDir, err = h.StateDir(); err != nil {
		return b, err
	}
	b.Dir, err = h.SwarmDir(ctx)
	return b, err
}

func (r *run) makeSnapshot(ctx context.Context) (*Result, error) {
	if err := r.host.CheckDirIsCurrent(ctx, r.Dir); err != nil {
		return nil, err
	}
	need, err := snapshot.RequiredSpace(r.Dir, r.Mode)
	if err != nil {
		return nil, err
	}
	if r.Store, err = r.to.chooseFirst(ctx, need); err != nil {
		return nil, err
	}
	history := r.readHistory(ctx)
	if err := r.chooseMode(ctx); err != nil {
		return nil, err
	}
	host.SaveMemory()
	r.Identify = func(ctx context.Context, dir *snapshot.VerifiedDir, m *snapshot.Manifest) error {
		describeFromLog(dir, m)
		return history.Identify(ctx, dir, m)
	}
	m, err := snapshot.Backup(ctx, r.BackupOptions)
	if err != nil {
		return nil, err
	}
	r.noteTimeline(history, m)
	delivery, err := r.to.deliver(ctx, m.Name, r.trusted)
	return &Result{m, delivery, r.decision}, err
}

// chooseMode checks dockerd and the services before a cold backup. It runs under the lease, because
// the previous holder may have moved tasks. If the voters could not be counted, no stop is allowed
// anyway.
func (r *run) chooseMode(ctx context.Context) (err error) {
	if r.Mode != snapshot.Cold || r.leased.countErr != nil {
		return nil //nolint:nilerr // the check before the stop returns countErr
	}
	obstacle := r.preflight(ctx)
	switch {
	case obstacle == nil:
		if r.decision, err = r.policy.check(ctx, r.leased.swarm, r.nodeID, r.Hostname); r.decision.HotReason == "" {
			return err
		}
		r.decision.warn(r.Hostname, r.warn)
	case r.policy.HotFallback:
		r.decision.HotReason = obstacle.Error()
		r.warn(fmt.Sprintf("taking a hot backup of %s, because %v", r.Hostname, obstacle))
	default:
		return fmt.Errorf("back up %s: %w", r.Hostname, obstacle)
	}
	r.Mode = snapshot.Hot
	r.leased.release(ctx)
	return nil
}

// checkStop is the last check before each stop. A further stop, which repairs overlay
// networks, checks the services again: tasks may have started here since the first.
func (r *run) checkStop(ctx context.Context, nodeID string) (err error) {
	d := r.decision
	if r.stopped {
		policy := DataPolicy{AllowDataMove: r.policy.AllowDataMove}
		if d, err = policy.check(ctx, r.leased.swarm, nodeID, r.Hostname); err != nil {
			r.warn("dockerd is not restarted a second time: " + err.Error())
			return err
		}
	}
	if err := checkLinks(ctx, r.leased.swarm, r.askAgents, nodeID); err != nil {
		return err
	}
	if err := r.leased.checkLease(ctx, nodeID); err != nil {
		return err
	}
	d.warn(r.Hostname, r.warn)
	r.stopped = true
	return nil
}

func warner(h *host.Host) func(string) {
	return func(text string) { h.Noticef("warning: %s", text) }
}

// writeBarrier returns a function that makes a write which a hot copy must contain. A swarm
// without a leader acknowledges nothing, so the copy is then taken without a barrier.
func writeBarrier(h *host.Host, c *engine.Client, nodeID string) func(context.Context) (snapshot.WriteBarrier, error) {
	return func(ctx context.Context) (snapshot.WriteBarrier, error) {
		id, index, err := c.WriteBarrier(ctx, "swarmdr-mark-"+nodeID)
		if errors.Is(err, engine.ErrNoLeader) || errors.Is(err, engine.ErrLocked) || errors.Is(err, engine.ErrUnavailable) ||
			errors.Is(err, context.DeadlineExceeded) {
			h.Noticef("warning: this copy may be missing the latest acknowledged writes: %v", err)
			return snapshot.WriteBarrier{}, nil
		}
		return snapshot.WriteBarrier{ID: id, Index: index}, err
	}
}
