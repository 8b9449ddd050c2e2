package restore_test

import (
	"bytes"
	"errors"
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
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
	volumetest.Concurrently(t, tests)
}

// refuseRestore wants the error, and that the service's first task still runs.
func refuseRestore(w *world, service string, o volumerestore.Options, words string) error {
	w.Helper()
	_, err := w.Restore(service, o)
	w.WantError(err, words)
	if task, _ := find.First(w.State.Tasks, func(t workload.Task) bool { return t.ServiceID == service }); task.State != "running" {
		w.Errorf("the refused restore has stopped service %s", service)
	}
	return err
}

func testStoppedOnTwoNodes(w *world) {
	w.Deploy("pair", volumetest.Labels("=true"), volumetest.VolumeAt("pair", "/data"))
	w.Preferred = "n2"
	w.Scale("pair", 2)
	for id, n := range w.Nodes {
		w.Write(n.VolumeDir("pair"), files{"rows": id})
	}
	w.BackUp("")
	w.Scale("pair", 0)
	for _, n := range w.Nodes {
		w.Empty(n.VolumeDir("pair"))
	}
	w.MustRestore("pair", volumerestore.Options{})
	for id, n := range w.Nodes {
		w.Want(n.VolumeDir("pair"), files{"rows": id})
	}
}

func testInnerMountPoint(w *world) {
	dir, all := w.Nodes["n1"].Binds+"/app", files{"a": "1", "big/film": "2", "z": "3"}
	w.MountMemory(dir+"/big", "")
	w.Write(dir, all)
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	w.BackUp("")
	_ = refuseRestore(w, "app", volumerestore.Options{KeepOld: true}, dir+"/big")
	w.Want(dir, all)

	w.Empty(dir + "/big")
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(dir, all)
}

func testSparseFile(w *world) {
	dir := w.Nodes["n1"].Binds + "/disk/queue"
	w.MountMemory(w.Nodes["n1"].Binds+"/disk", "size=32m")
	w.Write(dir, files{"index": "head"})
	require.NoError(w, os.Truncate(dir+"/index", 64<<20))
	w.Deploy("queue", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	warning := first(w.BackUp("")[0].Backup.Warnings)
	program, err := restic.Find(w.Context(), "")
	require.NoError(w, err)
	if program.RestoresSparse() { // make e2e also runs a current restic
		w.Write(dir, files{"index": "newer"})
		w.MustRestore("queue", volumerestore.Options{KeepOld: true})
		data, err := os.ReadFile(dir + "/index")
		if warning != "" || !bytes.Equal(data, append([]byte("head"), make([]byte, 64<<20-4)...)) {
			w.Errorf("got the warning %q, and %d bytes: %v", warning, len(data), err)
		}
		return
	}
	w.WantError(errors.New(warning), "install restic 0.15")
	if err := refuseRestore(w, "queue", volumerestore.Options{KeepOld: true}, "install restic 0.15"); !errors.Is(err, node.ErrNoSpace) {
		w.Errorf("got the error %v", err)
	}
}

func first(all []string) string { return append(all, "")[0] }

func testReservedNames(w *world) {
	dir := w.Nodes["n1"].VolumeDir("app")
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("app", "/data"))
	w.Write(dir, files{"a": "1", "lost+found/#12": "2", ".swarmdr-restore/b": "3", "sub/lost+found/c": "4", "sub/.swarmdr-restore/d": "5"})
	w.BackUp("")
	w.Empty(dir)
	w.MustRestore("app", volumerestore.Options{})
	w.Want(dir, files{"a": "1", "lost+found/#12": "2", ".swarmdr-restore-from-backup/b": "3", "sub/lost+found/c": "4", "sub/.swarmdr-restore/d": "5"})
	if w.CountSteps("restored as .swarmdr-restore-from-backup") != 1 {
		w.Errorf("no step names the new name: %q", w.Steps)
	}
}

func testJournalComesAlong(w *world) {
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("app", "/data"))
	w.Write(w.Nodes["n1"].VolumeDir("app"), files{"db": "1", "db-wal": "2", "other-wal": "3"})
	w.BackUp("")
	w.WantExtracted("app", files{"data/db": "1", "data/db-wal": "2"}, "/data/db")
}

func testParentInUse(w *world) {
	n := w.Nodes["n1"]
	w.Write(n.Binds+"/apps/one", volumetest.Photos)
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(n.Binds+"/apps/one", "/data"))
	w.BackUp("")
	n.Run("sync", "", engine.ContainerMount{Path: n.Binds + "/apps", Target: "/apps", Writable: true})
	_ = refuseRestore(w, "app", volumerestore.Options{KeepOld: true}, "still uses")

	n.Stop("sync")
	n.Run("viewer", "", engine.ContainerMount{Path: n.Binds + "/apps", Target: "/apps"})
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
}

func testRestoredOnAnotherNode(w *world) {
	w.DeployApp()
	w.BackUp("")
	w.MustRestore("app", volumerestore.Options{On: "n2"})
	w.Want(w.Nodes["n2"].VolumeDir("uploads"), volumetest.Photos)
	w.WantFinding("app", "")
	w.BackUp("")
	w.WantFinding("app", "")
}
