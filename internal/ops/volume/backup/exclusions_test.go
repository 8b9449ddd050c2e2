package backup_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestChangedExclusion(t *testing.T) {
	// Each change is made with and without the loss of the photos, beside a cache that is much larger.
	tests := map[string]func(*testing.T){}
	for name, patterns := range map[string][2]string{"added": {"", "*.tmp"}, "removed": {"*.tmp", ""}, "replaced": {"*.tmp", "*.log"}} {
		for outcome, want := range map[string]string{"kept": "", "lost": "has shrunk"} {
			tests[name+" and "+outcome] = func(t *testing.T) {
				w := newWorld(t, "n1")
				w.Deploy("app", excluding(patterns[0]), volumetest.VolumeAt("uploads", "/up"))
				dir := w.Nodes["n1"].VolumeDir("uploads")
				w.Write(dir, volumetest.Photos)
				if patterns[0] != "" || want == "" {
					w.Write(dir, files{"cache.tmp": strings.Repeat(volumetest.Photos["photo"], 10)})
				}
				w.BackUp("")
				if want != "" {
					require.NoError(t, os.Remove(filepath.Join(dir, "photo")))
				}
				w.Edit("app", func(s *workload.Service) { s.Labels = excluding(patterns[1]) })
				w.BackUp(want)
				w.BackUp(want)
			}
		}
	}
	tests["a mount returns"] = func(t *testing.T) {
		w := newWorld(t, "n1")
		w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"), volumetest.VolumeAt("other", "/other"))
		w.Write(w.Nodes["n1"].VolumeDir("uploads"), volumetest.Photos)
		w.BackUp("")
		w.Edit("app", func(s *workload.Service) { s.Labels = volumetest.Labels(".mounts=other") })
		w.BackUp("")
		w.Empty(w.Nodes["n1"].VolumeDir("uploads"))
		w.Edit("app", func(s *workload.Service) { s.Labels = volumetest.Labels("=true") })
		w.BackUp("volume uploads has shrunk from 1 file to 0 since the backup of")
	}
	volumetest.Concurrently(t, tests)
}

func excluding(pattern string) map[string]string {
	if pattern == "" {
		return volumetest.Labels("=true")
	}
	return volumetest.Labels(".exclude=" + pattern)
}

// Earlier releases have stored patterns that restic reads in another way.
func TestAmbiguousPatternLeavesOutOnlyWhatItSays(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	patterns := []string{"./cache", "acme//tmp", "other/../cache", "logs/.", "acme[/]cache"}
	for _, pattern := range patterns {
		w.WantError(new(workload.Policy).AddExclusion("files:"+pattern), "is not a valid pattern")
		w.State.Policy.Exclude = append(w.State.Policy.Exclude, "files:"+pattern)
	}
	w.Deploy("app", excluding(""), volumetest.VolumeAt("uploads", "/up"))
	wanted := files{"acme/cache/invoice": "2"}
	w.Write(w.Uploads(), wanted)
	w.Write(w.Uploads(), files{"cache/page": "1", "acme/tmp/upload": "3", "logs/today": "4"})
	if recorded := w.BackUp("")[0].Backup.Parts[0].Files; recorded != 1 {
		t.Errorf("the record has %d files", recorded)
	}
	w.Empty(w.Uploads())
	w.MustRestore("app", volumerestore.Options{})
	w.Want(w.Uploads(), wanted)
}
