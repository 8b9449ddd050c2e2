package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverPlanCommand(s *terminal.Streams) *cobra.Command {
	o := recoverOptions{}
	c := &cobra.Command{
		Use:   "plan",
		Short: "Show what is wrong and what a recovery would do; change nothing",
		Long: `Show what is wrong, what a recovery would do, what it would lose, and the command that
runs it. Whether a worker, a manager, the quorum or everything is lost, run this on a
manager that is left, or else on a new host:
  swarmdr recover plan

On a terminal, it asks which host replaces each lost node, and for the recovery kit if it
needs backups. It changes nothing unless you then agree to run the plan. Without a
terminal, it prints a command like those below. "swarmdr runbook NAME" has the details.

All managers are lost (all-managers-lost). On a new host:
  swarmdr recover plan --kit FILE
The quorum is lost (quorum-lost). On the manager with the newest log:
  swarmdr recover plan --fenced m1,m2
One manager is broken (manager-broken). On a healthy manager:
  swarmdr recover plan --manager m1=ssh://root@10.0.0.1
A worker is lost (worker-lost). On a manager:
  swarmdr recover plan --kit FILE --worker w1=ssh://root@10.0.0.4
The address has changed (new-addresses):
  swarmdr recover plan --advertise-addr 10.0.9.3 --fenced m1,m2
` + exitHelp,
		Example: `  swarmdr recover plan --manager m1=ssh://root@10.0.0.1 --manager m2=ssh://root@10.0.0.2
  swarmdr recover plan --advertise-addr 10.0.9.3 --fenced m1,m2
  swarmdr recover plan --rewind-to 4711 --manager m2=ssh://root@10.0.0.2 --manager m3=ssh://root@10.0.0.3`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if continued, err := offerToContinue(c, s, &o); continued || err != nil {
				return err
			}
			return runRecoverPlan(c, s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func runRecoverPlan(c *cobra.Command, s *terminal.Streams, o *recoverOptions) error {
	o.at.pin()
	o.rewindTo.pin()
	_, q, err := printRecoverPlan(c, s, o, s.IsInteractive() && !o.json())
	if q == nil {
		return err
	}
	dialog := newHostDialog(c, s)
	o.offersRun = true
	if len(q.Nodes) == 0 { // only the backups know them
		if !dialog.askKit(o, q) {
			return cmp.Or(dialog.err, err)
		}
		var p *recovery.Plan
		if p, q, err = printRecoverPlan(c, s, o, true); q == nil {
			if err != nil || p.Token == "" {
				return err
			}
			return dialog.offerRun(o, p)
		}
	}
	if err := dialog.askHosts(q); err != nil {
		return err
	}
	if q.NeedsKit && len(o.Named)+len(o.workers) > 0 {
		dialog.askKit(o, q)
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
		lacksHosts = q != nil && (lacksHosts || len(q.Nodes) == 0)
		namesSnapshot := o.snapshot != "" && o.kitFile == ""
		if lacksHosts && mayAsk && !how.NamesNodes() && !namesSnapshot {
			ask = q
			return err
		}
		if err == nil { // the printed commands must read the same backups
			pinFlag(c, "store", t.Source().URL)
			pinFlag(c, "timeline", t.Source().Latest.Timeline)
			if r := p.Evidence.Rewind; r != nil {
				pinFlag(c, "rewind-to", fmt.Sprint(r.Index))
			}
		}
		question := ""
		if lacksHosts && !o.json() {
			question = formatQuestion(s, q, repeatFlags(c, c), c.Flags().Changed("as"))
		}
		if err == nil {
			return writePlan(c, s, o, t, planScreen{planReport: planReport{Plan: p}, at: how.DataPoint(&p.Evidence), question: question})
		}
		if question == "" {
			return err
		}
		fmt.Fprintln(s.Out, question)
		if errors.Is(err, recovery.ErrNothingToDo) {
			return hinted{err, "if a listed node is lost, run the command above. To remove it without a replacement, add --remove NAME to this one"}
		}
		return err
	})
	return p, ask, err
}

// answerable are the refusals for which the list of the old nodes helps.
var answerable = []error{
	recovery.ErrNotHere, recovery.ErrAmbiguousHost, recovery.ErrUnknownWorker, recovery.ErrUnknownManager, restore.ErrHostsNotReady,
	recovery.ErrNothingToDo,
}

func writePlan(c *cobra.Command, s *terminal.Streams, o *recoverOptions, t *restore.Target, v planScreen) error {
	ctx := c.Context()
	p := v.Plan
	v.Volumes = t.Forecasts()
	v.Restarts = restartedServices(p)
	verdicts, err := t.Verdicts(ctx, p)
	if err != nil {
		return err
	}
	if h := t.Host(); len(verdicts) > 0 {
		v.AtRisk = health.AtRisk(verdicts, drill.Known(h, h, p.Evidence.Contents.ClusterID, agent.KnownDrills(ctx, h.Config)))
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, v.planReport)
	}
	if t.Kit() != nil && !o.noSetup && p.Evidence.Snapshot != nil {
		if why := o.setupObstacle(t.Kit(), p); why != "" {
			p.Warnings = append(p.Warnings, why)
		}
	}
	v.flags = runFlags(c, s, o)
	v.offersRun = o.offersRun
	return v.print(s)
}

// runFlags returns the flags of the command that runs the plan.
func runFlags(c *cobra.Command, s *terminal.Streams, _ *recoverOptions) string {
	return repeatFlags(c, newRecoverRunCommand(s))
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
