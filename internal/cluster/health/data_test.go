package health

import (
	"cmp"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestDataSchedules(t *testing.T) {
	const day = 24 * time.Hour
	read := time.Now().Add(-day)
	d := &DataBackups{At: read, Services: []DataBackup{
		{Service: "db", Requested: true, At: read.Add(-time.Minute)},
		{Service: "files"},
	}}
	for name, c := range map[string]struct {
		schedules   []Schedule
		every       time.Duration
		unscheduled bool
	}{
		"no agent":        {nil, day, false},
		"snapshots":       {[]Schedule{{Command: "backup --mode hot", Every: time.Hour}}, day, true},
		"all services":    {[]Schedule{{Command: "volume backup -o json", Every: 7 * day}}, 7 * day, false},
		"another service": {[]Schedule{{Command: "volume backup files", Every: time.Hour}}, day, true},
		"the shorter":     {[]Schedule{{Command: "volume backup db", Every: time.Hour}, {Command: "volume backup", Every: day}}, time.Hour, false},
	} {
		if got := d.interval("db", c.schedules); cmp.Or(got, day) != c.every {
			t.Errorf("%s: the interval is %s", name, got)
		}
		for age, isOverdue := range map[time.Duration]bool{2 * c.every: false, 2*c.every + time.Second: true} {
			d.Services[0].At = read.Add(-age)
			found := d.findings(c.schedules, true)
			if found.Has(quorum.CodeDataStale, "db") != isOverdue || found.Has(quorum.CodeDataUnscheduled, "") != c.unscheduled {
				t.Errorf("%s: after %s, got %+v", name, age, found)
			}
		}
	}
	d.Services[0].At = read.Add(-100 * day)
	d.Services = append(d.Services, d.Services[0])
	if found := d.findings(nil, true); len(found) != 1 || len(d.findings(nil, false)) > 0 {
		t.Errorf("two nodes of a service with labels have the findings %+v", found)
	}
	d.Error = "timeout"
	if len(d.findings(nil, true)) > 0 {
		t.Error("a backup can be too old although a store is unreachable")
	}
	r := Report{Schedules: []Schedule{{Command: "volume backup", Every: time.Hour}}, SnapshotsAt: read}
	if backup, _ := r.Ages(); backup != (quorum.Age{}) {
		t.Errorf("a schedule of volumes counts for snapshots: %+v", backup)
	}
}
