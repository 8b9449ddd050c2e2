package restore_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The service cacheService has only an anonymous volume. No service mounts includedPlace, whose backups have the name includedName.
const (
	cacheService = "cache"
	includedName = "_certificates"
)

var includedPlace = place{"n2", workload.Data{Kind: workload.Volume, Source: "certificates"}}

func (m *model) deployServices() {
	m.Write(m.Nodes["n1"].Binds, files{"a/b/.keep": "", "a/conf": ""})
	if !m.oneIn(3) {
		m.Log("policy all")
		m.chooseAll()
	}
	for i := range 2 + m.random.IntN(2) {
		m.deployService(fmt.Sprint("s", i))
	}
	if m.oneIn(2) {
		m.deployCache()
	}
	m.writeAll()
}

func (m *model) deployService(name string) {
	binds := m.Nodes["n1"].Binds
	s := workload.Service{ID: name, Name: name, Replicas: 1, Labels: pick(m, volumetest.Labels("=true"), volumetest.Labels(".pause=true"), volumetest.DumpLabels(), nil, nil)}
	own := volumetest.VolumeAt(name+pick(m, "", "", "-"+workload.AnySlot), "/db")
	if s.Labels[workload.DumpLabel] != "" {
		own = volumetest.VolumeAt(name, "/db")
		s.Labels[workload.DumpMountsLabel] = "/db"
	}
	s.Mounts = []workload.Mount{own}
	for n := range m.random.IntN(4) {
		target := fmt.Sprint("/m", n)
		mount := pick(m, volumetest.VolumeAt("shared", target), volumetest.VolumeAt("shared", target), volumetest.VolumeAt("shared", target), volumetest.VolumeAt(name+"-more", target),
			volumetest.BindAt(binds+"/a", target), volumetest.BindAt(binds+"/a", target), volumetest.BindAt(binds+"/a/b", target), volumetest.BindAt(binds+"/a/conf", target))
		if mount.Type == workload.Bind { // the nodes share one file system
			s.Constraints = []string{"node.hostname==n1"}
		} else {
			mount.Subpath = pick(m, "", "", "sub")
		}
		s.Mounts = append(s.Mounts, mount)
	}
	if !hasSlots(s) { // a forced update would make the fake scheduler put all replicas on one node
		s.Image = m.newImage(name)
	}
	m.Logf("deploy %s %v %v %s", name, slices.Sorted(maps.Keys(s.Labels)), s.Mounts, s.Image)
	m.names = append(m.names, name)
	m.labelsOf[name] = s.Labels
	m.create(s, pick(m, "n1", "n1", "n2"))
}

func hasSlots(s workload.Service) bool { return strings.Contains(s.Mounts[0].Source, workload.AnySlot) }

func (m *model) create(s workload.Service, nodeID string) {
	m.Change(func() {
		m.Preferred = nodeID
		m.State.Services = append(m.State.Services, s)
	})
}

func activateNodes(w *world) {
	w.Change(func() {
		for i := range w.State.Nodes {
			w.State.Nodes[i].Availability = workload.Active
		}
	})
}

// deployCache adds a service whose VOLUME has the path below which the host keeps the data of the others.
func (m *model) deployCache() {
	m.Log("deploy cache")
	n, anonymous := m.Nodes["n1"], strings.Repeat("a", 64)
	m.create(workload.Service{ID: cacheService, Name: cacheService, Replicas: 1, Constraints: []string{"node.hostname==n1"}}, "n1")
	n.Run("cache.anonymous", cacheService, engine.ContainerMount{Volume: anonymous, Target: n.Binds})
	m.Write(n.VolumeDir(anonymous), files{"keys": "1"})
}

// track notes where the tasks have their data now and which images they run. It returns those places.
func (m *model) track() (used []place) {
	for _, name := range m.names {
		for _, t := range running(m.world, name) {
			m.startImage(t)
			for _, mount := range m.Spec(name).Mounts {
				u := use{name, volumetest.DataOf(mount, t.Slot)}
				m.last[u] = t.NodeID
				used = append(used, place{t.NodeID, u.data})
			}
		}
	}
	maps.DeleteFunc(m.protected, func(u use, _ string) bool { return m.isExcluded(u) })
	return used
}

func (m *model) writeAll() { m.writeTo(m.world, append(m.track(), includedPlace)) }

// writeTo keeps the sizes the same, so that no write looks like a loss.
func (m *model) writeTo(w *world, places []place) {
	for _, p := range places {
		dir, word := pathOf(w, p), fmt.Sprintf("%016x", m.noise.Uint64())
		switch {
		case filepath.Base(dir) == "conf":
			require.WriteFile(m.T, dir, strings.Repeat(word, 400))
		case m.hasDump(p.data.Source): // the dump has only the rows
			m.Write(dir, files{"rows": strings.Repeat(word, 400)})
		default:
			m.Write(dir, files{"rows": strings.Repeat(word, 400), logFile: word})
		}
	}
}

// hasDump takes a service, or its own volume.
func (m *model) hasDump(name string) bool { return m.labelsOf[name][workload.DumpLabel] != "" }

func (m *model) event() {
	s := m.Spec(pick(m, m.names...))
	pick(m, m.dataEvent, m.dataEvent, m.dataEvent, m.operatorEvent, m.operatorEvent, m.imageEvent)(s)
	m.track()
}

func (m *model) dataEvent(s workload.Service) {
	kind := pick(m, "write", "write", "move", "move", "scale", "scale", "drain", "redeploy", "empty", "empty", "accept", "back up", "lose object", "restore", "copy")
	m.Logf("%s (%s)", kind, s.Name)
	switch kind {
	case "write":
		m.writeAll()
	case "move":
		m.Restart(s.Name, pick(m, modelNodes...))
	case "scale":
		limit := 1
		if len(s.Mounts) == 1 && hasSlots(s) {
			limit = 2
		}
		m.Scale(s.Name, m.random.IntN(limit+1))
	case "drain":
		m.EditNode(pick(m, "n1", "n2"), func(n *workload.Node) { n.Availability = pick(m, workload.Drain, workload.Drain, workload.Active) })
	case "redeploy":
		m.RemoveService(s.Name)
		s.Labels = pick(m, m.labelsOf[s.Name], nil)
		m.create(s, pick(m, "n1", "n2"))
	case "empty":
		u := use{s.Name, volumetest.DataOf(s.Mounts[0], 1)}
		m.Empty(pathOf(m.world, place{m.last[u], u.data}))
	case "accept", "back up":
		m.record(volumebackup.Options{Services: []string{s.Name}, Accept: kind == "accept"})
	case "restore":
		m.restoreAfterWrites(s.Name)
	case "copy":
		m.runCopy()
	case "lose object":
		objects, _ := filepath.Glob(m.Store + "/volume-data/*/*/*/" + pick(m, "data/*/*", "data/*/*", "index/*"))
		if len(objects) > 0 {
			require.NoError(m, os.Remove(objects[m.noise.IntN(len(objects))]))
			m.hasLostObject = true
			m.everLostObject = true
		}
	}
}
