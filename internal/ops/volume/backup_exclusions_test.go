package volume

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestChangedExclusion(t *testing.T) {
	// Each change is made with and without the loss of the photos, beside a cache that is much larger.
	tests := map[string]func(*testing.T){}
	for name, patterns := range map[string][2]string{"added": {"", "*.tmp"}, "removed": {"*.tmp", ""}, "replaced": {"*.tmp", "*.log"}} {
		for outcome, want := range map[string]string{"kept": "", "lost": "has shrunk"} {
			tests[name+" and "+outcome] = func(t *testing.T) {
				w := newWorld(t, "n1")
				w.deploy("app", excluding(patterns[0]), volumeAt("uploads", "/up"))
				dir := w.nodes["n1"].VolumeDir("uploads")
				w.write(dir, photos)
				if patterns[0] != "" || want == "" {
					w.write(dir, files{"cache.tmp": strings.Repeat(photos["photo"], 10)})
				}
				w.backUp("")
				if want != "" {
					require.NoError(t, os.Remove(filepath.Join(dir, "photo")))
				}
				w.edit("app", func(s *workload.Service) { s.Labels = excluding(patterns[1]) })
				w.backUp(want)
				w.backUp(want)
			}
		}
	}
	tests["a mount returns"] = func(t *testing.T) {
		w := newWorld(t, "n1")
		w.deploy("app", labels("=true"), volumeAt("uploads", "/up"), volumeAt("other", "/other"))
		w.write(w.nodes["n1"].VolumeDir("uploads"), photos)
		w.backUp("")
		w.edit("app", func(s *workload.Service) { s.Labels = labels(".mounts=other") })
		w.backUp("")
		w.empty(w.nodes["n1"].VolumeDir("uploads"))
		w.edit("app", func(s *workload.Service) { s.Labels = labels("=true") })
		w.backUp("volume uploads has shrunk from 1 file to 0 since the backup of")
	}
	concurrently(t, tests)
}

func excluding(pattern string) map[string]string {
	if pattern == "" {
		return labels("=true")
	}
	return labels(".exclude=" + pattern)
}
