package restore_test

import (
	"bytes"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func TestAudit(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"no answer": testAuditWithoutAnswer, "untouched node": testUntouchedNode, "accepted": testAcceptedMount, "share": testSurvivingShare,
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

	_, err := w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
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
