package volume

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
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
	concurrently(t, tests)
}

// bindVolume creates the volume "files" on n1 and n2. Unlike a path, a volume can lead to another directory on each node of a test.
func (w *world) bindVolume(onN1, onN2 string) workload.Mount {
	for id, dir := range map[string]string{"n1": onN1, "n2": onN2} {
		_, err := w.nodes[id].CreateVolume(w.Context(), "files", map[string]string{"type": "none", "o": "bind", "device": dir})
		require.NoError(w, err)
	}
	return volumeAt("files", "/data")
}

func testDeclaredShare(w *world) {
	dir := w.mountedDirectory("virtiofs")
	w.deploy("app", labels("=true"), bindAt(dir, "/data"))
	if w.backUp("")[0].Backup.Parts[0].Shared {
		w.Error("an unknown type counts as a share unasked")
	}
	w.setPolicy(workload.AllData, PolicyChange{Share: []string{filepath.Dir(dir)}})
	w.backUp("")
	w.restart("app", "n2")
	w.wantStatus("app=protected")
	w.backUp("")
}

func testDifferentDisks(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{Share: []string{"files"}})
	w.deploy("app", nil, w.bindVolume(w.mountedDirectory("virtiofs"), w.mountedDirectory("virtiofs")))
	if w.backUp("")[0].Backup.Parts[0].Shared || w.countSteps("do not see the same directory") != 1 {
		w.Errorf("two disks count as one share: %q", w.steps)
	}
	w.restart("app", "n2")
	w.wantFinding("app", sendBack)
}

func testDifferentExports(w *world) {
	first, second := w.sharedDirectory(), w.sharedDirectory()
	w.write(second, files{"other": "export"})
	mount := w.bindVolume(first, second)
	w.deploy("app", labels("=true"), mount)
	w.preferred = "n2"
	w.deploy("other", labels("=true"), mount)
	w.backUp("")
	w.backUp("", "other")
	w.empty(first)
	w.mustRestore("app", RestoreOptions{})
	w.want(first, photos)
}

func testRemovedCopier(w *world) {
	dir := w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(dir, "/data"))
	w.preferred = "n2"
	w.deploy("mailer", labels("=true"), bindAt(dir, "/data"))
	w.backUp("")
	w.empty(dir)
	w.removeService("app")
	w.backUp("has shrunk")
	if selected, err := w.open().removeSelected(w.Context(), RemoveOptions{Services: []string{"app"}, Progress: w.progress}); len(selected) > 0 || err != nil {
		w.Errorf("volume remove has selected %+v: %v", selected, err)
	}
	w.mustRestore("mailer", RestoreOptions{})
	w.want(dir, photos)
}

// The service runs on a survivor, where its volume is intact.
func testShareLostWithNode(w *world) {
	dir := w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(dir, "/data"), volumeAt("own", "/own"))
	own := w.nodes["n1"].VolumeDir("own")
	w.write(own, files{"rows": "old"})
	w.backUp("")
	w.write(own, files{"rows": "new"})
	w.empty(dir)
	w.write(dir, files{"stray": ""})

	r := &Recovery{viewer: w.open().viewerOn("n2")}
	p := &recovery.Plan{}
	p.Services = &recovery.ServicePlan{Shares: r.checkShares(w.Context(), &p.Evidence, w.inventory())["app"]}
	restore := func() []recovery.Problem {
		problems, err := w.open().newRecoveryRun(w.Context(), w.restoreOptions(RestoreOptions{})).recover(w.Context(), p, nil)
		require.NoError(w, err)
		return problems
	}
	w.wantRemedy(restore(), "restore app --on n1 --mount /data --at TIME --keep-old")
	p.KeepOld = true
	w.mustRecover(restore)
	w.mustRecover(restore)
	w.want(dir, photos)
	w.want(own, files{"rows": "new"})
	w.wantAllReleased()
	if kept, _ := filepath.Glob(dir + ".swarmdr-old-*"); len(kept) != 1 {
		w.Errorf("the old files are in %q", kept)
	}
}

func testFilesAfterRetirement(w *world) {
	original := w.deployApp()
	restore := w.loseAll(renamed, func(p *recovery.Plan) { p.Services.Restores[0].Final = true })
	dir := w.nodes["a"].VolumeDir("uploads")
	w.write(dir, photos)
	require.NoError(w, os.Chtimes(dir+"/photo", time.Time{}, time.Now().Add(-time.Hour)))
	w.wantRemedy(restore(), "restore app --from n1 --on a --at TIME --keep-old")
	require.NoError(w, exec.Command("cp", "-a", original+"/.", dir).Run())
	w.mustRecover(restore)
	if len(w.running("app")) != 1 {
		w.Error("the service does not run on an exact copy")
	}
}
