package agent

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
)

// While a store fails, its last listing is kept, so that an old backup still counts as old.
func TestStoreFails(t *testing.T) {
	r := newRig(t)
	a := r.ready()
	old := time.Now().Add(-100 * time.Hour).UTC()
	r.setAnswer(topicStore, Observed{
		Snapshots: []health.Snapshot{{NodeID: "n1", At: old}, {NodeID: "n2", At: old}}, SnapshotsAt: old, Spool: &health.Spool{Snapshots: 1},
	})
	a.store.refresh(t.Context())
	r.setAnswer(topicStore, Observed{
		Snapshots: []health.Snapshot{{NodeID: "n2", At: old.Add(time.Hour)}}, SnapshotsError: "403 Forbidden", Spool: &health.Spool{Snapshots: 2},
	})
	a.store.refresh(t.Context())
	report := a.watcher.report()
	if len(report.Snapshots) != 2 || !report.SnapshotsAt.Equal(old) || report.SnapshotsError != "403 Forbidden" || report.Spool.Snapshots != 2 {
		t.Errorf("%+v", report)
	}
	if backup, _ := report.Ages(); !backup.At.Equal(old.Add(time.Hour)) {
		t.Errorf("the newest backup is of %v", backup.At)
	}
	a.store.refresh(t.Context())
	if n := strings.Count(r.log.String(), "a background read failed"); n != 1 {
		t.Errorf("it was logged %d times\n%s", n, r.log)
	}
	if n := r.calls("store --dir " + a.dir); n != 3 {
		t.Errorf("asked %d times for the directory", n)
	}
	r.setAnswer(topicStore, Observed{SnapshotsAt: old.Add(2 * time.Hour)})
	a.store.refresh(t.Context())
	if report := a.watcher.report(); len(report.Snapshots) != 0 || report.SnapshotsError != "" || report.Spool != nil {
		t.Errorf("when it answers again: %+v", report)
	}
}

// Old changes are marked with the error.
func TestChangesFail(t *testing.T) {
	r := newRig(t)
	a := r.ready()
	r.setAnswer(topicChanges, Observed{Changes: []health.Change{{Index: 7}}})
	a.changes.refresh(t.Context())
	r.setAnswer(topicChanges, "no object")
	a.changes.refresh(t.Context())
	if report := a.watcher.report(); len(report.Changes) != 1 || report.ChangesError == "" || report.SnapshotsError != "" {
		t.Errorf("%+v", report)
	}
}

func TestObserverTimeout(t *testing.T) {
	r := newRig(t)
	r.program.env = append(r.program.env, fakeEnv+"SLOW=yes")
	a := r.ready()
	a.changes.timeout = 10 * time.Millisecond
	a.changes.refresh(t.Context())
	if text := a.watcher.report().ChangesError; !strings.Contains(text, "timed out") || !strings.Contains(r.log.String(), "a background read failed") {
		t.Errorf("%q\n%s", text, r.log)
	}
}

func TestObserverInterval(t *testing.T) {
	a := newRig(t).ready()
	for _, c := range []struct {
		used time.Duration
		err  error
		want time.Duration
	}{
		{100 * time.Millisecond, nil, storeInterval},
		{500 * time.Millisecond, nil, 1000 * time.Second},
		{time.Minute, nil, maxInterval},
		{30 * time.Second, errors.New("no route"), recheckInterval},
	} {
		a.store.latest.Store(&observation{err: c.err})
		if got := a.store.interval(c.used); got != c.want {
			t.Errorf("after %v, %v: %v, want %v", c.used, c.err, got, c.want)
		}
	}
}
