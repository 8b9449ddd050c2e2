package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverPlanCommand(s *terminal.Streams) *cobra.Command {
	o := recoverOptions{}
	c := &cobra.Command{
		Use:   "plan",
		Short: "Show what is wrong and what a recovery would do; change nothing",
		Long: `Examine this manager's log and dockerd, the ports of the other voters, and the
hosts named with --manager. Nothing is changed. The plan begins with a summary:
what is wrong, what the recovery does, what is lost, and the command that runs it.
The details and steps follow. Add --verbose to see connection errors.

The agents of the other managers report on port 2378 how far their logs go and
whether they have a leader. An unreachable manager needs no --fenced if its agent
answers. The agent stops dockerd first, and starts it when the manager rejoins. To
start dockerd earlier, run "recover unfence" on that manager.

--rewind-to returns a working swarm to an earlier point in time. This manager's log
is rewritten, and all other managers leave and rejoin. Name each of them with
--manager, or stop it and name it with --fenced. A rewind reaches back to this
manager's last raft snapshot. You cannot combine it with --snapshot.

A manager that rejoins keeps its node ID, so node.id constraints keep working.
Its old certificate stays valid too. If its disk was stolen, name it with
--new-id. If an ID changes, the run rewrites the constraints.

The plan warns if a store has a snapshot that is newer than the survivor's log.

If all managers are lost, run the command with --kit on a new host. The kit supplies the
stores, the identity, the signers and the unlock key, and implies --snapshot latest. The
plan lists the old nodes, and asks for their new hosts or prints the flags that name them.
Nodes with the same URL share one host. --advertise-addr moves the swarm to a new address.
You must then redirect the workers that have survived.

The plan maps each old node to a host, which gets that node's labels, constraints, data
and bind paths. Host names may change. Name the host of each lost worker with --worker,
and this host's old manager with --as if the plan asks. If only a worker is lost, run the
command on a manager with --kit and --worker, which may also name a node of the swarm.

Each service with a backup of its volumes gets its missing data. With --at or a named
snapshot, that is the newest backup that had finished by then. The plan checks each host
that gets data: the login, root or sudo, swarmdr, restic, the store and the free space.

To move the only manager to a new host, run "recover retire" on the old one first.
If its host has a new address, or is a disk image, use --advertise-addr without a
snapshot. In both cases the plan probes the old address, and refuses if the manager
or its agent answers there. If nothing answers, confirm with --fenced and the
manager's own name that no other copy can start.

With --snapshot, this host becomes the manager that it was before, or else the manager
that took the snapshot. The plan queries the agents of the old managers with the node
certificate in the snapshot, if that is still valid. "latest" is the cluster's newest
snapshot that does not lag behind another one. The plan names anything that may be newer.
If this host has the directory of another swarm, add --other-swarm to rename and keep
it. That swarm may be running, for example after an installer has replaced yours, but
it must have no other nodes.
` + shippedHelp + furthestHelp + `
In a working swarm the plan is a repair. Run it on a healthy manager, or on the
broken one with a working --manager. The repair removes stale nodes and stale voters,
and checks the quorum before each step.

To rebuild a swarm, run the command on the manager with the newest log. It refuses
while a majority of the managers is running.
` + exitHelp,
		Example: `  swarmdr recover plan --manager m1=ssh://root@10.0.0.1 --manager m2=ssh://root@10.0.0.2
  swarmdr recover plan --advertise-addr 10.0.9.3 --fenced m1,m2
  swarmdr recover plan --rewind-to 4711 --manager m2=ssh://root@10.0.0.2 --manager m3=ssh://root@10.0.0.3`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return runRecoverPlan(c, s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func runRecoverPlan(c *cobra.Command, s *terminal.Streams, o *recoverOptions) error {
	namesHosts := slices.ContainsFunc([]string{"manager", "worker", "fenced", "advertise-addr"}, c.Flags().Changed)
	mayAsk := s.IsInteractive() && !o.json() && o.kitFile != "" && !namesHosts
	_, q, err := printRecoverPlan(c, s, o, mayAsk)
	if q == nil {
		return err
	}
	dialog := newHostDialog(c, s)
	if err := dialog.askHosts(q); err != nil {
		return err
	}
	return dialog.planAndRun(o)
}

// printRecoverPlan prints the plan and the hosts that it lacks. With mayAsk, it returns the question for those instead.
func printRecoverPlan(c *cobra.Command, s *terminal.Streams, o *recoverOptions, mayAsk bool) (p *recovery.Plan, ask *restore.Question, err error) {
	ctx := c.Context()
	err = o.withTarget(ctx, s, func(t *restore.Target, how restore.Options, answered func()) (err error) {
		p, err = t.Plan(ctx, how)
		answered()
		q := t.Question()
		lacksHosts := err == nil || slices.ContainsFunc(answerable, func(kind error) bool { return errors.Is(err, kind) })
		if q != nil && lacksHosts && mayAsk {
			ask = q
			return nil
		}
		if err == nil {
			err = writePlan(c, s, o, t, p, how)
		}
		if q != nil && lacksHosts && !o.json() {
			err = errors.Join(err, printQuestion(c, s.Out, q))
		}
		return err
	})
	return p, ask, err
}

// answerable are the refusals for which the list of the old nodes helps.
var answerable = []error{
	recovery.ErrNotHere, recovery.ErrAmbiguousHost, recovery.ErrUnknownWorker, recovery.ErrUnknownManager, restore.ErrHostsNotReady,
}

func writePlan(c *cobra.Command, s *terminal.Streams, o *recoverOptions, t *restore.Target, p *recovery.Plan, how restore.Options) error {
	ctx := c.Context()
	data := dataPlan{forecasts: t.Forecasts(), at: how.DataPoint(&p.Evidence)}
	verdicts, err := t.Verdicts(ctx, p)
	if err != nil {
		return err
	}
	if h := t.Host(); len(verdicts) > 0 {
		data.atRisk = health.AtRisk(verdicts, drill.Known(h, h, p.Evidence.Contents.ClusterID, agent.KnownDrills(ctx, h.Config)))
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, struct {
			*recovery.Plan
			Volumes []volume.Forecast `json:"volumes,omitempty"`
			AtRisk  []volumes.Verdict `json:"at_risk,omitempty"`
		}{p, data.forecasts, data.atRisk})
	}
	pinFlag(c, "store", t.Source().URL)
	pinFlag(c, "timeline", t.Source().Latest.Timeline)
	flags := repeatFlags(c, newRecoverRunCommand(s))
	if !o.at.IsZero() { // "90m" will mean a later point in time
		flags = " --at " + o.at.PointInTime.String() + flags
	}
	if t.Kit() != nil && !o.noSetup && p.Evidence.Snapshot != nil {
		p.Warnings = append(p.Warnings, o.describeSetup(t.Kit(), p))
	}
	return printPlan(s.Out, p, data, flags, isVerbose(c))
}

// isVerbose reports whether the global flag --verbose is set.
func isVerbose(c *cobra.Command) bool {
	verbose, _ := c.Flags().GetBool("verbose") // false without the root command
	return verbose
}

// waitNoticeDelay is the time without output before the waiting notice appears.
const waitNoticeDelay = 2 * time.Second

// startWaitNotice prints a waiting notice on a terminal, unless answered is called first.
func startWaitNotice(s *terminal.Streams) (answered func()) {
	if !s.Terminal {
		return func() {}
	}
	t := time.AfterFunc(waitNoticeDelay, func() {
		fmt.Fprintln(s.Err, "querying dockerd, the other managers and the stores ...")
	})
	return func() { t.Stop() }
}
