package volume

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// The seeds from firstShareSeed on have a share, and need root.
const firstShareSeed = 1000

// shareModel is the model of a stack on a share. Each piece of data has one file, which begins with a number that grows with
// each write. So the number that a task sees shows which writes it has lost. The rules are in model_share_rules_test.go.
type shareModel struct {
	*model
	// dir is on the share. Each service mounts it first, under some name, and may have a local volume with its own name.
	dir   string
	stack []workload.Service
	// version is the number of the last write. saved has the highest number in a good backup, by the result of pieceOf.
	version int
	saved   map[string]int
	// savedAs is the same for each name of dir, and savedBy for each service that has copied it.
	savedAs map[workload.Data]int
	savedBy map[string]int
	// shareIn has the number of dir in each backup, by the backup's name.
	shareIn map[string]int
	// hint is the remedy that the last backup has printed.
	hint string
}

const sharePiece = "share"

func newShareModel(t *testing.T, seed uint64) *shareModel {
	m := &shareModel{model: newModel(t, seed), saved: map[string]int{}, savedAs: map[workload.Data]int{}, savedBy: map[string]int{}, shareIn: map[string]int{}}
	m.dir = m.sharedDirectory()
	m.empty(m.dir)
	m.onStep = m.checkUnused
	m.chooseAll()
	return m
}

func (m *shareModel) run() {
	m.chooseStack()
	m.deployStack()
	m.eachWritable(m.writeVersion)
	m.backUpPieces()
	for range 2 {
		for range 3 + m.random.IntN(3) {
			m.shareEvent(m.spec(pick(m.model, m.names...)))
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
		s := workload.Service{ID: fmt.Sprint("s", i), Name: fmt.Sprint("s", i), Replicas: 1, Mounts: []workload.Mount{bindAt(m.dir, "/files")}}
		if m.oneIn(3) {
			s.Mounts[0] = volumeAt(s.Name+"-files", "/files")
			s.Mounts[0].Options = map[string]string{"type": "none", "o": "bind", "device": m.dir}
		}
		s.Mounts[0].ReadOnly = i > 0 && m.oneIn(2)
		if !m.oneIn(3) {
			s.Mounts = append(s.Mounts, volumeAt(s.Name, "/own"))
		} else if i > 0 && m.oneIn(3) {
			s.Labels = labels("=false")
		}
		m.Logf("deploy %s %v %v", s.Name, s.Labels, s.Mounts)
		m.stack = append(m.stack, s)
		m.names = append(m.names, s.Name)
	}
}

func (m *shareModel) deployStack() {
	for _, s := range m.stack {
		s.Created = time.Now()
		m.create(s, pick(m.model, "n1", "n2"))
	}
}

func (m *shareModel) shareEvent(s workload.Service) {
	kind := pick(m.model, "write", "move", "stop", "redeploy", "empty share", "empty share", "empty volume", "back up", "back up", "back up one")
	m.Logf("%s (%s)", kind, s.Name)
	switch kind {
	case "write":
		m.writeToIntact()
	case "move":
		m.restart(s.Name, pick(m.model, modelNodes...))
	case "stop":
		m.scale(s.Name, 0)
	case "redeploy":
		for _, name := range m.names {
			m.removeService(name)
		}
		m.deployStack()
	case "empty share":
		m.lose(m.dir)
	case "empty volume":
		for _, t := range m.running(s.Name) {
			if len(s.Mounts) > 1 {
				m.lose(m.nodes[t.NodeID].VolumeDir(s.Name))
			}
		}
	case "back up":
		m.backUpPieces()
	case "back up one":
		m.backUpPieces(s.Name)
	}
}

// lose may leave a small file, as an application does that finds its directory empty.
func (m *shareModel) lose(dir string) {
	m.empty(dir)
	if m.oneIn(2) {
		m.write(dir, files{"defaults": "1"})
	}
}

// pieceOf returns the name of the piece that has some data, and its directory on a node.
func (m *shareModel) pieceOf(d workload.Data, nodeID string) (piece, dir string) {
	if slices.Contains(m.names, d.Source) {
		return d.Source, m.nodes[nodeID].VolumeDir(d.Source)
	}
	return sharePiece, m.dir
}

func (m *shareModel) eachWritable(visit func(piece, dir string)) {
	for _, s := range m.stack {
		for _, t := range m.running(s.Name) {
			for _, mount := range s.Mounts {
				if !mount.ReadOnly {
					visit(m.pieceOf(dataOf(mount, 1), t.NodeID))
				}
			}
		}
	}
}

func (m *shareModel) writeVersion(_, dir string) {
	m.version++
	m.write(dir, files{"rows": fmt.Sprintf("%-6400d", m.version)})
}

// writeToIntact does not write to lost or outdated data, which would then look like the newest.
func (m *shareModel) writeToIntact() {
	m.eachWritable(func(piece, dir string) {
		if versionIn(dir) >= m.saved[piece] {
			m.writeVersion(piece, dir)
		}
	})
}

// versionIn returns 0 for data that is lost.
func versionIn(dir string) int {
	text, _ := os.ReadFile(dir + "/rows")
	version, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	return version
}

func (m *shareModel) backUpPieces(services ...string) {
	outcomes, err := m.tryBackUp(BackupOptions{Services: services})
	m.Logf("backup of %v: %v", services, err)
	moved, _ := errors.AsType[MovedError](err)
	m.hint = moved.Remedy
	for _, o := range outcomes {
		if o.Backup != nil {
			m.noteVersions(o.Backup)
		}
	}
	m.checkLastGoodCopies()
}

func (m *shareModel) noteVersions(b *volumes.Backup) {
	m.shareIn[b.Name()] = versionIn(m.dir)
	if len(b.Suspect) > 0 {
		return
	}
	for _, p := range b.Parts {
		piece, dir := m.pieceOf(p.Data, b.NodeID)
		version := versionIn(dir)
		if version == 0 && !p.Idle {
			m.Errorf("%s is lost, but its backup %s is good", p.Data, b.Name())
		}
		m.saved[piece] = max(m.saved[piece], version)
		if piece == sharePiece {
			m.savedAs[p.Data] = version
			m.savedBy[b.Service] = version
		}
	}
}
