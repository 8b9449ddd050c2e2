package restore_test

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/datadir"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

func TestDisturbedRestores(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"full before the rename": testFullBeforeRename, "left download": testLeftDownload, "two at once": testTwoAtOnce,
		"another node": testAnotherNodeAfterInterruption,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

func testFullBeforeRename(w *world) {
	disk := w.Nodes["n1"].Binds + "/disk"
	w.MountMemory(disk, "nr_inodes=200")
	w.Write(disk+"/app", volumetest.Photos)
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(disk+"/app", "/data"))
	w.BackUp("")
	w.OnStep = func(step string) {
		for err := error(nil); err == nil && strings.Contains(step, "moving the old data"); {
			_, err = os.MkdirTemp(disk, "")
		}
	}
	_, err := w.Restore("app", volumerestore.Options{KeepOld: true})
	w.WantError(err, "no space left")
	w.Want(disk+"/app", volumetest.Photos)
	w.WantAllReleased()
}

// killedEditor is a manager that dies before it has changed a service.
type killedEditor struct{ *world }

func (killedEditor) EditService(context.Context, string, func(*workload.Service)) error {
	return errors.New("killed")
}

func testLeftDownload(w *world) {
	dir := w.DeployApp()
	s := w.Open()
	s.Editor = killedEditor{w}
	_, err := volumerestore.RunIn(w.Context(), s, "app", confirmedOptions(w))
	w.WantError(err, "killed")
	w.BackUp("") // to the node, the restore may still run
	_, err = os.Stat(dir + datadir.StagingName)
	require.NoError(w, err)

	yesterday := time.Now().Add(-25 * time.Hour)
	state := w.Nodes["n1"].Host.Config.StateDir
	require.NoError(w, os.Chtimes(state+"/volume-restores.json", yesterday, yesterday))
	otherRestore, err := durable.LockShared(w.Context(), state+"/volume.lock")
	require.NoError(w, err)
	w.BackUp("")
	_, err = os.Stat(dir + datadir.StagingName)
	require.NoError(w, errors.Join(err, otherRestore.Close()))

	w.BackUp("")
	if _, err := os.Stat(dir + datadir.StagingName); !errors.Is(err, os.ErrNotExist) {
		w.Errorf("the download is left: %v", err)
	}
	w.Write(dir, files{"photo": volumetest.NewerPhoto})
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(dir, volumetest.Photos)
}

func testTwoAtOnce(w *world) {
	dir := w.DeployApp()
	w.Write(dir, files{"photo": volumetest.NewerPhoto})
	o := confirmedOptions(w)
	var both sync.WaitGroup
	for range 2 {
		s := w.Open()
		both.Go(func() {
			if _, err := volumerestore.RunIn(w.Context(), s, "app", o); err != nil {
				w.Error(err)
			}
		})
	}
	both.Wait()
	w.Want(dir, volumetest.Photos)
	w.WantAllReleased()
}

func testAnotherNodeAfterInterruption(w *world) {
	w.DeployApp()
	app := w.Inventory().Service("app")
	finished := workload.Restoring{ID: "killed", From: "n1", To: "n1", Backup: app.Items[0].Good.Name()}
	_, err := volumerestore.HoldFirstHome(w.Context(), w.Open(), app, func(s *workload.Service) { s.FinishRestore(finished) })
	require.NoError(w, err)
	w.Edit("app", func(s *workload.Service) { s.Constraints = append(s.Constraints, "node.hostname==n2") })

	w.MustRestore("app", volumerestore.Options{On: "n2"})
	w.Want(w.Nodes["n2"].VolumeDir("uploads"), volumetest.Photos)
	w.WantAllReleased()
	_, err = w.Restore("app", volumerestore.Options{On: "n1", KeepOld: true})
	w.WantError(err, "the constraints of service app exclude that node")
	w.WantAllReleased()
}
