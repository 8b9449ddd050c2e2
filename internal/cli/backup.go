package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"github.com/swarmdr/swarmdr/pkg/unlock"
)

type backupOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
	storeOptions
	sealOptions
	outputOptions
	allOptions
	lockOptions
	mode        string
	quiet       bool
	allowOutage bool
	unmarked    bool
	lease       string
	progressFD  int
}

func (o *backupOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.storeOptions.AddFlags(c)
	o.sealOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	o.allOptions.AddFlags(c)
	o.lockOptions.AddFlags(c)
	c.Flags().BoolVarP(&o.quiet, "quiet", "q", false, "print only warnings and errors")
	c.MarkFlagsMutuallyExclusive("quiet", "output")
	c.Flags().StringVar(&o.lease, "lease", "", "`OWNER:NONCE` of the lease to confirm before stopping this manager")
	must(c.Flags().MarkHidden("lease"))
	c.Flags().BoolVar(&o.unmarked, "unmarked", false, "write nothing to the swarm for a hot copy: the shipped log continues it")
	must(c.Flags().MarkHidden("unmarked"))
	c.Flags().IntVar(&o.progressFD, "progress-fd", 0, "report each step to the pipe with this file descriptor")
	must(c.Flags().MarkHidden("progress-fd"))
	c.Flags().StringVar(&o.mode, "mode", string(snapshot.Cold), "cold stops the engine for the copy, hot does not")
	c.Flags().BoolVar(&o.allowOutage, "allow-outage", false, "stop the only manager of a swarm, which stands still meanwhile")
	must(c.RegisterFlagCompletionFunc("mode", cobra.FixedCompletions([]string{"cold", "hot"}, cobra.ShellCompDirectiveNoFileComp)))
}

func (o *backupOptions) Validate() error {
	if m := snapshot.Mode(o.mode); m != snapshot.Cold && m != snapshot.Hot {
		return usagef("unknown mode %q: cold or hot", o.mode)
	}
	return errors.Join(o.allOptions.Validate(), o.lockOptions.Validate(), o.outputOptions.Validate())
}

func newBackupCommand(s *terminal.Streams) *cobra.Command {
	o := backupOptions{}
	c := &cobra.Command{
		Use:   "backup",
		Short: "Take a snapshot of this manager",
		Long: `Take a snapshot of the manager that this runs on, prove it by decrypting and
replaying it, seal it, store it, and read it back.

Cold, the default, stops the engine during a local copy, and with it every
container of this manager: those with --restart=no stay stopped, and replicated
tasks may move to other nodes and do not come back; --mode hot stops nothing. Cold
refuses unless a majority of the managers stays reachable without this one; the
only manager of a swarm is stopped only with --allow-outage.

Two managers are never stopped at once: a lease in the swarm (a config named
swarmdr-lease) is held from before the count until the manager is reachable again,
and --lock-wait waits for it. If anything fails, or this command is killed, the
engine comes up again. The lease of a killed backup expires after 5 minutes; this
manager can take it again at once.

Hot does not stop the engine, and its proof is just as strict. The copy holds
every write that the swarm acknowledged earlier: swarmdr creates and at once
removes a config named swarmdr-mark-NODE, and that write must be in the copy. A
key that was rotated meanwhile is read again. If the directory changes during the
copy, swarmdr copies it again. It gives up once it has tried for two minutes.

With --all every manager is backed up by its own agent and its own configuration,
one after another, followers first and the leader last, all under one such lease.
swarmdr counts the quorum before each stop, and waits until the manager is
reachable and has caught up before the next. If in doubt, it stops and leaves
everything running; --newer-than resumes from there.
` + exitHelp,
		Example: `  swarmdr backup --recipients-file /etc/swarmdr/recipients.txt --unlock-key-file /root/unlock.key
  swarmdr backup --mode hot --store file:///mnt/backup/swarm -R /etc/swarmdr/recipients.txt
  swarmdr backup --all --newer-than 12h
  swarmdr backup --mode hot --lock-wait 10m --quiet`,
		Args: cobra.NoArgs,
		PreRunE: func(c *cobra.Command, _ []string) error {
			return errors.Join(o.Validate(), o.refuseSingleFlags(c))
		},
		RunE: func(c *cobra.Command, _ []string) error {
			if o.quiet {
				s = s.Quiet()
			}
			if o.progressFD != 0 {
				var err error
				if s.Steps, err = terminal.OpenSteps(o.progressFD); err != nil {
					return usagef("--progress-fd: %v", err)
				}
			}
			if o.all {
				return runBackupAll(c.Context(), s, &o)
			}
			return runBackup(c.Context(), s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func runBackup(ctx context.Context, s *terminal.Streams, o *backupOptions) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	r, err := o.newRun(ctx, s, cfg)
	if err != nil {
		return err
	}
	defer r.outage.Client.Close()
	wait, err := o.lockForLease(ctx, cfg, r.Progress)
	if err != nil {
		return err
	}
	defer wait.unlock()
	if err := r.cleanUp(ctx, s); err != nil {
		return err
	}
	leased, err := r.holdEngine(ctx, s, o, wait)
	if err != nil {
		return err
	}
	defer leased.releaseLease(ctx)
	result, err := r.makeSnapshot(ctx)
	if result == nil {
		return err
	}
	return errors.Join(printBackup(s, *result, o.json()), err)
}

type backupRun struct {
	snapshot.BackupOptions
	to      *destination
	trusted []string
	outage  *dockerd.Outage
}

// newRun does all checks that need no engine.
func (o *backupOptions) newRun(ctx context.Context, s *terminal.Streams, cfg config.Config) (*backupRun, error) {
	r := &backupRun{}
	var err error
	if r.to, err = o.destination(cfg); err != nil {
		return nil, err
	}
	if r.BackupOptions, err = o.prepare(ctx, cfg); err != nil {
		return nil, err
	}
	if r.trusted, err = host.TrustedSigners(cfg); err != nil {
		return nil, err
	}
	if r.outage, err = newOutage(s, cfg, o.dockerHostOptions.Resolve(cfg), &o.keyOptions, o.configOptions.Path); err != nil {
		return nil, err
	}
	if systemd, ok := r.outage.Control.(*dockerd.Systemd); ok {
		systemd.WaitForUnit = true
	}
	if err := setFence(r.outage, o.lease); err != nil {
		return nil, errors.Join(err, r.outage.Client.Close())
	}
	r.outage.AllowOutage = o.allowOutage
	r.Progress, r.to.steps = s.Progress(), s.Steps
	return r, nil
}

// cleanUp finishes the work of runs that were killed.
func (r *backupRun) cleanUp(ctx context.Context, s *terminal.Streams) error {
	r.to.sweep(ctx)
	return r.outage.EnsureStarted(ctx)
}

// holdEngine waits until the engine answers, and takes the lease to stop it.
func (r *backupRun) holdEngine(ctx context.Context, s *terminal.Streams, o *backupOptions, wait *leaseWait) (*leasedEngine, error) {
	st, err := r.outage.Client.Status(ctx)
	if err != nil {
		return nil, err
	}
	leased, err := o.hold(ctx, wait, r.outage, st)
	if err != nil {
		return nil, err
	}
	r.Engine, r.Hostname, r.EngineVer = leased, st.Hostname, st.Version
	if !o.unmarked {
		r.Mark = mark(s, r.outage.Client, st.NodeID)
	}
	return leased, nil
}

// makeSnapshot makes the snapshot and delivers it. With both a result and an error, some store
// does not have the snapshot yet.
func (r *backupRun) makeSnapshot(ctx context.Context) (*backupResult, error) {
	need, err := snapshot.RequiredSpace(r.Dir, r.Mode)
	if err != nil {
		return nil, err
	}
	if r.Store, err = r.to.chooseFirst(ctx, need); err != nil {
		return nil, err
	}
	host.SaveMemory()
	m, err := snapshot.Backup(ctx, r.BackupOptions)
	if err != nil {
		return nil, err
	}
	where, err := r.to.deliver(ctx, m.Name, r.trusted)
	return &backupResult{m, where}, err
}

func (o *backupOptions) prepare(ctx context.Context, cfg config.Config) (snapshot.BackupOptions, error) {
	b := snapshot.BackupOptions{Mode: snapshot.Mode(o.mode), Tool: "swarmdr " + version}
	var err error
	if b.Recipients, err = o.recipients(cfg); err != nil {
		return b, err
	}
	b.ReadKey = func(ctx context.Context) (unlock.Key, error) { return o.keyOptions.Read(ctx, cfg) }
	if b.Key, err = b.ReadKey(ctx); err != nil {
		return b, err
	}
	if b.Signer, err = host.Signer(cfg); err != nil {
		return b, err
	}
	if b.ScratchDir, err = host.StateDir(cfg); err != nil {
		return b, err
	}
	b.Dir, err = host.SwarmDir(ctx, cfg, o.dockerHostOptions.Resolve(cfg))
	return b, err
}

// sweep removes what a killed run left in the spool. If that fails, the backup goes on:
// the stores matter more.
func (d *destination) sweep(ctx context.Context) {
	if d.spool == nil {
		return
	}
	if err := snapshot.Sweep(ctx, d.spool); err != nil {
		slog.Warn("the spool cannot be cleaned up", "error", err)
	}
}

// mark makes a write that a hot copy must contain. A swarm without a leader
// acknowledges nothing, so the copy is taken without a mark.
func mark(s *terminal.Streams, c *engine.Client, nodeID string) func(context.Context) (snapshot.WriteBarrier, error) {
	return func(ctx context.Context) (snapshot.WriteBarrier, error) {
		id, index, err := c.Mark(ctx, "swarmdr-mark-"+nodeID)
		if errors.Is(err, engine.ErrNoLeader) || errors.Is(err, engine.ErrLocked) || errors.Is(err, context.DeadlineExceeded) {
			fmt.Fprintf(s.Err, "warning: this copy may lack the last acknowledged writes: %v\n", err)
			return snapshot.WriteBarrier{}, nil
		}
		return snapshot.WriteBarrier{ID: id, Index: index}, err
	}
}
