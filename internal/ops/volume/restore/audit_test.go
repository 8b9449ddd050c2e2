package restore_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestAudit(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"no answer": testAuditWithoutAnswer, "untouched node": testUntouchedNode, "accepted": testAcceptedMount, "share": testSurvivingShare,
		"replaced path": testReplacedPath, "inner path": testInnerPath, "second loss": testSecondLoss, "failed store": testStoreFailsBeforeAudit,
		"failed store of one node": testStoreOfOneNodeFails, "damaged record": testRecordIsDamagedLater,
		"fewer hosts": testGlobalServiceOnFewerHosts,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

func isLook(request []byte) bool { return bytes.Contains(request, []byte(`"op":"look"`)) }

func wantState(w *world, problems []recovery.Problem, want workload.MountState) {
	w.Helper()
	mounts := w.LastAudit.Mounts
	if len(mounts) != 1 || mounts[0].State != want || (len(problems) > 0) != (want == workload.MountOpen) {
		w.Fatalf("got %+v with the problems %+v, want the state %s", mounts, problems, want)
	}
}

// The doubt ends as soon as a repeated run has seen the files.
func testAuditWithoutAnswer(w *world) {
	w.DeployApp()
	finish := w.LoseAll(renamed)
	w.Refuses = isLook
	wantState(w, finish(), workload.MountOpen)
	w.BackUp("could not verify volume uploads")

	w.Refuses = nil
	wantState(w, finish(), workload.MountRestored)
	w.BackUp("")
	w.WantFinding("app", "")
}

// The other store answers, but has no record of the service.
func testStoreFailsBeforeAudit(w *world) {
	w.DeployApp()
	b := []recovery.DataBackup{{Service: "app", NodeID: "n1", Name: w.Backups("app")[0].Name()}}
	w.Empty(w.Uploads())
	w.Host.Config.Stores = []config.Store{{URL: "file://" + w.Identity}, {URL: "file://" + w.TempDir()}} // the first is no directory
	for _, planned := range []recovery.ServicePlan{{Restores: b}, {Moved: b}, {Found: []recovery.FoundData{{Backup: b[0]}}}} {
		planned.HasBackups = true
		j := &recovery.Journal{Begun: time.Now(), Plan: recovery.Plan{Services: &planned}}
		_, err := w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
		w.WantError(err, "read the backups")
	}
}

// deployGlobal backs up other files from each node.
func deployGlobal(w *world) {
	w.Change(func() {
		mounts := []workload.Mount{volumetest.VolumeAt("state", "/state")}
		w.State.Services = append(w.State.Services, workload.Service{ID: "agent", Name: "agent", Global: true, Labels: volumetest.Labels("=true"), Mounts: mounts})
	})
	for id, n := range w.Nodes {
		w.Write(n.VolumeDir("state"), files{"id": id, id: "own"})
	}
	w.BackUp("")
}

// The backup of the lost node n2 is the newer one.
func testGlobalServiceOnFewerHosts(w *world) {
	deployGlobal(w)
	w.Write(w.Nodes["n2"].VolumeDir("state"), files{"later": "file"})
	w.EditNode("n1", func(n *workload.Node) { n.Ready = false })
	_, _ = w.TryBackUp(volumebackup.Options{}) // it fails on n1
	w.EditNode("n1", func(n *workload.Node) {
		n.Ready = true
		n.Labels = map[string]string{successor.Label("n2"): "n2"}
	})
	require.NoError(w, w.RemoveNode(w.Context(), "n2", true))
	j := &recovery.Journal{Begun: time.Now(), Plan: recovery.Plan{Services: &recovery.ServicePlan{HasBackups: true, Nodes: []string{"n1", "n2"}}}}
	result, err := w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
	require.NoError(w, err)
	if len(result.Mounts) != 1 || result.Mounts[0].State != workload.MountEqual {
		w.Errorf("got %+v", result.Mounts)
	}
}

// The store that answers has a record of a global service, but not from each node.
func testStoreOfOneNodeFails(w *world) {
	deployGlobal(w)
	j := &recovery.Journal{Begun: time.Now()}
	j.Plan.Services = &recovery.ServicePlan{HasBackups: true}
	for _, b := range w.Backups("agent") {
		j.Plan.Services.Restores = append(j.Plan.Services.Restores, recovery.DataBackup{Service: "agent", NodeID: b.NodeID, Name: b.Name()})
	}
	w.Host.Config.Stores = []config.Store{{URL: "file://" + w.Identity}, {URL: "file://" + w.Store}} // the first is no directory
	_, err := w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
	require.NoError(w, err)

	records, _ := filepath.Glob(filepath.Join(w.Store, volumes.ClusterIndexPrefix(w.Cluster), j.Plan.Services.Restores[0].Name+"*"))
	require.NoError(w, os.Remove(records[0]))
	_, err = w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
	w.WantError(err, "read the backups")
}

// The only record of a service that has moved without its data is damaged before the first audit, and again before a later one.
func testRecordIsDamagedLater(w *world) {
	w.DeployApp()
	name := w.Backups("app")[0].Name()
	records, _ := filepath.Glob(filepath.Join(w.Store, volumes.ClusterIndexPrefix(w.Cluster), name+"*"))
	damage := func() (undo func()) {
		intact := filepath.Join(w.TempDir(), "record")
		require.NoError(w, os.Rename(records[0], intact))
		require.WriteFile(w, records[0], "damaged")
		require.NoError(w, os.RemoveAll(health.RecordCache(w.Host).Dir))
		return func() { require.NoError(w, os.Rename(intact, records[0])) }
	}
	w.Restart("app", "n2")
	w.Write(w.Nodes["n2"].VolumeDir("uploads"), files{"new": "file"})
	moved := recovery.DataBackup{Service: "app", NodeID: "n2", MovedFrom: "n1", Name: name}
	j := &recovery.Journal{Begun: time.Now(), Plan: recovery.Plan{Services: &recovery.ServicePlan{HasBackups: true, Moved: []recovery.DataBackup{moved}}}}
	wantOpen := func(want int) {
		w.Helper()
		result, err := w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
		require.NoError(w, err)
		if len(result.Open()) != want {
			w.Fatalf("got %+v, want %d open mounts", result.Mounts, want)
		}
	}

	undo := damage()
	_, err := w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
	w.WantError(err, "is missing or damaged")
	_, err = w.Open().Manager.EditPolicy(w.Context(), func(p *workload.Policy) error { // as if another replica had been restored
		p.Runs.AddRestoredMount(workload.RestoredMount{Placed: workload.Placed{Service: "app", NodeID: "n3"}, From: "n3", At: time.Now()})
		return nil
	})
	require.NoError(w, err)
	_, err = w.NewRecovery().AuditIn(w.Context(), w.Open(), j)
	w.WantError(err, "is missing or damaged")
	undo()
	wantOpen(1)
	damage()
	wantOpen(1)
	_, err = w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
	wantOpen(0)
}

func testUntouchedNode(w *world) {
	w.DeployApp()
	w.Refuses = isLook
	finish := w.Recover(volumetest.Disaster{})
	wantState(w, finish(), workload.MountContinued)

	w.Restart("app", "n1")
	wantState(w, finish(), workload.MountOpen)
}

// Neither a label nor the retention ends the doubt.
func testAcceptedMount(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 1}
	w.DeployApp(".compare=false")
	good := w.Backups("app")[0].Name()
	w.Restart("app", "n2")
	w.Write(w.Nodes["n2"].VolumeDir("uploads"), files{"new": "file"})
	finish := w.Recover(volumetest.Disaster{})
	wantState(w, finish(), workload.MountOpen)
	for range 2 {
		w.WantFinding("app", "could not verify volume uploads")
		w.BackUp("could not verify volume uploads")
	}
	wantState(w, finish(), workload.MountOpen)
	if got := w.LastAudit.Mounts[0].Backup; got != good {
		w.Errorf("the mount is compared with %s, want %s", got, good)
	}

	accept := volumebackup.Options{Services: []string{"app"}, Accept: true}
	for _, refused := range []string{`"op":`, `"op":"backup"`} {
		w.Refuses = func(request []byte) bool { return bytes.Contains(request, []byte(refused)) }
		_, err := w.TryBackUp(accept)
		w.WantError(err, "the connection is lost")
		w.Refuses = nil
		wantState(w, finish(), workload.MountOpen)
	}

	_, err := w.TryBackUp(accept)
	require.NoError(w, err)
	if problems := finish(); len(problems) > 0 {
		w.Errorf("got the problems %+v", problems)
	}
	w.BackUp("")
	w.WantFinding("app", "")
}

func testSurvivingShare(w *world) {
	dir := w.DeployOnChosenShare()
	w.BackUp("")
	w.Write(dir, files{"later": "upload"})
	wantState(w, w.LoseAll(renamed)(), workload.MountContinued)
	w.Want(dir, files{"photo": volumetest.Photos["photo"], "later": "upload"})
}

func testReplacedPath(w *world) {
	dir := w.Nodes["n1"].Binds + "/site"
	w.Write(dir, rowsOf(1))
	w.Deploy("site", volumetest.Labels("=true"), volumetest.BindAt(dir, "/site"))
	w.BackUp("")
	require.NoError(w, os.Rename(dir, dir+".old"))
	w.Write(dir, rowsOf(2))
	w.Write(dir, files{"new": "page"})
	wantState(w, w.Recover(volumetest.Disaster{})(), workload.MountContinued)
}

// One copy serves both services, so the record of app counts the files that it excludes.
func testInnerPath(w *world) {
	dir := w.Nodes["n1"].Binds + "/app"
	w.Write(dir, files{"settings": "1"})
	w.Write(dir+"/uploads", volumetest.Photos)
	uploads := volumetest.BindAt(dir+"/uploads", "/uploads")
	uploads.ReadOnly = true
	w.Deploy("app", volumetest.Labels("=true", ".exclude=uploads"), volumetest.BindAt(dir, "/app"))
	w.Deploy("web", volumetest.Labels("=true"), uploads)
	w.BackUp("")
	finish := w.LoseAll(renamed)
	w.MustRecover(finish)

	w.Write(dir, volumetest.Photos)
	w.Write(dir+"/uploads", files{"photo": "placeholder"})
	if problems := finish(); len(problems) != 1 || problems[0].Service != "web" {
		w.Errorf("got the problems %+v, want one of web", problems)
	}
}

// The backup of the first host is still in the store when its replacement is lost.
func testSecondLoss(w *world) {
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"))
	w.Write(w.Nodes["n1"].VolumeDir("uploads"), volumetest.Photos)
	w.Scale("app", 0)
	w.BackUp("")
	w.MustRecover(w.LoseAll(map[string]string{"n1": "a"}))
	w.Write(w.Nodes["a"].VolumeDir("uploads"), files{"later": "upload"})
	w.BackUp("")
	wantState(w, w.LoseAll(map[string]string{"a": "a"})(), workload.MountRestored)
}
