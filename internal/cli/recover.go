package cli

import (
	"context"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// recoverOptions are the flags of plan and run. The same flags give the same token.
type recoverOptions struct {
	// offersRun means that a dialogue asks whether to run the plan.
	offersRun bool
	// expectsNoQuorum means that a dialogue has set the flags while there was no quorum.
	expectsNoQuorum bool

	hostOptions
	outputOptions
	managerOptions
	identityOptions
	latestOptions
	anySignerOptions
	atOptions
	plan                                  recovery.PlanOptions
	dir, method, snapshot                 string
	rewindTo                              pointValue
	survivors, addresses                  []string
	workers                               []string
	as                                    string
	noSetup, shareCredentials, skipChecks bool
}

func (o *recoverOptions) AddFlags(c *cobra.Command) {
	o.hostOptions.AddFlags(c, withEngine|withKey|withStores|withKit)
	addFlags(c, &o.outputOptions, &o.managerOptions, &o.identityOptions, &o.latestOptions, &o.anySignerOptions, &o.atOptions)
	f := c.Flags()
	f.StringVar(&o.dir, "dir", "", "swarm `DIRECTORY` of the survivor (default: this manager's)")
	f.StringVar(&o.method, "method", "auto", "auto, force-new-cluster or rebuild")
	f.StringVar(&o.plan.Advertise, "advertise-addr", "", "new `ADDRESS` of the survivor (default: the one in the log)")
	f.BoolVar(&o.plan.DiscardTail, "discard-tail", false, "discard the entries beyond the commit index on disk")
	f.BoolVar(&o.plan.AcceptLoss, "accept-loss", false, "discard the entries after a damaged part of the log")
	f.StringArrayVar(&o.survivors, "survivor", nil, "`FILE` with the output of `swarmdr recover evidence -o json` on another manager, - for stdin, or NAME=DIRECTORY (repeatable)")
	f.StringSliceVar(&o.plan.Behind, "behind", nil, "`NAMES` of managers whose newer or unknown logs are discarded")
	f.StringSliceVar(&o.plan.Fenced, "fenced", nil, "`NAMES` of unreachable managers that you confirm are stopped or isolated; their logs are discarded")
	f.StringSliceVar(&o.plan.Promote, "promote", nil, "`NAMES` of workers to promote after the other managers have joined")
	f.BoolVar(&o.plan.Rebalance, "rebalance", false, "at the end, update the services whose tasks pile up on few nodes, one at a time; services with local data or placement rules are left alone")
	f.BoolVar(&o.plan.ProveFailover, "verify-failover", false, "at the end, stop the leader once and check that another manager takes over")
	f.StringSliceVar(&o.plan.Replace, "replace", nil, "`NAME` of a manager to rejoin while the others keep working, even if its log is intact (repeatable)")
	f.StringSliceVar(&o.plan.NewID, "new-id", nil, "`NAME` of a manager that rejoins with a new node ID, which revokes its old certificate; use it if its disk was stolen (repeatable)")
	f.StringSliceVar(&o.plan.Remove, "remove", nil, "`NAME` or ID of a dead node to remove from a working swarm (repeatable)")
	f.StringVar(&o.snapshot, "snapshot", "", "read the snapshot of this `NAME`, or latest")
	f.BoolVar(&o.plan.OtherSwarm, "other-swarm", false, "continue even if the source belongs to a different swarm")
	f.StringArrayVar(&o.addresses, "manager-addr", nil, "`NAME=ADDRESS` for a --manager to advertise (repeatable; default: its address in the log, or dockerd's choice on a new host or if the swarm moves)")
	f.Var(&o.rewindTo, "rewind-to", "discard the entries after this `INDEX|TIME` in this manager's log; the other managers leave and rejoin")
	f.StringArrayVar(&o.workers, "worker", nil, "`NAME=URL` of a new host that replaces the lost worker NAME, such as w1=ssh://root@10.0.0.4 (repeatable)")
	f.BoolVar(&o.plan.KeepOld, "keep-old", false, "restore the services that have other files in place of the data of a lost node or share, and keep those files under another name")
	f.BoolVar(&o.noSetup, "no-setup", false, "do not set up backups on the hosts at the end; the services still start and write to their shares, so rehearse with \"drill --services\"")
	f.StringVar(&o.as, "as", "", "with a snapshot: `NAME` of the old manager whose place this host takes (default: the one that it is recognized as, or that no --manager names)")
	f.BoolVar(&o.shareCredentials, "share-credentials", false, "give each --worker the managers' credentials for the stores; by default, the managers sign its requests")
	f.BoolVar(&o.skipChecks, "skip-checks", false, "do not check the login, the programs, the ports, the store and the free space of each host")
	f.BoolVar(&o.plan.PatchedEngine, "patched-engine", false, "join managers even to a large swarm on Docker Engine 29.1 to 29.4, because your build has the fix (default: patched_engine in the configuration or the kit)")
	groupFlagsBy(c, `
		The hosts: manager worker as advertise-addr manager-addr fenced promote patched-engine
		The backup to recover from: kit snapshot at timeline cluster any-signer other-swarm keep-old
		The log of a survivor: survivor behind accept-loss discard-tail rewind-to dir method
		Repairs in a working swarm: replace remove new-id
		After the recovery: no-setup share-credentials rebalance verify-failover
		Stores and keys: store endpoint region profile credentials-file identity identity-passphrase-file kit-passphrase-file unlock-key-file unlock-key-command`)
	setChoices(c, "method", []string{"auto", "force-new-cluster", "rebuild"})
}

func (o *recoverOptions) Validate() error {
	switch o.method {
	case "auto", string(recovery.ForceNewCluster), string(recovery.Rebuild):
		return o.outputOptions.Validate()
	}
	return usagef("unknown method %q: use auto, force-new-cluster or rebuild", o.method)
}

// withTarget opens this host for the duration of work. The waiting notice appears unless
// work calls answered in time.
func (o *recoverOptions) withTarget(ctx context.Context, s *terminal.Streams, work func(t *restore.Target, how restore.Options, answered func()) error) error {
	if err := o.Validate(); err != nil {
		return err
	}
	h, err := o.openHost(ctx, s)
	if err != nil {
		return err
	}
	defer h.Close()
	answered := startWaitNotice(s)
	defer answered()
	t, err := restore.Open(ctx, h, o.dir)
	if err != nil {
		return err
	}
	defer t.Close()
	how, err := o.parse(s.In, t.IsEmptyHost())
	if err != nil {
		return err
	}
	return withCutOffHint(o.command, s, work(t, how, answered))
}

func (o *recoverOptions) parse(stdin io.Reader, isEmptyHost bool) (how restore.Options, err error) {
	how = restore.Options{Plan: o.plan, Managers: o.OtherManagers, Workers: o.workers, Survivors: o.survivors, Stdin: stdin}
	how.Plan.Method = recovery.Method(strings.TrimPrefix(o.method, "auto"))
	how.Plan.Addresses = map[string]string{}
	for _, text := range o.addresses {
		name, addr, ok := strings.Cut(text, "=")
		if !ok || name == "" || addr == "" {
			return how, usagef("--manager-addr %q: expected NAME=ADDRESS", text)
		}
		how.Plan.Addresses[name] = addr
	}
	how.As = o.as
	how.ExpectsNoQuorum = o.expectsNoQuorum
	how.NoSetup = o.noSetup
	how.ShareCredentials = o.shareCredentials
	how.SkipChecks = o.skipChecks
	source := o.snapshot
	if o.kitFile != "" && source == "" {
		source = snapshot.Latest
		how.ImpliedSnapshot = true
	}
	usesOwnLog := source == "" && !isEmptyHost // otherwise the plan asks for the kit
	if usesOwnLog && o.as != "" {
		return how, usagef("--as needs --kit or --snapshot")
	}
	if source == "" && o.plan.OtherSwarm {
		return how, usagef("--other-swarm needs --snapshot")
	}
	if usesOwnLog && o.at.text != "" {
		return how, usagef("--at needs --snapshot; to go back in this manager's log, use --rewind-to")
	}
	if usesOwnLog && o.Timeline != "" {
		return how, errTimelineWithoutSnapshot
	}
	how.Snapshot = host.SnapshotRef{Name: source, Identities: o.Identities, Latest: o.Latest, At: o.at.PointInTime, AnySigner: o.anySigner}
	how.RewindTo = o.rewindTo.PointInTime
	if o.snapshot != "" && !how.RewindTo.IsZero() {
		err = usagef("--snapshot and --rewind-to cannot be combined: a rewind uses this manager's own log")
	}
	return how, err
}

// anySignerOptions are the flags of commands that restore a snapshot's contents into a
// swarm.
type anySignerOptions struct{ anySigner bool }

func (o *anySignerOptions) AddFlags(c *cobra.Command) {
	c.Flags().BoolVar(&o.anySigner, "any-signer", false, "use a snapshot even if neither a trusted signer nor the unlock key authenticates it")
}

func newRecoverCommand(s *terminal.Streams) *cobra.Command {
	return group("recover", "Recover lost managers, workers and their data",
		newRecoverEvidenceCommand(s), newRecoverPlanCommand(s), newRecoverRunCommand(s), newRecoverStatusCommand(s), newRecoverRollbackCommand(s), newRecoverUnfenceCommand(s), newRecoverWorkerCommand(s),
		newRecoverRetireCommand(s), newRecoverStackCommand(s), newRecoverUndeleteCommand(s), newRecoverAcceptCommand(s))
}

// repeatFlags returns the flags that c shares with the command next, quoted for a shell.
// It omits only the format of the output and the token.
func repeatFlags(c, next *cobra.Command) string {
	var args []string
	c.Flags().SortFlags = false
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Name == "output" || f.Name == "confirm" || next.Flags().Lookup(f.Name) == nil {
			return
		}
		values := valuesOf(f)
		if f.Value.Type() == "stringSlice" && len(values) > 0 {
			values = []string{strings.Join(values, ",")}
		}
		for _, value := range values {
			args = append(args, argOf(f, value))
		}
	})
	return formatArgs(args)
}

// pinFlag makes repeatFlags print a choice that the command has made, unless value is empty.
func pinFlag(c *cobra.Command, name, value string) {
	if value == "" {
		return
	}
	if list, ok := c.Flags().Lookup(name).Value.(pflag.SliceValue); ok {
		must(list.Replace(nil))
	}
	must(c.Flags().Set(name, value))
}

// shellQuote quotes a word for a shell if it needs quotes.
func shellQuote(s string) string { return sanitize.ShellWord(s) }
