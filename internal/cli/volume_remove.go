package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

func newVolumeRemoveCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	remove := volume.RemoveOptions{Progress: volumeProgress(s)}
	c := &cobra.Command{
		Use:   "remove [SERVICE...]",
		Short: "Remove the backups of removed services and lost hosts",
		Long: `Remove the backups that the swarm no longer uses, and their data. Those are the backups
of removed services, of services that have opted out, and of nodes that a service has
left. If you name services, remove all their backups, even those in use. Run it on a
manager. It first shows the backups and the command that confirms their removal.

Each node prunes its own repository. The repository of a lost host is deleted with its
last backup, for which this host needs the permission to delete below volume-data/.

Backups that another swarm with the same ID may need are kept, such as those that a copy
has inherited. Nothing is removed while a record cannot be read.
` + exitHelp,
		Example: `  swarmdr volume remove`,
		Args:    cobra.ArbitraryArgs,
	}
	c.RunE = o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, args []string) error {
		remove.Services = args
		if remove.Unreadable && (len(args)+len(remove.Gone) > 0 || remove.Node != "" || remove.Damaged) {
			return usagef("--unreadable takes no services, and excludes --node, --damaged and --timeline")
		}
		selected, err := volume.Remove(ctx, h, remove)
		unconfirmed, isPlan := errors.AsType[volume.UnconfirmedError](err)
		if isPlan {
			command := "swarmdr volume remove"
			for _, name := range args {
				command += " " + shellQuote(name)
			}
			err = hinted{err, "to confirm, run `" + command + " --confirm " + unconfirmed.Token + repeatFlags(c, c) + "`"}
		}
		switch {
		case err != nil && !isPlan:
			return err
		case out.json():
			return cmp.Or(terminal.WriteJSON(s.Out, map[string]any{"backups": append([]volume.Series{}, selected...), "removed": !isPlan, "token": unconfirmed.Token}), err)
		case len(selected) == 0:
			fmt.Fprintln(s.Out, "There are no such backups to remove.")
			return nil
		case isPlan:
			fmt.Fprintln(s.Out, "These backups would be removed permanently:")
		default:
			fmt.Fprintln(s.Out, "Removed these backups:")
		}
		return cmp.Or(printSeries(s.Out, selected), err)
	})
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	f := c.Flags()
	f.StringVar(&remove.Node, "node", "", "remove only backups of this `NODE`, a host name or ID")
	f.BoolVar(&remove.Damaged, "damaged", false, "remove the damaged backups that a good one has replaced, and accept the loss of vanished ones")
	f.BoolVar(&remove.Unreadable, "unreadable", false, "remove only the records that are damaged, untrusted or from a newer swarmdr")
	f.StringArrayVar(&remove.Gone, "timeline", nil, "confirm that the swarm of the timeline `ID` is gone, and remove its unused backups too (repeatable)")
	f.StringVar(&remove.Token, "confirm", "", "`TOKEN` that the command has printed")
	return c
}

func printSeries(w io.Writer, all []volume.Series) error {
	t := terminal.NewTable(w, "SERVICE", "NODE", "BACKUPS", "NEWEST", "SIZE", "NOTE")
	for _, s := range all {
		t.Row(s.Service, s.Hostname, s.Backups, units.Time(s.Newest), units.Size(s.Bytes), cmp.Or(s.Reason, "the service has data on this node"))
	}
	return t.Flush()
}
