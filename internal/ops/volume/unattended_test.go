package volume

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestAdviceEndsTheProblem follows the printed commands until status has no finding. The world simulates the tasks.
func TestAdviceEndsTheProblem(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"full store": testFullStore, "missing image": testMissingImage, "failing tasks": testNewFailures,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1")) }
	}
	concurrently(t, tests)
}

func testFullStore(w *world) {
	const size = 4 << 20
	w.mountMemory(w.store, fmt.Sprint("size=", size))
	dir := w.deployApp()
	random := make([]byte, 2*size)
	_, _ = rand.Read(random) // it never fails
	w.write(dir, files{"export": string(random)})

	w.backUp("the store is full, and the data of service app on n1 has grown by at least 8.4 MB")
	w.wantText(w.finding(quorum.CodeDataFailed).Text, "the store is full")

	require.NoError(w, os.Remove(filepath.Join(dir, "export")))
	w.backUp("")
	w.wantStatus("app=protected")
}

// endTasks replaces the running task of a service with three that have ended so.
func (w *world) endTasks(service, state string) {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	i := slices.IndexFunc(w.state.Tasks, func(t workload.Task) bool { return t.ServiceID == service && t.State == "running" })
	task := w.state.Tasks[i]
	w.nodes[task.NodeID].Stop(task.ID)
	w.state.Tasks = slices.Delete(w.state.Tasks, i, i+1)

	task.State = state
	task.Desired = "shutdown"
	task.Error = "it has ended"
	for range 3 {
		task.ID += "+"
		task.Created = time.Now()
		task.Changed = task.Created
		w.state.Tasks = append(w.state.Tasks, task)
	}
}

func testMissingImage(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.wantSaves(1)
	w.endTasks("web", "rejected")
	w.wantStatus("web=protected")

	w.nodes["n1"].RemoveImage("first")
	w.wantStatus("web=protected image-missing")
	w.wantText(w.finding(quorum.CodeImageMissing).Text, "`swarmdr volume restore web --kit FILE`")
	w.mustRestore("web", RestoreOptions{})
	w.wantImageID("n1", "app:1", "first")
	w.wantStatus("web=protected")
}

func testNewFailures(w *world) {
	dir := w.deployApp()
	w.write(dir, files{"index": "torn"})
	w.endTasks("app", "failed")
	w.wantFinding("app", "the tasks of service app on n1 keep failing. For the cause")
	w.runPrinted(w.findings("app"))
	w.want(dir, photos)
	w.wantFinding("app", "")

	w.deploy("web", labels("=true"), volumeAt("uploads", "/up"))
	w.endTasks("app", "failed")
	text := w.findings("app")
	if !strings.Contains(text, "the later writes of web") || strings.Contains(text, "volume restore") {
		w.Errorf("got %q, want no restore of the data that web writes", text)
	}
}
