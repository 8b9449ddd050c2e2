package backup_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestMoves(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"sent back": testSentBack, "before the first backup": testMovedBeforeBackup, "not requested": testMovedWithoutRequest,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

func wantSentBack(w *world) {
	w.Helper()
	w.WantFinding("app", volumetest.SendBack)
	_, err := w.TryBackUp(volumebackup.Options{})
	if moved, _ := errors.AsType[volume.SuspectError](err); !strings.Contains(moved.Remedy.String(), volumetest.SendBack) {
		w.Errorf("the backup has the error %v, with the remedy %q", err, moved.Remedy)
	}
	w.WantFinding("app", volumetest.SendBack)
	w.Restart("app", "n1")
}

func testSentBack(w *world) {
	w.DeployApp()
	w.Restart("app", "n2")
	wantSentBack(w)
	w.WantFinding("app", "")
	w.BackUp("")
	w.Restart("app", "n2")
	w.WantFinding("app", volumetest.SendBack)
	w.EditNode("n1", func(n *workload.Node) { n.Ready = false })
	w.WantFinding("app", "If n1 is lost, run `swarmdr recover plan`")
}

func testMovedBeforeBackup(w *world) {
	w.State.Policy.Created = time.Now()
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"))
	w.Write(w.Nodes["n1"].VolumeDir("uploads"), volumetest.Photos)
	w.Restart("app", "n2")
	wantSentBack(w)
	w.BackUp("")
	w.Scale("app", 0)
	w.WantFinding("app", "")
}

func testMovedWithoutRequest(w *world) {
	wantAlarm := func(words string) {
		w.Helper()
		if got := finding(w, quorum.CodeDataSuspect).Text; !strings.Contains(got, words) || (got == "") != (words == "") {
			w.Errorf("got the finding %q, want %q", got, words)
		}
	}
	w.Deploy("app", nil, volumetest.VolumeAt("uploads", "/up"))
	w.Deploy("cache", nil, volumetest.VolumeAt("cache", "/cache"))
	w.Deploy("excluded", volumetest.Labels("=false"), volumetest.VolumeAt("other", "/data"))
	w.Deploy("shared", nil, volumetest.VolumeAt("media", "/data"))
	w.State.Policy.Runs.Shared = []workload.SharedData{{Data: workload.Data{Kind: workload.Volume, Source: "media"}, Share: "/mnt"}}
	for _, name := range []string{"app", "cache", "excluded", "shared"} {
		w.Restart(name, "n2")
	}
	wantAlarm(volumetest.SendBack)
	w.Restart("app", "n1")
	wantAlarm("")
	w.Restart("app", "n2")
	_, err := w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
	wantAlarm("")
	w.Restart("app", "n1")
	wantAlarm("has moved from n2 to n1")
}
