package volume

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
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

// flakyManager stands for a swarm that loses its quorum between two times.
type flakyManager struct {
	manager
	policy      workload.Policy
	from, until time.Time
}

func (m *flakyManager) EditPolicy(_ context.Context, edit func(*workload.Policy) error) (bool, error) {
	if now := time.Now(); now.After(m.from) && now.Before(m.until) {
		return false, errors.New("no leader")
	}
	return true, edit(&m.policy)
}

func TestPauseEndsWithItsTurn(t *testing.T) {
	for outage, wantsError := range map[time.Duration]bool{15 * time.Second: false, time.Hour: true} {
		synctest.Test(t, func(t *testing.T) {
			begin := time.Now()
			held := turn{manager: &flakyManager{from: begin, until: begin.Add(outage)}, name: "run", holder: pauseHolder}
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
			defer cancel()
			require.NoError(t, held.take(ctx))
			err := held.keep(ctx, begin)
			if took := time.Since(begin); (err != nil) != wantsError || (took < turnTimeout) != wantsError {
				t.Errorf("with an outage of %s, the turn has ended after %s with %v", outage, took, err)
			}
		})
	}
}

// keepWriting changes a file until stop is called or the test ends, even during a pause.
func (w *world) keepWriting(path string) (stop func()) {
	writeTime(path)
	w.busyFiles.Store(path, true)
	ctx, cancel := context.WithCancel(w.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
			writeTime(path)
		}
	}()
	stop = func() {
		w.busyFiles.Delete(path)
		cancel()
		<-done
	}
	w.Cleanup(stop)
	return stop
}

// writeBusyFiles makes sure that the files of keepWriting change during each upload, however short that is.
func (w *world) writeBusyFiles(step string) {
	if strings.HasPrefix(step, "copying ") {
		for path := range w.busyFiles.Range {
			writeTime(path.(string))
		}
	}
}

func writeTime(path string) {
	_ = os.WriteFile(path, []byte(time.Now().Format(time.StampNano)), 0o600) // a restore may have moved its directory
}
