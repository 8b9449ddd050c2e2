package cli

import (
	"context"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/agent"
	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/cluster/standing"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

type statusOptions struct {
	hostOptions
	outputOptions
	repeatAfter time.Duration
}

func newStatusCommand(s *terminal.Streams) *cobra.Command {
	o := statusOptions{}
	o.checksReplacement = true
	c := &cobra.Command{
		Use:   "status",
		Short: "Show the health of the swarm and its backups",
		Long: `Show what is wrong and what to do, and then the quorum, each manager's last backup,
the protected services, the last drill and what runs next. It queries the swarm, the
stores and the agent of this manager, and changes nothing. It also works without a
quorum. Where no agent is installed, it judges the ages of the backups by the times in
/etc/cron.d/swarmdr, or else by the configured schedules.

Findings with one cause or one remedy are one entry, and "To do" is for the cause to
fix first. --verbose shows each finding in full, all advice, the node IDs, and the last
backup and drill of each service.

An unfinished recovery on this host is shown first, with the command that continues it,
and is a warning. With -o json it is in unfinished_recovery.

If this manager is not working, the output shows the cause, the evidence and
the least invasive fix. It also warns if dockerd would not start again. The runbook
engine-down lists the causes. With -o json they are in causes, even if the exit code
is 3.

The agents report for all managers: failing schedules, a unit that is not enabled, a
manager that is not set up, and what the recovery kit lacks. It warns until the unlock
key is known to be off the managers: stored for the kit, or confirmed with
"swarmdr key escrow --confirm-copy". A drill with the kit counts wherever it ran.

It names the services that are not running, have moved or can move without their
data, or are pinned to a node ID. They do not change the exit code, but a service that
is held is a warning, and so is one with backed-up data whose tasks fail or do not run. If the
swarm does not list its tasks within 5 s, the services are shown as not known, which is a
warning too.

It shows which services would return after the loss of all hosts, and the age of their
data. It warns of data or an image without a backup, of a backup that has failed, is too
old or has a live copy of a database, and of a node that cannot make backups. It lists
the containers outside the swarm, which a recovery does not start. The status page, the
metrics and the notifications have the same findings.

On a worker, it checks dockerd, its disk and restic, and warns if the host has the unlock
key. The exit code is 3 unless the host is set up as a worker, with a store and without
recipients or schedules.

On a host that was replaced while it was lost, it shows only that, the data on its disk,
and how to retire the host or take it back.

It repeats the warnings of "swarmdr config check". They do not change the exit code.
An agent that has not loaded its changed configuration file is a warning.

cron mails the screen if the exit code is not 0. With --repeat-after, a standing warning
has the exit code 1 once in that time. A new warning, and anything worse, counts at once.

Exit codes, the same as for quorum:
  0    nothing is wrong
  1    warning
  2    critical
  3    unknown: the state could not be read, or invalid usage
`,
		Example: `  swarmdr status
  swarmdr status -o json`,
		Args:        cobra.NoArgs,
		Annotations: map[string]string{nagiosCodes: "yes"},
		PreRunE:     func(*cobra.Command, []string) error { return o.Validate() },
		RunE:        o.hostRun(s, nil, func(ctx context.Context, h *host.Host, _ []string) error { return runStatus(ctx, s, h, &o) }),
	}
	o.hostOptions.AddFlags(c, withEngine|withKey)
	o.outputOptions.AddFlags(c)
	durationVar(c.Flags(), &o.repeatAfter, "repeat-after", 0, "for cron: exit with 0 if this flag has reported the same warnings within that time")
	return c
}

func (o *statusOptions) Validate() error {
	if o.repeatAfter < 0 {
		return usagef("--repeat-after must not be negative")
	}
	return o.outputOptions.Validate()
}

func runStatus(ctx context.Context, s *terminal.Streams, h *host.Host, o *statusOptions) error {
	record := standing.Read(h.Config.StateDir)
	if record.Verdict != nil {
		if found := standing.Check(ctx, h, health.RefreshTimeout); found.Verdict != nil {
			return printReplaced(ctx, s, h, found.Known, o.json())
		}
	}
	unfinished := findUnfinished(s, h.Config.StateDir)
	if !o.json() {
		above, below := describeLatestRecovery(s.Screen, h.Config.StateDir, unfinished)
		fmt.Fprint(s.Out, above)
		defer fmt.Fprint(s.Out, below)
	}
	partition := record.SearchPartition(ctx, h, health.RefreshTimeout)
	records := readRecords(ctx, h, health.RefreshTimeout)
	agent.InspectKit(ctx, h, &records)
	agent.InspectSchedules(h, &records)
	r, err := health.Refresh(ctx, h, records)
	hasStoppedAgent := record.NodeID != "" && !records.HasAgent()
	if hasStoppedAgent || r.Local.State == string(engine.StateLocked) {
		found := standing.Check(ctx, h, health.RefreshTimeout)
		if found.Verdict != nil {
			return printReplaced(ctx, s, h, found.Known, o.json())
		}
		r.DemotedBy = found.DemotedBy
	}
	hasNoLog := err != nil || r.Local.Index == 0 // a demoted manager may still know the voters
	if hasNoLog {
		if n, _ := health.InspectNode(ctx, h); n != nil && n.IsWorker { // Refresh has met the same error
			return o.printWorker(ctx, s, h, n, records.Agent.Local.Unloaded)
		}
	}
	if err != nil {
		return printCauses(s, o.format, err)
	}
	r.Partition = <-partition
	summary := status.Summarize(r, records.HasAgent(), len(h.Config.Schedules) > 0)
	summary.ConfigWarnings = configWarnings(h)
	if services, err := r.Services(); err != nil {
		summary.ServicesError = err.Error()
	} else {
		summary.Services = new(services.WithLeftData(r.Data.LeftData()).Summary())
	}
	if unfinished != nil {
		summary.Status = max(summary.Status, quorum.StatusWarning)
	}
	if o.json() {
		err = terminal.WriteJSON(s.Out, struct {
			Recovery *unfinishedRecovery `json:"unfinished_recovery,omitempty"`
			status.Summary
		}{unfinished, summary})
	} else if s.Verbose {
		_, err = fmt.Fprint(s.Out, summary.VerboseText(s.Screen))
	} else {
		_, err = fmt.Fprint(s.Out, summary.Text(s.Screen))
	}
	isRepetition := o.repeatAfter > 0 && summary.IsRepetition(h.Config.StateDir, o.repeatAfter)
	if err == nil && summary.Status != quorum.StatusOK && !isRepetition {
		return exitStatus{int(summary.Status)}
	}
	return err
}
