package restore_test

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestBeside(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"files": testFiles, "modes": testModes, "links": testLinks, "paused files": testPausedFiles, "into service": testIntoService, "into volume": testIntoVolume,
		"other swarm": testOtherSwarm, "concurrent": testConcurrentRestores,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

func deployWiki(w *world) {
	w.Deploy("wiki", volumetest.DumpLabels(), volumetest.VolumeAt("state", "/db"), volumetest.VolumeAt("uploads", "/srv/up"))
	w.Write(w.Nodes["n1"].VolumeDir("state"), files{"PG_VERSION": "15", "rows": "a row"})
	w.Write(w.Nodes["n1"].VolumeDir("uploads"), files{"a [1].pdf": "one", "sub/b.pdf": "two", "sub/c": "three"})
	w.BackUp("")
}

func testFiles(w *world) {
	deployWiki(w)
	w.WantExtracted("wiki", files{"srv/up/a [1].pdf": "one"}, "/srv/up/a [1].pdf")
	w.WantExtracted("wiki", files{"srv/up/a [1].pdf": "one", "srv/up/sub/b.pdf": "two", "dump": "a row"}, "*.pdf", "/dump")
	w.WantExtracted("wiki", files{"srv/up/sub/b.pdf": "two", "srv/up/sub/c": "three"}, "/srv/up/sub/")

	dir := w.TempDir()
	w.Write(dir, files{"srv/up/sub/c": "mine", volumerestore.ExtractStaging + "/left": "by a killed run"})
	_, err := w.Extract("wiki", dir)
	w.WantError(err, "sub/c exists")
	_, err = w.Extract("wiki", dir, "/up")
	w.WantError(err, `"/up". It has /dump and /srv/up`)
	_, err = w.Extract("wik", dir)
	w.WantError(err, "there is no backup")
	w.Want(dir, files{"srv/up/sub/c": "mine"})

	_, err = w.Restore("wik", volumerestore.Options{})
	if unknown, _ := errors.AsType[host.UnknownServiceError](err); !slices.Equal(unknown.Known, []string{"wiki"}) {
		w.Errorf("got the error %v with the services %q", err, unknown.Known)
	}
}

func testModes(w *world) {
	const owner = 1234
	w.Deploy("wiki", volumetest.DumpLabels(), volumetest.VolumeAt("state", "/db"), volumetest.VolumeAt("uploads", "/srv/up"))
	from := w.Nodes["n1"].VolumeDir("uploads")
	w.Write(w.Nodes["n1"].VolumeDir("state"), files{"PG_VERSION": "15", "rows": "a row"})
	w.Write(from, files{"private/key": "a key"})
	require.NoError(w, errors.Join(os.Chmod(from+"/private", 0o710), os.Chmod(from+"/private/key", 0o644)))
	isRoot := os.Geteuid() == 0
	if isRoot {
		require.NoError(w, errors.Join(os.Chown(from+"/private", owner, owner), os.Chown(from+"/private/key", owner, owner)))
	}
	w.BackUp("")

	type modes map[string]fs.FileMode
	for name, c := range map[string]struct {
		existing, want modes
		keepsOwner     bool
	}{
		"new":            {nil, modes{".": 0o700, "srv/up/private": 0o710, "srv/up/private/key": 0o644}, true},
		"public":         {modes{".": 0o755}, modes{"srv": 0o700, "srv/up/private": 0o710, "srv/up/private/key": 0o644}, true},
		"public parents": {modes{".": 0o755, "srv": 0o755, "srv/up": 0o755, "srv/up/private": 0o755}, modes{"srv/up/private/key": 0o600}, false},
		"private parent": {modes{".": 0o755, "srv": 0o700, "srv/up": 0o755, "srv/up/private": 0o755}, modes{"srv/up/private/key": 0o644}, true},
	} {
		dir := filepath.Join(w.TempDir(), "out")
		for path, mode := range c.existing {
			require.NoError(w, errors.Join(os.MkdirAll(filepath.Join(dir, path), 0o700), os.Chmod(filepath.Join(dir, path), mode)))
			c.want[path] = mode
		}
		_, err := w.Extract("wiki", dir, "/srv/up/private/key", "/dump")
		require.NoError(w, err)
		c.want["dump"] = 0o600
		for path, mode := range c.want {
			info, err := os.Stat(filepath.Join(dir, path))
			require.NoError(w, err)
			uid := os.Geteuid()
			if isRoot && c.keepsOwner && c.existing[path] == 0 && strings.Contains(path, "private") {
				uid = owner
			}
			if got := int(info.Sys().(*syscall.Stat_t).Uid); info.Mode().Perm() != mode || got != uid {
				w.Errorf("%s: %s has the mode %o and the owner %d, want %o and %d", name, path, info.Mode().Perm(), got, mode, uid)
			}
		}
	}
}

func testLinks(w *world) {
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"))
	from, outside := w.Nodes["n1"].VolumeDir("uploads"), w.TempDir()
	w.Write(from, files{"sub/file": "text"})
	for name, target := range map[string]string{"inside": "sub/file", "absolute": outside, "up": "../..", "top": "..", "chained": "top/.."} {
		require.NoError(w, os.Symlink(target, filepath.Join(from, name)))
	}
	require.NoError(w, errors.Join(syscall.Mkfifo(from+"/pipe", 0o600), syscall.Chmod(from+"/sub/file", 0o4755)))
	w.BackUp("")
	dir := w.TempDir()
	got, err := w.Extract("app", dir)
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
	_, err = w.Extract("app", dir, "/up/sub/file")
	w.WantError(err, "escapes")
	w.Want(outside, files{})
}

func testPausedFiles(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("git", nil, volumetest.VolumeAt("git", "/data"))
	w.Write(w.Nodes["n1"].VolumeDir("git"), files{"state/main": volumetest.Sqlite, "state/other": "live"})
	w.BackUp("")
	w.WantExtracted("git", files{"data/state/main": volumetest.Sqlite, "data/state/other": "live"}, "state")
}

func testIntoService(w *world) {
	deployWiki(w)
	n := w.Nodes["n1"]
	w.Write(n.VolumeDir("state"), files{"rows": "a later row"})
	w.Deploy("staging", nil, volumetest.VolumeAt("staging-state", "/db"))
	_, err := w.Restore("wiki", volumerestore.Options{IntoService: "staging", Token: "wrong"})
	w.WantError(err, "needs a confirmation")
	step := w.MustRestore("wiki", volumerestore.Options{IntoService: "staging"})
	w.Want(n.VolumeDir("staging-state"), files{"rows": "a row"})
	w.Want(n.VolumeDir("state"), files{"PG_VERSION": "15", "rows": "a later row"})
	if !strings.Contains(step.String(), "volume uploads is not restored") {
		w.Errorf("got the step %s", step)
	}
	w.Deploy("other", nil, volumetest.VolumeAt("other", "/srv/up"))
	_, err = w.Restore("wiki", volumerestore.Options{IntoService: "other"})
	w.WantError(err, "no mount at /db")
}

func testIntoVolume(w *world) {
	deployWiki(w)
	for mount, words := range map[string]string{"": "choose one of them with --mount", "/db": "needs a server", "/none": "choose one"} {
		_, err := w.Restore("wiki", volumerestore.Options{IntoVolume: "old", Mounts: []string{mount}})
		w.WantError(err, words)
		w.WantError(err, "restore volume old: ")
	}
	step := w.MustRestore("wiki", volumerestore.Options{IntoVolume: "old", Mounts: []string{"/srv/up"}, On: "n2"})
	if text := step.String(); !strings.HasPrefix(text, "Restored volume old on n2 from the live copy of volume uploads ") || w.CountSteps("_old") > 0 {
		w.Errorf("got the step %q, after %q", text, w.Steps)
	}
	w.Want(w.Nodes["n2"].VolumeDir("old"), files{"a [1].pdf": "one", "sub/b.pdf": "two", "sub/c": "three"})
	_, err := w.Restore("wiki", volumerestore.Options{IntoVolume: "uploads", Mounts: []string{"uploads"}, KeepOld: true})
	w.WantError(err, "still uses")
	w.WantError(err, "restore volume uploads")

	cfg := &w.Nodes["n2"].Host.Config.Volumes
	failing := filepath.Join(w.TempDir(), "restic")
	w.WriteProgram(failing, `case "$*" in *" restore "*) exit 1;; esac; exec `+cfg.Restic+` "$@"`)
	cfg.Restic = failing
	_, err = w.Restore("wiki", volumerestore.Options{IntoVolume: "lost", Mounts: []string{"/srv/up"}, On: "n2"})
	w.WantError(err, "restore volume lost on n2: ")
}

func testOtherSwarm(w *world) {
	dir := w.DeployApp()
	old := w.Cluster
	w.Cluster = "rebuilt"
	w.Empty(dir)
	_, err := w.Restore("app", volumerestore.Options{})
	w.WantError(err, "there is no backup")
	if step := w.MustRestore("app", volumerestore.Options{Cluster: old}); !strings.Contains(step.Origin, "another swarm") {
		w.Errorf("got the step %s", step)
	}
	w.Want(dir, volumetest.Photos)
	w.BackUp("")
	w.WantFinding("app", "")
}

// A restore must not release a service that another restore is working on.
func testConcurrentRestores(w *world) {
	dir := w.DeployApp()
	w.Deploy("other", volumetest.Labels("=true"), volumetest.VolumeAt("other", "/data"))
	w.Edit("other", func(s *workload.Service) {
		workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "other", Restored: map[string]string{"n1": "other/n1/time"}}}.Apply(s)
	})
	w.EditNode("n1", func(n *workload.Node) { n.Labels[workload.DataLabelPrefix+"other"] = workload.DataLabelValue })
	w.Empty(dir)
	w.MustRestore("app", volumerestore.Options{})
	if _, held, _ := w.Hold(w.Context(), "other"); !held {
		w.Error("the other service was released")
	}
}
