package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/docker/dockerd"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

type retireOptions struct {
	hostOptions
	outputOptions
	recipientOptions
	to, token   string
	undo, force bool
}

func (o *retireOptions) Validate() error {
	switch {
	case o.undo && o.token == "":
		return usagef("--undo needs --confirm: `swarmdr recover retire` shows the token")
	case o.force && !o.undo:
		return usagef("--discard-newer needs --undo")
	}
	return o.outputOptions.Validate()
}

func newRecoverRetireCommand(s *terminal.Streams) *cobra.Command {
	o := retireOptions{}
	c := &cobra.Command{
		Use:   "retire --new-addr ADDRESS",
		Short: "Stop the only manager permanently, to move it to a new host",
		Long: `Stop the only manager of a swarm permanently, so that "recover run" can restore it on
a new host. Without --confirm, the command changes nothing. It lists the services
that stop and the data that no backup covers, and prints the token.

With --confirm, it stops the services that write to data with backups, on all nodes,
and backs that data up. Other tasks on workers keep running. Then it stops dockerd
and its containers, takes a last backup of the swarm, and renames the swarm directory.
If dockerd starts again, as after a reboot, it is in no swarm. The agent stays idle,
and backups are refused. Volumes and images stay where they are.

If a step fails or a backup is suspect, everything is started again. If the command is
killed, run it again. On a retired host, it prints the next steps again.

--undo puts the directory back, and starts dockerd and the services. It refuses if the
swarm answers at the new address, or if a store has a newer backup. A locked manager
does not answer, so check the new host first.
` + exitHelp,
		Example: `  swarmdr recover retire --new-addr 10.0.9.3
  swarmdr recover retire --new-addr 10.0.9.3 --confirm k3jx7wq2ma
  swarmdr recover retire --undo --confirm k3jx7wq2ma`,
		Args: cobra.NoArgs,
	}
	o.knowsRetirement = true
	c.RunE = o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, _ []string) error {
		if o.undo {
			return runUnretire(ctx, s, h, &o)
		}
		return runRetire(ctx, s, h, &o, repeatFlags(c, c))
	})
	o.hostOptions.AddFlags(c, withEngine|withKey|withStores)
	addFlags(c, &o.outputOptions, &o.recipientOptions)
	f := c.Flags()
	f.StringVar(&o.to, "new-addr", "", "IP `ADDRESS` that the manager will have on the new host")
	f.StringVar(&o.token, "confirm", "", "`TOKEN` of the plan")
	f.BoolVar(&o.undo, "undo", false, "make this host the manager again")
	f.BoolVar(&o.force, "discard-newer", false, "with --undo: continue even if a store has a newer backup, whose changes are lost")
	return c
}

func runRetire(ctx context.Context, s *terminal.Streams, h *host.Host, o *retireOptions, flags string) (err error) {
	how := restore.RetireOptions{To: o.to, Recipients: o.Recipients, Progress: volumeProgress(s)}
	var r *dockerd.Retirement
	if o.token == "" {
		r, err = restore.PlanRetirement(ctx, h, how)
	} else {
		r, err = restore.Retire(ctx, h, o.token, how)
	}
	if err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, r)
	}
	var b strings.Builder
	if r.Finished.IsZero() {
		printRetirePlan(&b, r, flags)
	} else {
		printRetired(&b, r)
	}
	_, err = io.WriteString(s.Out, b.String())
	return err
}

func runUnretire(ctx context.Context, s *terminal.Streams, h *host.Host, o *retireOptions) error {
	r, err := restore.Unretire(ctx, h, restore.UnretireOptions{Token: o.token, Force: o.force, Progress: volumeProgress(s)})
	switch {
	case err != nil:
		return err
	case o.json():
		return terminal.WriteJSON(s.Out, map[string]any{"undone": r})
	case r == nil:
		fmt.Fprintln(s.Out, "This host is not retired.")
	default:
		fmt.Fprintf(s.Out, "%s is the manager again. If systemd does not run its agent, start the agent.\n", sanitize.Text(r.Hostname))
	}
	return nil
}

func printRetirePlan(b *strings.Builder, r *dockerd.Retirement, flags string) {
	name := sanitize.Text(r.Hostname)
	fmt.Fprintf(b, "SITUATION\n  %s, node %s, is the only manager of the swarm %s. It moves to %s.\n", name, r.NodeID, r.ClusterID, r.To)
	printDataToCopy(b, r)
	fmt.Fprintf(b, "\nWHAT STOPS\n  All containers on %s.\n", name)
	if len(r.Stops) > 0 {
		fmt.Fprintf(b, "  These services on all nodes, until the recovery or --undo: %s.\n", sanitize.Text(strings.Join(r.Stops, ", ")))
	}
	if len(r.Workers) > 0 {
		b.WriteString("  The other tasks on workers keep running.\n")
	}
	b.WriteString("\nPLAN\n")
	details := map[string]string{
		restore.RetireSnapshot: " of the swarm. The new host must be able to read its store",
		restore.RetireRename:   " to " + r.Kept + ", so that dockerd stays out of the swarm",
	}
	for i, step := range restore.RetireSteps(r) {
		fmt.Fprintf(b, "  %d. %s%s.\n", i+1, strings.ToUpper(step[:1])+step[1:], details[step])
	}
	b.WriteString("\n")
	if !r.Begun.IsZero() {
		fmt.Fprintf(b, "This retirement is not finished. To undo it: swarmdr recover retire --undo --confirm %s\n", r.Token)
	}
	fmt.Fprintf(b, "To run this plan: swarmdr recover retire --confirm %s%s\n", r.Token, flags)
}

func printDataToCopy(b *strings.Builder, r *dockerd.Retirement) {
	if r.BacksUpData {
		b.WriteString("  The recovery restores the data that has backups. Do not copy that data by hand.\n")
		b.WriteString("  If a new host has an older copy, move it away, or add --keep-old to the recovery.\n")
	}
	if len(r.Data) == 0 {
		b.WriteString("  Nothing needs to be copied from this host.\n")
	} else {
		b.WriteString("\nDATA TO COPY: no backup contains it\n")
		printLocalData(b, r.Data)
		b.WriteString("  Copy volumes and paths once dockerd has stopped. Create each volume on the new host first.\n")
	}
	if len(r.WorkerData) > 0 {
		b.WriteString("\nDATA TO COPY IF ITS WORKER MOVES TOO: no backup contains it\n")
		printLocalData(b, r.WorkerData)
		b.WriteString("  After the retirement, stop dockerd on that worker, and then copy its volumes and paths.\n")
	}
}

func printLocalData(b *strings.Builder, data []dockerd.LocalData) {
	for _, d := range data {
		user := "no known service"
		if d.Service != "" {
			user = "service " + d.Service
		}
		line := fmt.Sprintf("%s %s (%s)", d.Kind, d.Source, user)
		if d.Hostname != "" {
			line += " on " + d.Hostname
		}
		switch {
		case d.Kind == workload.Image:
			line += ": unless a registry has it, use `docker save` and `docker load`"
		case d.Shared:
			line += ": needs no copy if the new host mounts the same share"
		case d.Hostname == "":
			line += ": " + cmp.Or(d.Path, "has driver options; see `docker volume inspect`")
		}
		fmt.Fprintf(b, "  %s\n", sanitize.Text(line))
	}
}

func printRetired(b *strings.Builder, r *dockerd.Retirement) {
	name := sanitize.Text(r.Hostname)
	fmt.Fprintf(b, "%s was retired at %s. If you start its dockerd, it is in no swarm.\n", name, units.Timestamp(r.Finished))
	fmt.Fprintf(b, "  last backup      %s\n  swarm directory  %s\n", r.Snapshot, r.Kept)
	if len(r.Stops) > 0 {
		fmt.Fprintf(b, "  stopped services %s\n", sanitize.Text(strings.Join(r.Stops, ", ")))
	}
	printDataToCopy(b, r)
	fmt.Fprintf(b, "\nOn the new host, run this and then the command that it prints:\n  swarmdr recover plan --kit KITFILE --snapshot %s --advertise-addr %s --fenced %s\n", r.Snapshot, r.To, shellQuote(name))
	b.WriteString("Without a kit, use --store, --identity and, with autolock, --unlock-key-file.\n")
	if len(r.Workers) > 0 {
		b.WriteString("For each worker that moves too, add --worker NAME=ssh://USER@NEWHOST.\n")
		fmt.Fprintf(b, "Then, on each worker that stays (of %s):\n  swarmdr recover worker --managers %s\n", sanitize.Text(words.List(r.Workers)), r.To)
	}
	fmt.Fprintf(b, "\nTo undo this, until the new host runs the swarm: swarmdr recover retire --undo --confirm %s\n", r.Token)
}

// noteRetirement explains why commands find no swarm on a retired host.
func noteRetirement(h *host.Host) {
	if r, _ := dockerd.ReadRetirement(h.Config.StateDir); r != nil {
		h.Noticef("note: this host's manager was stopped for a move to %s. `swarmdr recover retire` shows the next steps.", r.To)
	}
}
