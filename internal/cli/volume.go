package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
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
		newVolumeBackupCommand(s), newVolumeListCommand(s), newVolumeRestoreCommand(s), newVolumeNodeCommand(s))
}

// volumeProgress prints steps on stderr, also in a log, because a transfer may take hours.
func volumeProgress(s *terminal.Streams) func(string) {
	var mutex sync.Mutex
	return func(step string) {
		mutex.Lock()
		defer mutex.Unlock()
		fmt.Fprintln(s.Err, sanitize.Text(step))
	}
}

func newVolumeBackupCommand(s *terminal.Streams) *cobra.Command {
	o, out, backup := hostOptions{}, outputOptions{}, volume.BackupOptions{Progress: volumeProgress(s)}
	c := &cobra.Command{
		Use:   "backup [SERVICE...]",
		Short: "Back up the data of services, on the nodes that have it",
		Long: `Back up the local volumes and bind mounts of each service that has the service label
swarmdr.backup=true, or of the named ones. Run it on a manager. Each node copies its
own data with restic, into its own repository in each store. The other nodes need a
running agent. Afterwards, the retention policy removes old backups.

  swarmdr.backup.mounts   the mounts to back up, separated by commas (default: all)
  swarmdr.backup.dump     a command in the task's container that prints a dump
  swarmdr.backup.restore  a command there that reads the dump
  swarmdr.backup.pause    true, or the longest pause of the tasks during the copy

Without a dump or a pause, files are copied while the service writes to them. That
is not safe for a database.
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
	c.Flags().BoolVar(&backup.AllowShrink, "allow-shrink", false, "let the retention remove more than half of the backups of a service on a node")
	return c
}

const liveCaution = "A live copy is safe for files that are written once. A database needs the label " + workload.DumpLabel + " or " + workload.PauseLabel + "."

func printOutcomes(s *terminal.Streams, outcomes []*volume.Outcome) {
	if len(outcomes) == 0 {
		fmt.Fprintf(s.Out, "No service with a task has the label %s=true, so nothing was backed up.\n", workload.BackupLabel)
	}
	live := false
	for _, o := range outcomes {
		b := o.Backup
		if b == nil {
			continue
		}
		text := fmt.Sprintf("Backed up service %s on %s: %s, %s, method %s, in %s.", o.Service, o.Hostname, b.Mounts(), units.Size(b.Bytes), b.Method, units.Seconds(b.Finished.Sub(b.Started)))
		if o.Expired > 0 {
			text += " Removed " + words.Count(o.Expired, "expired backup", "expired backups") + "."
		}
		fmt.Fprintln(s.Out, sanitize.Text(text))
		for _, warning := range b.Warnings {
			fmt.Fprintf(s.Err, "warning: service %s: %s\n", sanitize.Text(o.Service), sanitize.Text(warning))
		}
		live = live || b.Method == workload.Live
	}
	if live {
		fmt.Fprintln(s.Out, liveCaution)
	}
}

func newVolumeListCommand(s *terminal.Streams) *cobra.Command {
	o, out, cluster := hostOptions{}, outputOptions{}, ""
	c := &cobra.Command{
		Use:   "list [SERVICE...]",
		Short: "List the backups of the services' data",
		Long: `List the backups of all services, or of the named ones, the newest first. It needs no
identity and no restic. "swarmdr services" shows which data has no backup.
` + exitHelp,
		Example: `  swarmdr volume list`,
		Args:    cobra.ArbitraryArgs,
		RunE: o.hostRun(s, out.Validate, func(ctx context.Context, h *host.Host, args []string) error {
			all, warnings, err := volume.List(ctx, h, cluster, args)
			for _, text := range warnings {
				h.Noticef("warning: %s", text)
			}
			if err != nil {
				return err
			}
			return printVolumeBackups(s.Out, all, out.json())
		}),
	}
	o.AddFlags(c, withStores|withKit)
	out.AddFlags(c)
	c.Flags().StringVar(&cluster, "cluster", "", "`ID` of the cluster (default: the kit's, or this host's)")
	return c
}

func printVolumeBackups(w io.Writer, all []*volumes.Backup, asJSON bool) error {
	type listed struct {
		*volumes.Backup
		Stores []string `json:"stores"`
	}
	list := []*listed{}
	for _, b := range all { // the copies of a backup follow each other
		if len(list) == 0 || list[len(list)-1].Name() != b.Name() {
			list = append(list, &listed{Backup: b})
		}
		last := list[len(list)-1]
		last.Stores = append(last.Stores, b.Store.URL())
	}
	switch {
	case asJSON:
		return terminal.WriteJSON(w, map[string]any{"backups": list})
	case len(list) == 0:
		_, err := fmt.Fprintln(w, "The stores have no backups of volumes.")
		return err
	}
	t := terminal.NewTable(w, "SERVICE", "NODE", "FINISHED", "AGE", "METHOD", "SIZE", "MOUNTS", "STORES")
	for _, b := range list {
		// Rounded up, the time chooses this backup when it is given to --at.
		t.Row(b.Service, b.Hostname, units.Time(b.Finished.Add(time.Second-1)), units.Age(time.Since(b.Started)), b.Method, units.Size(b.Bytes), b.Mounts(), strings.Join(b.Stores, ", "))
	}
	return t.Flush()
}
