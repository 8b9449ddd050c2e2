package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/ops/setup"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const defaultRecoverWait = 10 * time.Minute

func newRecoverRunCommand(s *terminal.Streams) *cobra.Command {
	o := recoverOptions{}
	run := restore.RunOptions{}
	c := &cobra.Command{
		Use:   "run --confirm TOKEN",
		Short: "Run the plan that the token confirms",
		Long: `Run the plan that "recover plan" showed, with the same flags and its token. For a
rewind, use the index that the plan printed, even if you planned with a time. The
command refuses if the swarm has changed since the plan.

Each finished step is recorded on disk, and "recover status" lists them. After an
interruption, the same command resumes. Before it stops or removes a manager of a
working swarm, it waits for the swarm's lease, so that no backup stops another
manager at the same time.

The run goes on if its terminal is closed or the login is lost. Ctrl-C interrupts it.

A resumed run takes a corrected --manager, --worker or --manager-addr for a node that
has not joined yet, and other keys or credentials. It refuses a flag that would change
the plan. "swarmdr status" shows the command that continues an unfinished recovery.

The last step compares the services with those that ran before. For each service that
does not run, it prints the reason and the remedy. Run the command again to recheck.

With --kit, the run ends with "swarmdr setup" on this host, and then on each host that
it reaches through ssh. A worker gets the credentials that the old one had, and a manager
of a swarm without agents gets the jobs and the recipient of its cron file. With
--no-setup, no backups resume, but the services still start and write to their shares.
Before a rehearsal, read "swarmdr runbook rehearsal".
` + exitHelp + `  8    the managers are back, but services need attention
`,
		Example: `  swarmdr recover run --confirm k3jx7wq2ma --manager m1=ssh://root@10.0.0.1 --manager m2=ssh://root@10.0.0.2`,
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if run.Token == "" {
				return usagef("--confirm is required: `swarmdr recover plan` shows the token")
			}
			return runRecoverRun(c.Context(), s, &o, run, repeatFlags(c, newRecoverRollbackCommand(s)))
		},
	}
	o.AddFlags(c)
	c.Flags().StringVar(&run.Token, "confirm", "", "`TOKEN` of the plan")
	durationVar(c.Flags(), &run.Wait, "wait", defaultRecoverWait, "how long to wait for one manager")
	return c
}

func runRecoverRun(ctx context.Context, s *terminal.Streams, o *recoverOptions, run restore.RunOptions, flags string) error {
	if !o.rewindTo.Time.IsZero() { // the swarm keeps writing
		return usagef("--rewind-to %s: a time may select a different entry by now; use the index that `swarmdr recover plan` printed", o.rewindTo.text)
	}
	s.SurviveHangup() // a dialogue confirms without the flag
	run.Begun = time.Now()
	return o.withTarget(ctx, s, func(t *restore.Target, how restore.Options, answered func()) error {
		run.Progress = func(text string) {
			answered()
			s.Notice(sanitize.Text(text))
		}
		var setupErr error
		run.SetUpHere = func(ctx context.Context, p *recovery.Plan, handover *setup.Handover) error {
			setupErr = setUpAfterRecovery(ctx, s, o, t.Kit(), p, handover)
			return setupErr
		}
		run.Args = o.journalArgs
		j, err := t.Run(ctx, how, run)
		if j != nil || s.HasHungUp() { // otherwise nothing has begun, and the operator reads why
			recordEnding(s, t.Config().StateDir, run.Token, cmp.Or(setupErr, err))
		}
		if err != nil && o.command.Name() == "run" { // the dialogue prints its own command
			defer printContinueHint(s, t.Config().StateDir)
		}
		if err != nil && setupErr == nil && !errors.Is(err, recovery.ErrServicesDown) {
			printRollbackHint(s, j, flags)
			return err
		}
		if err := printJournal(s, j, flags, journalFormat{json: o.json(), omitDone: true}); err != nil {
			return err
		}
		suggestsSetup := !o.noSetup && !o.json()
		if suggestsSetup && t.Kit() == nil && j.Plan.Evidence.Snapshot != nil && len(t.Config().Recipients) == 0 {
			fmt.Fprint(s.Err, s.ErrScreen.Advice("To do", terminal.LabelWidth, terminal.Plain, "No backups run yet. On this host, and then on each other manager, run `swarmdr setup`."))
		}
		if suggestsSetup && setupErr == nil && (t.Kit() != nil || t.UsesCron()) {
			for _, task := range setupTasks(&j.Plan, t.UsesCron()) {
				fmt.Fprint(s.Out, s.Screen.Advice("To do", terminal.LabelWidth, terminal.Plain, task))
			}
		}
		return cmp.Or(setupErr, err)
	})
}
