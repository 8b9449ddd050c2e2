package volume

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// shareRig has a chosen share that all nodes see. The service app runs on n1, and has photos in dir.
type shareRig struct {
	*world
	share, dir string
}

func newShareRig(t *testing.T) shareRig {
	w := shareRig{world: newWorld(t, "n1", "n2"), share: t.TempDir()}
	if out, err := exec.Command("bindfs", "-o", "subtype=glusterfs,fsname=server:/gv0", t.TempDir(), w.share).CombinedOutput(); err != nil {
		tier.Missing(t, "bindfs does not work: "+string(out))
	}
	t.Cleanup(func() { syscall.Unmount(w.share, syscall.MNT_DETACH) })
	for _, n := range w.nodes {
		n.Host.Config.Volumes.TaskBinds = true
	}
	w.dir = w.share + "/app"
	w.write(w.dir, photos)
	w.setPolicy(workload.AllData, PolicyChange{Share: []string{w.share}})
	w.deploy("app", nil, bindAt(w.dir, "/data"))
	return w
}

// wantCopies makes a backup, and takes SERVICE@NODE for each record that has dir.
func (w shareRig) wantCopies(want ...string) {
	w.Helper()
	var got []string
	for _, o := range w.backUp("") {
		if o.Backup.Covers(workload.Data{Kind: workload.Bind, Source: w.dir}) {
			got = append(got, o.Service+"@"+o.Hostname)
		}
	}
	if !slices.Equal(got, want) {
		w.Errorf("got the copies %q, want %q", got, want)
	}
}

func TestBackupsOfShares(t *testing.T) {
	t.Parallel()
	tier.NeedRoot(t)
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(shareRig){
		"choice": shareRig.testChoice, "failover": shareRig.testFailover, "emptied": shareRig.testEmptied,
		"unmounted": shareRig.testUnmounted, "two services": shareRig.testTwoServices, "writers": shareRig.testWriters,
		"local data": shareRig.testLocalData, "stopped": shareRig.testStopped,
	} {
		tests[name] = func(t *testing.T) { test(newShareRig(t)) }
	}
	concurrently(t, tests)
}

func (w shareRig) testChoice() {
	w.setPolicy(workload.AllData, PolicyChange{Remove: []string{w.share}})
	command := "`swarmdr volume policy --share " + w.share + "`"
	w.backUp(command)
	if len(w.backups("app")) > 0 || len(w.open().inventory.Model.TiedData("app")) > 0 {
		w.Error("the share was uploaded unasked, or was not noted")
	}
	if failure := w.state.Policy.Runs.Failures["app"].Error; !strings.Contains(failure, command) || strings.Contains(failure, ErrNothingLeft.Error()) {
		w.Errorf("status would print %q", failure)
	}
	w.nodes["n2"].Host.Config.Volumes.BindPaths = []string{w.share}
	w.preferred = "n2"
	w.scale("app", 2)
	w.wantCopies("app@n2")
	w.wantStatus("app=protected")
}

func (w shareRig) testFailover() {
	w.host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.wantCopies("app@n1")
	w.restart("app", "n2")
	w.wantStatus("app=protected")
	w.wantCopies("app@n2")
	if c := w.inventory().Assess()[0]; !c.OnShare {
		w.Errorf("%s is said to have the data", c.Hostname)
	}
	w.editNode("n2", func(n *workload.Node) { n.Ready = false })
	w.wantCopies("app@n1")
	require.NoError(w, w.RemoveNode(w.Context(), "n2", true))
	w.wantCopies("app@n1")
	if all := w.backups("app"); len(all) != 1 {
		w.Errorf("the retention has kept %d backups, want 1", len(all))
	}
	w.wantStatus("app=protected")
}

func (w shareRig) wantNoRiskForNewService() {
	w.deploy("new", nil, bindAt(w.share+"/new", "/data"))
	if slices.ContainsFunc(w.inventory().Model.Needs(), func(n workload.Need) bool { return n.Has(workload.DataNotPinned) }) {
		w.Error("a new service on the share is said to move without its data")
	}
}

func (w shareRig) testEmptied() {
	w.backUp("")
	w.restart("app", "n2")
	w.empty(w.dir)
	w.backUp("has shrunk")
	w.restart("app", "n1")
	w.write(w.dir, files{"other": photos["photo"]})
	w.backUp("has shrunk")
	w.mustRestore("app", RestoreOptions{KeepOld: true})
	w.want(w.dir, photos)
	w.restart("app", "n2")
	w.wantCopies("app@n2")
	w.wantNoRiskForNewService()
}

func (w shareRig) testUnmounted() {
	w.backUp("")
	require.NoError(w, syscall.Unmount(w.share, syscall.MNT_DETACH))
	require.NoError(w, os.Mkdir(w.dir, 0o755))
	if text := w.finding(quorum.CodeDataNode).Text; !strings.Contains(text, "n1 lacks path "+w.dir+": its share is not mounted") {
		w.Errorf("status has the finding %q", text)
	}
	w.state.Policy.Runs.Shared = nil // as after an upgrade
	w.backUp("not mounted")
	w.write(w.dir, photos)
	w.setPolicy(workload.AllData, PolicyChange{Remove: []string{w.dir}})
	_, err := w.tryBackUp(BackupOptions{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
}

func (w shareRig) testTwoServices() {
	w.preferred = "n2"
	w.deploy("vault", labels("=true"), bindAt(w.dir, "/files"))
	w.wantCopies("app@n1")
	w.wantStatus("app=protected vault=protected")
	w.mustRestore("vault", RestoreOptions{IntoVolume: "copy"})
	w.want(w.nodes["n1"].VolumeDir("copy"), photos)
	w.empty(w.dir)
	w.mustRestore("vault", RestoreOptions{})
	w.want(w.dir, photos)
	w.restart("app", "n1")
	w.confine("vault", "n2") // n1 may no longer supply its data
	w.wantCopies("app@n1", "vault@n2")
}

func (w shareRig) testWriters() {
	w.write(w.dir, files{"app.db": sqlite})
	w.preferred = "n2"
	w.deploy("a-reader", nil, workload.Mount{Type: workload.Bind, Source: w.dir, Target: "/data", ReadOnly: true})
	if all := w.backUp(""); len(all) != 1 || !all[0].Backup.Instant {
		w.Errorf("with one writer, got %d backups, and first %+v", len(all), all[0].Backup)
	}
	w.wantStatus("a-reader=protected app=protected")
	w.scale("app", 2)
	if all := w.backUp(""); len(all) != 1 || all[0].Backup.Instant {
		w.Errorf("with writers on two nodes, got %d backups, and first %+v", len(all), all[0].Backup)
	}
	if v := w.verdictOf(w.report(), "app"); !strings.Contains(v.Reason, "live copy") {
		w.Errorf("with writers on two nodes, the verdict is %+v", v)
	}
}

func (w shareRig) testLocalData() {
	w.edit("app", func(s *workload.Service) { s.Mounts = append(s.Mounts, volumeAt("own", "/own")) })
	w.restart("app", "n1")
	w.write(w.nodes["n1"].VolumeDir("own"), photos)
	w.wantCopies("app@n1")
	w.restart("app", "n2")
	w.backUp("has moved")
	w.empty(w.dir)
	w.mustRestore("app", RestoreOptions{})
	w.want(w.dir, photos)
	w.want(w.nodes["n2"].VolumeDir("own"), photos)
	w.wantCopies("app@n2")
	w.wantStatus("app=protected")
}

func (w shareRig) testStopped() {
	w.backUp("")
	w.scale("app", 0)
	require.NoError(w, w.RemoveNode(w.Context(), "n1", true))
	w.wantCopies("app@n2")
	w.wantStatus("app=protected")
}
