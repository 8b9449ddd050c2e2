package volume

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

var (
	firstSeed = flag.Uint64("seed", 1, "the first seed of TestModel")
	seedCount = flag.Uint64("seeds", 8, "the number of seeds of TestModel")
)

// TestModel runs random layouts of mounts through random histories. Its oracle knows the true bytes, and
// where each service has last had them. After each run of the backups:
//
//   - each new backup restores exactly, and so does at the end each one that is not reported as damaged;
//   - the current data of each service that was ever protected is in a good backup, or an error names it;
//   - a new backup of data that was lost has a finding, and the backup that a restore chooses has data.
//
// A restore brings back the bytes of the backup, or else changes nothing. At the end all hosts are lost, and
// after the recovery each task has its own data, also on a host with another name and ID.
func TestModel(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for seed := *firstSeed; seed < *firstSeed+*seedCount; seed++ {
		tests[fmt.Sprint(seed)] = func(t *testing.T) {
			t.Logf("to repeat: go test ./internal/ops/volume -run TestModel -seed %d -seeds 1 -v", seed)
			m := &model{
				world: newWorld(t, "n1", "n2", "n3"), random: rand.New(rand.NewPCG(seed, 0)), scratch: nodetest.New(t), labelsOf: map[string]map[string]string{},
				last: map[use]string{}, protected: map[use]string{}, truth: map[string]map[place]files{},
			}
			m.host.Config.Retention = config.Retention{Last: 1 + m.random.IntN(2)}
			m.deployServices()
			for round := 0; round < 6 && !t.Failed(); round++ {
				for range min(round, 1+m.random.IntN(2)) {
					m.event()
				}
				m.runBackups()
			}
			for _, b := range m.backups("") {
				if !b.Damaged && !m.hasLostObject {
					m.checkRestore(b)
				}
			}
			m.checkRecovery()
		}
	}
	concurrently(t, tests)
}

// use is data of a service, on whichever node.
type use struct {
	service string
	data    workload.Data
}

// place is data on a node.
type place struct {
	nodeID string
	data   workload.Data
}

type model struct {
	*world
	random   *rand.Rand
	scratch  *nodetest.Node
	labelsOf map[string]map[string]string
	// last is the node on which a task has last had the data. protected is the node on which it had a
	// good backup with files.
	last, protected map[use]string
	// truth has the files on the node at the time of each backup, by the backup's name.
	truth map[string]map[place]files
	// hasLostObject means that damage may not have been noticed yet.
	hasLostObject, everLostObject bool
}

func pick[T any](m *model, all ...T) T { return all[m.random.IntN(len(all))] }

func (m *model) deployServices() {
	binds := m.nodes["n1"].Binds
	m.write(binds, files{"a/b/.keep": "", "a/conf": ""})
	for i := range 2 + m.random.IntN(2) {
		s := workload.Service{ID: fmt.Sprint("s", i), Name: fmt.Sprint("s", i), Replicas: 1, Labels: pick(m, labels("=true"), labels(".pause=true"), dumpLabels())}
		own := volumeAt(s.Name+pick(m, "", "-"+workload.AnySlot), "/db")
		if s.Labels[workload.DumpLabel] != "" {
			own = volumeAt(s.Name, "/db")
			s.Labels[workload.DumpMountsLabel] = "/db"
		}
		s.Mounts = []workload.Mount{own}
		for n := range m.random.IntN(4) {
			target := fmt.Sprint("/m", n)
			mount := pick(m, volumeAt("shared", target), volumeAt("shared", target), volumeAt("shared", target), volumeAt(s.Name+"-more", target),
				bindAt(binds+"/a", target), bindAt(binds+"/a", target), bindAt(binds+"/a/b", target), bindAt(binds+"/a/conf", target))
			if mount.Type == workload.Bind { // the nodes share one file system
				s.Constraints = []string{"node.hostname==n1"}
			} else {
				mount.Subpath = pick(m, "", "", "sub")
			}
			s.Mounts = append(s.Mounts, mount)
		}
		m.Logf("deploy %s %v %v", s.Name, slices.Sorted(maps.Keys(s.Labels)), s.Mounts)
		m.labelsOf[s.Name] = s.Labels
		m.change(func() { m.preferred, m.state.Services = pick(m, "n1", "n1", "n2"), append(m.state.Services, s) })
	}
	m.writeAll()
}

func (m *model) pathOf(p place) string {
	if p.data.Kind == workload.Bind {
		return p.data.Source
	}
	return m.nodes[p.nodeID].VolumeDir(p.data.Source)
}

// track notes where the tasks have their data now, and returns those places.
func (m *model) track() (used []place) {
	for _, t := range m.state.Tasks {
		s, _ := find(m.state.Services, func(s workload.Service) bool { return s.ID == t.ServiceID })
		for _, mount := range s.Mounts {
			if u := (use{s.Name, dataOf(mount, t.Slot)}); t.State == "running" {
				m.last[u], used = t.NodeID, append(used, place{t.NodeID, u.data})
			}
		}
	}
	return used
}

// writeAll lets each task write. The sizes stay the same, so that no write looks like a loss.
func (m *model) writeAll() {
	for _, p := range m.track() {
		name := m.pathOf(p)
		if filepath.Base(name) != "conf" {
			name += "/rows"
		}
		require.WriteFile(m.T, name, strings.Repeat(fmt.Sprintf("%016x", m.random.Uint64()), 400))
	}
}

func (m *model) event() {
	s := pick(m, m.state.Services...)
	kind := pick(m, "write", "write", "move", "move", "scale", "scale", "drain", "drop labels", "redeploy", "empty", "accept", "back up", "lose object", "restore")
	m.Logf("%s (%s)", kind, s.Name)
	switch kind {
	case "write":
		m.writeAll()
	case "move":
		m.restart(s.Name, pick(m, "n1", "n2", "n3"))
	case "scale":
		m.scale(s.Name, m.random.IntN(map[bool]int{true: 3, false: 2}[len(s.Mounts) == 1 && strings.Contains(s.Mounts[0].Source, workload.AnySlot)]))
	case "drain":
		m.editNode(pick(m, "n1", "n2"), func(n *workload.Node) { n.Availability = pick(m, workload.Drain, workload.Drain, workload.Active) })
	case "drop labels":
		m.edit(s.Name, func(s *workload.Service) { s.Labels = nil })
	case "redeploy":
		m.removeService(s.Name)
		s.Labels = pick(m, m.labelsOf[s.Name], nil)
		m.change(func() { m.preferred, m.state.Services = pick(m, "n1", "n2"), append(m.state.Services, s) })
	case "empty":
		u := use{s.Name, dataOf(s.Mounts[0], 1)}
		m.empty(m.pathOf(place{m.last[u], u.data}))
	case "accept", "back up":
		m.record(BackupOptions{Services: []string{s.Name}, Accept: kind == "accept"})
	case "restore":
		m.restoreAfterWrites(s.Name)
	case "lose object":
		objects, _ := filepath.Glob(m.store + "/volume-data/*/*/*/" + pick(m, "data/*/*", "data/*/*", "index/*"))
		if len(objects) > 0 {
			require.NoError(m, os.Remove(pick(m, objects...)))
			m.hasLostObject, m.everLostObject = true, true
		}
	}
	m.track()
}

// record runs the backups, notes what each new one should contain, and restores it.
func (m *model) record(o BackupOptions) []*Outcome {
	outcomes, err := m.tryBackUp(o)
	m.Logf("backup: %v", err)
	for _, one := range outcomes {
		if b := one.Backup; b != nil {
			m.truth[b.Name()] = map[place]files{}
			for _, p := range b.Parts {
				at, u := place{b.NodeID, p.Data}, use{b.Service, p.Data}
				m.truth[b.Name()][at] = nodetest.Files(m.T, m.pathOf(at))
				if o.Accept {
					delete(m.protected, u)
				}
			}
			m.checkRestore(b)
		}
	}
	if !m.everLostObject && slices.ContainsFunc(m.backups(""), func(b *volumes.Backup) bool { return b.Damaged }) {
		m.Error("the retention has damaged a backup")
	}
	return outcomes
}

func (m *model) runBackups() {
	outcomes := m.record(BackupOptions{})
	inventory := m.inventory()
	for u, nodeID := range m.last {
		at, s := place{nodeID, u.data}, inventory.Service(u.service)
		current, findings := nodetest.Files(m.T, m.pathOf(at)), m.findings(u.service)
		one, _ := find(outcomes, func(o *Outcome) bool { return o.Service == u.service && o.Hostname == nodeID })
		isGood := one != nil && one.Error == "" && one.Backup.Covers(u.data)
		if isNamed := one != nil && one.Error != ""; !isGood && !isNamed && len(current) > 0 {
			m.Errorf("%v on %s is neither protected nor named: %+v", u, nodeID, one)
		}
		if one != nil && one.Backup != nil && !isGood && !strings.Contains(findings, "on "+nodeID) {
			m.Errorf("%v on %s has a new backup that is not good, but no finding: %s", u, nodeID, one.Error)
		}
		if from, ok := m.protected[u]; ok && (from != nodeID || len(current) == 0) {
			m.checkLoss(u, s, nodeID, isGood)
		} else if isGood && len(current) > 0 {
			m.protected[u] = nodeID
		}
	}
	m.hasLostObject = m.hasLostObject && slices.ContainsFunc(m.backups(""), func(b *volumes.Backup) bool {
		return !b.Damaged && !slices.ContainsFunc(outcomes, func(o *Outcome) bool { return o.Backup != nil && o.Backup.Repository == b.Repository })
	})
}

// checkLoss applies to data that has been emptied or left behind, and that nobody has accepted as such.
func (m *model) checkLoss(u use, s *volumes.Service, nodeID string, isGood bool) {
	if isGood {
		m.Errorf("%v on %s is lost, but its backup is reported as good", u, nodeID)
	}
	it := itemOf(s, workload.Home{NodeID: nodeID})
	if it == nil {
		return
	}
	b, _ := defaultBackup(it)
	if b == nil || !m.hasData(b) {
		m.Errorf("%v on %s is lost, and a restore would choose %v", u, nodeID, b)
	}
}

func (m *model) hasData(b *volumes.Backup) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(m.truth[b.Name()])), func(f files) bool { return len(f) > 0 })
}

// checkRestore restores a backup into new mounts of another host, and compares it with the truth.
func (m *model) checkRestore(b *volumes.Backup) {
	index, err := ReadIndex(m.Context(), m.host, m.cluster)
	require.NoError(m, err)
	password, err := m.restoreOptions(RestoreOptions{}).password(m.Context(), m.host, index, b)
	require.NoError(m, err)
	backend, err := host.ResticBackend(b.Store)
	require.NoError(m, err)
	request := node.Request{
		Op: node.Restore, Method: b.Method, Repository: b.Repository, Password: password, Backend: &backend,
		Snapshots: b.SnapshotIDs(), RestoreID: volumes.NewRestoreID(b), Timeout: time.Second, ServiceID: "scratch",
	}
	dir := m.TempDir()
	for i, p := range b.Parts {
		p.Data = workload.Data{Kind: workload.Bind, Source: fmt.Sprint(dir, "/", i)}
		request.Mounts = append(request.Mounts, node.Mount{Part: p})
	}
	_, err = m.scratch.Do(request)
	if i := slices.IndexFunc(b.Parts, func(p volumes.Part) bool { return p.Dumped != "" }); i >= 0 && err == nil {
		m.scratch.Run("scratch", "scratch")
		request.Op, request.Command = node.Load, []string{"sh", "-c", `cat >"$0"/rows`, request.Mounts[i].Source}
		_, err = m.scratch.Do(request)
		m.scratch.Stop("scratch")
	}
	if err != nil {
		m.Errorf("backup %s does not restore: %v", b.Name(), err)
		return
	}
	for i, p := range b.Parts {
		m.want(request.Mounts[i].Source, m.truth[b.Name()][place{b.NodeID, p.Data}])
	}
}

// seen returns what the tasks of a service have in their mounts. An empty name means all services.
func (m *model) seen(service string) map[string]files {
	all := map[string]files{}
	for _, t := range m.state.Tasks {
		s, _ := find(m.state.Services, func(s workload.Service) bool { return s.ID == t.ServiceID })
		for _, mount := range s.Mounts {
			if t.State == "running" && (service == "" || s.Name == service) {
				found := nodetest.Files(m.T, m.pathOf(place{t.NodeID, dataOf(mount, t.Slot)}))
				maps.DeleteFunc(found, func(name, _ string) bool { return strings.Contains(name, ".swarmdr-") }) // from --keep-old
				all[fmt.Sprint(s.Name, ".", t.Slot, mount.Target)] = found
			}
		}
	}
	return all
}

// accept makes good backups of the current data, and reports whether that has worked.
func (m *model) accept(services ...string) bool {
	m.writeAll()
	outcomes := m.record(BackupOptions{Services: services, Accept: true})
	return !slices.ContainsFunc(outcomes, func(o *Outcome) bool { return o.Error != "" })
}

func (m *model) restoreAfterWrites(service string) {
	if len(m.seen(service)) == 0 || m.hasLostObject || !m.accept(service) {
		return
	}
	want := m.seen(service)
	m.writeAll()
	written := m.seen(service)
	if _, err := m.restore(service, RestoreOptions{KeepOld: true}); err != nil {
		m.Logf("restore: %v", err)
		want = written
	}
	if diff := cmp.Diff(want, m.seen(service)); diff != "" {
		m.Errorf("after the restore, the tasks of %s differ:\n%s", service, diff)
	}
}

func (m *model) checkRecovery() {
	var services []string
	for _, s := range m.state.Services {
		services = append(services, s.Name)
	}
	if m.hasLostObject {
		m.accept(services...) // to find the damage
	}
	if m.Failed() || !m.accept(services...) {
		m.Log("no recovery, because a backup has failed")
		return
	}
	want, mapping := m.seen(""), map[string]string{}
	for _, id := range []string{"n1", "n2", "n3"} {
		mapping[id] = pick(m, id, "new-"+id, "new-"+id)
	}
	m.Logf("recovery of %d mounts onto %v", len(want), mapping)
	if problems := m.loseAll(mapping)(); len(problems) > 0 {
		m.Errorf("the recovery has problems: %+v", problems)
	}
	if diff := cmp.Diff(want, m.seen("")); diff != "" {
		m.Errorf("after the recovery, the tasks differ:\n%s", diff)
	}
}
