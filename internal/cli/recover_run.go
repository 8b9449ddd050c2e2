package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func newRecoverRunCommand(s *terminal.Streams) *cobra.Command {
	o := recoverOptions{}
	token, wait := "", 10*time.Minute
	c := &cobra.Command{
		Use:   "run --confirm TOKEN",
		Short: "Carry out the plan that the token confirms",
		Long: `Carry out the plan that "recover plan" showed, with the same flags and its token.
A rewind takes the index that the plan printed, even if you gave plan a time.
It refuses if the evidence has changed since. Each finished step is noted on
disk: after an interruption the same command goes on where it stopped. Before it
stops or removes a manager of a working swarm, it waits for the lease of the
swarm, as backups do, so that no backup stops another one meanwhile.
` + exitHelp,
		Example: `  swarmdr recover run --confirm k3jx7wq2ma --manager m1=ssh://root@10.0.0.1 --manager m2=ssh://root@10.0.0.2`,
		Args:    cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			if token == "" {
				return usagef("no --confirm: `swarmdr recover plan` shows the token")
			}
			o.again = flagsAgain(c, newRecoverRollbackCommand(s))
			return runRecoverRun(c.Context(), s, &o, token, wait)
		},
	}
	o.AddFlags(c)
	c.Flags().StringVar(&token, "confirm", "", "`TOKEN` of the plan")
	c.Flags().DurationVar(&wait, "wait", wait, "how long to wait for one manager")
	return c
}

func runRecoverRun(ctx context.Context, s *terminal.Streams, o *recoverOptions, token string, wait time.Duration) error {
	if err := o.refuseTime(); err != nil {
		return err
	}
	answered := startWaitNotice(s)
	defer answered()
	t, err := o.open(ctx, s)
	if err != nil {
		return err
	}
	defer t.close()
	if err := refuseHeld(t.cfg); err != nil {
		return err
	}
	if err := t.outage.TakeOver(ctx); err != nil {
		return err
	}
	say := func(text string) {
		answered()
		fmt.Fprintln(s.Err, text)
	}
	j, err := recovery.Run(ctx, token, recovery.RunOptions{
		Gather: t.gather, Plan: t.plan, Control: t.outage, StateDir: t.cfg.StateDir, Wait: wait,
		Lease: recoveryLease{cfg: t.cfg, wait: wait, say: say}, Progress: say,
	})
	if err != nil {
		printRollbackHint(s, j, o.again)
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, j)
	}
	return printJournal(s.Out, j, o.again)
}
