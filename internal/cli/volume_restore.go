package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

const workerUsage = "`NAME=URL` of a new host that replaces the lost worker NAME, such as w1=ssh://root@10.0.0.4 (repeatable)"

type volumeRestoreOptions struct {
	hostOptions
	outputOptions
	identityOptions
	managerOptions
	restore volume.RestoreOptions
	at      timeValue
	workers []string
}

func newVolumeRestoreCommand(s *terminal.Streams) *cobra.Command {
	o := volumeRestoreOptions{}
	c := &cobra.Command{
		Use:   "restore SERVICE",
		Short: "Restore the data of a service, and start the service",
		Long: `Restore the newest good backup of a service on each node that lacks its data. If no
node lacks it, restore it on each node that runs the service. Run it on a manager, with
the kit or an identity. The service is held during the restore, and then released.

A restore fills volumes that are missing or empty. It never overwrites data. With
--keep-old, it renames the existing data. If it would stop a task, rename data,
replace a worker or skip a newer backup that is suspect, it first shows that and the
command that confirms it.

A running service is stopped only after its files are downloaded, and starts again if the
restore fails before it has changed them. After any other error or an interruption, the
service stays held. Run the same command again.

If a worker is lost, do not join its replacement by hand: a service could start there
on an empty volume. Name the new host with --worker. swarmdr holds the old node's
services, joins the host, gives it the old node's labels, and removes the old node.

` + timeHelp + `
` + exitHelp + `  8    the data is restored, but the service does not run or is still held
`,
		Example: `  swarmdr volume restore db --kit /root/swarmdr-kit.txt`,
		Args:    cobra.ExactArgs(1),
	}
	c.RunE = o.hostRun(s, o.outputOptions.Validate, func(ctx context.Context, h *host.Host, args []string) error {
		steps, err := o.run(ctx, s, h, args[0])
		if unconfirmed, ok := errors.AsType[volume.UnconfirmedError](err); ok {
			flags := repeatFlags(c, c)
			if o.at.text != "" { // "90m" will mean a later time
				flags += " --at " + o.at.Time.UTC().Format(time.RFC3339Nano)
			}
			err = hinted{err, "to confirm, run `swarmdr volume restore " + shellQuote(args[0]) + " --confirm " + unconfirmed.Token + flags + "`"}
			if o.json() {
				return cmp.Or(terminal.WriteJSON(s.Out, map[string]any{"steps": steps, "token": unconfirmed.Token}), err)
			}
			o.printPlan(s.Out, steps)
			return err
		}
		if o.json() && len(steps) > 0 {
			return cmp.Or(err, terminal.WriteJSON(s.Out, map[string]any{"steps": steps}))
		}
		o.printResult(s.Out, steps)
		return err
	})
	o.hostOptions.AddFlags(c, withEngine|withStores|withKit)
	addFlags(c, &o.outputOptions, &o.identityOptions, &o.managerOptions)
	f := c.Flags()
	f.Var(&o.at, "at", "use the newest backup that had finished by this `TIME`")
	f.StringVar(&o.restore.From, "from", "", "use the backups of this `NODE`, a host name or ID")
	f.StringVar(&o.restore.On, "on", "", "restore on this `NODE`, a host name or ID (default: the node that had the data)")
	f.StringArrayVar(&o.workers, "worker", nil, workerUsage)
	f.BoolVar(&o.restore.KeepOld, "keep-old", false, "rename existing data to PATH.swarmdr-old-TIME, and restore in its place")
	f.BoolVar(&o.restore.Suspect, "suspect", false, "use the newest backup even if it is suspect")
	f.BoolVar(&o.restore.AnySigner, "any-signer", false, "use a backup even if this host has no trusted signers")
	f.StringVar(&o.restore.Token, "confirm", "", "`TOKEN` that the command has printed")
	durationVar(f, &o.restore.Wait, "wait", 5*time.Minute, "how long to wait for a task to stop or to start")
	return c
}

func (o *volumeRestoreOptions) run(ctx context.Context, s *terminal.Streams, h *host.Host, service string) (_ []*volume.Step, err error) {
	o.restore.Identities, o.restore.At, o.restore.Progress = o.Identities, o.at.Time, volumeProgress(s)
	if o.restore.Hosts, err = o.Connect(); err != nil {
		return nil, err
	}
	defer host.CloseManagers(o.restore.Hosts)
	if o.restore.Workers, err = o.ConnectWorkers(o.workers); err != nil {
		return nil, err
	}
	defer host.CloseManagers(o.restore.Workers)
	return volume.Restore(ctx, h, service, o.restore)
}

func describeReplacement(name, url string) string {
	return fmt.Sprintf("The host at %s joins as a worker. It gets the labels of %s, whose old node is removed.", url, name)
}

func (o *volumeRestoreOptions) printPlan(w io.Writer, steps []*volume.Step) {
	for _, worker := range o.restore.Workers {
		fmt.Fprintln(w, sanitize.Text(describeReplacement(worker.Name, worker.Target)))
	}
	for _, s := range steps {
		fmt.Fprintln(w, sanitize.Text(s.String()))
		if s.Stops {
			fmt.Fprintln(w, "  Its tasks on that node are stopped until the data is restored.")
		}
		if s.Isolates {
			fmt.Fprintln(w, "  While the dump is loaded, the service has no networks and no published ports.")
		}
		o.printPresent(w, s)
	}
}

func (o *volumeRestoreOptions) printPresent(w io.Writer, s *volume.Step) {
	for _, d := range s.Present {
		if o.restore.KeepOld {
			fmt.Fprintf(w, "  The current data in %s is renamed and kept.\n", sanitize.Text(d.String()))
		} else {
			fmt.Fprintf(w, "  The current data in %s stays in place of the backup.\n", sanitize.Text(d.String()))
		}
	}
}

func (o *volumeRestoreOptions) printResult(w io.Writer, steps []*volume.Step) {
	for _, s := range steps {
		if s.Done {
			fmt.Fprintln(w, sanitize.Text(s.String()))
		}
		for _, path := range s.OldPaths {
			fmt.Fprintf(w, "  The old data is in %s on %s. Remove it when you no longer need it.\n", sanitize.Text(path), sanitize.Text(s.Hostname))
		}
	}
}
