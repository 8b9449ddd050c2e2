package health

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

func TestDataSchedules(t *testing.T) {
	const day = 24 * time.Hour
	read := time.Now().Add(-day)
	d := &DataBackups{At: read, Services: []DataBackup{
		{Coverage: inventory.Coverage{Service: "db", Requested: true, At: read.Add(-time.Minute)}},
		{Coverage: inventory.Coverage{Service: "files"}},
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
		want := []quorum.DataBackup{{Service: "db", Age: time.Minute, Every: c.every, Unscheduled: c.unscheduled}}
		if diff := cmp.Diff(want, d.requested(c.schedules, false)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	d.Error = "timeout"
	if d.requested(nil, false)[0].Age != 0 {
		t.Error("a backup can be too old although a store is unreachable")
	}
	r := Report{Schedules: []Schedule{{Command: "volume backup", Every: time.Hour}}, SnapshotsAt: read}
	if backup, _ := r.Ages(); backup != (quorum.Age{}) {
		t.Errorf("a schedule of volumes counts for snapshots: %+v", backup)
	}
}
