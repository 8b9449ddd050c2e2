package cli

import (
	"fmt"
	"strings"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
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

// dataBackupFindings explains what the backups of a service lack.
func dataBackupFindings(service string, nodes []health.DataBackup) (all []serviceFinding) {
	note := func(format string, args ...any) {
		all = append(all, serviceFinding{service: service, kind: format, text: service + ": " + fmt.Sprintf(format, args...), isNote: true})
	}
	warn := func(text, remedy string) {
		all = append(all, serviceFinding{service: service, kind: remedy, text: service + ": " + text, remedy: remedy})
	}
	for _, b := range nodes {
		if len(b.SharedWith) > 0 {
			note("It shares data with %s, whose backups contain it.", words.List(b.SharedWith))
		}
		for _, i := range b.Issues(inventory.Due{}) {
			switch {
			case i.Kind == inventory.UncoveredData && b.Job:
				warn("No backup of its data is requested.", "The policy must include the data of a job. To see that command, run `swarmdr status`.")
			case i.Kind == inventory.UncoveredData:
				warn("No backup of its data is requested.", "On each host, run `swarmdr setup --volumes all`.")
			case i.Kind == inventory.ExcludedData:
				note("It gets no backups, because %s.", i.Reason)
			case !b.Requested: // the risks of the service name a move
			case i.Kind == inventory.LiveCopy:
				warn("Its backup has only a live copy of "+words.List(b.Unsafe)+".", "To see the remedy, run `swarmdr status`.")
			case i.Text != "":
				all = append(all, serviceFindingOf(i.Findings(service)[0]))
			}
		}
		if !b.Requested {
			continue
		}
		if len(nodes) > 1 && !b.At.IsZero() {
			note("The newest backup on %s is %s old.", b.Hostname, units.DescribeAge(time.Since(b.At)))
		}
		if len(b.Excluded) > 0 {
			note("Its labels or the policy exclude %s from the backup.", inventory.ListData(b.Excluded))
		}
		for _, text := range b.Warnings {
			if len(b.Suspect) == 0 || !strings.Contains(text, b.Suspect[0]) { // the advice has that reason
				all = append(all, serviceFinding{service: service, kind: text, text: service + " on " + b.Hostname + ": " + text, isNote: true})
			}
		}
	}
	return all
}
