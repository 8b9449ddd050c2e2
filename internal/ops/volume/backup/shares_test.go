package backup_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// shareRig has a chosen share that all nodes see. The service app runs on n1, and has photos in dir.
type shareRig struct {
	*world
	share, dir string
}

func newShareRig(t *testing.T) shareRig {
	w := newWorld(t, "n1", "n2")
	dir := w.DeployOnChosenShare()
	return shareRig{w, filepath.Dir(dir), dir}
}

func (w shareRig) wantCopies(want ...string) {
	w.Helper()
	w.WantCopiesOf(w.dir, want...)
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
	volumetest.Concurrently(t, tests)
}

func (w shareRig) testChoice() {
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Remove: []string{w.share}})
	command := "`swarmdr volume policy --share " + w.share + "`"
	w.BackUp(command)
	if len(w.Backups("app")) > 0 || len(w.Open().Inventory.Model.TiedData("app")) > 0 {
		w.Error("the share was uploaded unasked, or was not noted")
	}
	if failure := w.State.Policy.Runs.Failures["app"].Error; !strings.Contains(failure, command) || strings.Contains(failure, volumebackup.ErrNothingLeft.Error()) {
		w.Errorf("status would print %q", failure)
	}
	w.Nodes["n2"].Host.Config.Volumes.BindPaths = []string{w.share}
	w.Preferred = "n2"
	w.Scale("app", 2)
	w.wantCopies("app@n2")
	w.WantStatus("app=protected")
}

func (w shareRig) testFailover() {
	w.Host.Config.Volumes.Retention = config.Retention{Last: 1}
	w.wantCopies("app@n1")
	w.Restart("app", "n2")
	w.WantStatus("app=protected")
	w.wantCopies("app@n2")
	if c := w.Inventory().Assess()[0]; !c.OnShare {
		w.Errorf("%s is said to have the data", c.Hostname)
	}
	w.EditNode("n2", func(n *workload.Node) { n.Ready = false })
	w.wantCopies("app@n1")
	require.NoError(w, w.RemoveNode(w.Context(), "n2", true))
	w.wantCopies("app@n1")
	if all := w.Backups("app"); len(all) != 1 {
		w.Errorf("the retention has kept %d backups, want 1", len(all))
	}
	w.WantStatus("app=protected")
}

func (w shareRig) wantNoRiskForNewService() {
	w.Deploy("new", nil, volumetest.BindAt(w.share+"/new", "/data"))
	if slices.ContainsFunc(w.Inventory().Model.Needs(), func(n workload.Need) bool { return n.Has(workload.DataNotPinned) }) {
		w.Error("a new service on the share is said to move without its data")
	}
}

func (w shareRig) testEmptied() {
	w.BackUp("")
	w.Restart("app", "n2")
	w.Empty(w.dir)
	w.BackUp("has shrunk")
	w.Restart("app", "n1")
	w.Write(w.dir, files{"other": volumetest.Photos["photo"]})
	w.BackUp("has shrunk")
	w.MustRestore("app", volumerestore.Options{KeepOld: true})
	w.Want(w.dir, volumetest.Photos)
	w.Restart("app", "n2")
	w.wantCopies("app@n2")
	w.wantNoRiskForNewService()
}

func (w shareRig) testUnmounted() {
	w.BackUp("")
	require.NoError(w, syscall.Unmount(w.share, syscall.MNT_DETACH))
	require.NoError(w, os.Mkdir(w.dir, 0o755))
	if text := finding(w.world, quorum.CodeDataNode).Text; !strings.Contains(text, "n1 lacks path "+w.dir+": its share is not mounted") {
		w.Errorf("status has the finding %q", text)
	}
	w.State.Policy.Runs.Shared = nil // as after an upgrade
	w.BackUp("not mounted")
	w.Write(w.dir, volumetest.Photos)
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Remove: []string{w.dir}})
	_, err := w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
}

func (w shareRig) testTwoServices() {
	w.Preferred = "n2"
	w.Deploy("vault", volumetest.Labels("=true"), volumetest.BindAt(w.dir, "/files"))
	w.wantCopies("app@n1")
	w.WantStatus("app=protected vault=protected")
	w.MustRestore("vault", volumerestore.Options{IntoVolume: "copy"})
	w.Want(w.Nodes["n1"].VolumeDir("copy"), volumetest.Photos)
	w.Empty(w.dir)
	w.MustRestore("vault", volumerestore.Options{})
	w.Want(w.dir, volumetest.Photos)
	w.Restart("app", "n1")
	w.Confine("vault", "n2") // n1 may no longer supply its data
	w.wantCopies("app@n1", "vault@n2")
}

func (w shareRig) testWriters() {
	w.Write(w.dir, files{"app.db": volumetest.Sqlite})
	w.Preferred = "n2"
	w.Deploy("a-reader", nil, workload.Mount{Type: workload.Bind, Source: w.dir, Target: "/data", ReadOnly: true})
	if all := w.BackUp(""); len(all) != 1 || !all[0].Backup.Instant {
		w.Errorf("with one writer, got %d backups, and first %+v", len(all), all[0].Backup)
	}
	w.WantStatus("a-reader=protected app=protected")
	w.Scale("app", 2)
	if all := w.BackUp(""); len(all) != 1 || all[0].Backup.Instant {
		w.Errorf("with writers on two nodes, got %d backups, and first %+v", len(all), all[0].Backup)
	}
	if v := w.VerdictOf(w.Report(), "app"); !strings.Contains(v.Reason, "live copy") {
		w.Errorf("with writers on two nodes, the verdict is %+v", v)
	}
}

func (w shareRig) testLocalData() {
	w.Edit("app", func(s *workload.Service) { s.Mounts = append(s.Mounts, volumetest.VolumeAt("own", "/own")) })
	w.Restart("app", "n1")
	w.Write(w.Nodes["n1"].VolumeDir("own"), volumetest.Photos)
	w.wantCopies("app@n1")
	w.Restart("app", "n2")
	w.BackUp("has moved")
	w.Empty(w.dir)
	w.MustRestore("app", volumerestore.Options{})
	w.Want(w.dir, volumetest.Photos)
	w.Want(w.Nodes["n2"].VolumeDir("own"), volumetest.Photos)
	w.wantCopies("app@n2")
	w.WantStatus("app=protected")
}

func (w shareRig) testStopped() {
	w.BackUp("")
	w.Scale("app", 0)
	require.NoError(w, w.RemoveNode(w.Context(), "n1", true))
	w.wantCopies("app@n2")
	w.WantStatus("app=protected")
}
