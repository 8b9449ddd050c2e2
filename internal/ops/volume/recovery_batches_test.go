package volume

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// The download of the media does not begin until the other service may start. The reader of the media must wait for it.
func testSlowVolume(w *world) {
	w.deploy("album", labels("=true"), volumeAt("media", "/media"))
	w.deploy("reader", labels("=true"), volumeAt("media", "/media"), volumeAt("index", "/index"))
	for _, name := range []string{"media", "index"} {
		w.write(w.nodes["n1"].VolumeDir(name), photos)
	}
	w.deployApp()
	restore := w.loseAll(renamed)
	mayStart := func(service string) bool {
		hold, _, _ := w.Hold(w.Context(), service)
		return hold.Restored["a"] != ""
	}
	var mayHaveStarted []string
	w.onStep = func(step string) {
		if step != "restoring volume media" {
			return
		}
		ctx, cancel := context.WithTimeout(w.Context(), tier.Timeout)
		defer cancel()
		_ = await.Done(ctx, func() (bool, error) { return mayStart("app"), nil })
		mayHaveStarted = slices.DeleteFunc([]string{"album", "app", "reader"}, func(name string) bool { return !mayStart(name) })
	}
	w.mustRecover(restore)
	if !slices.Equal(mayHaveStarted, []string{"app"}) {
		w.Errorf("%q could start before the media were restored, want only app", mayHaveStarted)
	}
	for _, name := range []string{"media", "index", "uploads"} {
		w.want(w.nodes["a"].VolumeDir(name), photos)
	}
}

// Each batch takes one second for each of its bytes.
func TestRunInTurn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		on := func(bytes int64, nodeIDs ...string) *batch { return &batch{bytes: bytes, nodeIDs: nodeIDs} }
		all := []*batch{on(1, "a"), on(2, "a"), on(3, "a"), on(4, "a"), on(5, "a", "b"), on(6, "b"), on(100, "a"), {isLast: true}}
		start := time.Now()
		begun := make([]time.Duration, len(all))
		runInTurn(all, func(b *batch) {
			begun[slices.Index(all, b)] = time.Since(start)
			time.Sleep(time.Duration(b.bytes) * time.Second)
		})
		if got, want := fmt.Sprint(begun), "[0s 0s 0s 0s 1s 0s 2s 1m42s]"; got != want {
			t.Errorf("the batches begin after %s, want %s", got, want)
		}
	})
}

func TestProgressCountsFiles(t *testing.T) {
	all := []*batch{{data: []*Step{{Service: "db"}}, files: 10, bytes: 9e6}, {data: []*Step{{Service: "mail"}}, files: 200000, bytes: 1e6}}
	var got string
	p := newBatchProgress(all, func(text string) { got = text })
	p.reported = time.Time{}
	p.end(all[0])
	if want := "1 of 2 services are restored (9.0 MB of 10.0 MB, and 10 of 200010 files)."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
