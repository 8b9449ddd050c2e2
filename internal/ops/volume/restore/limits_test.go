package restore_test

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestLimits(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"deployment during a download": testDeploymentDuringDownload, "deployment during a load": testDeploymentDuringLoad,
		"deployment on another node": testDeploymentOnOtherNode, "ended hold": testEndedHold,
		"unread file": testUnreadFile, "restored by hand": testWarnsOfManualRestore,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

// redeploy replaces the spec of a held service, as `docker stack deploy` does.
func redeploy(w *world, name string) {
	w.Edit(name, func(s *workload.Service) {
		s.Unpin()
		delete(s.Labels, workload.HeldLabel)
	})
}

// restoreAndRedeploy deploys a service at the first step of its restore that has these words.
func restoreAndRedeploy(w *world, name, words string) {
	w.Helper()
	o := w.RestoreOptions(volumerestore.Options{})
	var once sync.Once
	o.Progress = func(text string) {
		if strings.Contains(text, words) {
			once.Do(func() { redeploy(w, name) })
		}
	}
	if _, err := volumerestore.RunIn(w.Context(), w.Open(), name, o); !errors.Is(err, volumerestore.ErrHoldEnded) {
		w.Errorf("got the error %v, want %v", err, volumerestore.ErrHoldEnded)
	}
	if hold, _, _ := w.Hold(w.Context(), name); !hold.IsRestoring("a") || len(w.Inventory().Model.Running()) > 0 {
		w.Errorf("the service is not stopped, and has the hold %+v", hold)
	}
}

func testDeploymentDuringDownload(w *world) {
	w.DeployApp()
	w.LoseAll(renamed)
	restoreAndRedeploy(w, "app", "restoring volume uploads")
	dir := w.Nodes["a"].VolumeDir("uploads")
	w.Want(dir, files{}) // no file was moved under the task
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(dir, volumetest.Photos)
}

func testDeploymentOnOtherNode(w *world) {
	w.DeployApp()
	w.LoseAll(renamed)
	w.Preferred = "b"
	restoreAndRedeploy(w, "app", "restoring volume uploads")
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(w.Nodes["a"].VolumeDir("uploads"), volumetest.Photos)
	if nodes := w.Inventory().Model.NodesOf("app"); len(nodes) != 1 || nodes[0] != "a" {
		w.Errorf("the service runs on %v", nodes)
	}
}

func testDeploymentDuringLoad(w *world) {
	w.Deploy("db", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.VolumeAt("tables", "/db"))
	w.Write(w.Nodes["n1"].VolumeDir("tables"), files{"rows": "a row"})
	w.BackUp("")
	w.LoseAll(renamed)
	restoreAndRedeploy(w, "db", "loading the dump")
	w.MustRestore("db", volumerestore.Options{KeepOld: true})
	w.Want(w.Nodes["a"].VolumeDir("tables"), files{"rows": "a row"})
}

// The data has not shrunk, so only the hold shows that it may be wrong.
func testEndedHold(w *world) {
	dir := w.DeployApp()
	endHold := func() {
		for _, g := range w.Inventory().Model.Guards(func(workload.Home) bool { return false }, false) {
			w.Edit(g.Service, g.Apply)
			w.EditNode("n1", func(n *workload.Node) { clear(n.Labels) })
		}
		redeploy(w, "app")
		w.WantStatus("app=protected service-held")
		w.BackUp("ended its hold before its data was restored")
	}
	endHold()
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(dir, volumetest.Photos)
	w.BackUp("")
	w.WantStatus("app=protected")

	endHold()
	_, err := w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
	w.WantError(err, "")
	w.BackUp("")
	w.WantStatus("app=protected")
}

// The database is unreadable only during the survey, because its path is too long.
func testUnreadFile(w *world) {
	root, err := os.OpenRoot(w.DeployApp())
	require.NoError(w, err)
	defer root.Close()
	deep := strings.Repeat(strings.Repeat("d", 200)+"/", 21)
	require.NoError(w, errors.Join(root.MkdirAll(deep, 0o755), root.WriteFile(deep+"db", []byte(volumetest.Sqlite), 0o600)))
	o := volumebackup.Options{AllowShrink: true, Progress: func(text string) {
		if strings.Contains(text, "copying") {
			_ = root.Rename(deep+"db", "db") // only the first call succeeds
			_ = root.RemoveAll(deep[:200])
		}
	}}
	_, err = volumebackup.RunIn(w.Context(), w.Open(), o)
	w.WantError(err, "search volume uploads for databases")
}

func testWarnsOfManualRestore(w *world) {
	disk := volumetest.VolumeAt("disk", "/disk")
	disk.Options = map[string]string{"type": "ext4", "device": "/dev/vdb"}
	w.Deploy("app", volumetest.Labels("=true"), disk, volumetest.VolumeAt("own-{{.Node.Hostname}}", "/own"))
	w.Write(w.Nodes["n1"].VolumeDir("own-n1"), volumetest.Photos)
	got := strings.Join(w.BackUp("")[0].Backup.Cautions(), " ")
	if !strings.Contains(got, "volume disk must be restored by hand") || !strings.Contains(got, "volume own-n1 depends on its node") {
		w.Errorf("got the cautions %q", got)
	}
}
