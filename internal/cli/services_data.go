package cli

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/units"
	"github.com/swarmdr/swarmdr/internal/sys/words"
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
		if len(b.SharedWith) > 0 {
			add("It shares data with %s, whose backups contain it.", words.List(b.SharedWith))
		}
		if !b.Requested {
			switch {
			case b.IsUnprotected() && b.Job:
				add("No backup of its data is requested. The policy must include the data of a job, and `swarmdr status` prints that command.")
			case b.IsUnprotected():
				add("No backup of its data is requested. Run `swarmdr setup --volumes all` on each host.")
			case b.GetsNoBackups():
				add("It gets no backups, because %s.", b.Exclusion)
			}
			continue
		}
		for _, text := range b.Advice() {
			add("%s.", strings.ToUpper(text[:1])+text[1:])
		}
		if len(nodes) > 1 && !b.At.IsZero() {
			add("The newest backup on %s is %s old.", b.Hostname, units.DescribeAge(time.Since(b.At)))
		}
		if len(b.Excluded) > 0 {
			add("Its labels or the policy exclude %s from the backup.", volumes.ListData(b.Excluded))
		}
		for _, text := range b.Warnings {
			add("On %s: %s", b.Hostname, text)
		}
	}
	return notes
}
