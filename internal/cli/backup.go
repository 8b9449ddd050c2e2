package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// agentJobWait is far longer than a hot backup takes.
const agentJobWait = time.Minute

type backupOptions struct {
	hostOptions
	encryptOptions
	outputOptions
	backup      backup.Options
	all, quiet  bool
	name        string
	newerThan   time.Duration
	progressFD  int
	awaitsAgent bool
}

func (o *backupOptions) AddFlags(c *cobra.Command) {
	o.hostOptions.AddFlags(c, withEngine|withKey|withStores)
	addFlags(c, &o.encryptOptions, &o.outputOptions)
	f := c.Flags()
	f.BoolVar(&o.all, "all", false, "back up all managers, one at a time, through their agents")
	f.StringVar(&o.name, "name", "", "make a point of this `NAME`: back up all data, take a hot snapshot, and protect both")
	durationVar(f, &o.newerThan, "newer-than", 0, "with --all, skip managers whose newest snapshot is younger than this")
	durationVar(f, &o.backup.LockWait, "lock-wait", 0, "how long to wait for another swarmdr process that is working on this manager or holds the swarm's lease (default: a minute if this manager has an agent and is busy)")
	f.BoolVarP(&o.quiet, "quiet", "q", false, "print only warnings and errors")
	f.StringVar(&o.backup.Lease, "lease", "", "`OWNER:NONCE` of the lease to confirm before stopping this manager")
	f.BoolVar(&o.backup.NoWriteBarrier, "unmarked", false, "skip the write barrier of a hot backup, because the shipped log continues it")
	f.IntVar(&o.progressFD, "progress-fd", 0, "report each step to the pipe with this file descriptor")
	f.StringVar((*string)(&o.backup.Mode), "mode", string(snapshot.Cold), "cold stops dockerd and closes this manager's published ports during the copy, hot does not; without this flag, a backup that could separate a service from its data is hot")
	f.BoolVar(&o.backup.AllowDataMove, "allow-data-move", false, "take a cold backup even if a task could then start on another node, without its local data")
	f.BoolVar(&o.backup.AllowOutage, "allow-outage", false, "allow stopping the swarm's only manager, which interrupts the control plane")
	c.MarkFlagsMutuallyExclusive("quiet", "output")
	must(errors.Join(f.MarkHidden("lease"), f.MarkHidden("unmarked"), f.MarkHidden("progress-fd")))
	setChoices(c, "mode", []string{"cold", "hot"})
}

func (o *backupOptions) Validate() error {
	if m := o.backup.Mode; m != snapshot.Cold && m != snapshot.Hot {
		return usagef("unknown mode %q: expected cold or hot", m)
	}
	var errs []error
	if !o.all && o.newerThan != 0 {
		errs = append(errs, usagef("--newer-than needs --all"))
	} else if o.newerThan < 0 {
		errs = append(errs, usagef("--newer-than cannot be negative"))
	}
	if o.backup.LockWait < 0 {
		errs = append(errs, usagef("--lock-wait cannot be negative"))
	}
	return errors.Join(append(errs, o.outputOptions.Validate())...)
}

var singleFlags = []string{"recipient", "recipients-file", "store", "endpoint", "region", "credentials-file", "profile", "allow-outage", "lease"}

// refuseSingleFlags refuses the flags of a single backup: with --all each manager uses its own
// configuration.
func (o *backupOptions) refuseSingleFlags(c *cobra.Command) error {
	if !o.all {
		return nil
	}
	for _, name := range singleFlags {
		if c.Flags().Changed(name) {
			return usagef("--%s does not work with --all: each manager uses its own configuration", name)
		}
	}
	return nil
}

func newBackupCommand(s *terminal.Streams) *cobra.Command {
	o := backupOptions{}
	c := &cobra.Command{
		Use:   "backup",
		Short: "Back up the swarm's state from this manager, without the volumes",
		Long: `Take a snapshot of this manager, verify it by decrypting and replaying it, encrypt
it, store it, and read it back. A snapshot has the swarm's services, secrets, configs and
networks. It has no data of volumes or bind mounts: "swarmdr volume backup" backs that up.

--name makes a point before a risky change: a backup of all data, and then a hot
snapshot. No retention removes either until "swarmdr snapshot unprotect NAME". The name
works wherever a time or a snapshot does. The services are copied one after another,
so first stop the writers whose data in two services must match.

A cold backup, the default, stops dockerd during a local copy, and with it every
container on this manager. Containers with --restart=no stay stopped, and replicated
tasks may move to other nodes and do not move back. The published ports of this manager
are closed meanwhile, even for tasks on other nodes. --mode hot stops nothing. A cold
backup is refused unless a majority of the managers stays reachable without this
manager. The only manager of a swarm is stopped only with --allow-outage.

A task that moves leaves its local volumes and bind mounts behind. If that could
happen, or if the services cannot be checked, a backup without --mode is hot and
prints the reason, and --mode cold is refused. --allow-data-move accepts the risk. A
service that is pinned to this manager keeps its data, and is down while dockerd is
stopped.

Before a stop, swarmdr checks that dockerd can start again: its unit or commands,
its configuration, and worker/tasks.db. If it cannot, a backup without --mode is hot
and prints what to fix, and --mode cold is refused. If dockerd is down, locked or in
an error state, a backup in any mode copies the directory as it is, like a hot
backup. swarmdr never starts a dockerd that someone else has stopped.

Two managers are never stopped at once. swarmdr holds a lease (a config named
swarmdr-lease) from before it checks the quorum until the manager is reachable
again. --lock-wait waits for the lease. If anything fails, or this command is
killed, dockerd is started again. The lease of a killed backup expires after 5
minutes, but the same manager can take it again immediately.

A hot backup does not stop dockerd, and is verified just as strictly. A write
barrier ensures that the copy contains every write acknowledged earlier: swarmdr
creates and immediately removes a config named swarmdr-mark-NODE, and that write
must be in the copy. A key that was rotated meanwhile is read again. If the
directory changes during the copy, swarmdr retries for up to two minutes.

With --all every manager is backed up by its own agent with its own configuration,
one at a time, followers first and the leader last, all under one lease. swarmdr
checks the quorum and the services before each stop, and waits until the manager is
reachable and has caught up before it continues. If a check fails, the run stops and
leaves everything running. Use --newer-than to resume.
` + exitHelp + `  8    the backup is stored, but a container outside the swarm did not start again,
       or the point lacks a new and good backup of a service
`,
		Example: `  swarmdr backup --mode hot
  swarmdr backup --name before-v2
  swarmdr backup --mode cold --store file:///mnt/backup/swarm
  swarmdr backup --all --newer-than 12h
  swarmdr backup --mode hot --lock-wait 10m --quiet`,
		Args: cobra.NoArgs,
		PreRunE: func(c *cobra.Command, _ []string) error {
			return errors.Join(o.Validate(), o.refuseSingleFlags(c), o.validatePoint(c))
		},
		RunE: func(c *cobra.Command, _ []string) error {
			o.backup.HotFallback = !c.Flags().Changed("mode")
			o.awaitsAgent = !c.Flags().Changed("lock-wait")
			return runBackup(c.Context(), s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func runBackup(ctx context.Context, s *terminal.Streams, o *backupOptions) (err error) {
	if o.quiet {
		s = s.Quiet()
	}
	if o.progressFD != 0 {
		if s.Steps, err = terminal.OpenSteps(o.progressFD); err != nil {
			return usagef("--progress-fd: %v", err)
		}
	}
	h, err := o.openHost(ctx, s)
	if err != nil {
		return err
	}
	defer h.Close()
	if o.awaitsAgent && h.IsBusy() && agent.ReadRecords(ctx, h.Config, health.RefreshTimeout).HasAgent() {
		o.backup.LockWait = agentJobWait
		if !o.quiet {
			s.Notice("Waiting up to a minute for another job on this manager.")
		}
	}
	o.backup.Recipients = o.Recipients
	o.backup.PassphraseFile = o.passphrase
	o.backup.Progress = s.Progress()
	o.backup.DeliveryProgress = s.Steps.Report
	if o.name != "" {
		return makePoint(ctx, s, h, o)
	}
	if o.all {
		result, err := backup.RunAll(ctx, h, o.backup, o.newerThan)
		if result == nil {
			return err
		}
		return errors.Join(err, printRoll(s, result, o.json()))
	}
	result, err := backup.Run(ctx, h, o.backup)
	if result == nil {
		return err
	}
	return errors.Join(printBackup(s, result, o.json()), err)
}

// stoppedExit returns the exit code of the failed backup that aborted a rolling backup. A dockerd that
// is still down takes precedence.
func stoppedExit(err error) (int, bool) {
	stopped := (*backup.StoppedError)(nil)
	if !errors.As(err, &stopped) || stopped.Exit == 0 || errors.Is(err, backup.ErrNotUp) {
		return 0, false
	}
	return stopped.Exit, true
}
