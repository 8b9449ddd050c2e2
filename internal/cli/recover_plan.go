package cli

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverPlanCommand(s *terminal.Streams) *cobra.Command {
	o := recoverOptions{}
	c := &cobra.Command{
		Use:   "plan",
		Short: "Show what is wrong and what a recovery would do; change nothing",
		Long: `Examine this surviving manager's log and daemon, the ports of the other voters,
and the daemons named with --manager. Show the situation, the steps of a recovery,
what is kept and lost, and the token that confirms this plan. Nothing is changed.

The other managers' agents report on port 2378 how far their logs go and whether
they have a leader. A silent manager whose agent answers needs no --fenced: the
agent stops its dockerd first, and starts it when the manager joins again. To
start it earlier, run "recover unfence" there.

With --rewind-to the swarm goes back to an earlier moment even though it works:
this manager is rewritten as it was then, and all others leave and join again.
Each must be named with --manager, or be stopped and named with --fenced. It
reaches as far back as the log of this manager, to its last raft snapshot; you
cannot combine it with --snapshot.

A manager that rejoins keeps its node ID, so node.id constraints keep working.
Its old certificate stays valid too: if its disk was stolen, name it with
--new-id. Where an ID changes, the run rewrites the constraints.

If a store has a snapshot that goes further than the log of the survivor, the plan warns
of it.

If all managers are lost, run it with --kit on a new host that has the address of any
old manager. The kit supplies the stores, the identity, the signers and the unlock key,
and implies --snapshot latest. Name each other host with --manager: the plan prints
these flags. On a host with another address it lists the old managers and stops.
--advertise-addr moves the swarm to that address, which the workers must then be told.

The run restores the missing data of each service that has a backup of its volumes.
With --at, it uses the newest backup that had finished by then. If a worker with such
data is lost too, name its new host with --worker.

To move the only manager to a new host, run "recover retire" on the old one first.
If its host has a new address, or is a disk image, give --advertise-addr without a
snapshot. In both cases the plan probes the old address, and refuses if the manager
or its agent answers there. If nothing answers, confirm with --fenced and the
manager's own name that no other copy can start.

With --snapshot, when all managers are lost, this host becomes the manager that it
was, or else the snapshot's manager. Agents of old managers are asked with the node
certificate in the snapshot, as long as it is valid. Latest is the newest of a
cluster that does not lag behind another; what may be newer is named in the plan.
The directory of another swarm is set aside only with --other-swarm. That swarm may be
running, as after an installer has replaced yours, but it must have no other nodes.
` + shippedHelp + furthestHelp + `
In a working swarm the plan is a repair. Run it on a healthy manager, or on the
broken one with a working --manager. It removes the remains of dead managers, and
counts the quorum before each step.

Run it on the manager with the newest log. To rebuild a swarm it refuses while a majority of the
managers is alive.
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
	ctx := c.Context()
	return o.withTarget(ctx, s, func(t *restore.Target, how restore.Options, answered func()) error {
		p, err := t.Plan(ctx, how)
		answered()
		if err != nil {
			return err
		}
		data := dataPlan{t.Forecasts(ctx, p, how), t.DataPoint(p, how), o.workers}
		if o.json() {
			return terminal.WriteJSON(s.Out, struct {
				*recovery.Plan
				Volumes []volume.Forecast `json:"volumes,omitempty"`
			}{p, data.forecasts})
		}
		pinFlag(c, "store", t.Source().URL)
		pinFlag(c, "timeline", t.Source().Latest.Timeline)
		flags := repeatFlags(c, newRecoverRunCommand(s))
		if !o.at.IsZero() { // "90m" will mean a later point in time
			flags = " --at " + o.at.PointInTime.String() + flags
		}
		if t.Kit() != nil && !o.noSetup {
			p.Warnings = append(p.Warnings, o.describeSetup(t.Kit(), p))
		}
		return printPlan(s.Out, p, data, flags)
	})
}

// waitNoticeDelay is how long a command is silent before the waiting notice appears.
const waitNoticeDelay = 2 * time.Second

// startWaitNotice prints a waiting notice on a terminal, unless answered is called first.
func startWaitNotice(s *terminal.Streams) (answered func()) {
	if !s.Terminal {
		return func() {}
	}
	t := time.AfterFunc(waitNoticeDelay, func() {
		fmt.Fprintln(s.Err, "asking dockerd, the other managers and the stores ...")
	})
	return func() { t.Stop() }
}
