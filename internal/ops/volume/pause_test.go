package volume

import (
	"context"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestFailedPauseIsNotRepeated has a database with a second mount, which gets a backup although the pause has timed out.
func TestFailedPauseIsNotRepeated(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	n := w.nodes["n1"]
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"mongo:pause.max=200ms"}})
	w.deploy("mongo", nil, volumeAt("db", "/db"), volumeAt("config", "/config"))
	w.write(n.VolumeDir("db"), files{"WiredTiger": "1"})
	n.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			time.Sleep(300 * time.Millisecond) // a slow dockerd
		}
	}
	w.keepWriting(n.VolumeDir("db") + "/journal")
	w.backUp("cannot be copied within the limit")
	w.state.Tasks[0].Created = time.Now().Add(-time.Hour)
	failure := w.state.Policy.Runs.Failures["mongo"]
	failure.At = failure.At.Add(-time.Hour)
	w.state.Policy.Runs.Failures["mongo"] = failure
	if pending := w.report().Data.Pending; len(pending) > 0 {
		t.Errorf("the agent would pause %v again before the next scheduled run", pending)
	}
}

// keepWriting changes a file until stop is called or the test ends, also during a pause.
func (w *world) keepWriting(path string) (stop func()) {
	ctx, cancel := context.WithCancel(w.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			_ = os.WriteFile(path, []byte(time.Now().Format(time.StampNano)), 0o600) // a restore may have moved its directory
		}
	}()
	stop = func() { cancel(); <-done }
	w.Cleanup(stop)
	return stop
}
