package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// unfinishedRecovery is a recovery on this host that has steps left.
type unfinishedRecovery struct {
	Text string `json:"text"`
	// Command continues it. It is empty while the recovery runs.
	Command string `json:"command,omitempty"`

	journal *recovery.Journal
}

// findUnfinished returns nil if there is no unfinished recovery, or this user may not read the journal.
func findUnfinished(s *terminal.Streams, stateDir string) *unfinishedRecovery {
	j, err := health.UnfinishedJournal(stateDir)
	switch {
	case err != nil:
		return &unfinishedRecovery{Text: fmt.Sprintf("It is not known whether the last recovery has finished: %v.", err)}
	case j == nil:
		return nil
	}
	u := &unfinishedRecovery{journal: j}
	name := fmt.Sprintf("The recovery %s of %s", j.Plan.Token, units.Timestamp(j.Begun))
	if j.IsRunning() {
		u.Text = name + " is still running. `swarmdr recover status` shows its progress."
		return u
	}
	u.Text = name + " is unfinished. " + describeStop(j)
	if j.IsOfEarlierRelease() {
		u.Text += " An earlier release of swarmdr began it. Run the command below with that release, and add the flags of its plan."
	}
	u.Command = continueCommand(s, j)
	return u
}

func describeStop(j *recovery.Journal) string {
	if j.Undo != nil {
		return "Its rollback was interrupted."
	}
	for i, step := range j.Plan.Steps {
		if !j.IsDone(i) {
			return fmt.Sprintf("It stopped at step %d of %d: %s.", i+1, len(j.Plan.Steps), step.Text)
		}
	}
	return "A step has failed, and `swarmdr recover status` shows why."
}

func continueCommand(s *terminal.Streams, j *recovery.Journal) string {
	next := newRecoverRunCommand(s)
	if j.Undo != nil {
		next = newRecoverRollbackCommand(s)
	}
	return sanitize.Text("swarmdr recover " + next.Name() + " --confirm " + j.Plan.Token + formatArgs(argsKnownTo(next, j.Args)))
}

func argsKnownTo(c *cobra.Command, args []string) []string {
	return slices.DeleteFunc(slices.Clone(args), func(arg string) bool {
		name, _, _ := splitArg(arg)
		return c.Flags().Lookup(name) == nil
	})
}

// print does not wrap the command, so that it can be copied.
func (u *unfinishedRecovery) print(w io.Writer, screen terminal.Screen) {
	fmt.Fprint(w, screen.Field("Recovery", 10, terminal.Warning, sanitize.Text(u.Text)))
	if u.Command != "" {
		fmt.Fprintf(w, "To continue it: %s\n", u.Command)
	}
	fmt.Fprintln(w)
}

// printContinueHint follows a run. Its command has the corrections that the run has taken, and none that it has refused.
func printContinueHint(s *terminal.Streams, stateDir string) {
	if u := findUnfinished(s, stateDir); u != nil && u.Command != "" && !u.journal.IsOfEarlierRelease() {
		fmt.Fprintf(s.Err, "To continue the recovery:\n%s", terminal.Command(0, u.Command))
	}
}

// offerToContinue shows an unfinished recovery before a new plan is made. On a terminal, it offers to continue that
// recovery instead, with its stored flags and those of c.
func offerToContinue(c *cobra.Command, s *terminal.Streams, o *recoverOptions) (continued bool, err error) {
	h, err := o.readConfig()
	if err != nil {
		return false, nil // the plan reports it
	}
	defer h.Close()
	u := findUnfinished(s, h.Config.StateDir)
	printLatestRecovery(s.Err, s.ErrScreen, h.Config.StateDir, u)
	if u == nil || u.journal == nil || !s.IsInteractive() || o.json() {
		return false, nil
	}
	j := u.journal
	if u.Command == "" {
		return false, exitStatus{exitRefused} // the dialogue would ask for the hosts that the run is replacing
	}
	if j.IsOfEarlierRelease() || j.Undo != nil {
		return false, nil
	}
	p := &prompter{s: s, in: bufio.NewReader(s.In)}
	if !p.askToContinue(c.Context()) {
		return false, p.err
	}
	if err := o.restoreArgs(j.Args); err != nil {
		return true, err
	}
	defer printContinueHint(s, h.Config.StateDir)
	run := restore.RunOptions{Token: j.Plan.Token, Wait: defaultRecoverWait}
	return true, runRecoverRun(c.Context(), s, o, run, repeatFlags(c, newRecoverRollbackCommand(s)))
}

func (p *prompter) askToContinue(ctx context.Context) bool {
	for {
		switch strings.ToLower(p.prompt(ctx, "Continue this recovery now? Otherwise a new plan is made.", "yes or no [yes]")) {
		case "", "y", "yes":
			return p.err == nil
		case "n", "no":
			return false
		}
	}
}

// restoreArgs sets the stored flags that the operator has not given again.
func (o *recoverOptions) restoreArgs(stored []string) error {
	given := o.givenArgs()
	missing := slices.DeleteFunc(argsKnownTo(o.command, stored), func(arg string) bool { return isReplaced(arg, given) })
	if slices.Contains(missing, keyCommandArg) {
		return usagef("add %s again: it is not stored, because it may contain the key", keyCommandArg)
	}
	return o.command.Flags().Parse(missing)
}
