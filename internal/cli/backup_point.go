package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/point"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func (o *backupOptions) validatePoint(c *cobra.Command) error {
	if !c.Flags().Changed("name") {
		return nil
	}
	if _, err := units.ParseTime(o.name, time.Now()); !errors.Is(err, units.ErrNotTime) {
		return usagef("--name %q reads as a time. Choose a name such as before-v2", o.name)
	}
	if !snapshot.IsPointName(o.name) {
		return usagef("--name %q is invalid. A name begins with a letter, has up to 63 letters, digits, dots, hyphens and underscores, and is not latest", o.name)
	}
	if o.backup.Mode != snapshot.Hot && c.Flags().Changed("mode") {
		return usagef("--name does not work with --mode cold: a point stops nothing")
	}
	for _, name := range append([]string{"all", "passphrase-file"}, singleFlags...) {
		if c.Flags().Changed(name) {
			return usagef("--%s does not work with --name: the nodes back up their data by their own configuration", name)
		}
	}
	return nil
}

func makePoint(ctx context.Context, s *terminal.Streams, h *host.Host, o *backupOptions) error {
	if o.awaitsAgent { // a scheduled job may begin during the backups of data
		o.backup.LockWait = agentJobWait
	}
	progress := volumeProgress(s)
	if o.quiet {
		progress = func(string) {}
	}
	r, err := point.Make(ctx, h, point.Options{Name: o.name, By: userAtHost(), Snapshot: o.backup, Progress: progress})
	if r == nil {
		return withSuspectHint(err)
	}
	if o.json() {
		return errors.Join(terminal.WriteJSON(s.Out, r), err)
	}
	if len(r.Backups) > 0 {
		printOutcomes(s, r.Backups)
	}
	printNewSnapshot(s, r.Result)
	for _, l := range r.Lacks {
		fmt.Fprintf(s.Out, "The point lacks %s: %s.\n", sanitize.Text(l.Service), strings.TrimSuffix(sanitize.Text(l.Reason), "."))
	}
	fmt.Fprintf(s.Out, "The point %[1]s stays, with its data, until you run `swarmdr snapshot unprotect %[1]s`.\n", r.Point)
	return err
}
