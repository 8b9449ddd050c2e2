// Package restore connects package recover to real hosts: this host's dockerd, swarm directory and
// stores, dockerd and the agent on each other manager, and the lease of the swarm. Package recover
// makes the decisions.
package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/config/document"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/delta"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Options describe a recovery. Plan and Run need the same options to arrive at the same token.
type Options struct {
	Plan     recovery.PlanOptions
	Managers host.OtherManagers
	// Workers are new hosts that replace lost workers, each NAME=TARGET.
	Workers []string
	// Survivors specify how far the logs of other managers go. Each is a file with the JSON of a
	// recovery.Position, "-" for Stdin, or NAME=DIRECTORY.
	Survivors []string
	Stdin     io.Reader
	// Snapshot, if it has a name, is recovered from instead of this host's directory.
	Snapshot host.SnapshotRef
	// ImpliedSnapshot means that the user has given a kit, and named no snapshot. Snapshot is then ignored if this
	// host has a log of that swarm that is at least as new.
	ImpliedSnapshot bool
	// As is recovery.SnapshotSource.As.
	As string
	// NoSetup leaves the hosts without backups. ShareCredentials gives the workers the managers' credentials.
	// SkipChecks begins even if a host is not ready.
	NoSetup, ShareCredentials, SkipChecks bool
	// RewindTo, if set, is the last entry of this host's log to keep.
	RewindTo delta.PointInTime
	// ExpectsNoQuorum makes Plan refuse if there is one, because the options answer questions about a lost quorum.
	ExpectsNoQuorum bool
}

// Target is the host that is recovered. It serves one call of Plan or Run.
type Target struct {
	host     *host.Host
	outage   *dockerd.Outage
	gather   recovery.GatherOptions
	managers []host.Manager
	workers  []host.Manager
	agents   *agents
	data     *volumerestore.Recovery
	snapshot *host.OpenedSnapshot // nil until the recovery needs it
	// settingsMutex guards data while the hosts are set up.
	settingsMutex sync.Mutex
}

// Open finds the swarm directory, unless dir names it, and reads the unlock key. It calls
// host.SaveMemory. Close the target when done.
func Open(ctx context.Context, h *host.Host, dir string) (*Target, error) {
	outage, err := uncheckedOutage(h)
	if err != nil {
		return nil, err
	}
	host.SaveMemory()
	g := recovery.GatherOptions{
		Host: hostID(), Survivor: engine.Daemon{Client: outage.Client}, Prober: engine.Prober{},
		ProtectServices: true, ZoneLabel: h.Config.ZoneLabel, DirUnverified: dir != "" && dir != h.Config.SwarmDir,
	}
	if g.Dir, err = h.SourceDir(ctx, dir); err != nil {
		return nil, err
	}
	if g.Key, err = h.UnlockKey(ctx); err != nil {
		return nil, err
	}
	outage.ReplacesDir = true
	if !g.DirUnverified { // package recover checks any other directory
		outage.Dir = g.Dir
	}
	return &Target{host: h, outage: outage, gather: g}, nil
}

// uncheckedOutage returns an outage that stops dockerd without a quorum check: package
// recover does its own.
func uncheckedOutage(h *host.Host) (*dockerd.Outage, error) {
	outage, err := h.Outage()
	if err == nil {
		outage.SkipQuorumCheck = true
	}
	return outage, err
}

// Close closes the connections to other hosts, and deletes the plaintext of a snapshot.
func (t *Target) Close() {
	host.CloseManagers(t.managers)
	host.CloseManagers(t.workers)
	t.agents.close()
	if t.snapshot != nil {
		t.snapshot.Close()
	}
}

// configure reads no snapshot or survivor for the recovery with that token: a resumed recovery may no
// longer need them, and they may be gone.
func (t *Target) configure(ctx context.Context, o *Options, token string) (err error) {
	if err := t.chooseLog(ctx, o, token); err != nil {
		return err
	}
	if err := t.useStoredKey(ctx, o.Snapshot, token); err != nil {
		return err
	}
	g := &t.gather
	g.Advertise = o.Plan.Advertise
	// Only a snapshot needs the addresses. They are unknown where a unit allows no netlink.
	g.Addrs, err = hostAddrs()
	if o.Snapshot.Name != "" {
		if err != nil {
			return err
		}
		g.Snapshot = t.snapshotSource(o.Snapshot)
		g.Snapshot.As = o.As
	}
	if !o.RewindTo.IsZero() {
		g.RewindTo = &recovery.Moment{Index: o.RewindTo.Index, Time: o.RewindTo.Time}
	}
	g.Others = sync.OnceValues(func() ([]recovery.Position, error) { return readSurvivors(o.Survivors, o.Stdin) })
	if t.agents = newAgents(t.host.Config, g.Dir, t.snapshotFiles, g.Key); t.agents != nil {
		g.Agents = t.agents
	}
	if t.workers, err = o.Managers.ConnectWorkers(o.Workers); err != nil {
		return err
	}
	t.managers, err = o.Managers.Connect()
	t.assignHosts(o)
	t.data = t.newData(*o)
	g.Data, o.Plan.SetUp = t.data, t.selectSetUp(*o)
	o.Plan.PatchedEngine = o.Plan.PatchedEngine || t.host.Config.PatchedEngine || hasPatchedEngine(t.Kit())
	return err
}

// hasPatchedEngine reads patched_engine from the configuration of the old managers.
func hasPatchedEngine(k *host.Kit) (isPatched bool) {
	if k == nil || k.Settings == nil {
		return false
	}
	doc, err := document.Parse(k.Settings.Config)
	if err != nil {
		return false
	}
	value := document.Get(doc.Root(), "patched_engine")
	if value == nil || value.Decode(&isPatched) != nil {
		return false
	}
	return isPatched
}

// ErrManagerAlive accompanies recovery.ErrRevivable or recovery.ErrSharedID if the manager that the snapshot was
// taken from still runs.
var ErrManagerAlive = errors.New("the manager that made the snapshot is still running")

// managerAliveError adds ErrManagerAlive to an error, and keeps its message.
type managerAliveError struct{ error }

func (e managerAliveError) Unwrap() []error { return []error{ErrManagerAlive, e.error} }

func classifyRefusal(e *recovery.Evidence, err error) error {
	isAboutRunning := errors.Is(err, recovery.ErrRevivable) || errors.Is(err, recovery.ErrSharedID)
	if isAboutRunning && e.Snapshot != nil && e.Snapshot.Manager.Alive {
		return managerAliveError{err}
	}
	return err
}

// Kit returns the recovery kit that the snapshot is read with, or nil.
func (t *Target) Kit() *host.Kit { return t.host.Kit() }

// Config returns the configuration of this host.
func (t *Target) Config() config.Config { return t.host.Config }

// RunOptions are the options that Run needs besides Options.
type RunOptions struct {
	// Token confirms the plan.
	Token string
	// Wait limits the wait for each manager, and for the lease.
	Wait time.Duration
	// Progress receives a line for each step. It must not be nil, and may be called concurrently.
	Progress func(text string)
	// SetUpHere sets up this host from the kit. The handover may be nil.
	SetUpHere func(context.Context, *recovery.Plan, *setup.Handover) error
	// Args is recovery.RunOptions.Args.
	Args func(resumed *recovery.Journal) ([]string, error)
	// Begun is when the command began.
	Begun time.Time
}

// Run carries out or resumes a plan. The journal of a recovery that has begun is returned even with an
// error. Run returns recovery.ErrHeld if this manager is kept stopped for the recovery of another
// manager.
func (t *Target) Run(ctx context.Context, o Options, run RunOptions) (*recovery.Journal, error) {
	if err := t.configure(ctx, &o, run.Token); err != nil {
		return nil, err
	}
	stateDir := t.host.Config.StateDir
	hold, err := dockerd.ReadHold(stateDir)
	if err != nil {
		return nil, err
	}
	if hold != nil {
		return nil, fmt.Errorf("%w: %s of node %s", recovery.ErrHeld, hold.Token, hold.From)
	}
	if err := t.outage.TakeOver(ctx); err != nil {
		return nil, err
	}
	t.data.Wait = run.Wait
	t.data.Progress = run.Progress
	j, err := recovery.Run(ctx, run.Token, recovery.RunOptions{
		Gather: t.gather, Plan: o.Plan, Control: t.outage, StateDir: stateDir, Wait: run.Wait, Args: run.Args, Begun: run.Begun,
		Lease: swarmLease{run, t.host.LeaseSeenFile()}, Overlay: overlay{t}, Progress: run.Progress, ConcurrentSetUp: true,
		CheckHosts: func(ctx context.Context, p *recovery.Plan) error {
			if err := checkFork(&p.Evidence, o, func() StoredWrites { return t.searchWrites(ctx, &p.Evidence)() }); err != nil {
				return err
			}
			if _, err := t.checkPartition(ctx, &p.Evidence, o); err != nil {
				return err
			}
			audited := make(chan workload.EarlyAudit)
			go func() { audited <- t.data.AuditFound(ctx, p, t.viewerOf) }()
			err := t.completePlan(ctx, p, t.data.Forecasts(p), o)
			if found := <-audited; p.Services != nil {
				p.Services.Audited = found
			}
			return err
		},
		SetUp: func(ctx context.Context, j *recovery.Journal, h recovery.MappedHost) error {
			return t.setUp(ctx, j, h, o, run)
		},
	})
	if j == nil {
		return nil, t.explainByPartition(ctx, o, err)
	}
	if !j.Recovered().IsZero() && j.Plan.Evidence.Snapshot != nil {
		err = cmp.Or(t.host.AcceptCluster(host.ReadClusterRecord(stateDir), j.Plan.Evidence.Contents.ClusterID), err)
	}
	if !j.Finished.IsZero() {
		t.noteReplaced(ctx, j, run.Progress)
	}
	return j, err
}

// noteReplaced makes the agents take a snapshot of a swarm that has a new worker. In other recoveries, setup takes one.
func (t *Target) noteReplaced(ctx context.Context, j *recovery.Journal, progress func(string)) {
	if j.Plan.Evidence.Snapshot != nil || len(j.Plan.Evidence.NewWorkers) == 0 {
		return
	}
	_, err := t.outage.Client.EditPolicy(ctx, func(p *workload.Policy) error {
		p.Runs.NoteRestored("", "", time.Now())
		return nil
	})
	if err != nil {
		progress(fmt.Sprintf("warning: no snapshot has the new worker until the next scheduled one: %v", err))
	}
}
