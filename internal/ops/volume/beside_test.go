package volume

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestBeside(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"files": testFiles, "links": testLinks, "paused files": testPausedFiles, "into service": testIntoService, "into volume": testIntoVolume,
		"other swarm": testOtherSwarm, "concurrent": testConcurrentRestores,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	concurrently(t, tests)
}

func (w *world) extract(service, dir string, patterns ...string) (Extracted, error) {
	f, err := ReadFiles(w.Context(), w.host, service, patterns, w.restoreOptions(RestoreOptions{Cluster: w.cluster}))
	if err != nil {
		return Extracted{}, err
	}
	return f.Extract(w.Context(), dir, w.progress)
}

func (w *world) wantExtracted(service string, want files, patterns ...string) {
	w.Helper()
	dir := filepath.Join(w.TempDir(), "new")
	_, err := w.extract(service, dir, patterns...)
	require.NoError(w, err)
	w.want(dir, want)
}

func (w *world) deployWiki() {
	w.deploy("wiki", dumpLabels(), volumeAt("state", "/db"), volumeAt("uploads", "/srv/up"))
	w.write(w.nodes["n1"].VolumeDir("state"), files{"PG_VERSION": "15", "rows": "a row"})
	w.write(w.nodes["n1"].VolumeDir("uploads"), files{"a [1].pdf": "one", "sub/b.pdf": "two", "sub/c": "three"})
	w.backUp("")
}

func testFiles(w *world) {
	w.deployWiki()
	w.wantExtracted("wiki", files{"srv/up/a [1].pdf": "one"}, "/srv/up/a [1].pdf")
	w.wantExtracted("wiki", files{"srv/up/a [1].pdf": "one", "srv/up/sub/b.pdf": "two", "dump": "a row"}, "*.pdf", "/dump")
	w.wantExtracted("wiki", files{"srv/up/sub/b.pdf": "two", "srv/up/sub/c": "three"}, "/srv/up/sub/")

	dir := w.TempDir()
	w.write(dir, files{"srv/up/sub/c": "mine", extractStaging + "/left": "by a killed run"})
	_, err := w.extract("wiki", dir)
	w.wantError(err, "sub/c exists")
	_, err = w.extract("wiki", dir, "/up")
	w.wantError(err, `"/up". It has /dump and /srv/up`)
	_, err = w.extract("wik", dir)
	w.wantError(err, "there is no backup")
	w.want(dir, files{"srv/up/sub/c": "mine"})

	_, err = w.restore("wik", RestoreOptions{})
	if unknown, _ := errors.AsType[host.UnknownServiceError](err); !slices.Equal(unknown.Known, []string{"wiki"}) {
		w.Errorf("got the error %v with the services %q", err, unknown.Known)
	}
}

func testLinks(w *world) {
	w.deploy("app", labels("=true"), volumeAt("uploads", "/up"))
	from, outside := w.nodes["n1"].VolumeDir("uploads"), w.TempDir()
	w.write(from, files{"sub/file": "text"})
	for name, target := range map[string]string{"inside": "sub/file", "absolute": outside, "up": "../..", "top": "..", "chained": "top/.."} {
		require.NoError(w, os.Symlink(target, filepath.Join(from, name)))
	}
	require.NoError(w, errors.Join(syscall.Mkfifo(from+"/pipe", 0o600), syscall.Chmod(from+"/sub/file", 0o4755)))
	w.backUp("")
	dir := w.TempDir()
	got, err := w.extract("app", dir)
	require.NoError(w, err)
	info, err := os.Stat(dir + "/up/inside")
	require.NoError(w, err)
	if want := []string{"/up/absolute", "/up/chained", "/up/pipe", "/up/up"}; !slices.Equal(got.Skipped, want) || got.Files != 3 || info.Mode() != 0o755 {
		w.Errorf("got %+v and the mode %v, want to skip %v", got, info.Mode(), want)
	}
	for _, name := range got.Skipped {
		if _, err := os.Lstat(dir + name); err == nil {
			w.Errorf("%s exists", name)
		}
	}

	dir = w.TempDir()
	require.NoError(w, os.Symlink(outside, dir+"/up"))
	_, err = w.extract("app", dir, "/up/sub/file")
	w.wantError(err, "escapes")
	w.want(outside, files{})
}

func testPausedFiles(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.deploy("git", nil, volumeAt("git", "/data"))
	w.write(w.nodes["n1"].VolumeDir("git"), files{"state/main": sqlite, "state/other": "live"})
	w.backUp("")
	w.wantExtracted("git", files{"data/state/main": sqlite, "data/state/other": "live"}, "state")
}

func testIntoService(w *world) {
	w.deployWiki()
	n := w.nodes["n1"]
	w.write(n.VolumeDir("state"), files{"rows": "a later row"})
	w.deploy("staging", nil, volumeAt("staging-state", "/db"))
	_, err := w.restore("wiki", RestoreOptions{IntoService: "staging", Token: "wrong"})
	w.wantError(err, "needs a confirmation")
	step := w.mustRestore("wiki", RestoreOptions{IntoService: "staging"})
	w.want(n.VolumeDir("staging-state"), files{"rows": "a row"})
	w.want(n.VolumeDir("state"), files{"PG_VERSION": "15", "rows": "a later row"})
	if !strings.Contains(step.String(), "volume uploads is not restored") {
		w.Errorf("got the step %s", step)
	}
	w.deploy("other", nil, volumeAt("other", "/srv/up"))
	_, err = w.restore("wiki", RestoreOptions{IntoService: "other"})
	w.wantError(err, "no mount at /db")
}

func testIntoVolume(w *world) {
	w.deployWiki()
	for mount, words := range map[string]string{"": "choose one of them with --mount", "/db": "needs a server", "/none": "choose one"} {
		_, err := w.restore("wiki", RestoreOptions{IntoVolume: "old", Mounts: []string{mount}})
		w.wantError(err, words)
		w.wantError(err, "restore volume old: ")
	}
	step := w.mustRestore("wiki", RestoreOptions{IntoVolume: "old", Mounts: []string{"/srv/up"}, On: "n2"})
	if text := step.String(); !strings.HasPrefix(text, "Restored volume old on n2 from the live copy of volume uploads ") || w.countSteps("_old") > 0 {
		w.Errorf("got the step %q, after %q", text, w.steps)
	}
	w.want(w.nodes["n2"].VolumeDir("old"), files{"a [1].pdf": "one", "sub/b.pdf": "two", "sub/c": "three"})
	_, err := w.restore("wiki", RestoreOptions{IntoVolume: "uploads", Mounts: []string{"uploads"}, KeepOld: true})
	w.wantError(err, "still uses")
	w.wantError(err, "restore volume uploads")

	cfg := &w.nodes["n2"].Host.Config.Volumes
	failing := filepath.Join(w.TempDir(), "restic")
	w.writeProgram(failing, `case "$*" in *" restore "*) exit 1;; esac; exec `+cfg.Restic+` "$@"`)
	cfg.Restic = failing
	_, err = w.restore("wiki", RestoreOptions{IntoVolume: "lost", Mounts: []string{"/srv/up"}, On: "n2"})
	w.wantError(err, "restore volume lost on n2: ")
}

func testOtherSwarm(w *world) {
	dir := w.deployApp()
	old := w.cluster
	w.cluster = "rebuilt"
	w.empty(dir)
	_, err := w.restore("app", RestoreOptions{})
	w.wantError(err, "there is no backup")
	if step := w.mustRestore("app", RestoreOptions{Cluster: old}); !strings.Contains(step.Origin, "another swarm") {
		w.Errorf("got the step %s", step)
	}
	w.want(dir, photos)
	w.backUp("")
	w.wantFinding("app", "")
}

// A restore must not release a service that another restore is working on.
func testConcurrentRestores(w *world) {
	dir := w.deployApp()
	w.deploy("other", labels("=true"), volumeAt("other", "/data"))
	w.edit("other", func(s *workload.Service) {
		workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "other", Restored: map[string]string{"n1": "other/n1/time"}}}.Apply(s)
	})
	w.editNode("n1", func(n *workload.Node) { n.Labels[workload.DataLabelPrefix+"other"] = workload.DataLabelValue })
	w.empty(dir)
	w.mustRestore("app", RestoreOptions{})
	if _, held, _ := w.Hold(w.Context(), "other"); !held {
		w.Error("the other service was released")
	}
}
