package restore_test

import (
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// The choices of a disasterCase.
const (
	// How the service app is placed.
	pinned, unpinned, global, scaledToZero = "pinned", "unpinned", "global", "scaled to zero"
	// The state of its task on n1 in the snapshot.
	taskRuns, betweenTasks, onlyRejected, forgotten = "running", "between two tasks", "only rejected", "forgotten"
	// What happens to n1.
	keepsID, getsNewID, joinsByHand, keepsRunning = "keeps its ID", "gets a new ID", "joins by hand", "keeps running"
	// What the host then has. The last three have the right data.
	emptyDisk, olderCopy, olderImage, placeholderFile, installerFiles = "empty", "older copy", "older image", "placeholder", "installer's files"
	exactCopy, remountedDisk, sameHost                                = "exact copy", "remounted disk", "same host"
)

// disasterCase has a service app with the mounts /data and /more. Its backups have version 2 of the rows.
type disasterCase struct {
	placement, tasks, loss, disk string
	label                        string
	isBind                       bool
	// rewritesAll means that the service has replaced each of its files since the backup. writes means that it writes when it starts.
	rewritesAll, writes bool
}

// randomDisaster has a random stream of its own, so it does not change the history of a seed.
func randomDisaster(seed uint64) disasterCase {
	m := &model{random: rand.New(rand.NewPCG(seed, 4))}
	c := disasterCase{
		placement: pick(m, pinned, unpinned, global, global, scaledToZero),
		tasks:     pick(m, taskRuns, taskRuns, betweenTasks, onlyRejected, forgotten),
		loss:      pick(m, keepsID, keepsID, getsNewID, getsNewID, joinsByHand, joinsByHand, keepsRunning),
		disk:      pick(m, emptyDisk, emptyDisk, emptyDisk, olderCopy, olderImage, placeholderFile, installerFiles, exactCopy, remountedDisk, sameHost),
		label:     pick(m, "=true", "=true", ".compare=false", ".compare.except=/data", ".exclude=*.log"),
		isBind:    m.oneIn(2), rewritesAll: m.oneIn(2), writes: m.oneIn(2),
	}
	if c.loss == keepsRunning {
		c.disk = sameHost
		c.tasks = taskRuns
	}
	c.isBind = c.isBind && c.placement == pinned // the nodes share one file system
	c.rewritesAll = c.rewritesAll && c.disk == sameHost
	return c
}

// TestDisasters has fixed cases of the kind that TestModel chooses by its seeds.
func TestDisasters(t *testing.T) {
	tests := map[string]func(*testing.T){
		"between two tasks":      disasterCase{placement: pinned, tasks: betweenTasks, loss: keepsID, disk: emptyDisk}.run,
		"global, only rejected":  disasterCase{placement: global, tasks: onlyRejected, loss: getsNewID, disk: emptyDisk}.run,
		"global, joined by hand": disasterCase{placement: global, tasks: taskRuns, loss: joinsByHand, disk: emptyDisk}.run,
		"older image":            disasterCase{placement: pinned, tasks: taskRuns, loss: keepsID, disk: olderImage, writes: true}.run,
		"installer":              disasterCase{placement: pinned, tasks: taskRuns, loss: keepsID, disk: installerFiles, label: ".compare=false"}.run,
		"rsync":                  disasterCase{placement: pinned, tasks: taskRuns, loss: getsNewID, disk: exactCopy, writes: true}.run,
		"written copy":           disasterCase{placement: pinned, tasks: taskRuns, loss: joinsByHand, disk: exactCopy, writes: true}.run,
		"swapped copy":           testSwappedCopy,
		"thinned copy":           testThinnedCopy,
		"written file":           testWrittenFile,
		"undone restore":         testUndoneRestore,
		"remounted":              disasterCase{placement: pinned, tasks: forgotten, loss: keepsID, disk: remountedDisk, isBind: true}.run,
		"kept running":           disasterCase{placement: unpinned, tasks: taskRuns, loss: keepsRunning, disk: sameHost, rewritesAll: true}.run,
	}
	volumetest.Concurrently(t, tests)
}

// testSwappedCopy puts older files in the place of a right copy, after the run has looked at that.
func testSwappedCopy(t *testing.T) {
	c := disasterCase{placement: pinned, tasks: taskRuns, loss: keepsID, disk: exactCopy, isBind: true, writes: true}
	m := &disasterModel{world: newWorld(t, "n1", "n2"), disasterCase: c, nodeID: "n1", saved: t.TempDir(), want: rowsOf(2)}
	m.deployAndBackUp()
	finish := m.strike()

	dir := m.dirs("n1")[0]
	require.NoError(t, os.RemoveAll(dir))
	m.command("cp", "-aT", m.saved+"/files", dir)
	m.startService()
	m.judge("the run", finish())
}

// testThinnedCopy deletes a file of a right copy after the run has looked at it, and before its service starts.
func testThinnedCopy(t *testing.T) {
	c := disasterCase{placement: pinned, tasks: taskRuns, loss: keepsID, disk: exactCopy, isBind: true, writes: true}
	m := &disasterModel{world: newWorld(t, "n1", "n2"), disasterCase: c, nodeID: "n1", saved: t.TempDir(), want: rowsOf(2)}
	m.deployAndBackUp()
	m.afterLook = func() {
		time.Sleep(20 * time.Millisecond)
		require.NoError(t, os.Remove(m.dirs("n1")[0]+"/etc/key"))
		time.Sleep(40 * time.Millisecond)
	}
	m.judge("the run", m.strike()())
}

// testWrittenFile has a service that mounts one file, and writes to it as soon as it is restored.
func testWrittenFile(t *testing.T) {
	w := newWorld(t, "n1", "n2")
	file := w.Nodes["n1"].Binds + "/file"
	require.WriteFile(t, file, "old")
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(file, "/file"))
	w.BackUp("")

	require.NoError(t, os.Remove(file))
	fresh := nodetest.New(t, w.Store)
	fresh.Host.Config.Volumes.BindPaths = []string{w.Nodes["n1"].Binds}
	w.Nodes["n1"] = fresh
	write := func() { require.NoError(t, os.WriteFile(file, []byte("old and new"), 0o644)) }
	w.MustRecover(w.Recover(volumetest.Disaster{Mapping: map[string]string{"n1": "n1"}, BeforeAudit: write}))
}

// testUndoneRestore follows the printed restore, and then moves the old directory back.
func testUndoneRestore(t *testing.T) {
	c := disasterCase{placement: pinned, tasks: taskRuns, loss: keepsID, disk: olderCopy, isBind: true}
	m := &disasterModel{world: newWorld(t, "n1", "n2"), disasterCase: c, nodeID: "n1", saved: t.TempDir(), want: rowsOf(2)}
	m.deployAndBackUp()
	finish := m.strike()
	m.RunPrinted(finish()[0].Remedy)

	dir := m.dirs("n1")[0]
	require.NoError(t, os.RemoveAll(dir))
	require.NoError(t, os.Rename(m.oldDirs(dir)[0], dir))
	m.judge("the repeated run", finish())
}

// disasterModel judges by bytes. A recovery without a problem must leave the right data, and one that leaves the right data
// must have no problem. No survivor is replaced, no scheduled backup changes the result, and the printed restore solves a problem.
type disasterModel struct {
	*world
	disasterCase
	// nodeID is the node that has the place of n1. saved has the mounts of n1 with version 1, and its state directory then.
	nodeID, saved string
	// want are the files that n1 has had last, if they have survived. Otherwise they are those in the backup.
	want files
	// afterLook is as in a Disaster.
	afterLook func()
}

func (c disasterCase) run(t *testing.T) {
	t.Logf("%+v", c)
	m := &disasterModel{world: newWorld(t, "n1", "n2"), disasterCase: c, nodeID: "n1", saved: t.TempDir(), want: rowsOf(2)}
	m.deployAndBackUp()
	finish := m.strike()

	problems := finish()
	m.judge("the first run", problems)
	if m.hasRightDisk() && slices.ContainsFunc(m.dirs(m.nodeID), func(dir string) bool { return len(m.oldDirs(dir)) > 0 }) {
		m.Error("a survivor was replaced")
	}
	if len(problems) == 0 || m.Failed() {
		m.checkTrusted()
		return
	}

	_, _ = m.TryBackUp(volumebackup.Options{})
	if m.Findings("app") == "" {
		m.Error("silent status: a scheduled backup has ended the doubt")
	}
	m.judge("the run after a scheduled backup", finish())
	m.RunPrinted(problems[0].Remedy)
	m.judge("the run after the printed restore", finish())
	if !m.hasRightData() {
		m.Error("the printed restore has not brought the data back")
	}
	m.checkTrusted()
}

func (m *disasterModel) mounts() []workload.Mount {
	data := volumetest.VolumeAt("data", "/data")
	if m.isBind {
		data = volumetest.BindAt(m.Nodes["n1"].Binds+"/data", "/data")
	}
	return []workload.Mount{data, volumetest.VolumeAt("more", "/more")}
}

func (m *disasterModel) dirs(nodeID string) (all []string) {
	for _, mount := range m.Spec("app").Mounts {
		all = append(all, m.PathOf(nodeID, volumetest.DataOf(mount, 1)))
	}
	return all
}

func (m *disasterModel) oldDirs(dir string) []string {
	beside, _ := filepath.Glob(dir + ".swarmdr-old-*")
	inside, _ := filepath.Glob(dir + "/.swarmdr-old-*")
	return append(beside, inside...)
}

func (m *disasterModel) command(name string, args ...string) {
	if out, err := exec.Command(name, args...).CombinedOutput(); err != nil {
		m.Fatalf("%s: %v: %s", name, err, out)
	}
}

// writeAt sets the times too, because a record has only whole seconds.
func (m *disasterModel) writeAt(dir string, contents files, time string) {
	m.Write(dir, contents)
	m.command("find", dir, "-exec", "touch", "-d", time, "{}", "+")
}

func (m *disasterModel) deployAndBackUp() {
	s := workload.Service{ID: "app", Name: "app", Replicas: 1, Labels: volumetest.Labels("=true"), Mounts: m.mounts()}
	if m.label != "" {
		maps.Copy(s.Labels, volumetest.Labels(m.label))
	}
	if m.placement == pinned {
		s.Constraints = []string{"node.hostname==n1"}
	}
	if m.placement == global {
		s.Global = true
		s.Replicas = 0
	}
	m.Change(func() { m.State.Services = append(m.State.Services, s) })
	if m.placement == global {
		for _, dir := range m.dirs("n2") {
			m.Write(dir, rowsOf(7))
		}
	}

	for _, dir := range m.dirs("n1") {
		m.writeAt(dir, rowsOf(1), "2 days ago")
	}
	m.BackUp("")
	m.command("cp", "-aT", m.dirs("n1")[0], m.saved+"/files")
	m.command("cp", "-aT", m.Nodes["n1"].Host.Config.StateDir, m.saved+"/state")
	for _, dir := range m.dirs("n1") {
		m.writeAt(dir, rowsOf(2), "yesterday")
	}
	m.BackUp("")
	if m.placement == scaledToZero {
		m.Scale("app", 0)
	}
	time.Sleep(20 * time.Millisecond) // the clock of file systems is coarse
}

// strike loses n1, and begins the recovery.
func (m *disasterModel) strike() func() []recovery.Problem {
	m.nodeID = map[string]string{keepsID: "n1", keepsRunning: "n1", getsNewID: "a", joinsByHand: "a"}[m.loss]
	m.prepareHost()
	d := volumetest.Disaster{AfterLook: m.afterLook, BeforeAudit: m.startService}
	switch m.loss {
	case keepsID, getsNewID:
		m.changeHistory()
		d.Mapping = map[string]string{"n1": m.nodeID}
	case joinsByHand:
		m.Change(func() {
			m.Preferred = m.nodeID
			m.State.Nodes[0].Ready = false
			m.State.Nodes = append(m.State.Nodes, workload.Node{ID: m.nodeID, Hostname: "n1", Ready: true, Availability: workload.Active, Labels: map[string]string{}})
		})
		d.Stale = map[string]string{"n1": m.nodeID}
	}
	if m.loss != joinsByHand {
		m.Preferred = "n2" // so that a forgotten home has consequences
	}
	finish := m.Recover(d)
	m.startService()
	return finish
}

// changeHistory edits the tasks on n1, and starts none.
func (m *disasterModel) changeHistory() {
	i := slices.IndexFunc(m.State.Tasks, func(t workload.Task) bool { return t.NodeID == "n1" })
	if i < 0 || m.tasks == taskRuns {
		return
	}
	last := &m.State.Tasks[i]
	m.Nodes[m.nodeID].Stop(last.ID)
	last.State = "failed"
	last.Desired = "shutdown"
	rejected := *last
	rejected.ID += "+"
	rejected.State = "rejected"
	rejected.Desired = "ready"
	rejected.Created = time.Now()
	if m.tasks != betweenTasks {
		m.State.Tasks = slices.Delete(m.State.Tasks, i, i+1)
	}
	if m.tasks != forgotten {
		m.State.Tasks = append(m.State.Tasks, rejected)
	}
}

func (m *disasterModel) hasRightDisk() bool {
	return slices.Contains([]string{exactCopy, remountedDisk, sameHost}, m.disk)
}

// prepareHost puts the host that stands for n1 into the world.
func (m *disasterModel) prepareHost() {
	lost, oldDirs := m.Nodes["n1"], m.dirs("n1")
	if m.disk == sameHost || m.disk == olderImage {
		m.Nodes[m.nodeID] = lost
		m.prepareOldHost(oldDirs)
		return
	}

	disk := m.TempDir()
	for _, dir := range oldDirs {
		require.NoError(m, os.Rename(dir, filepath.Join(disk, filepath.Base(filepath.Dir(dir)))))
	}
	fresh := nodetest.New(m.T, m.Store)
	fresh.Binds = lost.Binds
	fresh.Host.Config.Volumes.BindPaths = []string{lost.Binds}
	m.Nodes[m.nodeID] = fresh
	for i, dir := range m.dirs(m.nodeID) {
		if m.disk != emptyDisk {
			require.NoError(m, os.MkdirAll(filepath.Dir(dir), 0o755))
			m.prepareDir(dir, filepath.Join(disk, filepath.Base(filepath.Dir(oldDirs[i]))))
		}
	}
}

func (m *disasterModel) prepareOldHost(dirs []string) {
	for _, dir := range dirs {
		switch {
		case m.disk == olderImage:
			m.writeAt(dir, rowsOf(1), "2 days ago")
		case m.rewritesAll:
			m.Empty(dir)
			fallthrough
		default:
			m.want = rowsOf(3)
			m.Write(dir, m.want)
		}
	}
	if m.disk == olderImage {
		m.command("cp", "-aT", m.saved+"/state", m.Nodes["n1"].Host.Config.StateDir)
	}
}

// prepareDir takes the place to which the old directory has been moved.
func (m *disasterModel) prepareDir(dir, old string) {
	switch m.disk {
	case olderCopy:
		m.command("cp", "-aT", m.saved+"/files", dir)
	case placeholderFile:
		m.Write(dir, files{".keep": ""})
	case installerFiles:
		m.Write(dir, rowsOf(9))
	case exactCopy:
		m.command("cp", "-aT", old, dir)
	case remountedDisk:
		require.NoError(m, os.Rename(old, dir))
		m.want = rowsOf(3)
		m.Write(dir, m.want)
	}
}

// startService lets each running task write a log, as a server does.
func (m *disasterModel) startService() {
	for _, t := range running(m.world, "app") {
		if m.writes {
			m.Write(m.dirs(t.NodeID)[0], files{logFile: time.Now().String()})
		}
	}
}

func (m *disasterModel) hasRightData() bool {
	wanted := map[string]files{m.nodeID: m.want}
	if m.placement == global {
		wanted["n2"] = rowsOf(7)
	} else if tasks := running(m.world, "app"); len(tasks) > 0 {
		wanted = map[string]files{tasks[0].NodeID: m.want}
	}
	for nodeID, want := range wanted {
		for _, dir := range m.dirs(nodeID) {
			got := withoutLogs(nodetest.Files(m.T, dir))
			maps.DeleteFunc(got, func(name, _ string) bool { return strings.Contains(name, ".swarmdr-") })
			if !maps.Equal(got, want) {
				return false
			}
		}
	}
	return true
}

func (m *disasterModel) judge(run string, problems []recovery.Problem) {
	m.Logf("%s: %+v", run, problems)
	switch isRight := m.hasRightData(); {
	case len(problems) == 0 && !isRight:
		m.Fatalf("false success: %s has no problem, but the data is wrong", run)
	case len(problems) > 0 && isRight && !m.isBeyondProof():
		m.Fatalf("false alarm: %s has a problem, but the data is right", run)
	}
}

// isBeyondProof reports whether a service has written to a copy before any recovery could look at it. Nothing tells that from other files.
func (c disasterCase) isBeyondProof() bool {
	return c.loss == joinsByHand && c.disk == exactCopy && c.writes
}

// checkTrusted wants a good backup of the right data.
func (m *disasterModel) checkTrusted() {
	if !m.Failed() {
		m.BackUp("")
	}
}
