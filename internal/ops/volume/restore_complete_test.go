package volume

import (
	"bytes"
	"errors"
	"os"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// A restore is complete, or it refuses before it stops or moves anything.
func TestRestoreIsCompleteOrRefused(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"stopped on two nodes": testStoppedOnTwoNodes, "inner mount point": testInnerMountPoint, "sparse": testSparseFile,
		"reserved names": testReservedNames, "journal": testJournalComesAlong, "parent in use": testParentInUse,
		"on another node": testRestoredOnAnotherNode,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	concurrently(t, tests)
}

func (w *world) mountMemory(dir, options string) {
	tier.NeedRoot(w.T)
	require.NoError(w, os.MkdirAll(dir, 0o755))
	require.NoError(w, syscall.Mount("tmpfs", dir, "tmpfs", 0, options))
	w.Cleanup(func() { require.NoError(w, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// refuseRestore wants the error, and that the service's first task still runs.
func (w *world) refuseRestore(service string, o RestoreOptions, words string) error {
	w.Helper()
	_, err := w.restore(service, o)
	w.wantError(err, words)
	if task, _ := find.First(w.state.Tasks, func(t workload.Task) bool { return t.ServiceID == service }); task.State != "running" {
		w.Errorf("the refused restore has stopped service %s", service)
	}
	return err
}

func testStoppedOnTwoNodes(w *world) {
	w.deploy("pair", labels("=true"), volumeAt("pair", "/data"))
	w.preferred = "n2"
	w.scale("pair", 2)
	for id, n := range w.nodes {
		w.write(n.VolumeDir("pair"), files{"rows": id})
	}
	w.backUp("")
	w.scale("pair", 0)
	for _, n := range w.nodes {
		w.empty(n.VolumeDir("pair"))
	}
	w.mustRestore("pair", RestoreOptions{})
	for id, n := range w.nodes {
		w.want(n.VolumeDir("pair"), files{"rows": id})
	}
}

func testInnerMountPoint(w *world) {
	dir, all := w.nodes["n1"].Binds+"/app", files{"a": "1", "big/film": "2", "z": "3"}
	w.mountMemory(dir+"/big", "")
	w.write(dir, all)
	w.deploy("app", labels("=true"), bindAt(dir, "/data"))
	w.backUp("")
	_ = w.refuseRestore("app", RestoreOptions{KeepOld: true}, dir+"/big")
	w.want(dir, all)

	w.empty(dir + "/big")
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.want(dir, all)
}

func testSparseFile(w *world) {
	dir := w.nodes["n1"].Binds + "/disk/queue"
	w.mountMemory(w.nodes["n1"].Binds+"/disk", "size=32m")
	w.write(dir, files{"index": "head"})
	require.NoError(w, os.Truncate(dir+"/index", 64<<20))
	w.deploy("queue", labels("=true"), bindAt(dir, "/data"))
	warning := first(w.backUp("")[0].Backup.Warnings)
	program, err := restic.Find(w.Context(), "")
	require.NoError(w, err)
	if program.RestoresSparse() { // make e2e also runs a current restic
		w.write(dir, files{"index": "newer"})
		w.mustRestore("queue", RestoreOptions{KeepOld: true})
		data, err := os.ReadFile(dir + "/index")
		if warning != "" || !bytes.Equal(data, append([]byte("head"), make([]byte, 64<<20-4)...)) {
			w.Errorf("got the warning %q, and %d bytes: %v", warning, len(data), err)
		}
		return
	}
	w.wantError(errors.New(warning), "install restic 0.15")
	if err := w.refuseRestore("queue", RestoreOptions{KeepOld: true}, "install restic 0.15"); !errors.Is(err, node.ErrNoSpace) {
		w.Errorf("got the error %v", err)
	}
}

func first(all []string) string { return append(all, "")[0] }

func testReservedNames(w *world) {
	dir := w.nodes["n1"].VolumeDir("app")
	w.deploy("app", labels("=true"), volumeAt("app", "/data"))
	w.write(dir, files{"a": "1", "lost+found/#12": "2", ".swarmdr-restore/b": "3", "sub/lost+found/c": "4", "sub/.swarmdr-restore/d": "5"})
	w.backUp("")
	w.empty(dir)
	w.mustRestore("app", RestoreOptions{})
	w.want(dir, files{"a": "1", "lost+found/#12": "2", ".swarmdr-restore-from-backup/b": "3", "sub/lost+found/c": "4", "sub/.swarmdr-restore/d": "5"})
	if w.countSteps("restored as .swarmdr-restore-from-backup") != 1 {
		w.Errorf("no step names the new name: %q", w.steps)
	}
}

func testJournalComesAlong(w *world) {
	w.deploy("app", labels("=true"), volumeAt("app", "/data"))
	w.write(w.nodes["n1"].VolumeDir("app"), files{"db": "1", "db-wal": "2", "other-wal": "3"})
	w.backUp("")
	w.wantExtracted("app", files{"data/db": "1", "data/db-wal": "2"}, "/data/db")
}

func testParentInUse(w *world) {
	n := w.nodes["n1"]
	w.write(n.Binds+"/apps/one", photos)
	w.deploy("app", labels("=true"), bindAt(n.Binds+"/apps/one", "/data"))
	w.backUp("")
	n.Run("sync", "", engine.ContainerMount{Path: n.Binds + "/apps", Target: "/apps", Writable: true})
	_ = w.refuseRestore("app", RestoreOptions{KeepOld: true}, "still uses")

	n.Stop("sync")
	n.Run("viewer", "", engine.ContainerMount{Path: n.Binds + "/apps", Target: "/apps"})
	w.mustRestore("app", RestoreOptions{KeepOld: true})
}

func testRestoredOnAnotherNode(w *world) {
	w.deployApp()
	w.backUp("")
	w.mustRestore("app", RestoreOptions{On: "n2"})
	w.want(w.nodes["n2"].VolumeDir("uploads"), photos)
	w.wantFinding("app", "")
	w.backUp("")
	w.wantFinding("app", "")
}
