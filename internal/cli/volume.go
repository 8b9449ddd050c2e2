package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

func newVolumeCommand(s *terminal.Streams) *cobra.Command {
	return group("volume", "Back up and restore the data of services",
		newVolumePolicyCommand(s), newVolumeBackupCommand(s), newVolumeListCommand(s), newVolumeFilesCommand(s),
		newVolumeRestoreCommand(s), newVolumeRemoveCommand(s), newVolumeNodeCommand(s))
}

// volumeProgress prints steps on stderr, also in a log, because a transfer may take hours.
func volumeProgress(s *terminal.Streams) func(string) {
	return func(step string) { notice(s)(sanitize.Text(step)) }
}

func newVolumeBackupCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	backup := volume.BackupOptions{Progress: volumeProgress(s)}
	c := &cobra.Command{
		Use:   "backup [SERVICE...]",
		Short: "Back up the data of services, on the nodes that have it",
		Long: `Back up the local volumes and bind mounts of the named services, or of all that the
swarm's policy or their labels cover. After "swarmdr setup --volumes all", it also backs
up each image that no outside registry has. Run it on a manager. Each node copies its
own data with restic, into its own repository in each store, and checks that
repository. The other nodes need a running agent. Afterwards, the retention policy
removes old backups.

The files are uploaded live, and the service is paused only to copy what has changed
meanwhile: for at most 5 s if it has a database, and otherwise for 1 s under the policy
for all data. PostgreSQL, MySQL and MariaDB have another method if that does not fit.
For any other database, the backup fails. These labels override that:

  swarmdr.backup               true or false
  swarmdr.backup.mounts        the mounts to back up, separated by commas (default: all)
  swarmdr.backup.exclude       patterns of files to leave out, separated by commas
  swarmdr.backup.pause.max     the limit of the pause for a database (default: 5s)
  swarmdr.backup.dump          a command in the task's container that prints a dump
  swarmdr.backup.restore       a command there that reads the dump
  swarmdr.backup.dump.mounts   the mounts that the dump replaces; the others are copied
  swarmdr.backup.dump.timeout  how long the dump may take (default: 4h)
  swarmdr.backup.pause         true or a limit, to require one instant; false never pauses
  swarmdr.backup.compare       false for data that normally varies, such as a queue

If the data has shrunk to less than half, or is on another volume, node or file
system, the backup is stored as suspect, and the command fails. The last good backup
is kept. Restore it, or check the data and run the command again with --accept.
` + exitHelp,
		Example: `  swarmdr volume backup`,
		Args:    cobra.ArbitraryArgs,
		PreRunE: func(*cobra.Command, []string) error { return out.Validate() },
		RunE: o.hostRun(s, nil, func(ctx context.Context, h *host.Host, args []string) error {
			backup.Services = args
			outcomes, err := volume.BackUp(ctx, h, backup)
			if outcomes == nil {
				return err
			}
			if out.json() {
				return cmp.Or(err, terminal.WriteJSON(s.Out, map[string]any{"backups": outcomes}))
			}
			printOutcomes(s, outcomes)
			return err
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	c.Flags().BoolVar(&backup.Accept, "accept", false, "take the current data of the named services as good, so that older backups can expire")
	c.Flags().BoolVar(&backup.ReadData, "read-data", false, "read all data of each repository to check it, and not a sample")
	c.Flags().BoolVar(&backup.Repair, "repair", false, "first rebuild the index of each damaged repository, and read all its data")
	c.Flags().BoolVar(&backup.AllowShrink, "allow-shrink", false, "let the retention remove more than half of the backups of a service on a node")
	return c
}

func printOutcomes(s *terminal.Streams, outcomes []*volume.Outcome) {
	if len(outcomes) == 0 {
		fmt.Fprintln(s.Out, "Nothing was backed up, because no node has data of which a label or the policy requests a backup. `swarmdr status` shows what is not protected.")
	}
	for _, o := range outcomes {
		b := o.Backup
		if b == nil {
			continue
		}
		text := fmt.Sprintf("Backed up %s on %s: %s, %s, method %s, in %s.", workload.ParseSubject(o.Service).Describe(), o.Hostname, b.Mounts(), units.Size(b.Bytes), b.DescribeMethod(), units.Seconds(b.Finished.Sub(b.Started)))
		if len(b.Suspect) > 0 {
			text = strings.Replace(text, "Backed up", "Stored a suspect backup of", 1)
		}
		for _, d := range b.Excluded {
			text += " It excludes " + d.String() + "."
		}
		if o.Expired > 0 {
			text += " Removed " + words.Count(o.Expired, "expired backup", "expired backups") + "."
		}
		fmt.Fprintln(s.Out, sanitize.Text(text))
		for _, warning := range b.Warnings {
			fmt.Fprintf(s.Err, "warning: service %s: %s\n", sanitize.Text(o.Service), sanitize.Text(warning))
		}
	}
}

func newVolumeListCommand(s *terminal.Streams) *cobra.Command {
	o := hostOptions{}
	out := outputOptions{}
	cluster := ""
	c := &cobra.Command{
		Use:   "list [SERVICE...]",
		Short: "List the backups of the services' data",
		Long: `List the backups of all services, or of the named ones, the newest first. It needs no
identity and no restic. "swarmdr services" shows which data has no backup.

On a manager, it also lists the backups that the swarm no longer uses, such as those
of removed services and lost hosts. They never expire. "swarmdr volume remove"
removes them. If the backups are from several timelines, each is shown with its own.
` + exitHelp,
		Example: `  swarmdr volume list`,
		Args:    cobra.ArbitraryArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			listing, err := volume.List(ctx, h, cluster, args)
			for _, text := range listing.Warnings {
				h.Noticef("warning: %s", text)
			}
			if err != nil {
				return err
			}
			return printVolumeBackups(s.Out, listing, out.json())
		}),
	}
	o.AddFlags(c, withStores|withKit)
	out.AddFlags(c)
	c.Flags().StringVar(&cluster, "cluster", "", clusterUsage)
	return c
}

func printVolumeBackups(w io.Writer, listing volume.Listing, asJSON bool) error {
	type listed struct {
		*volumes.Backup
		Timeline  string   `json:"timeline"`
		Stores    []string `json:"stores"`
		DamagedIn []string `json:"damaged_in,omitempty"`
	}
	list := []*listed{}
	for _, b := range listing.Backups { // the copies of a backup follow each other
		if len(list) == 0 || list[len(list)-1].Name() != b.Name() {
			list = append(list, &listed{Backup: b, Timeline: listing.TimelineOf(b)})
		}
		last := list[len(list)-1]
		last.Stores = append(last.Stores, b.Store.URL())
		if b.Damaged {
			last.DamagedIn = append(last.DamagedIn, b.Store.URL())
		}
	}
	switch {
	case asJSON:
		return terminal.WriteJSON(w, map[string]any{"backups": list, "unused": append([]volume.Series{}, listing.Unused...)})
	case len(list) == 0:
		_, err := fmt.Fprintln(w, "The stores have no backups of volumes.")
		return err
	}
	header := []any{"SERVICE", "NODE", "FINISHED", "AGE", "METHOD", "SIZE", "STATE", "MOUNTS", "STORES"}
	if listing.Foreign > 0 || volumes.HasForks(listing.Backups) {
		header = append(header, "TIMELINE")
	}
	t := terminal.NewTable(w, header...)
	for _, b := range list {
		// Rounded up, the time chooses this backup when it is given to --at.
		row := []any{
			b.Service, b.Hostname, units.Time(b.Finished.Add(time.Second - 1)), units.Age(time.Since(b.Started)), b.DescribeMethod(), units.Size(b.Bytes),
			backupState(b.Backup, len(b.DamagedIn) > 0), b.Mounts(), strings.Join(b.Stores, ", "), b.Timeline,
		}
		t.Row(row[:len(header)]...)
	}
	if err := t.Flush(); err != nil {
		return err
	}
	if listing.Foreign > 0 {
		fmt.Fprintf(w, "\nThis swarm has the timeline %s. It neither uses nor expires the %s that another copy of it has made.\n"+
			"If its managers were reset to a VM snapshot, restore the newer data with --timeline %[1]s.\n",
			sanitize.Text(listing.Timeline), words.Count(listing.Foreign, "backup", "backups"))
	}
	if len(listing.Unused) == 0 {
		return nil
	}
	fmt.Fprintln(w, "\nThe swarm no longer uses these backups. They are kept until you run `swarmdr volume remove`.")
	return printSeries(w, listing.Unused)
}

func backupState(b *volumes.Backup, isDamaged bool) string {
	switch {
	case isDamaged:
		return "damaged"
	case len(b.Suspect) > 0:
		return "suspect"
	case len(b.Omitted) > 0:
		return "incomplete"
	case b.Dump != "" && !b.DumpComplete:
		return "unverified"
	}
	return "good"
}
