package restore_test

import (
	"context"
	"slices"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/sys/await"
)

// The download of the media does not begin until the other service may start. The reader of the media must wait for it.
func testSlowVolume(w *world) {
	w.Deploy("album", volumetest.Labels("=true"), volumetest.VolumeAt("media", "/media"))
	w.Deploy("reader", volumetest.Labels("=true"), volumetest.VolumeAt("media", "/media"), volumetest.VolumeAt("index", "/index"))
	for _, name := range []string{"media", "index"} {
		w.Write(w.Nodes["n1"].VolumeDir(name), volumetest.Photos)
	}
	w.DeployApp()
	restore := w.LoseAll(renamed)
	mayStart := func(service string) bool {
		hold, _, _ := w.Hold(w.Context(), service)
		return hold.Restored["a"] != ""
	}
	var mayHaveStarted []string
	w.OnStep = func(step string) {
		if step != "restoring volume media" {
			return
		}
		ctx, cancel := context.WithTimeout(w.Context(), tier.Timeout)
		defer cancel()
		_ = await.Done(ctx, func() (bool, error) { return mayStart("app"), nil })
		mayHaveStarted = slices.DeleteFunc([]string{"album", "app", "reader"}, func(name string) bool { return !mayStart(name) })
	}
	w.MustRecover(restore)
	if !slices.Equal(mayHaveStarted, []string{"app"}) {
		w.Errorf("%q could start before the media were restored, want only app", mayHaveStarted)
	}
	for _, name := range []string{"media", "index", "uploads"} {
		w.Want(w.Nodes["a"].VolumeDir(name), volumetest.Photos)
	}
}
