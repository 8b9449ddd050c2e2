package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type quorumOptions struct {
	configOptions
	dockerHostOptions
	keyOptions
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
disk. If no unlock key opens the log, swarmdr uses the engine's last list of
managers, which has no names. It probes each manager's port, and checks the local
log, disk, certificate and unlock key. A running agent adds the other agents'
reports.

This takes less than 2 s however many managers are gone, unless the log is very
large. If a majority answers but has no leader, swarmdr waits up to 5 s for one.

Without an agent, it warns of a newest backup older than two days, and of a local
drill older than two of its intervals. If a recovery keeps a manager stopped, it
shows the command that releases it.

Zones are named by a label of the nodes, zone unless zone_label is configured:
docker node update --label-add zone=a m1.

!! marks a critical finding. - marks advice, which does not change the exit code.

-o nagios prints one line with performance data for Nagios and Icinga. It saves
the log's position in the state directory. From the third call within two hours it
detects frequent elections and fast log growth, even without an agent.

--watch redraws every 2 s until q or Ctrl-C, and ends with exit code 0. If stdout
is not a terminal, it prints a line for each change.

--safe-to-stop is for scripts: it ends with 0 only if this manager can be stopped
now, and nobody else holds the right to stop managers; otherwise with 2, and says
why. It is an answer for this moment, and reserves nothing.

swarmdr probes 2377/tcp, 7946/tcp and 4789/udp. The last never answers, so only a
refusal shows, not a firewall that drops packets. It skips 7946/udp, where dockerd
would log an error each time.

Exit codes, as Nagios plugins use them:
  0    ok: one or more managers may fail, and all are reachable
  1    warning: there is a quorum, and something is wrong
  2    critical: no quorum, no leader, or something that soon costs a manager
  3    unknown: nothing could be asked, or bad usage

With --safe-to-stop:
  0    this manager can be stopped safely
  2    it cannot
  3    unknown: nothing could be asked, or bad usage
`,
		Example: `  swarmdr quorum
  swarmdr quorum -o json
  swarmdr quorum -o nagios
  swarmdr quorum --safe-to-stop
  swarmdr quorum --watch`,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{nagiosCodes: "yes"},
		RunE: func(c *cobra.Command, _ []string) error {
			return runQuorum(c.Context(), s, &o)
		},
	}
	o.AddFlags(c)
	return c
}

func (o *quorumOptions) AddFlags(c *cobra.Command) {
	o.configOptions.AddFlags(c)
	o.dockerHostOptions.AddFlags(c)
	o.keyOptions.AddFlags(c)
	o.outputOptions.AddFlags(c)
	c.Flags().BoolVarP(&o.watch, "watch", "w", false, "redraw until q or Ctrl-C")
	c.Flags().BoolVar(&o.safe, "safe-to-stop", false, "end with 0 only if this manager can be stopped now")
	c.Flags().DurationVar(&o.every, "every", 2*time.Second, "how often --watch looks")
}

func (o *quorumOptions) Validate() error {
	if o.watch && o.format != "table" {
		return usagef("--watch prints only a table: run the command in a loop for %s", o.format)
	}
	if o.safe && (o.watch || o.format == "nagios") {
		return usagef("--safe-to-stop has its own exit codes: it does not work with --watch or -o nagios")
	}
	if o.every < 100*time.Millisecond {
		return usagef("--every %s is too often", o.every)
	}
	return o.outputOptions.Validate()
}

func runQuorum(ctx context.Context, s *terminal.Streams, o *quorumOptions) error {
	if err := o.Validate(); err != nil {
		return err
	}
	err := o.checkAndPrint(ctx, s)
	status := exitStatus{}
	if err != nil && o.format == "nagios" && !errors.As(err, &status) {
		fmt.Fprintln(s.Out, nagiosFailed(err))
	}
	return err
}

func (o *quorumOptions) checkAndPrint(ctx context.Context, s *terminal.Streams) error {
	cfg, err := o.Load()
	if err != nil {
		return err
	}
	client, err := engine.Connect(o.Resolve(cfg), engine.Options{})
	if err != nil {
		return err
	}
	defer client.Close()
	l := newQuorumChecker(o, cfg, client)
	l.monitor.Samples = loadSamples(samplesFile(cfg))
	if o.watch {
		return l.watch(ctx, s)
	}
	seen, err := l.check(ctx)
	if err != nil {
		return err
	}
	if o.safe {
		return l.printMayStop(ctx, s, seen)
	}
	if err := o.print(s, seen); err != nil {
		return err
	}
	if o.format == "nagios" {
		saveSamples(samplesFile(cfg), l.monitor.Samples)
	}
	if seen.Verdict.Status != quorum.StatusOK {
		return exitStatus{int(seen.Verdict.Status)}
	}
	return nil
}

func (o *quorumOptions) print(s *terminal.Streams, seen health.Result) error {
	switch o.format {
	case "json":
		return terminal.WriteJSON(s.Out, jsonQuorum{seen.Quorum, append([]string{}, seen.Verdict.Warnings...), seen.Local})
	case "nagios":
		_, err := fmt.Fprintln(s.Out, nagiosLine(seen))
		return err
	}
	_, err := fmt.Fprint(s.Out, s.Screen.Fit(quorumText(seen)))
	return err
}

func quorumText(seen health.Result) string {
	text := seen.Verdict.Describe() + stopText(seen.Quorum)
	if name := seen.Verdict.Runbook(); name != "" {
		text += fmt.Sprintf("what to do: swarmdr runbook %s\n", name)
	}
	return text
}

type jsonQuorum struct {
	health.Quorum
	Warnings []string     `json:"warnings"`
	Local    health.Local `json:"local"`
}

const leaseLimit = 2 * time.Second

// printMayStop prints whether this manager may stop now, and sets the exit code. The count alone
// does not decide: the holder of the lease may be about to stop another manager.
func (l *quorumChecker) printMayStop(ctx context.Context, s *terminal.Streams, seen health.Result) error {
	q := &seen.Quorum
	if q.SafeToStop {
		q.Why = l.leaseObstacle(ctx)
		q.SafeToStop = q.Why == ""
	}
	var err error
	if l.o.format == "table" {
		_, err = fmt.Fprint(s.Out, stopText(*q))
	} else {
		err = l.o.print(s, seen)
	}
	if err == nil && !q.SafeToStop {
		err = exitStatus{int(quorum.StatusCritical)}
	}
	return err
}

// leaseObstacle returns why the lease forbids a stop, or "" if it is free.
func (l *quorumChecker) leaseObstacle(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, leaseLimit)
	defer cancel()
	h, err := lease.Current(ctx, l.client)
	if err != nil {
		return fmt.Sprintf("cannot determine whether somebody is stopping managers: %v", err)
	}
	return describeHolder(h, time.Now())
}

func describeHolder(h lease.Holder, now time.Time) string {
	if health.LeaseFree(h, now) {
		return ""
	}
	return "the right to stop managers is " + h.String()
}

func stopText(q health.Quorum) string {
	if q.SafeToStop {
		return "this manager can be stopped safely\n"
	}
	return fmt.Sprintf("this manager cannot be stopped safely: %s\n", q.Why)
}
