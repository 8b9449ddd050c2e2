package cli

import (
	"context"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/catalog"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func newSnapshotProtectCommand(s *terminal.Streams) *cobra.Command {
	o := namedOptions{}
	p := catalog.Protection{}
	c := &cobra.Command{
		Use:   "protect NAME|latest",
		Short: "Keep a snapshot regardless of the retention policy",
		Long: `Mark a snapshot in every store that has it, so that snapshot expire keeps it until
snapshot unprotect. The backups of data and images that a restore at this snapshot uses
stay too. This does not stop anyone who has delete access to the store. Use a bucket's
locks for that.

--accept-breaks also records why the current snapshots fork or go backwards, or the
shipped log has gaps. snapshot verify --all still reports those gaps and forks, but
fails only for later ones. This applies to the cluster in these stores while the
snapshot is protected. If two timelines were live at once, this snapshot's timeline
becomes the latest, even if the other timeline is written to again. Name it with
--timeline.
` + exitHelp,
		Example: `  swarmdr snapshot protect latest --reason "before the upgrade"
  swarmdr snapshot protect latest --accept-breaks --reason "recovered from a snapshot on 20 November"`,
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: o.completeName,
		PreRunE: func(*cobra.Command, []string) error {
			if p.AcceptBreaks && p.Reason == "" {
				return usagef("--accept-breaks needs --reason to record the cause of the gaps or forks")
			}
			return nil
		},
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			p.By = userAtHost()
			name, err := catalog.Protect(ctx, h, args[0], o.Latest, p)
			if err != nil {
				return err
			}
			return printProtection(s.Out, name, "protected", o.json())
		}),
	}
	o.AddFlags(c)
	c.Flags().StringVar(&p.Reason, "reason", "", "`TEXT` to record as the reason")
	c.Flags().BoolVar(&p.AcceptBreaks, "accept-breaks", false, "accept all forks, backward steps and gaps in the shipped log so far")
	return c
}

func newSnapshotUnprotectCommand(s *terminal.Streams) *cobra.Command {
	o := namedOptions{}
	c := &cobra.Command{
		Use:               "unprotect NAME|latest",
		Short:             "Let a protected snapshot expire again",
		Long:              "Remove the keep marker of a snapshot, if it has one. A point loses its name, and its data can expire.\n" + exitHelp,
		Example:           "  swarmdr snapshot unprotect latest",
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: o.completeName,
		RunE: o.hostRun(s, o.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			name, err := catalog.Unprotect(ctx, h, args[0], o.Latest)
			if err != nil {
				return err
			}
			return printProtection(s.Out, name, "not protected", o.json())
		}),
	}
	o.AddFlags(c)
	return c
}

func printProtection(w io.Writer, name snapshot.Name, state string, asJSON bool) error {
	if asJSON {
		return terminal.WriteJSON(w, map[string]any{"name": name, "state": state})
	}
	_, err := fmt.Fprintf(w, "%s: %s\n", name, state)
	return err
}
