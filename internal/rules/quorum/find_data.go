package quorum

import (
	"slices"
	"time"

	"github.com/swarmdr/swarmdr/internal/sys/units"
)

// DataBackup describes the data of a service on one node, for which a backup is requested.
type DataBackup struct {
	Service, Hostname string
	// Problem describes invalid labels, and Missing names the mounts that are in no backup.
	Problem, Missing string
	// Age is 0 if no backup is known. Every is the expected interval.
	Age, Every  time.Duration
	Unscheduled bool
}

// findData makes at most one finding for each service, and one for the schedule.
func (v View) findData(f *findings) {
	if i := slices.IndexFunc(v.Data, func(b DataBackup) bool { return b.Unscheduled }); i >= 0 {
		f.add(StatusWarning, CodeDataUnscheduled, "", "service %s requests a backup of its data, but no schedule of this manager runs `volume backup` for it. Run `swarmdr setup` again, which adds the schedule volumes", v.Data[i].Service)
	}
	reported := map[string]bool{}
	for _, b := range v.Data {
		switch {
		case reported[b.Service]:
		case b.Problem != "":
			f.add(StatusWarning, CodeDataLabels, b.Service, "the backup labels of service %s are wrong: %s", b.Service, b.Problem)
		case b.Age > staleWarn*b.Every:
			f.add(StatusWarning, CodeDataStale, b.Service, "the newest data backup of service %s on %s is %s old, and one is due every %s. Run `swarmdr volume backup %[1]s`", b.Service, b.Hostname, units.DescribeAge(b.Age), units.DescribeAge(b.Every))
		case b.Missing != "":
			f.add(StatusWarning, CodeNoDataBackup, b.Service, "service %s has no backup of %s on %s. Run `swarmdr volume backup %[1]s`", b.Service, b.Missing, b.Hostname)
		default:
			continue
		}
		reported[b.Service] = true
	}
}
