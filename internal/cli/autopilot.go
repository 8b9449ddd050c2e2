package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/agent/autopilot"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

const maxReason = 200

type autopilotOptions struct {
	hostOptions
	outputOptions
}

func (o *autopilotOptions) AddFlags(c *cobra.Command) {
	o.hostOptions.AddFlags(c, withEngine)
	o.outputOptions.AddFlags(c)
}

func newAutopilotCommand(s *terminal.Streams) *cobra.Command {
	o := autopilotOptions{}
	c := &cobra.Command{
		Use:   "autopilot",
		Short: "Show how lost managers are replaced by spares",
		Long: `Show the managers and spares that the autopilot sees, its next step and when it
is due, its findings, and its last steps. Run it on a manager with an agent. It
changes nothing.

The autopilot is part of the agent. autopilot.managers in the configuration enables
it. It only gives advice, unless autopilot.mode is act.
` + exitHelp,
		Example: `  swarmdr autopilot
  swarmdr autopilot -o json`,
		Args: cobra.NoArgs,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
			status, err := agent.AutopilotStatus(ctx, h)
			if err != nil {
				return err
			}
			if o.json() {
				return terminal.WriteJSON(s.Out, status)
			}
			return printAutopilot(s.Out, status)
		}),
	}
	o.AddFlags(c)
	c.AddCommand(newAutopilotPauseCommand(s), newAutopilotResumeCommand(s))
	return c
}

func printAutopilot(w io.Writer, s *membership.Status) error {
	fmt.Fprintf(w, "mode %s: %s, replaced after %s by workers with the label %s\n",
		s.Mode(), words.Count(s.Policy.Managers, "manager", "managers"), config.Duration(s.Policy.ReplaceAfter), s.Policy.Spares)
	fmt.Fprintf(w, "next: %s\n", sanitize.Text(s.Next))
	for _, f := range s.Findings {
		level := "warning"
		if f.Status == quorum.StatusOK {
			level = "note"
		}
		fmt.Fprintf(w, "%s: %s\n", level, sanitize.Text(f.Text))
	}
	if len(s.Findings) > 0 {
		fmt.Fprintf(w, "runbook: swarmdr runbook %s\n", membership.Runbook)
	}
	fmt.Fprintf(w, "\nlast checked %s ago:\n", age(s.At))
	t := terminal.NewTable(w, "HOST", "ROLE", "ZONE", "STATE")
	for _, m := range s.Members {
		if m.Role == membership.RoleSpare && m.Eligible { // JSON keeps the released value
			m.State = strings.Replace(m.State, "fit", "eligible", 1)
		}
		t.Row(sanitize.Text(m.Hostname), m.Role, sanitize.Text(cmp.Or(m.Zone, "-")), sanitize.Text(m.State))
	}
	if err := t.Flush(); err != nil || len(s.Journal.Events) == 0 {
		return err
	}
	fmt.Fprintln(w)
	t = terminal.NewTable(w, "TIME", "BY", "STEP")
	for _, e := range s.Journal.Events {
		t.Row(units.Time(e.At), sanitize.Text(e.By), sanitize.Text(e.String()))
	}
	return t.Flush()
}

func newAutopilotPauseCommand(s *terminal.Streams) *cobra.Command {
	o := autopilotOptions{}
	reason := ""
	c := &cobra.Command{
		Use:   "pause DURATION",
		Short: "Pause the autopilot of the whole swarm for some time",
		Long: `Pause the autopilot on all managers for the given time. A step that has begun is
finished. A new pause replaces the old one. It needs a leader. The command is
harmless if the autopilot is not configured.

The time that a manager is unreachable keeps counting. If the manager is still
unreachable when the pause expires, it may be replaced at once.
` + exitHelp,
		Example: `  swarmdr autopilot pause 2h --reason "engine upgrade"`,
		Args:    cobra.ExactArgs(1),
		RunE: func(c *cobra.Command, args []string) error {
			pause, err := newPause(args[0], reason)
			if err != nil {
				return err
			}
			return setPause(c.Context(), s, &o, pause)
		},
	}
	o.AddFlags(c)
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` to record as the reason")
	return c
}

func newPause(duration, reason string) (*membership.Pause, error) {
	d, err := units.ParseDuration(duration)
	if err != nil || d <= 0 {
		return nil, usagef("pause for %q: expected a duration such as 30m, 2h or 1d", duration)
	}
	if len(reason) > maxReason {
		return nil, usagef("--reason has %d bytes, but the maximum is %d", len(reason), maxReason)
	}
	hostname, err := os.Hostname()
	return &membership.Pause{Until: time.Now().Add(d).UTC(), Reason: reason, By: hostname}, err
}

func newAutopilotResumeCommand(s *terminal.Streams) *cobra.Command {
	o := autopilotOptions{}
	c := &cobra.Command{
		Use:   "resume",
		Short: "Resume the autopilot, and allow it to repeat steps",
		Long: `End the pause for the whole swarm. It is not an error if there is none. It needs a
leader.

The autopilot also stops when someone reverts one of its steps. After resume it
repeats that step, and retries failed steps at once. To keep your change, first
update autopilot.managers or the labels.
` + exitHelp,
		Example: "  swarmdr autopilot resume",
		Args:    cobra.NoArgs,
		RunE:    func(c *cobra.Command, _ []string) error { return setPause(c.Context(), s, &o, nil) },
	}
	o.AddFlags(c)
	return c
}

// setPause resumes the autopilot if pause is nil.
func setPause(ctx context.Context, s *terminal.Streams, o *autopilotOptions, pause *membership.Pause) error {
	if err := o.Validate(); err != nil {
		return err
	}
	h, err := o.openHost(ctx, s)
	if err != nil {
		return err
	}
	defer h.Close()
	client, err := h.Engine()
	if err != nil {
		return err
	}
	err = autopilot.UpdateJournal(ctx, client, func(j *membership.Journal) error {
		j.Pause = pause
		if pause == nil {
			j.Resume()
		}
		return nil
	})
	switch {
	case err != nil:
	case o.json():
		err = terminal.WriteJSON(s.Out, map[string]*membership.Pause{"pause": pause})
	case pause == nil:
		_, err = fmt.Fprintln(s.Out, "the autopilot is not paused, and may repeat steps that failed or that were reverted manually")
	default:
		_, err = fmt.Fprintf(s.Out, "the autopilot is paused until %s\n", units.Time(pause.Until))
	}
	return err
}
