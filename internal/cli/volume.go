package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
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
	backup := volumebackup.Options{Progress: volumeProgress(s)}
	c := &cobra.Command{
		Use:   "backup [SERVICE...]",
		Short: "Back up the data of services, on the nodes that have it",
		Long: `Back up the local volumes and bind mounts of the named services, or of all that the
swarm's policy or their labels cover. After "swarmdr setup --volumes all", it also backs
up each image that no outside registry has. Run it on a manager. Each node copies its
own data with restic, into its own repository in each store, and checks that
repository. The other nodes need a running agent, but managers that use cron each back
up their own data. Afterwards, the retention policy removes old backups.

The files are uploaded live, and the service is paused only to copy what has changed
meanwhile: for at most 5 s if it has a database, and otherwise for 1 s under the policy
for all data. PostgreSQL, MySQL, MariaDB and SQLite have another method if that does not
fit. For any other database, the backup fails. These labels override that:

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
			outcomes, err := volumebackup.Run(ctx, h, backup)
			err = withSuspectHint(err)
			if outcomes == nil {
				return err
			}
			if out.json() {
				return cmp.Or(err, terminal.WriteJSON(s.Out, map[string]any{"backups": outcomes}))
			}
			if len(outcomes) == 0 && h.UsesCron() {
				fmt.Fprintln(s.Out, "This manager had nothing to back up. `swarmdr status` shows what is not protected.")
				return err
			}
			printOutcomes(s, outcomes)
			return err
		}),
	}
	o.AddFlags(c, withEngine)
	out.AddFlags(c)
	c.Flags().BoolVar(&backup.Accept, "accept", false, "take the current data of the named services as good, so that older backups can expire")
	c.Flags().BoolVar(&backup.ReadData, "read-data", false, "read all data of each node's current repository to check it, and not a sample")
	c.Flags().BoolVar(&backup.Repair, "repair", false, "first rebuild the index of each damaged repository, and read all its data")
	c.Flags().BoolVar(&backup.AllowShrink, "allow-shrink", false, "let the retention remove more than half of the backups of a service on a node")
	return c
}

func printOutcomes(s *terminal.Streams, outcomes []*volumebackup.Outcome) {
	if len(outcomes) == 0 {
		fmt.Fprintln(s.Out, "Nothing was backed up, because no node has data of which a label or the policy requests a backup. `swarmdr status` shows what is not protected.")
	}
	for _, o := range outcomes {
		b := o.Backup
		if b == nil {
			continue
		}
		verb := "Backed up"
		if len(b.Suspect) > 0 {
			verb = "Stored a suspect backup of"
		}
		text := fmt.Sprintf("%s %s on %s: %s, %s, method %s, in %s.", verb, workload.ParseSubject(o.Service).Describe(), o.Hostname, b.Mounts(), units.Size(b.Bytes), b.DescribeMethod(), units.Seconds(b.Finished.Sub(b.Started)))
		for _, d := range b.Excluded {
			text += " It excludes " + d.String() + "."
		}
		if b.WasFailing() {
			text += " Its tasks keep failing, so this data may be damaged. See `swarmdr status`."
		}
		if o.Expired > 0 {
			text += " Removed " + words.Count(o.Expired, "expired backup", "expired backups") + "."
		}
		fmt.Fprint(s.Out, s.Screen.Message("", sanitize.Text(text)))
		for _, warning := range b.Warnings {
			s.Notice(sanitize.Text("warning: service " + o.Service + ": " + warning))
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
		Long: `Show the newest backup of each service on each node, and what is wrong with it. Above
10 rows, the good ones are only counted. Name services to list all their backups, the
newest first. --verbose lists every backup, also of images, with its mounts and stores.

It needs no identity and no restic. "swarmdr services" shows which data has no backup.

On a manager, it also lists the backups that the swarm no longer uses, such as those
of removed services and lost hosts. They stay until "swarmdr volume remove" removes
them, or until volumes.expire_removed expires the backups of a removed service.
If the backups are from several timelines, each is shown with its own.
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
			list := mergeCopies(listing)
			if out.json() {
				return terminal.WriteJSON(s.Out, map[string]any{"backups": list, "unused": append([]volume.Series{}, listing.Unused...)})
			}
			p := volumeListPage{listing: listing, list: list, verbose: s.Verbose}
			p.screen = s.Screen
			p.isComplete = s.Verbose || len(args) > 0
			_, err = io.WriteString(s.Out, p.render())
			return err
		}),
	}
	o.AddFlags(c, withStores|withKit)
	out.AddFlags(c)
	c.Flags().StringVar(&cluster, "cluster", "", clusterUsage)
	return c
}

// withSuspectHint attaches the remedy for suspect data, if the error has one.
func withSuspectHint(err error) error {
	if suspect, ok := errors.AsType[volume.SuspectError](err); ok {
		hint := suspect.Remedy.String()
		return hinted{err, strings.ToLower(hint[:1]) + hint[1:]}
	}
	return err
}
