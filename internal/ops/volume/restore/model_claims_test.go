package restore_test

import (
	"os"
	"path"
	"slices"
	"sync"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// goodCopy is a part of a backup that is not suspect.
type goodCopy struct {
	place
	files       files
	mayLackLogs bool
}

// calledProtected returns the claim of status.
func (m *model) calledProtected() []string {
	return health.ServicesIn(m.Report().Protection(), health.Protected)
}

// checkClaims recovers the swarm as it is onto other hosts, and leaves it and its store unchanged.
func (m *model) checkClaims() {
	if m.hasLostObject || len(m.calledProtected()) == 0 {
		return
	}
	m.withCopy(m.pickHosts(), func(*world) {})
}

func (m *model) pickHosts() map[string]string {
	mapping := map[string]string{}
	for _, id := range modelNodes {
		mapping[id] = []string{id, "new-" + id, "new-" + id}[m.noise.IntN(3)]
	}
	return mapping
}

// runCopy lets a copy of the swarm write other data and back it up, as one does that was made to try the kit.
func (m *model) runCopy() {
	if m.hasLostObject {
		return
	}
	before := m.Backups("")
	m.withCopy(map[string]string{"n1": "n1", "n2": "n2", "n3": "n3"}, func(c *world) {
		activateNodes(c) // a service of a drained node could not be released
		c.ReleaseRestored()
		for _, name := range m.names {
			for _, t := range running(c, name) {
				m.writeTo(c, []place{{t.NodeID, volumetest.DataOf(c.Spec(name).Mounts[0], t.Slot)}})
			}
		}
		_, err := c.TryBackUp(volumebackup.Options{})
		m.Logf("backup of the copy: %v", err)
	})
	after := m.Backups("")
	for _, b := range before {
		if !slices.ContainsFunc(after, func(kept *volumes.Backup) bool { return kept.Name() == b.Name() }) {
			m.Errorf("a copy of the swarm has removed the backup %s", b.Name())
		}
	}
	m.isCopyNewer = true
}

// withCopy recovers a copy of the swarm, checks each service that is called protected, and then calls a function. The copy has
// the same host paths, so the swarm's own files are moved away meanwhile.
func (m *model) withCopy(mapping map[string]string, then func(*world)) {
	claimed, binds := m.calledProtected(), m.Nodes["n1"].Binds
	m.Logf("recovery of a copy onto %v, with the claims %v", mapping, claimed)
	hasFiles := map[use]bool{}
	for u, nodeID := range m.last {
		hasFiles[u] = len(filesAt(m.world, place{nodeID, u.data})) > 0
	}
	require.NoError(m, os.Rename(binds, binds+".real"))
	require.NoError(m, os.Mkdir(binds, 0o755))
	c := m.Clone()
	c.Nodes["n1"].Binds = binds
	restore := c.LoseAll(mapping)
	for _, n := range c.Nodes {
		n.Engine = startingEngine{n, new(sync.Map)}
	}
	problems := restore()
	for _, p := range problems {
		m.Logf("problem: %+v", p)
		if slices.Contains(claimed, p.Service) {
			m.Errorf("%s is called protected, but its recovery has a problem", p.Service)
		}
	}
	for _, service := range claimed {
		m.checkClaim(c, mapping, service, hasFiles)
	}
	then(c)
	require.NoError(m, os.RemoveAll(binds))
	require.NoError(m, os.Rename(binds+".real", binds))
}

func (m *model) checkClaim(c *world, mapping map[string]string, service string, hasFiles map[use]bool) {
	tasks := running(c, service)
	switch {
	case service == cacheService:
		if !m.wishes.givesUpCache {
			m.Error("the cache is called protected, but nothing has its anonymous volume")
		}
		return
	case m.isMistyped(service):
		m.Errorf("%s is called protected, but has an invalid label", service)
	case len(tasks) < len(running(m.world, service)):
		m.Errorf("%s is called protected, but does not run after a recovery", service)
	}
	for _, t := range tasks {
		m.checkImage(c, service, t.NodeID)
		for _, mount := range c.Spec(service).Mounts {
			u := use{service, volumetest.DataOf(mount, t.Slot)}
			m.checkRecovered(c, u, t.NodeID, hasFiles[u])
		}
	}
	if len(tasks) > 0 {
		return
	}
	for u, nodeID := range m.last { // without a task, the data returns to the host that had it
		if u.service != service {
			continue
		}
		if i, found := m.newestGood[u]; found {
			nodeID = m.good[i].nodeID
		}
		m.checkRecovered(c, u, mapping[nodeID], hasFiles[u])
		m.checkImage(c, service, mapping[nodeID])
	}
}

// checkRecovered compares data with its newest good backup. A file that services share may be from a later backup of another.
func (m *model) checkRecovered(c *world, u use, nodeID string, hasFiles bool) {
	first, found := m.newestGood[u]
	switch {
	case m.isExcluded(u), !found && !hasFiles:
		return
	case !found:
		m.Errorf("%s is called protected, but its %s has no good backup", u.service, u.data)
		return
	}
	own, got := m.good[first], filesAt(c, place{nodeID, u.data})
	for name := range own.files {
		isOptional := own.mayLackLogs && path.Base(name) == logFile
		if _, isThere := got[name]; !isThere && !isOptional {
			m.Errorf("%s is called protected, but after a recovery its %s lacks %q", u.service, u.data, name)
		}
	}
	for name, text := range got {
		hasSame := func(other goodCopy) bool { return other.has(own.nodeID, path.Join(u.data.Source, name), text) }
		if !slices.ContainsFunc(m.good[first:], hasSame) {
			m.Errorf("%s is called protected, but after a recovery %q in its %s is not from its newest good backup", u.service, name, u.data)
		}
	}
}

// has takes the path of a file, which begins with its volume or its bind path.
func (g goodCopy) has(nodeID, file, text string) bool {
	for name, saved := range g.files {
		if g.nodeID == nodeID && path.Join(g.data.Source, name) == file {
			return saved == text
		}
	}
	return false
}
