package backup_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestFailedPauseIsNotRepeated has a database with a second mount, which gets a backup although the pause has timed out.
func TestFailedPauseIsNotRepeated(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	n := w.Nodes["n1"]
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"mongo:pause.max=200ms"}})
	w.Deploy("mongo", nil, volumetest.VolumeAt("db", "/db"), volumetest.VolumeAt("config", "/config"))
	w.Write(n.VolumeDir("db"), files{"WiredTiger": "1"})
	n.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			time.Sleep(300 * time.Millisecond) // a slow dockerd
		}
	}
	keepWriting(w, n.VolumeDir("db")+"/journal")
	w.BackUp("cannot be copied within the limit")
	w.State.Tasks[0].Created = time.Now().Add(-time.Hour)
	failure := w.State.Policy.Runs.Failures["mongo"]
	failure.At = failure.At.Add(-time.Hour)
	w.State.Policy.Runs.Failures["mongo"] = failure
	if pending := w.Report().Data.Pending; len(pending) > 0 {
		t.Errorf("the agent would pause %v again before the next scheduled run", pending)
	}
}

// keepWriting changes a file until stop is called or the test ends, even during a pause.
func keepWriting(w *world, path string) (stop func()) {
	volumetest.WriteTime(path)
	w.BusyFiles.Store(path, true)
	ctx, cancel := context.WithCancel(w.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			volumetest.WriteTime(path)
		}
	}()
	stop = func() {
		w.BusyFiles.Delete(path)
		cancel()
		<-done
	}
	w.Cleanup(stop)
	return stop
}
