package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// formatDataBackup describes the node of a service that has the oldest backup.
func formatDataBackup(nodes []health.DataBackup) string {
	if len(nodes) == 0 {
		return "-"
	}
	return health.Oldest(nodes)[0].Describe(time.Now())
}

// dataBackupNotes explains what the backups of a service lack.
func dataBackupNotes(nodes []health.DataBackup) (notes []string) {
	add := func(format string, args ...any) {
		if text := fmt.Sprintf(format, args...); !slices.Contains(notes, text) {
			notes = append(notes, text)
		}
	}
	for _, b := range nodes {
		switch {
		case !b.Requested:
			add("No backup of its data is requested. Run `docker service update --label-add %s=true %s`.", workload.BackupLabel, b.Service)
			continue
		case b.Problem != "":
			add("Its backup labels are wrong: %s.", b.Problem)
		case len(b.Missing) > 0:
			add("There is no backup of %s on %s. Run `swarmdr volume backup %s`.", health.ListData(b.Missing), b.Hostname, b.Service)
		case len(nodes) > 1 && !b.Unknown:
			add("The newest backup on %s is %s old.", b.Hostname, units.DescribeAge(time.Since(b.At)))
		}
		if len(b.Excluded) > 0 {
			add("Its labels exclude %s from the backup.", health.ListData(b.Excluded))
		}
		for _, text := range b.Warnings {
			add("On %s: %s", b.Hostname, text)
		}
	}
	return notes
}
