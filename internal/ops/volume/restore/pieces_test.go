package restore_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestPieces(t *testing.T) {
	t.Parallel()
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"declared": testDeclaredShare, "different disks": testDifferentDisks, "different exports": testDifferentExports,
		"removed copier": testRemovedCopier, "lost with a node": testShareLostWithNode, "retirement": testFilesAfterRetirement,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

// bindVolume creates the volume "files" on n1 and n2. Unlike a path, a volume can lead to another directory on each node of a test.
func bindVolume(w *world, onN1, onN2 string) workload.Mount {
	for id, dir := range map[string]string{"n1": onN1, "n2": onN2} {
		_, err := w.Nodes[id].CreateVolume(w.Context(), "files", map[string]string{"type": "none", "o": "bind", "device": dir})
		require.NoError(w, err)
	}
	return volumetest.VolumeAt("files", "/data")
}

func testDeclaredShare(w *world) {
	dir := w.MountedDirectory("virtiofs")
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	if w.BackUp("")[0].Backup.Parts[0].Shared {
		w.Error("an unknown type counts as a share unasked")
	}
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Share: []string{filepath.Dir(dir)}})
	w.BackUp("")
	w.Restart("app", "n2")
	w.WantStatus("app=protected")
	w.BackUp("")
}

func testDifferentDisks(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Share: []string{"files"}})
	w.Deploy("app", nil, bindVolume(w, w.MountedDirectory("virtiofs"), w.MountedDirectory("virtiofs")))
	if w.BackUp("")[0].Backup.Parts[0].Shared || w.CountSteps("do not see the same directory") != 1 {
		w.Errorf("two disks count as one share: %q", w.Steps)
	}
	w.Restart("app", "n2")
	w.WantFinding("app", volumetest.SendBack)
}

func testDifferentExports(w *world) {
	first, second := w.SharedDirectory(), w.SharedDirectory()
	w.Write(second, files{"other": "export"})
	mount := bindVolume(w, first, second)
	w.Deploy("app", volumetest.Labels("=true"), mount)
	w.Preferred = "n2"
	w.Deploy("other", volumetest.Labels("=true"), mount)
	w.BackUp("")
	w.BackUp("", "other")
	w.Empty(first)
	w.MustRestore("app", volumerestore.Options{})
	w.Want(first, volumetest.Photos)
}

func testRemovedCopier(w *world) {
	dir := w.SharedDirectory()
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	w.Preferred = "n2"
	w.Deploy("mailer", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	w.BackUp("")
	w.Empty(dir)
	w.RemoveService("app")
	w.BackUp("has shrunk")
	if selected, err := w.Open().RemoveSelected(w.Context(), volume.RemoveOptions{Services: []string{"app"}, Progress: w.Progress}); len(selected) > 0 || err != nil {
		w.Errorf("volume remove has selected %+v: %v", selected, err)
	}
	w.MustRestore("mailer", volumerestore.Options{})
	w.Want(dir, volumetest.Photos)
}

// The service runs on a survivor, where its volume is intact.
func testShareLostWithNode(w *world) {
	dir := w.SharedDirectory()
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"), volumetest.VolumeAt("own", "/own"))
	own := w.Nodes["n1"].VolumeDir("own")
	w.Write(own, files{"rows": "old"})
	w.BackUp("")
	w.Write(own, files{"rows": "new"})
	w.Empty(dir)
	w.Write(dir, files{"stray": ""})

	r := &volumerestore.Recovery{Viewer: volumerestore.ViewerOn(w.Open(), "n2")}
	p := &recovery.Plan{}
	p.Services = &recovery.ServicePlan{Shares: r.CheckShares(w.Context(), &p.Evidence, w.Inventory())["app"]}
	restore := func() []recovery.Problem {
		problems, err := w.NewRecovery().RestoreIn(w.Context(), w.Open(), p, nil)
		require.NoError(w, err)
		return problems
	}
	wantRemedy(w, restore(), "restore app --on n1 --mount /data --at TIME --keep-old")
	p.KeepOld = true
	w.MustRecover(restore)
	w.MustRecover(restore)
	w.Want(dir, volumetest.Photos)
	w.Want(own, files{"rows": "new"})
	w.WantAllReleased()
	if kept, _ := filepath.Glob(dir + ".swarmdr-old-*"); len(kept) != 1 {
		w.Errorf("the old files are in %q", kept)
	}
}

func testFilesAfterRetirement(w *world) {
	original := w.DeployApp()
	restore := w.LoseAll(renamed, func(p *recovery.Plan) { p.Services.Restores[0].Final = true })
	dir := w.Nodes["a"].VolumeDir("uploads")
	w.Write(dir, volumetest.Photos)
	require.NoError(w, os.Chtimes(dir+"/photo", time.Time{}, time.Now().Add(-time.Hour)))
	wantRemedy(w, restore(), "restore app --from n1 --on a --at TIME --keep-old")
	require.NoError(w, exec.Command("cp", "-a", original+"/.", dir).Run())
	w.MustRecover(restore)
	if len(running(w, "app")) != 1 {
		w.Error("the service does not run on an exact copy")
	}
}
