package volume

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

const sendBack = "send it back to its data on n1, run `docker service update --constraint-add node.hostname==n1 app`"

func TestMoves(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"sent back": testSentBack, "before the first backup": testMovedBeforeBackup, "not requested": testMovedWithoutRequest,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	concurrently(t, tests)
}

func (w *world) wantSentBack() {
	w.Helper()
	w.wantFinding("app", sendBack)
	_, err := w.tryBackUp(BackupOptions{})
	if moved, _ := errors.AsType[SuspectError](err); !strings.Contains(moved.Remedy.String(), sendBack) {
		w.Errorf("the backup has the error %v, with the remedy %q", err, moved.Remedy)
	}
	w.wantFinding("app", sendBack)
	w.restart("app", "n1")
}

func testSentBack(w *world) {
	w.deployApp()
	w.restart("app", "n2")
	w.wantSentBack()
	w.wantFinding("app", "")
	w.backUp("")
	w.restart("app", "n2")
	w.wantFinding("app", sendBack)
	w.editNode("n1", func(n *workload.Node) { n.Ready = false })
	w.wantFinding("app", "If n1 is lost, run `swarmdr recover plan`")
}

func testMovedBeforeBackup(w *world) {
	w.state.Policy.Created = time.Now()
	w.deploy("app", labels("=true"), volumeAt("uploads", "/up"))
	w.write(w.nodes["n1"].VolumeDir("uploads"), photos)
	w.restart("app", "n2")
	w.wantSentBack()
	w.backUp("")
	w.scale("app", 0)
	w.wantFinding("app", "")
}

func testMovedWithoutRequest(w *world) {
	wantAlarm := func(words string) {
		w.Helper()
		if got := w.finding(quorum.CodeDataSuspect).Text; !strings.Contains(got, words) || (got == "") != (words == "") {
			w.Errorf("got the finding %q, want %q", got, words)
		}
	}
	w.deploy("app", nil, volumeAt("uploads", "/up"))
	w.deploy("cache", nil, volumeAt("cache", "/cache"))
	w.deploy("excluded", labels("=false"), volumeAt("other", "/data"))
	w.deploy("shared", nil, volumeAt("media", "/data"))
	w.state.Policy.Runs.Shared = []workload.SharedData{{Data: workload.Data{Kind: workload.Volume, Source: "media"}, Share: "/mnt"}}
	for _, name := range []string{"app", "cache", "excluded", "shared"} {
		w.restart(name, "n2")
	}
	wantAlarm(sendBack)
	w.restart("app", "n1")
	wantAlarm("")
	w.restart("app", "n2")
	_, err := w.tryBackUp(BackupOptions{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
	wantAlarm("")
	w.restart("app", "n1")
	wantAlarm("has moved from n2 to n1")
}
