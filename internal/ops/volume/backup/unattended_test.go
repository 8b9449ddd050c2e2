package backup_test

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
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
	volumetest.Concurrently(t, tests)
}

func testFullStore(w *world) {
	const size = 4 << 20
	w.MountMemory(w.Store, fmt.Sprint("size=", size))
	dir := w.DeployApp()
	random := make([]byte, 2*size)
	_, _ = rand.Read(random) // it never fails
	w.Write(dir, files{"export": string(random)})

	w.BackUp("the store is full, and the data of service app on n1 has grown by at least 8.4 MB")
	w.WantText(finding(w, quorum.CodeDataFailed).Text, "the store is full")

	require.NoError(w, os.Remove(filepath.Join(dir, "export")))
	w.BackUp("")
	w.WantStatus("app=protected")
}

func testMissingImage(w *world) {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.BuildImage("n1", "app:1", "first")
	w.DeployImage("web", "app:1", "n1")
	wantSaves(w, 1)
	w.EndTasks("web", "rejected")
	w.WantStatus("web=protected")

	w.Nodes["n1"].RemoveImage("first")
	w.WantStatus("web=protected image-missing")
	w.WantText(finding(w, quorum.CodeImageMissing).Text, "`swarmdr volume restore web --kit FILE`")
	w.MustRestore("web", volumerestore.Options{})
	w.WantImageID("n1", "app:1", "first")
	w.WantStatus("web=protected")
}

func testNewFailures(w *world) {
	dir := w.DeployApp()
	w.Write(dir, files{"index": "torn"})
	w.EndTasks("app", "failed")
	w.WantFinding("app", "the tasks of service app on n1 keep failing. For the cause")
	w.RunPrinted(w.Findings("app"))
	w.Want(dir, volumetest.Photos)
	w.WantFinding("app", "")

	w.Deploy("web", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"))
	w.EndTasks("app", "failed")
	text := w.Findings("app")
	if !strings.Contains(text, "the later writes of web") || strings.Contains(text, "volume restore") {
		w.Errorf("got %q, want no restore of the data that web writes", text)
	}
}
