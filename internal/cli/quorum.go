package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/cause"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type quorumOptions struct {
	hostOptions
	outputOptions
	watch bool
	every time.Duration
	safe  bool
}

func newQuorumCommand(s *terminal.Streams) *cobra.Command {
	o := quorumOptions{outputOptions: outputOptions{more: []string{"nagios"}}}
	c := &cobra.Command{
		Use:   "quorum",
		Short: "Show how many more managers you can lose",
		Long: `Show how many managers are reachable, how many more may fail, whether this one can
be stopped safely, and what is wrong.

The voters come from the swarm's API or, without a leader, from the raft log on
disk. If no unlock key decrypts the log, swarmdr uses dockerd's last list of managers,
which has no names. It probes each manager's port, and checks the local log, disk,
certificate and unlock key. A running agent adds the other agents' reports. Without
one, swarmdr asks the other agents only for their probes and their autopilot's
findings.

"You can lose N more" holds for any N managers: one of the others still has two-way
links to a majority, and can lead. If broken links lower N, the first line says so.
A manager that cannot connect to the leader counts only for the links that its own
agent confirms. Other links count as working unless a probe fails. With broken links
and more than 16 reachable managers, N is a lower bound.

This takes less than 2 s however many managers are unreachable, unless the log is
very large. If a majority answers but has no leader, swarmdr waits up to 5 s for
one. If the agent on this manager is slow, swarmdr waits up to 2 s for it, and then
warns.

If this manager is not working, or would not work after a restart, the output shows
the cause, the evidence and the least invasive fix, as status does. Collecting the
evidence takes longer: at most 2 s for the journal, and 1 s for the files on a full
disk.

Without an agent, it warns of a newest backup older than two days, and of a local
drill older than two of its intervals. If a recovery keeps a manager stopped, it
shows the command that releases it.

Zones come from a node label, which is "zone" unless zone_label is configured:
docker node update --label-add zone=a m1.

!! marks a critical finding. - marks advice, which does not change the exit code.

It advises draining a manager only if workers can take over its tasks and no task
would lose its data. If a stop of this manager would harm a service, it calls the
stop safe only "for the quorum", and names the service. With more than 50 workers,
or if the tasks are not listed in time, it refers to "swarmdr services" instead.
With --watch or an agent, the information about services can be 5 minutes old.

-o nagios prints one line with performance data for Nagios and Icinga. It saves
the log's position in the state directory. From the third call within two hours it
detects frequent elections and fast log growth, even without an agent.

--watch redraws every 2 s until q or Ctrl-C, and exits with code 0. If stdout is not
a terminal, it prints a line for each change.

--safe-to-stop is for scripts. It exits with code 0 only if this manager can be
stopped now and no other process holds the lease for stopping managers. Otherwise it
prints the reason and exits with code 2. A manager cannot be stopped if its
configured unlock key does not unlock it. The result describes the current state,
and reserves nothing. The exit code does not consider services. A warning on stderr
names the services that the stop would separate from their data or leave without a
node, or reports that they could not be checked within 2 s. With -o json, they are
also in stop_impact, or the reason is in stop_impact_error.

swarmdr probes 2377/tcp, 7946/tcp and 4789/udp. 4789/udp never answers, so swarmdr
can detect a refusal but not a firewall that drops packets. It skips 7946/udp, where
dockerd would log an error each time.

Exit codes, as Nagios plugins use them:
  0    ok: one or more managers may fail, and all are reachable
  1    warning: there is a quorum, and something is wrong
  2    critical: no quorum, no leader, or a manager is about to fail
  3    unknown: the state could not be read, or invalid usage

With --safe-to-stop:
  0    the quorum survives a stop of this manager
  2    it does not, the manager could not be unlocked again, or the lease is held
  3    unknown: the state could not be read, or invalid usage
`,
		Example: `  swarmdr quorum
  swarmdr quorum -o json
  swarmdr quorum -o nagios
  swarmdr quorum --safe-to-stop
  swarmdr quorum --watch`,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{nagiosCodes: "yes"},
		RunE:        func(c *cobra.Command, _ []string) error { return runQuorum(c.Context(), s, &o) },
	}
	o.hostOptions.AddFlags(c, withEngine|withKey)
	o.outputOptions.AddFlags(c)
	c.Flags().BoolVarP(&o.watch, "watch", "w", false, "redraw until q or Ctrl-C")
	c.Flags().BoolVar(&o.safe, "safe-to-stop", false, "exit with code 0 only if this manager can be stopped now")
	durationVar(c.Flags(), &o.every, "every", 2*time.Second, "refresh interval of --watch")
	return c
}

func (o *quorumOptions) Validate() error {
	if o.watch && o.format != "table" {
		return usagef("--watch prints only a table: run the command in a loop for %s", o.format)
	}
	if o.safe && (o.watch || o.format == "nagios") {
		return usagef("--safe-to-stop has its own exit codes: it does not work with --watch or -o nagios")
	}
	if o.every < 100*time.Millisecond {
		return usagef("--every %s is too short: the minimum is 100ms", o.every)
	}
	return o.outputOptions.Validate()
}

func runQuorum(ctx context.Context, s *terminal.Streams, o *quorumOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	err := o.checkAndPrint(ctx, s)
	if err != nil && o.format == "nagios" && !errors.As(err, new(exitStatus)) {
		fmt.Fprintln(s.Out, nagiosFailed(err))
	}
	return err
}

func (o *quorumOptions) checkAndPrint(ctx context.Context, s *terminal.Streams) error {
	h, err := o.openHost(ctx, s)
	if err != nil {
		return err
	}
	defer h.Close()
	c, err := health.NewCollector(h)
	if err != nil {
		return err
	}
	c.LoadSamples()
	check := func(ctx context.Context) (health.Result, error) {
		seen, err := c.Check(ctx, readRecords(ctx, h, agent.ReportTimeout))
		if o.safe {
			return seen, err
		}
		return c.Diagnose(ctx, seen, err)
	}
	if o.watch {
		c.Quiet = true
		return watchQuorum(ctx, s, o.every, check)
	}
	seen, err := check(ctx)
	if err != nil {
		return printCauses(s, o.format, err)
	}
	if o.safe {
		return o.safeToStop(ctx, s, c, seen)
	}
	if err := o.print(s, seen); err != nil {
		return err
	}
	if o.format == "nagios" {
		c.SaveSamples()
	}
	if seen.Verdict.Status != quorum.StatusOK {
		return exitStatus{int(seen.Verdict.Status)}
	}
	return nil
}

// readRecords is agent.ReadRecords. If no agent runs on this host, a check asks the other agents.
func readRecords(ctx context.Context, h *host.Host, timeout time.Duration) health.Records {
	records := agent.ReadRecords(ctx, h.Config, timeout)
	records.AskAgents = func(ctx context.Context) map[string]health.Local { return backup.AskAgents(ctx, h) }
	return records
}

func (o *quorumOptions) print(s *terminal.Streams, seen health.Result) error {
	switch o.format {
	case "json":
		return terminal.WriteJSON(s.Out, newJSONQuorum(seen))
	case "nagios":
		_, err := fmt.Fprintln(s.Out, nagiosLine(seen))
		return err
	}
	_, err := fmt.Fprint(s.Out, s.Screen.Fit(quorumText(seen))+causesText(s.Screen, seen))
	return err
}

func quorumText(seen health.Result) string {
	v := seen.Verdict
	text := v.Describe()
	if causes := seen.Quorum.Causes; len(causes) > 0 && !slices.ContainsFunc(v.Findings, func(f quorum.Finding) bool { return f.Status >= v.Status }) {
		text = v.DescribeCause(causes[0].Text) // the cause alone has raised the status
	}
	text += stopText(seen.Quorum)
	if name := cmp.Or(cause.Runbook(seen.Quorum.Causes), seen.Verdict.Runbook()); name != "" {
		text += fmt.Sprintf("what to do: swarmdr runbook %s\n", name)
	}
	return text
}

func causesText(screen terminal.Screen, seen health.Result) string {
	if len(seen.Quorum.Causes) == 0 {
		return ""
	}
	return "\n" + status.CausesText(screen, seen.Quorum.Causes)
}

// printCauses prints the causes of a check that failed, if they are known, and returns err.
func printCauses(s *terminal.Streams, format string, err error) error {
	d, ok := errors.AsType[health.DiagnosedError](err)
	switch {
	case ok && d.Status() == quorum.StatusCritical:
		return cmp.Or[error](printCritical(s, format, d), exitStatus{int(d.Status())})
	case ok && format == "json":
		return errors.Join(err, terminal.WriteJSON(s.Out, map[string]any{"status": quorum.StatusUnknown, "error": err.Error(), "causes": d.Causes}))
	case ok && format == "table":
		fmt.Fprint(s.Out, status.CausesText(s.Screen, d.Causes))
		return errors.New(d.Err.Error()) // without its hint
	}
	return err
}

// printCritical prints a failed check whose causes are a verdict.
func printCritical(s *terminal.Streams, format string, d health.DiagnosedError) (err error) {
	switch format {
	case "json":
		err = terminal.WriteJSON(s.Out, map[string]any{"status": d.Status(), "error": d.Error(), "causes": d.Causes})
	case "nagios":
		_, err = fmt.Fprintln(s.Out, nagiosError("CRITICAL", d))
	default:
		text := "This manager has lost its swarm."
		if d.Causes[0].Code == cause.CodeDiskFailed {
			text = "Docker cannot work on this host."
		}
		verdict := s.Screen.Field(d.Status().String(), terminal.LabelWidth, terminal.Bad, text)
		_, err = fmt.Fprint(s.Out, verdict, "\n", status.CausesText(s.Screen, d.Causes))
	}
	return err
}

type jsonQuorum struct {
	health.Quorum
	Causes   []cause.Cause `json:"causes,omitempty"`
	Warnings []string      `json:"warnings"`
	Local    health.Local  `json:"local"`
	// StopImpactError is why --safe-to-stop has no Quorum.StopImpact.
	StopImpactError string `json:"stop_impact_error,omitempty"`
}

func newJSONQuorum(seen health.Result) jsonQuorum {
	return jsonQuorum{Quorum: seen.Quorum, Causes: seen.Quorum.Causes, Warnings: append([]string{}, seen.Verdict.Warnings...), Local: seen.Local}
}

func (o *quorumOptions) safeToStop(ctx context.Context, s *terminal.Streams, c *health.Collector, seen health.Result) error {
	impact, err := c.StopImpact(ctx, seen.Quorum)
	c.CheckLease(ctx, &seen.Quorum) // last, because the lease can change at any time
	result := newJSONQuorum(seen)
	if err != nil {
		result.StopImpact, result.StopImpactError = nil, err.Error()
		s.Notice(fmt.Sprintf("warning: cannot determine what a stop of this manager would do to the services: %s", sanitize.Text(err.Error())))
	} else if result.StopImpact = &impact; !impact.IsZero() {
		s.Notice(fmt.Sprintf("warning: if this manager stops, %s. See `swarmdr runbook maintenance` first.", sanitize.Text(impact.String())))
	}
	if o.json() {
		err = terminal.WriteJSON(s.Out, result)
	} else {
		_, err = fmt.Fprint(s.Out, stopText(result.Quorum))
	}
	if err == nil && !seen.Quorum.SafeToStop {
		err = exitStatus{int(quorum.StatusCritical)}
	}
	return err
}

func stopText(q health.Quorum) string {
	if q.SafeToStop {
		return "this manager can be stopped safely" + sanitize.Text(q.StopCaveat()) + "\n"
	}
	return fmt.Sprintf("this manager cannot be stopped safely: %s\n", q.Why)
}
