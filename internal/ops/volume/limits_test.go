package volume

import (
	"errors"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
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
	concurrently(t, tests)
}

// redeploy replaces the spec of a held service, as `docker stack deploy` does.
func (w *world) redeploy(name string) {
	w.edit(name, func(s *workload.Service) {
		s.Unpin()
		delete(s.Labels, workload.HeldLabel)
	})
}

// restoreAndRedeploy deploys a service at the first step of its restore that has these words.
func (w *world) restoreAndRedeploy(name, words string) {
	w.Helper()
	o := w.restoreOptions(RestoreOptions{})
	var once sync.Once
	o.Progress = func(text string) {
		if strings.Contains(text, words) {
			once.Do(func() { w.redeploy(name) })
		}
	}
	if _, err := w.open().newManualRestore(w.Context(), o).restore(w.Context(), name); !errors.Is(err, ErrHoldEnded) {
		w.Errorf("got the error %v, want %v", err, ErrHoldEnded)
	}
	if hold, _, _ := w.Hold(w.Context(), name); !hold.IsRestoring("a") || len(w.inventory().Model.Running()) > 0 {
		w.Errorf("the service is not stopped, and has the hold %+v", hold)
	}
}

func testDeploymentDuringDownload(w *world) {
	w.deployApp()
	w.loseAll(renamed)
	w.restoreAndRedeploy("app", "restoring volume uploads")
	dir := w.nodes["a"].VolumeDir("uploads")
	w.want(dir, files{}) // no file was moved under the task
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.want(dir, photos)
}

func testDeploymentOnOtherNode(w *world) {
	w.deployApp()
	w.loseAll(renamed)
	w.preferred = "b"
	w.restoreAndRedeploy("app", "restoring volume uploads")
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.want(w.nodes["a"].VolumeDir("uploads"), photos)
	if nodes := w.inventory().Model.NodesOf("app"); len(nodes) != 1 || nodes[0] != "a" {
		w.Errorf("the service runs on %v", nodes)
	}
}

func testDeploymentDuringLoad(w *world) {
	w.deploy("db", dumpLabels(".dump.mounts=/db"), volumeAt("tables", "/db"))
	w.write(w.nodes["n1"].VolumeDir("tables"), files{"rows": "a row"})
	w.backUp("")
	w.loseAll(renamed)
	w.restoreAndRedeploy("db", "loading the dump")
	w.mustRestore("db", RestoreOptions{KeepOld: true})
	w.want(w.nodes["a"].VolumeDir("tables"), files{"rows": "a row"})
}

// The data has not shrunk, so only the hold shows that it may be wrong.
func testEndedHold(w *world) {
	dir := w.deployApp()
	endHold := func() {
		for _, g := range w.inventory().Model.Guards(func(workload.Home) bool { return false }, false) {
			w.edit(g.Service, g.Apply)
			w.editNode("n1", func(n *workload.Node) { clear(n.Labels) })
		}
		w.redeploy("app")
		w.wantStatus("app=protected service-held")
		w.backUp("ended its hold before its data was restored")
	}
	endHold()
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.want(dir, photos)
	w.backUp("")
	w.wantStatus("app=protected")

	endHold()
	_, err := w.tryBackUp(BackupOptions{Services: []string{"app"}, Accept: true})
	w.wantError(err, "")
	w.backUp("")
	w.wantStatus("app=protected")
}

// The database is unreadable only during the survey, because its path is too long.
func testUnreadFile(w *world) {
	root, err := os.OpenRoot(w.deployApp())
	require.NoError(w, err)
	defer root.Close()
	deep := strings.Repeat(strings.Repeat("d", 200)+"/", 21)
	require.NoError(w, errors.Join(root.MkdirAll(deep, 0o755), root.WriteFile(deep+"db", []byte(sqlite), 0o600)))
	o := BackupOptions{AllowShrink: true, Progress: func(text string) {
		if strings.Contains(text, "copying") {
			_ = root.Rename(deep+"db", "db") // only the first call succeeds
			_ = root.RemoveAll(deep[:200])
		}
	}}
	_, err = w.open().backUp(w.Context(), o)
	w.wantError(err, "search volume uploads for databases")
}

func testWarnsOfManualRestore(w *world) {
	disk := volumeAt("disk", "/disk")
	disk.Options = map[string]string{"type": "ext4", "device": "/dev/vdb"}
	w.deploy("app", labels("=true"), disk, volumeAt("own-{{.Node.Hostname}}", "/own"))
	w.write(w.nodes["n1"].VolumeDir("own-n1"), photos)
	got := strings.Join(w.backUp("")[0].Backup.Cautions(), " ")
	if !strings.Contains(got, "volume disk must be restored by hand") || !strings.Contains(got, "volume own-n1 depends on its node") {
		w.Errorf("got the cautions %q", got)
	}
}
