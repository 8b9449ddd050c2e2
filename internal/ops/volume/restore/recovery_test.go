package restore_test

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestRestores(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"recovery": testRecovery, "nested": testNested, "slots": testSlots, "failed dump": testFailedDump,
		"earlier time": testEarlierTime, "failed download": testFailedDownload, "fresh disk": testFreshDisk, "by hand": testRestoreByHand,
		"inspection": testInspection, "newer outer path": testNewerOuterPath, "mount point": testMountPoint, "slow volume": testSlowVolume,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

var renamed = map[string]string{"n1": "a", "n2": "b"}

// One service is stopped, and the other has lost its labels. A repeated step changes nothing.
func testRecovery(w *world) {
	w.DeployApp()
	w.Deploy("stopped", volumetest.Labels("=true"), volumetest.VolumeAt("stopped", "/data"))
	w.Write(w.Nodes["n1"].VolumeDir("stopped"), volumetest.Photos)
	w.Scale("stopped", 0)
	w.BackUp("")
	w.Edit("app", func(s *workload.Service) { s.Labels = nil })
	restore := w.LoseAll(renamed)
	w.MustRecover(restore)
	for _, name := range []string{"uploads", "stopped"} {
		w.Want(w.Nodes["a"].VolumeDir(name), volumetest.Photos)
		w.Write(w.Nodes["a"].VolumeDir(name), files{"photo": strings.Repeat("newer", 2000)})
	}
	w.MustRecover(restore)
	for _, name := range []string{"uploads", "stopped"} {
		w.Want(w.Nodes["a"].VolumeDir(name), files{"photo": strings.Repeat("newer", 2000)})
	}
	w.WantFinding("stopped", "")
}

// A dump is loaded inside the directory that another service backs up as files.
func testNested(w *world) {
	dir := w.Nodes["n1"].Binds + "/app"
	all := files{"settings": "1", "proxy/rules": "2", "proxy/certs/key": "3", "db/rows": "4"}
	w.Write(dir, all)
	w.Deploy("certs", volumetest.Labels("=true"), volumetest.BindAt(dir+"/proxy/certs", "/certs"), volumetest.BindAt(dir+"/proxy/rules", "/rules"))
	w.Deploy("db", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.BindAt(dir+"/db", "/db"))
	w.Deploy("panel", volumetest.Labels("=true"), volumetest.BindAt(dir, "/etc"))
	w.Deploy("reader", nil, volumetest.BindAt(dir+"/proxy", "/proxy"))
	w.BackUp("")
	w.MustRecover(w.LoseAll(renamed))
	w.Want(dir, all)
	if running := w.Inventory().Model.Running(); len(slices.DeleteFunc(slices.Clone(w.State.Tasks), func(t workload.Task) bool { return t.State != "running" })) != 4 {
		w.Errorf("these services run: %v", running)
	}
}

func testNewerOuterPath(w *world) {
	dir := w.Nodes["n1"].Binds + "/app"
	w.Write(dir, files{"settings": "1", "uploads/picture": "old"})
	w.Deploy("inner", volumetest.Labels("=true"), volumetest.BindAt(dir+"/uploads", "/uploads"))
	w.Deploy("outer", volumetest.Labels("=true"), volumetest.BindAt(dir, "/all"))
	w.BackUp("")
	w.Write(dir, files{"uploads/picture": "new"})
	w.BackUp("", "outer")
	w.MustRecover(w.LoseAll(renamed))
	w.Want(dir, files{"settings": "1", "uploads/picture": "new"})
	if w.CountSteps("comes from the newer backup of service outer") != 1 {
		w.Errorf("the recovery does not say where the inner path is from: %q", w.Steps)
	}
}

// Swarm may start each replica on either node.
func testSlots(w *world) {
	w.Deploy("shard", volumetest.Labels("=true"), volumetest.VolumeAt("shard-"+workload.AnySlot, "/data"))
	w.Preferred = "n2"
	w.Scale("shard", 2)
	w.Write(w.Nodes["n1"].VolumeDir("shard-1"), files{"rows": "one"})
	w.Write(w.Nodes["n2"].VolumeDir("shard-2"), files{"rows": "two"})
	w.BackUp("")
	w.MustRecover(w.LoseAll(renamed))
	for _, id := range renamed {
		w.Want(w.Nodes[id].VolumeDir("shard-1"), files{"rows": "one"})
		w.Want(w.Nodes[id].VolumeDir("shard-2"), files{"rows": "two"})
	}
}

// A database whose dump does not load must not run, and must not keep other services from their data.
func testFailedDump(w *world) {
	w.DeployApp()
	w.Deploy("db", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.VolumeAt("tables", "/db"))
	w.Write(w.Nodes["n1"].VolumeDir("tables"), files{"rows": "a row"})
	w.BackUp("")
	w.Edit("db", func(s *workload.Service) { s.Labels[workload.RestoreLabel] = "echo half >db/rows; false" })
	restore := w.LoseAll(renamed)
	if problems := restore(); len(problems) != 1 || problems[0].Service != "db" {
		w.Errorf("got the problems %+v", problems)
	}
	if slices.ContainsFunc(w.State.Tasks, func(t workload.Task) bool { return t.ServiceID == "db" && t.State == "running" }) {
		w.Error("the half-loaded database runs")
	}
	w.Want(w.Nodes["a"].VolumeDir("uploads"), volumetest.Photos)
	w.Edit("db", func(s *workload.Service) { s.Labels[workload.RestoreLabel] = "cat >>db/rows" })
	w.MustRecover(restore)
	w.Want(w.Nodes["a"].VolumeDir("tables"), files{"rows": "a row"})
}

// After a recovery that has not restored the data, the service has one home, and that has the old backups.
func testRestoreByHand(w *world) {
	w.DeployApp()
	w.LoseAll(renamed)
	w.MustRestore("app", volumerestore.Options{})
	w.Want(w.Nodes["a"].VolumeDir("uploads"), volumetest.Photos)
}

func testEarlierTime(w *world) {
	dir := w.DeployApp()
	w.Point = time.Now()
	w.Write(dir, files{"later": "photo"})
	w.BackUp("")
	w.MustRecover(w.LoseAll(renamed))
	w.Want(w.Nodes["a"].VolumeDir("uploads"), volumetest.Photos)
}

func testFailedDownload(w *world) {
	dir := w.DeployApp()
	w.Write(dir, files{"photo": "newer"})
	task := w.State.Tasks[len(w.State.Tasks)-1]
	require.NoError(w, exec.Command("sh", "-c", `rm -f "$(ls -S "$0"/volume-data/*/*/*/data/*/* | head -1)"`, w.Store).Run())
	if _, err := w.Restore("app", volumerestore.Options{KeepOld: true}); err == nil {
		w.Fatal("the restore has succeeded without a pack")
	}
	if now := w.State.Tasks[len(w.State.Tasks)-1]; now.ID != task.ID || now.State != "running" {
		w.Errorf("the task was stopped: %+v", w.State.Tasks)
	}
	w.Want(filepath.Dir(dir), files{"_data/photo": "newer"})
}

func testFreshDisk(w *world) {
	dir := w.Nodes["n1"].Binds + "/disk"
	w.Write(dir, volumetest.Photos)
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	w.BackUp("")
	restore := w.LoseAll(renamed)
	require.NoError(w, os.MkdirAll(dir+"/lost+found", 0o700))
	w.MustRecover(restore)
	w.Want(dir, volumetest.Photos)
	if strings.Contains(strings.Join(w.Steps, "\n"), "existing data") {
		w.Errorf("lost+found counts as data: %q", w.Steps)
	}
}

// A host that could not restore its data must say so before the recovery changes anything.
func testInspection(w *world) {
	w.DeployApp()
	b := w.Backups("app")[0]
	index, err := volume.ReadIndex(w.Context(), w.Host, w.Cluster)
	require.NoError(w, err)
	password, err := w.RestoreOptions(volumerestore.Options{}).Password(w.Context(), w.Host, index, b)
	require.NoError(w, err)
	backend, err := host.ResticBackend(b.Store)
	require.NoError(w, err)
	request := node.Request{
		Op: node.Inspect, DataRoot: w.TempDir(), Repository: b.Repository, Password: password, Backend: &backend, Mounts: []node.Mount{{Part: b.Parts[0]}},
	}
	if result, err := w.Nodes["n2"].Do(request); err != nil || len(result.Obstacles) > 0 {
		w.Errorf("a suitable host reports %+v, %v", result.Obstacles, err)
	}
	request.Repository += "0"
	request.Mounts[0].Size, request.Mounts[0].Allocated = 1<<60, 1<<60
	result, err := w.Nodes["n2"].Do(request)
	if err != nil || len(result.Obstacles) != 2 || !errors.Is(result.Obstacles[0].Err(), node.ErrNoSpace) || !errors.Is(result.Obstacles[1].Err(), node.ErrUnreadable) {
		w.Errorf("a host without the store and without space reports %+v, %v", result.Obstacles, err)
	}
}

// The bound directory is the top of a new file system.
func testMountPoint(w *world) {
	tier.NeedRoot(w.T)
	dir := w.Nodes["n1"].Binds + "/disk"
	w.Write(dir, volumetest.Photos)
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(dir, "/data"))
	w.BackUp("")
	restore := w.LoseAll(renamed)
	require.NoError(w, os.Mkdir(dir, 0o755))
	require.NoError(w, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	defer func() { require.NoError(w, syscall.Unmount(dir, syscall.MNT_DETACH)) }()
	w.MustRecover(restore)
	w.Want(dir, volumetest.Photos)
}
