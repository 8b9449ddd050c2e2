package restore_test

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// arrival is how a service comes to data that no restore has put there.
type arrival string

const (
	// A new host has files in the mount /data.
	placeholder    arrival = "placeholder"
	sameFiles      arrival = "same files"
	sameSize       arrival = "other files of the same size"
	newerFiles     arrival = "newer files"
	copiedFiles    arrival = "copy"
	oldDirectory   arrival = "old directory"
	imageDirectory arrival = "other files in a directory of the image"
	redisDirectory arrival = "old directory of Redis"
	unreadable     arrival = "files that cannot be compared"

	// A deployment changes the mount /data, and then the host is lost.
	renamedAlone    arrival = "renamed"
	renamedTogether arrival = "renamed for two services"
	joinedOther     arrival = "data of another service"

	// The service starts on another node.
	pinnedElsewhere arrival = "pinned elsewhere"
	reinstalled     arrival = "reinstalled"
	rejoined        arrival = "rejoined"
)

var arrivals = []arrival{
	placeholder, sameFiles, sameSize, newerFiles, copiedFiles, oldDirectory, imageDirectory, redisDirectory, unreadable,
	renamedAlone, renamedTogether, joinedOther,
	pinnedElsewhere, reinstalled, rejoined,
}

// foundCase has a service app on n1, with the mount /data and a volume of uploads.
type foundCase struct {
	arrival
	// isBind and isReadOnly describe /data, as far as the arrival allows.
	isBind, isReadOnly bool
	// mayShrink exempts /data from the comparison of backups.
	mayShrink bool
	// keepsNodeID applies to a recovery.
	keepsNodeID bool
}

// TestFoundRules has fixed cases of the kind that TestModel chooses by its seeds.
func TestFoundRules(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for _, a := range arrivals {
		tests[string(a)] = foundCase{arrival: a, isBind: true, keepsNodeID: true}.run
	}
	for _, a := range []arrival{placeholder, newerFiles, sameFiles, sameSize, oldDirectory} {
		tests[string(a)+", may shrink"] = foundCase{arrival: a, isBind: true, mayShrink: true}.run
		tests[string(a)+", read-only"] = foundCase{arrival: a, isBind: true, isReadOnly: true}.run
	}
	tests["other files in a read-only volume"] = foundCase{arrival: sameSize, isReadOnly: true}.run
	tests["same files in a volume"] = foundCase{arrival: sameFiles}.run
	volumetest.Concurrently(t, tests)
}

// randomFoundCase has a random stream of its own, so it does not change the history of a seed.
func randomFoundCase(seed uint64) foundCase {
	m := &model{random: rand.New(rand.NewPCG(seed, 3))}
	return foundCase{arrival: pick(m, arrivals...), isBind: m.oneIn(2), isReadOnly: m.oneIn(3), keepsNodeID: m.oneIn(2), mayShrink: m.oneIn(3)}
}

// foundModel knows the true bytes. Data that is not the old data must be reported, and all other data must not be doubted.
type foundModel struct {
	*world
	foundCase
	// nodeID is where app runs.
	nodeID string
}

func rowsOf(version int) files {
	return files{"rows": page(version), "etc/key": fmt.Sprintf("%08d", version)}
}

func (c foundCase) run(t *testing.T) {
	t.Logf("%+v", c)
	m := &foundModel{world: newWorld(t, "n1", "n2"), foundCase: c, nodeID: "n1"}
	switch c.arrival {
	case renamedAlone, renamedTogether, joinedOther:
		m.isReadOnly = false
		m.checkChangedMount()
	case pinnedElsewhere, reinstalled, rejoined:
		m.isBind, m.isReadOnly = false, false // the nodes share one file system
		m.checkNewNode()
	default:
		m.isBind = m.isBind || slices.Contains([]arrival{oldDirectory, imageDirectory, redisDirectory}, c.arrival)
		m.checkNewHost()
	}
}

func (m *foundModel) mountNamed(name string) workload.Mount {
	mount := volumetest.VolumeAt(name, "/data")
	if m.isBind {
		mount = volumetest.BindAt(m.Nodes["n1"].Binds+"/"+name, "/data")
	}
	mount.ReadOnly = m.isReadOnly
	return mount
}

// dirs returns where app has /data and its uploads.
func (m *foundModel) dirs() (data, uploads string) {
	all := mountedOn(m.world, "app", m.nodeID)
	return all[0].dir, all[1].dir
}

func (m *foundModel) deployWithData() {
	m.Deploy("app", volumetest.Labels("=true"), m.mountNamed("data"), volumetest.VolumeAt("uploads", "/uploads"))
	data, uploads := m.dirs()
	m.Write(data, rowsOf(1))
	m.Write(uploads, volumetest.Photos)
	require.NoError(m, exec.Command("find", data, "-exec", "touch", "-d", "yesterday", "{}", "+").Run())
}

func (m *foundModel) loseHost(edits ...func(*recovery.Plan)) func() []recovery.Problem {
	if !m.keepsNodeID {
		m.nodeID = "a"
	}
	return m.LoseAll(map[string]string{"n1": m.nodeID}, edits...)
}

func (m *foundModel) checkNewHost() {
	m.deployWithData()
	if m.mayShrink {
		m.Edit("app", func(s *workload.Service) { s.Labels = volumetest.Labels("=true", ".compare.except=/data") })
	}
	m.BackUp("")
	old, _ := m.dirs()
	disk := m.Nodes["n1"].Binds + ".old"
	m.Cleanup(func() { _ = os.RemoveAll(disk) })
	require.NoError(m, os.Rename(old, disk))
	time.Sleep(20 * time.Millisecond) // the clock of file systems is coarse

	d := volumetest.DataOf(m.mountNamed("data"), 1)
	restore := m.loseHost(func(p *recovery.Plan) {
		host := &p.Evidence.Hosts[0]
		host.Missing = slices.DeleteFunc(host.Missing, func(r workload.Requirement) bool { return r.Data == d })
		p.Services.Found = []recovery.FoundData{{Backup: p.Services.Restores[0], Data: recovery.LocalData{d}}}
	})
	want := m.prepareHost(disk)
	if m.arrival == unreadable {
		m.Refuses = func(request []byte) bool { return !bytes.Contains(request, []byte(`"snapshots"`)) }
	}
	problems := restore()
	m.Refuses = nil
	if m.arrival == unreadable && len(problems) > 0 { // the remedy says to repeat the run first
		problems = restore()
	}
	data, uploads := m.dirs()
	m.Want(data, want)
	m.Want(uploads, volumetest.Photos)

	isOldData := slices.Contains([]arrival{sameFiles, copiedFiles, oldDirectory, redisDirectory}, m.arrival)
	mustReport := !isOldData
	if mustReport != (len(problems) > 0) {
		m.Fatalf("evidence: got the problems %+v, want one: %t", problems, mustReport)
	}
	if mustReport {
		m.checkExactRestore(problems[0].Remedy, rowsOf(1))
		m.MustRecover(restore)
	}
	m.checkTrusted()
}

// prepareHost returns the files that the new host has in /data. disk has the old directory.
func (m *foundModel) prepareHost(disk string) files {
	data, _ := m.dirs()
	if !m.isBind {
		_, err := m.Nodes[m.nodeID].CreateVolume(m.Context(), "data", nil)
		require.NoError(m, err)
	}
	switch m.arrival {
	case placeholder:
		m.Write(data, files{".keep": ""})
	case sameFiles:
		m.Write(data, rowsOf(1))
	case sameSize:
		m.Write(data, rowsOf(2))
	case copiedFiles:
		require.NoError(m, exec.Command("cp", "-aT", disk, data).Run())
	case oldDirectory:
		require.NoError(m, os.Rename(disk, data))
		m.Write(data, files{"later": "row"})
	case imageDirectory, redisDirectory:
		require.NoError(m, os.Rename(disk, data))
		m.Empty(data)
		m.Write(data, rowsOf(2))
		if m.arrival == redisDirectory {
			m.Write(data, files{"dump.rdb": "keys"})
		}
	default:
		m.Write(data, rowsOf(2))
		m.Write(data, files{"later": "setting"})
	}
	return nodetest.Files(m.T, data)
}

// checkExactRestore follows the restore in a remedy, which must bring want into /data and leave the uploads alone.
func (m *foundModel) checkExactRestore(remedy string, want files) {
	data, uploads := m.dirs()
	m.Write(uploads, files{"later": "upload"})
	before := nodetest.Files(m.T, uploads)
	m.typeCommands(remedy)
	m.Want(data, want)
	m.Want(uploads, before)
}

// typeCommands runs the backups of a remedy, up to and including its first restore.
func (m *foundModel) typeCommands(remedy string) {
	m.Log(remedy)
	for _, match := range quotedCommand.FindAllStringSubmatch(remedy, -1) {
		if match[1] == "swarmdr volume backup app" {
			_, _ = m.TryBackUp(volumebackup.Options{Services: []string{"app"}}) // the copy on a new node is suspect
		}
		if strings.HasPrefix(match[1], "swarmdr volume restore") {
			c := m.ParseRestore(match[1])
			m.MustRestore(c.Service, c.Options)
			return
		}
	}
	m.Fatalf("no restore is printed: %s", remedy)
}

// checkTrusted wants a good backup after the service has gone on writing.
func (m *foundModel) checkTrusted() {
	if data, _ := m.dirs(); !m.isReadOnly {
		m.Write(data, files{"next": "row"})
	}
	m.BackUp("")
	m.WantFinding("app", "")
}

func (m *foundModel) checkChangedMount() {
	m.deployWithData()
	other := "web"
	if m.arrival == renamedTogether {
		other = "data"
	}
	m.Deploy("web", volumetest.Labels("=true"), m.mountNamed(other))
	m.Write(mountedOn(m.world, "web", "n1")[0].dir, rowsOf(2))
	m.BackUp("", "web")
	m.BackUp("", "app")

	saved := nodetest.Files(m.T, mountedOn(m.world, "app", "n1")[0].dir)
	want := map[string]files{"app": saved, "web": rowsOf(2)}
	now := m.mountNamed("renamed")
	switch m.arrival {
	case joinedOther:
		now = m.mountNamed("web")
		want["app"] = want["web"]
	case renamedTogether:
		m.Edit("web", func(s *workload.Service) { s.Mounts[0] = now })
	default:
	}
	m.Edit("app", func(s *workload.Service) { s.Mounts[0] = now })

	m.MustRecover(m.loseHost())
	for _, service := range slices.Sorted(maps.Keys(want)) {
		m.Want(mountedOn(m.world, service, m.nodeID)[0].dir, want[service])
	}
}

func (m *foundModel) checkNewNode() {
	m.deployWithData()
	m.BackUp("")
	data, _ := m.dirs()
	m.Write(data, rowsOf(2))

	want := rowsOf(2)
	m.nodeID = "n2"
	if m.arrival != pinnedElsewhere {
		m.EditNode("n1", func(n *workload.Node) { n.Ready = false })
		m.EditNode("n2", func(n *workload.Node) { n.Hostname = "n1" })
	}
	if m.arrival == reinstalled {
		want = rowsOf(1)
	}
	if m.arrival == rejoined {
		m.Nodes["n2"] = m.Nodes["n1"]
	}
	m.Restart("app", "n2")

	finding := m.Findings("app")
	if m.arrival == rejoined {
		m.WantText(finding, "new node")
	} else {
		m.typeCommands(finding)
	}
	data, uploads := m.dirs()
	m.Want(data, want)
	m.Want(uploads, volumetest.Photos)
	m.checkTrusted()
}
