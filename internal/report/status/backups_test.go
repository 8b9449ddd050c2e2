package status_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/sys/terminal"
)

func TestBackupsAreGoneOnlyIfThereWereSome(t *testing.T) {
	const gone, never = "The backups of this swarm are gone", "No backup has succeeded yet"
	listed := healthy().SnapshotsAt
	for name, c := range map[string]struct {
		schedule health.Schedule
		want     string
	}{
		"emptied":                {health.Schedule{Command: "backup --mode hot", LastSuccess: listed.Add(-time.Minute)}, gone},
		"first backup is due":    {health.Schedule{Command: "backup"}, never},
		"list is older":          {health.Schedule{Command: "backup", LastSuccess: listed.Add(time.Second)}, never},
		"only another succeeded": {health.Schedule{Command: "snapshot expire", LastSuccess: listed.Add(-time.Minute)}, never},
	} {
		r := healthy()
		r.Snapshots, r.Schedules = nil, []health.Schedule{c.schedule}
		got := status.Summarize(r, true, true).Text(terminal.Screen{})
		if !strings.Contains(got, c.want) || !strings.Contains(got, "`swarmdr backup --mode hot`") {
			t.Errorf("%s: want %q and the command in\n%s", name, c.want, got)
		}
	}
}

func TestSpoolIsDrainedOnceTheStoreWorks(t *testing.T) {
	const drain = "swarmdr snapshot drain"
	r := healthy()
	r.Spool = &health.Spool{Snapshots: 1}
	if got := status.Summarize(r, true, true).Text(terminal.Screen{}); !strings.Contains(got, "To do      Run `"+drain+"`") {
		t.Errorf("want %q in\n%s", drain, got)
	}
	r.SnapshotsError = "connection refused"
	if got := status.Summarize(r, true, true).Text(terminal.Screen{}); !strings.HasPrefix(got, "warning    A store cannot be read") || strings.Contains(got, drain) {
		t.Errorf("want the store first, and no %q:\n%s", drain, got)
	}
}
