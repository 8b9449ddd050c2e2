package volume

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

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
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
	concurrently(t, tests)
}

// newRecovery returns a recovery that looks at the shares from the first node.
func (w *world) newRecovery() *Recovery {
	return &Recovery{
		Host:           w.host,
		RestoreOptions: w.restoreOptions(RestoreOptions{}),
		Point:          func(*recovery.Evidence) time.Time { return w.point },
		viewer:         w.open().viewerOn(w.state.Nodes[0].ID),
	}
}

// loseAll does what a recovery does before it restores data: it holds the services, and gives the place of each
// node to an empty host. The function that it returns is the step that restores the data.
func (w *world) loseAll(mapping map[string]string, edits ...func(*recovery.Plan)) func() []recovery.Problem {
	model := w.inventory().Model
	r := w.newRecovery()
	p := &recovery.Plan{Services: &recovery.ServicePlan{Guards: model.Guards(func(workload.Home) bool { return false }, true)}}
	p.Evidence.Contents.ClusterID = w.cluster
	chosen, err := r.Choose(w.Context(), &p.Evidence, model)
	require.NoError(w, err)
	p.Services.Images = slices.DeleteFunc(slices.Clone(chosen), func(b recovery.DataBackup) bool { return b.Image == "" })
	p.Services.Restores = slices.DeleteFunc(chosen, func(b recovery.DataBackup) bool { return b.Image != "" || b.Name == "" })
	needs := model.Requirements()
	for _, b := range p.Services.Restores {
		for _, d := range *b.Local {
			if b.Stopped {
				needs[b.NodeID] = append(needs[b.NodeID], workload.Requirement{Service: b.Service, Data: d})
			}
		}
	}
	for id, missing := range needs {
		p.Evidence.Hosts = append(p.Evidence.Hosts, recovery.HostNeeds{NodeID: id, Missing: missing})
	}
	for _, edit := range edits {
		edit(p)
	}
	w.beginTimeline()
	for old, now := range mapping {
		w.editNode(old, func(n *workload.Node) { n.Labels = map[string]string{} })
		p.Mapping = append(p.Mapping, recovery.MappedHost{NodeID: old, Name: old, Option: now})
	}
	for _, g := range p.Services.Guards {
		w.edit(g.Service, g.Apply)
	}
	for old, now := range mapping {
		w.replaceHost(old, now)
	}
	return func() []recovery.Problem {
		r.At = w.point
		restorer := w.open().newRecoveryRun(w.Context(), r.RestoreOptions)
		for _, now := range mapping {
			restorer.logins[now] = "unix:///"
		}
		problems, err := restorer.recover(w.Context(), p, mapping)
		require.NoError(w, err)
		for _, b := range p.Services.Restores {
			if len(problems) == 0 && mapping[b.NodeID] != "" && !b.Restored && b.Kept == "" {
				w.Errorf("the restore of %s on %s has no result", b.Service, b.NodeID)
			}
		}
		return problems
	}
}

func (w *world) replaceHost(old, now string) {
	lost, fresh := w.nodes[old], nodetest.New(w.T, w.store)
	w.empty(lost.Binds)
	fresh.Binds, fresh.Host.Config.Volumes.BindPaths = lost.Binds, []string{lost.Binds}
	w.change(func() {
		w.nodes[now] = fresh
		if old == now {
			return
		}
		n := &w.state.Nodes[slices.IndexFunc(w.state.Nodes, func(n workload.Node) bool { return n.ID == old })]
		n.ID, n.Hostname, n.Labels[workload.ReplacesLabel(old)] = now, now, old
		for i := range w.state.Services {
			s := &w.state.Services[i]
			s.MoveHomeTo(old, *n)
			s.ChangeConstraints(workload.RenameHosts(s.Constraints, map[string]string{old: now}))
		}
	})
}

var renamed = map[string]string{"n1": "a", "n2": "b"}

func (w *world) mustRecover(restore func() []recovery.Problem) {
	w.Helper()
	if problems := restore(); len(problems) > 0 {
		w.Fatalf("got the problems %+v", problems)
	}
}

// One service is stopped, and the other has lost its labels. A repeated step changes nothing.
func testRecovery(w *world) {
	w.deployApp()
	w.deploy("stopped", labels("=true"), volumeAt("stopped", "/data"))
	w.write(w.nodes["n1"].VolumeDir("stopped"), photos)
	w.scale("stopped", 0)
	w.backUp("")
	w.edit("app", func(s *workload.Service) { s.Labels = nil })
	restore := w.loseAll(renamed)
	w.mustRecover(restore)
	for _, name := range []string{"uploads", "stopped"} {
		w.want(w.nodes["a"].VolumeDir(name), photos)
		w.write(w.nodes["a"].VolumeDir(name), files{"photo": "newer"})
	}
	w.mustRecover(restore)
	for _, name := range []string{"uploads", "stopped"} {
		w.want(w.nodes["a"].VolumeDir(name), files{"photo": "newer"})
	}
	w.wantFinding("stopped", "")
}

// A dump is loaded inside the directory that another service backs up as files.
func testNested(w *world) {
	dir := w.nodes["n1"].Binds + "/app"
	all := files{"settings": "1", "proxy/rules": "2", "proxy/certs/key": "3", "db/rows": "4"}
	w.write(dir, all)
	w.deploy("certs", labels("=true"), bindAt(dir+"/proxy/certs", "/certs"), bindAt(dir+"/proxy/rules", "/rules"))
	w.deploy("db", dumpLabels(".dump.mounts=/db"), bindAt(dir+"/db", "/db"))
	w.deploy("panel", labels("=true"), bindAt(dir, "/etc"))
	w.deploy("reader", nil, bindAt(dir+"/proxy", "/proxy"))
	w.backUp("")
	w.mustRecover(w.loseAll(renamed))
	w.want(dir, all)
	if running := w.inventory().Model.Running(); len(slices.DeleteFunc(slices.Clone(w.state.Tasks), func(t workload.Task) bool { return t.State != "running" })) != 4 {
		w.Errorf("these services run: %v", running)
	}
}

func testNewerOuterPath(w *world) {
	dir := w.nodes["n1"].Binds + "/app"
	w.write(dir, files{"settings": "1", "uploads/picture": "old"})
	w.deploy("inner", labels("=true"), bindAt(dir+"/uploads", "/uploads"))
	w.deploy("outer", labels("=true"), bindAt(dir, "/all"))
	w.backUp("")
	w.write(dir, files{"uploads/picture": "new"})
	w.backUp("", "outer")
	w.mustRecover(w.loseAll(renamed))
	w.want(dir, files{"settings": "1", "uploads/picture": "new"})
	if w.countSteps("comes from the newer backup of service outer") != 1 {
		w.Errorf("the recovery does not say where the inner path is from: %q", w.steps)
	}
}

// Swarm may start each replica on either node.
func testSlots(w *world) {
	w.deploy("shard", labels("=true"), volumeAt("shard-"+workload.AnySlot, "/data"))
	w.preferred = "n2"
	w.scale("shard", 2)
	w.write(w.nodes["n1"].VolumeDir("shard-1"), files{"rows": "one"})
	w.write(w.nodes["n2"].VolumeDir("shard-2"), files{"rows": "two"})
	w.backUp("")
	w.mustRecover(w.loseAll(renamed))
	for _, id := range renamed {
		w.want(w.nodes[id].VolumeDir("shard-1"), files{"rows": "one"})
		w.want(w.nodes[id].VolumeDir("shard-2"), files{"rows": "two"})
	}
}

// A database whose dump does not load must not run, and must not keep other services from their data.
func testFailedDump(w *world) {
	w.deployApp()
	w.deploy("db", dumpLabels(".dump.mounts=/db"), volumeAt("tables", "/db"))
	w.write(w.nodes["n1"].VolumeDir("tables"), files{"rows": "a row"})
	w.backUp("")
	w.edit("db", func(s *workload.Service) { s.Labels[workload.RestoreLabel] = "echo half >db/rows; false" })
	restore := w.loseAll(renamed)
	if problems := restore(); len(problems) != 1 || problems[0].Service != "db" {
		w.Errorf("got the problems %+v", problems)
	}
	if slices.ContainsFunc(w.state.Tasks, func(t workload.Task) bool { return t.ServiceID == "db" && t.State == "running" }) {
		w.Error("the half-loaded database runs")
	}
	w.want(w.nodes["a"].VolumeDir("uploads"), photos)
	w.edit("db", func(s *workload.Service) { s.Labels[workload.RestoreLabel] = "cat >>db/rows" })
	w.mustRecover(restore)
	w.want(w.nodes["a"].VolumeDir("tables"), files{"rows": "a row"})
}

// After a recovery that has not restored the data, the service has one home, and that has the old backups.
func testRestoreByHand(w *world) {
	w.deployApp()
	w.loseAll(renamed)
	w.mustRestore("app", RestoreOptions{})
	w.want(w.nodes["a"].VolumeDir("uploads"), photos)
}

func testEarlierTime(w *world) {
	dir := w.deployApp()
	w.point = time.Now()
	w.write(dir, files{"later": "photo"})
	w.backUp("")
	w.mustRecover(w.loseAll(renamed))
	w.want(w.nodes["a"].VolumeDir("uploads"), photos)
}

func testFailedDownload(w *world) {
	dir := w.deployApp()
	w.write(dir, files{"photo": "newer"})
	task := w.state.Tasks[len(w.state.Tasks)-1]
	require.NoError(w, exec.Command("sh", "-c", `rm -f "$(ls -S "$0"/volume-data/*/*/*/data/*/* | head -1)"`, w.store).Run())
	if _, err := w.restore("app", RestoreOptions{KeepOld: true}); err == nil {
		w.Fatal("the restore has succeeded without a pack")
	}
	if now := w.state.Tasks[len(w.state.Tasks)-1]; now.ID != task.ID || now.State != "running" {
		w.Errorf("the task was stopped: %+v", w.state.Tasks)
	}
	w.want(filepath.Dir(dir), files{"_data/photo": "newer"})
}

func testFreshDisk(w *world) {
	dir := w.nodes["n1"].Binds + "/disk"
	w.write(dir, photos)
	w.deploy("app", labels("=true"), bindAt(dir, "/data"))
	w.backUp("")
	restore := w.loseAll(renamed)
	require.NoError(w, os.MkdirAll(dir+"/lost+found", 0o700))
	w.mustRecover(restore)
	w.want(dir, photos)
	if strings.Contains(strings.Join(w.steps, "\n"), "existing data") {
		w.Errorf("lost+found counts as data: %q", w.steps)
	}
}

// A host that could not restore its data must say so before the recovery changes anything.
func testInspection(w *world) {
	w.deployApp()
	b := w.backups("app")[0]
	index, err := ReadIndex(w.Context(), w.host, w.cluster)
	require.NoError(w, err)
	password, err := w.restoreOptions(RestoreOptions{}).password(w.Context(), w.host, index, b)
	require.NoError(w, err)
	backend, err := host.ResticBackend(b.Store)
	require.NoError(w, err)
	request := node.Request{
		Op: node.Inspect, DataRoot: w.TempDir(), Repository: b.Repository, Password: password, Backend: &backend, Mounts: []node.Mount{{Part: b.Parts[0]}},
	}
	if result, err := w.nodes["n2"].Do(request); err != nil || len(result.Obstacles) > 0 {
		w.Errorf("a suitable host reports %+v, %v", result.Obstacles, err)
	}
	request.Repository += "0"
	request.Mounts[0].Size, request.Mounts[0].Allocated = 1<<60, 1<<60
	result, err := w.nodes["n2"].Do(request)
	if err != nil || len(result.Obstacles) != 2 || !errors.Is(result.Obstacles[0].Err(), node.ErrNoSpace) || !errors.Is(result.Obstacles[1].Err(), node.ErrUnreadable) {
		w.Errorf("a host without the store and without space reports %+v, %v", result.Obstacles, err)
	}
}

// The bound directory is the top of a new file system.
func testMountPoint(w *world) {
	tier.NeedRoot(w.T)
	dir := w.nodes["n1"].Binds + "/disk"
	w.write(dir, photos)
	w.deploy("app", labels("=true"), bindAt(dir, "/data"))
	w.backUp("")
	restore := w.loseAll(renamed)
	require.NoError(w, os.Mkdir(dir, 0o755))
	require.NoError(w, syscall.Mount("tmpfs", dir, "tmpfs", 0, ""))
	defer func() { require.NoError(w, syscall.Unmount(dir, syscall.MNT_DETACH)) }()
	w.mustRecover(restore)
	w.want(dir, photos)
}
