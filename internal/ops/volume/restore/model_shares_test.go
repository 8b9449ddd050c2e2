package restore_test

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/find"
)

// The seeds from firstShareSeed on have a share, and need root.
const firstShareSeed = 1000

// shareModel is the model of a stack on a share. Each mount has several files, which begin with a number that grows with each
// write. So the number that a task sees shows which writes it has lost. The rules are in model_share_rules_test.go and
// model_share_restores_test.go.
type shareModel struct {
	*model
	// dir is on the share. Each service mounts it first, under some name, and may have a local volume with its own name.
	dir   string
	stack []workload.Service
	// consumer has an inbox as its last mount, and excluder has an exclusion of photoFile. Both may be empty.
	consumer, excluder string
	// version is the number of the last write. saved has the highest number in a good backup, by the name of a location.
	// For the share, only complete copies count.
	version int
	saved   map[string]int
	// savedAs is the same for each name of dir, and savedBy for each service that has copied it.
	savedAs map[workload.Data]int
	savedBy map[string]int
	// copies has the parts of all backups, and runEnds the time after each run.
	copies  []trueCopy
	runEnds []time.Time
	// current has the directory of the last restore or good backup, by the name of a location.
	current map[string]string
	// doubtedBy has the last service with a suspect copy since then. isEmptied is true if an inbox has been emptied since then.
	doubtedBy map[location]string
	isEmptied map[location]bool
	// mayBeDoubted has the names of the locations in which a backup has met a loss since the advice last converged.
	mayBeDoubted map[string]bool
	// hint is the remedy that the last backup has printed.
	hint string
}

const (
	shareLocation = "share"
	inboxLocation = "inbox"
	photoFile     = "uploads/photo.jpg"
)

// location is the directory behind a mount. Its name is the same for all services and nodes.
type location struct {
	name, dir string
	isLocal   bool
}

// trueCopy has the files that were in a location when a backup copied it.
type trueCopy struct {
	location
	backup         *volumes.Backup
	files          files
	version        int
	isGood, isIdle bool
}

func (c trueCopy) isComplete() bool { return len(c.backup.ExcludedFiles) == 0 }

func (c trueCopy) isLost() bool { return c.version == 0 && c.name != inboxLocation }

func newShareModel(t *testing.T, seed uint64) *shareModel {
	m := &shareModel{
		model: newModel(t, seed), saved: map[string]int{}, savedAs: map[workload.Data]int{}, savedBy: map[string]int{},
		current: map[string]string{}, doubtedBy: map[location]string{}, isEmptied: map[location]bool{}, mayBeDoubted: map[string]bool{},
	}
	m.dir = m.SharedDirectory()
	m.Empty(m.dir)
	m.OnStep = m.checkUnused
	m.chooseAll()
	return m
}

func (m *shareModel) run() {
	m.chooseStack()
	m.deployStack()
	m.chooseSettings()
	m.eachWritable(m.writeVersion)
	m.backUpPieces(volumebackup.Options{})
	for range 2 {
		for range 3 + m.random.IntN(3) {
			m.shareEvent(m.Spec(pick(m.model, m.names...)))
			m.checkAgreement()
		}
		if m.oneIn(2) {
			m.typeRestore(m.Spec(pick(m.model, m.names...)))
		} else if m.consumer != "" && m.oneIn(2) {
			m.restoreAfterEmptyInbox()
		}
		m.checkAdviceConverges()
		if m.Failed() {
			return
		}
	}
	m.checkShareRecovery()
}

func (m *shareModel) chooseStack() {
	for i := range 2 + m.random.IntN(2) {
		s := workload.Service{ID: fmt.Sprint("s", i), Name: fmt.Sprint("s", i), Replicas: 1, Mounts: []workload.Mount{volumetest.BindAt(m.dir, "/files")}}
		if m.oneIn(3) {
			s.Mounts[0] = volumetest.VolumeAt(s.Name+"-files", "/files")
			s.Mounts[0].Options = map[string]string{"type": "none", "o": "bind", "device": m.dir}
		}
		s.Mounts[0].ReadOnly = i > 0 && m.oneIn(2)
		if !m.oneIn(3) {
			s.Mounts = append(s.Mounts, volumetest.VolumeAt(s.Name, "/own"))
		} else if i > 0 && m.oneIn(3) {
			s.Labels = volumetest.Labels("=false")
		}
		if m.consumer == "" && s.Labels == nil && m.oneIn(3) {
			m.consumer = s.Name
			onShare := volumetest.BindAt(path.Join(path.Dir(m.dir), inboxLocation), "/inbox")
			require.NoError(m, os.Mkdir(onShare.Source, 0o755))
			s.Mounts = append(s.Mounts, pick(m.model, onShare, volumetest.VolumeAt(inboxLocation, "/inbox")))
		}
		m.Logf("deploy %s %v %v", s.Name, s.Labels, s.Mounts)
		m.stack = append(m.stack, s)
		m.names = append(m.names, s.Name)
	}
}

// chooseSettings leaves the first service without exclusions, so that the share has a complete copy.
func (m *shareModel) chooseSettings() {
	for _, s := range m.stack {
		if m.oneIn(4) {
			m.set(s, pick(m.model, "pause=true", "pause=false"))
		}
	}
	if s := pick(m.model, m.stack[1:]...); s.Labels == nil && m.oneIn(2) {
		m.excluder = s.Name
		m.set(s, "exclude=*"+path.Ext(photoFile))
	}
}

func (m *shareModel) set(s workload.Service, setting string) {
	if s.Labels[workload.BackupLabel] != "false" {
		m.Logf("set %s (%s)", setting, s.Name)
		require.NoError(m, m.changePolicy(volumebackup.PolicyChange{Set: []string{s.Name + ":" + setting}}))
	}
}

func (m *shareModel) deployStack() {
	for _, s := range m.stack {
		s.Created = time.Now()
		m.create(s, pick(m.model, "n1", "n2"))
	}
}

func (m *shareModel) shareEvent(s workload.Service) {
	kind := pick(m.model, "write", "move", "stop", "redeploy", "empty share", "empty share", "empty volume", "empty inbox", "empty inbox",
		"damage", "longer pause", "back up", "back up", "back up one")
	m.Logf("%s (%s)", kind, s.Name)
	switch kind {
	case "write":
		m.writeToIntact()
	case "move":
		m.Restart(s.Name, pick(m.model, modelNodes...))
	case "stop":
		m.Scale(s.Name, 0)
	case "redeploy":
		for _, name := range m.names {
			m.RemoveService(name)
		}
		m.deployStack()
	case "empty share":
		m.lose(m.dir)
	case "empty volume":
		for _, at := range m.inUse(s.Name) {
			if at.name == s.Name {
				m.lose(at.dir)
			}
		}
	case "empty inbox":
		m.emptyInbox()
	case "damage":
		m.damage(s.Name)
	case "longer pause": // status advises this only on a busy machine
		m.set(s, "pause=1m")
	case "back up":
		m.backUpPieces(volumebackup.Options{})
	case "back up one":
		m.writeToIntact()
		m.backUpService(s.Name)
	}
}

func (m *shareModel) emptyInbox() {
	for _, at := range m.inUse(m.consumer) {
		if at.name == inboxLocation {
			m.Empty(at.dir)
			m.isEmptied[at] = true
		}
	}
}

// damage overwrites a file in each mount, and keeps its size. No backup can notice that.
func (m *shareModel) damage(service string) {
	for _, at := range m.inUse(service) {
		if versionIn(at.dir) > 0 {
			m.version++
			m.Write(at.dir, files{"pages/1": page(-m.version)})
		}
	}
}

// lose may leave a small file, as an application does that finds its directory empty.
func (m *shareModel) lose(dir string) {
	m.Empty(dir)
	if m.oneIn(2) {
		m.Write(dir, files{"defaults": "1"})
	}
}

func (m *shareModel) locate(d workload.Data, nodeID string) location {
	if d.Source == m.dir || strings.HasSuffix(d.Source, "-files") {
		return location{name: shareLocation, dir: m.dir}
	}
	return location{path.Base(d.Source), pathOf(m.world, place{nodeID, d}), d.Kind == workload.Volume}
}

// locations has the order of the service's mounts.
func (m *shareModel) locations(service, nodeID string) (all []location) {
	for _, mount := range m.Spec(service).Mounts {
		all = append(all, m.locate(volumetest.DataOf(mount, 1), nodeID))
	}
	return all
}

// inUse returns the locations of the only task of a service, if it runs.
func (m *shareModel) inUse(service string) []location {
	tasks := running(m.world, service)
	if len(tasks) == 0 {
		return nil
	}
	return m.locations(service, tasks[0].NodeID)
}

func filesIn(w *world, dir string) files {
	return filesAt(w, place{data: workload.Data{Kind: workload.Bind, Source: dir}})
}

func (m *shareModel) eachWritable(visit func(location)) {
	for _, s := range m.stack {
		for i, at := range m.inUse(s.Name) {
			if !s.Mounts[i].ReadOnly {
				visit(at)
			}
		}
	}
}

func page(version int) string { return fmt.Sprintf("%-3200d", version) }

// writeVersion also renames a file, which a restore must then remove.
func (m *shareModel) writeVersion(at location) {
	m.version++
	text := page(m.version)
	segments, _ := filepath.Glob(at.dir + "/segments/*")
	for _, old := range segments { // FUSE would keep a deleted file under another name until its last close has arrived
		require.NoError(m, os.Rename(old, fmt.Sprint(at.dir, "/segments/", m.version)))
	}
	m.Write(at.dir, files{"rows": text, "pages/1": text, photoFile: text, fmt.Sprint("segments/", m.version): text})
}

// writeToIntact does not write to lost or outdated data, which would then look like the newest.
func (m *shareModel) writeToIntact() {
	m.eachWritable(func(at location) {
		if !m.isOutdated(at) {
			m.writeVersion(at)
		}
	})
}

func (m *shareModel) isOutdated(at location) bool { return versionIn(at.dir) < m.saved[at.name] }

// hasLoss is true for data that was lost or left on another node, and for a share that was restored without the excluded file.
func (m *shareModel) hasLoss(at location) bool {
	lacksPhoto := at.name == shareLocation && filesIn(m.world, at.dir)[photoFile] == ""
	return lacksPhoto || m.isOutdated(at) || m.current[at.name] != at.dir
}

func (m *shareModel) noteCurrent(at location) {
	m.current[at.name] = at.dir
	delete(m.doubtedBy, at)
	delete(m.isEmptied, at)
}

// versionIn returns 0 for data that is lost.
func versionIn(dir string) int {
	text, _ := os.ReadFile(dir + "/rows")
	version, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return version
}

func (m *shareModel) backUpService(name string) {
	m.backUpPieces(volumebackup.Options{Services: []string{name}})
}

func (m *shareModel) backUpPieces(o volumebackup.Options) {
	outcomes, err := m.TryBackUp(o)
	m.Logf("backup of %v: %v", o.Services, err)
	m.runEnds = append(m.runEnds, time.Now())
	moved, _ := errors.AsType[volume.SuspectError](err)
	m.hint = moved.Remedy.String()
	outcomes = slices.DeleteFunc(outcomes, func(one *volumebackup.Outcome) bool { return one.Backup == nil })
	for _, one := range outcomes {
		m.noteLosses(one.Backup)
	}
	for _, one := range outcomes {
		for _, p := range one.Backup.Parts {
			m.noteCopy(one.Backup, p)
		}
	}
	m.checkLastGoodCopies()
}

func (m *shareModel) noteLosses(b *volumes.Backup) {
	for _, at := range m.locations(b.Service, b.NodeID) {
		hasEarlierCopy := m.current[at.name] != ""
		if hasEarlierCopy && (m.hasLoss(at) || m.isEmptied[at]) {
			m.mayBeDoubted[at.name] = true
		}
	}
}

// isGoodCopy returns the record's verdict only if the history allows both, as for data that was lost and has been restored.
func (m *shareModel) isGoodCopy(c trueCopy, recorded bool) bool {
	piece := []location{c.location}
	if c.isLocal { // it counts only in a record without any doubt
		piece = m.locations(c.backup.Service, c.backup.NodeID)
	}
	isLeftover := m.current[c.name] != c.dir && m.isOutdated(c.location)
	switch {
	case !c.isIdle && (c.isLost() || isLeftover):
		return false
	case !slices.ContainsFunc(piece, func(at location) bool { return m.mayBeDoubted[at.name] }):
		return true
	}
	return recorded
}

func (m *shareModel) noteCopy(b *volumes.Backup, p volumes.Part) {
	at := m.locate(p.Data, b.NodeID)
	c := trueCopy{location: at, backup: b, files: filesIn(m.world, at.dir), version: versionIn(at.dir)}
	c.isIdle = !slices.ContainsFunc(running(m.world, b.Service), func(t workload.Task) bool { return t.NodeID == b.NodeID })
	c.isGood = m.isGoodCopy(c, b.HasGood(p.Data))
	if p.Idle != c.isIdle {
		m.Errorf("usage: %s in %s has idle=%t, want %t", p.Data, b.Name(), p.Idle, c.isIdle)
	}
	if b.HasGood(p.Data) != c.isGood {
		m.Errorf("doubt: %s in %s has the doubts %q, want good=%t", p.Data, b.Name(), b.Suspect, c.isGood)
	}
	m.copies = append(m.copies, c)
	m.Logf("  %s has version %d of %s (good: %t)", b.Name(), c.version, c.name, c.isGood)
	if !c.isComplete() && b.Service != m.excluder {
		m.Errorf("last copy: %s excludes files that its service wants", b.Name())
	}
	if !c.isGood {
		if slices.ContainsFunc(b.AllDoubts(), func(d volumes.Doubt) bool { return d.Data == p.Data || d.Data == workload.Data{} }) {
			m.doubtedBy[at] = b.Service
		}
		return
	}
	if !c.isIdle {
		m.noteCurrent(at)
	}
	isAbandoned := m.current[c.name] != c.dir // the operator has chosen a restore on another node
	if isAbandoned || c.name == inboxLocation || (c.name == shareLocation && !c.isComplete()) {
		return
	}
	m.saved[c.name] = max(m.saved[c.name], c.version)
	if c.name == shareLocation {
		m.savedAs[p.Data] = c.version
		m.savedBy[b.Service] = c.version
	}
}

// copyIn returns the zero value if the backup lacks the location.
func (m *shareModel) copyIn(backup, name string) trueCopy {
	c, _ := find.First(m.copies, func(c trueCopy) bool { return c.backup.Name() == backup && c.name == name })
	return c
}
