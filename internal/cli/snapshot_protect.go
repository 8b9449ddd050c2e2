package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// errProtected means that the snapshot already has a marker. Markers are never
// rewritten.
var errProtected = errors.New("the snapshot is protected already")

func newSnapshotProtectCommand(s *terminal.Streams) *cobra.Command {
	o, reason, accept := namedOptions{}, "", false
	c := &cobra.Command{
		Use:   "protect NAME|latest",
		Short: "Keep a snapshot regardless of the retention policy",
		Long: `Mark a snapshot in every store that has it, so that snapshot expire keeps it until
snapshot unprotect. This does not stop anybody who may delete in the store: use a
bucket's locks for that.

--accept-breaks also records why the current snapshots fork or go backwards.
snapshot verify --all still reports those breaks, but fails only for later ones.
This holds for the cluster in these stores while the snapshot is protected.
` + exitHelp,
		Example: `  swarmdr snapshot protect latest --reason "before the upgrade"
  swarmdr snapshot protect latest --accept-breaks --reason "recovered from a snapshot on 20 November"`,
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: completeName(&o.snapshotOptions),
		PreRunE: func(*cobra.Command, []string) error {
			if accept && reason == "" {
				return usagef("--accept-breaks needs --reason: how they came about")
			}
			return nil
		},
		RunE: func(c *cobra.Command, args []string) error {
			mark := snapshot.Protect
			if accept {
				mark = snapshot.AcceptBreaks
			}
			return runMark(c.Context(), s, &o, args[0], "protected", func(ctx context.Context, store snapshot.Store, name snapshot.Name) error {
				err := mark(ctx, store, name, reason, userAtHost())
				if errors.Is(err, snapshot.ErrExist) {
					return fmt.Errorf("%w: %w", errProtected, err)
				}
				return err
			})
		},
	}
	o.AddFlags(c)
	c.Flags().StringVar(&reason, "reason", "", "`TEXT` that tells your colleagues why")
	c.Flags().BoolVar(&accept, "accept-breaks", false, "accept all forks and backward steps so far")
	return c
}

func newSnapshotUnprotectCommand(s *terminal.Streams) *cobra.Command {
	o := namedOptions{}
	c := &cobra.Command{
		Use:               "unprotect NAME|latest",
		Short:             "Let a protected snapshot expire again",
		Long:              "Remove the keep marker of a snapshot, if it has one.\n" + exitHelp,
		Example:           "  swarmdr snapshot unprotect latest",
		Args:              oneArg("the name of one snapshot, or latest"),
		ValidArgsFunction: completeName(&o.snapshotOptions),
		RunE: func(c *cobra.Command, args []string) error {
			return runMark(c.Context(), s, &o, args[0], "not protected", snapshot.Unprotect)
		},
	}
	o.AddFlags(c)
	return c
}

func runMark(ctx context.Context, s *terminal.Streams, o *namedOptions, ref, state string, mark func(context.Context, snapshot.Store, snapshot.Name) error) error {
	cfg, store, err := o.openStore()
	if err != nil {
		return err
	}
	found, err := o.latestOptions.Find(ctx, cfg, store, ref)
	if err != nil {
		return err
	}
	if err := markEverywhere(ctx, o.Chosen(cfg), found.Name, mark); err != nil {
		return err
	}
	if o.json() {
		return terminal.WriteJSON(s.Out, map[string]any{"name": found.Name, "state": state})
	}
	_, err = fmt.Fprintf(s.Out, "%s: %s\n", found.Name, state)
	return err
}

// markEverywhere marks the snapshot in each store that has it, since each store has its
// own retention. It returns an error if all of them have the marker already.
func markEverywhere(ctx context.Context, stores []config.Store, name snapshot.Name, mark func(context.Context, snapshot.Store, snapshot.Name) error) error {
	var unmarked, failed error
	marked := false
	for _, c := range stores {
		store, err := host.OpenStore(c)
		if err == nil {
			err = mark(ctx, store, name)
		}
		switch {
		case err == nil:
			marked = true
		case errors.Is(err, snapshot.ErrNotExist), errors.Is(err, errProtected):
			unmarked = cmp.Or(unmarked, err)
		default:
			failed = errors.Join(failed, err)
		}
	}
	if failed == nil && !marked {
		return unmarked
	}
	return failed
}
