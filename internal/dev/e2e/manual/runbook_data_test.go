package manual_test

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// newDataRunbook has backed up a service files on a node, and returns the files of its volume.
func newDataRunbook(t *testing.T, name, node string, o lab.Options) (*e2e.Runbook, *e2e.VolumeRig, map[string]string) {
	r := newRunbook(t, name, "m1", o)
	v := e2e.VolumeRigOf(r.Fixture)
	v.Configure("")
	v.CreateService("files", "--constraint node.hostname=="+node+" "+lab.TaskImage)
	files := v.Fill(v.VolumeDir(node, "files"))
	v.CreateKit()
	r.Words["SERVICE"], r.Words["KITFILE"] = "files", v.Dir+"/kit.txt"
	return r, v, files
}

func runbookDataLost(t *testing.T) {
	r, v, files := newDataRunbook(t, "data-lost", "m1", lab.Options{Managers: 1})
	v.Must("volume", "backup")
	r.Words["TIMESTAMP"], r.Words["FILES"], r.Words["COPY"] = aSecondPasses(), "/data/sub/random", "copy"
	dir := v.VolumeDir("m1", "files")
	random := v.Read(dir + "/sub/random")
	v.Succeed("m1", "rm -r "+dir+"/sub "+dir+"/hard")
	symptom(r, "m1", "swarmdr volume backup", "is suspect")
	symptom(r, "m1", "swarmdr status", normalizeText("The newest data backup of service files on m1 is suspect: volume files has shrunk"))
	v.CreateService("copy", "--label swarmdr.backup=false "+lab.TaskImage)

	r.At("Confirm the problem", "swarmdr volume files").Said = []string{"/data/sub/random"}
	r.At("What to do", "swarmdr volume restore SERVICE --into-service").Code = 3
	r.At("What to do", "swarmdr volume restore SERVICE --keep-old").Code = 3
	r.Words["MOUNT"] = "/data"
	r.At("What to do", "swarmdr volume restore SERVICE --mount").Code = 3
	r.Follow()
	if v.Read(v.Dir+"/restored/data/sub/random") != random {
		t.Error("the single file differs")
	}
	v.WantFiles(v.VolumeDir("m1", "copy"), files)
	v.WantFiles(dir, files)
	if v.Read(restoreWithoutRoot(v, "/data/sub/random")) != random {
		t.Error("the file that was restored without root differs")
	}
}

// restoreWithoutRoot restores one file of the service files as the user nobody, who has only the kit and a copy of the store.
func restoreWithoutRoot(v *e2e.VolumeRig, path string) (restored string) {
	home, err := os.MkdirTemp("", "nobody")
	v.Check(err)
	v.Cleanup(func() { _ = os.RemoveAll(home) })
	v.Succeed("m1", fmt.Sprintf(`cd %s && cp -r %s store && cp %s/kit.txt "$(command -v swarmdr)" "$(command -v restic)" . && chown -R nobody . &&
		setpriv --reuid nobody --regid nogroup --clear-groups env -i HOME="$PWD" PATH="$PWD" \
		./swarmdr volume restore files --store "file://$PWD/store" --kit kit.txt --target out --include %s`, home, v.StoreDir(), v.Dir, path))
	return home + "/out" + path
}

func runbookWorkerLost(t *testing.T) {
	r, v, files := loseWorker(t, "worker-lost")
	r.Follow()
	v.WantFiles(v.VolumeDir("w1", "files"), files)
	v.WantReleased("files", "w1")
}

// runbookRecover follows the commands, which are for a lost worker. TestLosses types the answers of the
// dialogue, and TestLostTerminal continues a run.
func runbookRecover(t *testing.T) {
	r, v, files := loseWorker(t, "recover")
	status := r.At("Confirm the problem", "swarmdr status")
	status.Code, status.Said = 1, []string{"The worker w1 is down"}
	setsUp(r)
	r.Follow()
	v.WantFiles(v.VolumeDir("w1", "files"), files)
	v.WantReleased("files", "w1")
}

// loseWorker backs up the service files on w1, and replaces w1 by an empty host. It returns the lost files.
func loseWorker(t *testing.T, runbook string) (*e2e.Runbook, *e2e.VolumeRig, map[string]string) {
	r, v, files := newDataRunbook(t, runbook, "w1", lab.Options{Managers: 1, Workers: 1})
	a := v.Agents()
	a.StartAgent("w1")
	v.Must("volume", "backup")
	a.EndAgent("w1", syscall.SIGTERM)
	v.Kill("w1")
	v.Lose([]string{"w1"})
	v.LoseVolumes("w1")
	v.Start("w1")
	symptom(r, "m1", "swarmdr status", normalizeText("The worker w1 is down, and has the data of files."))
	r.Words["WORKER"], r.Words["NEWHOST"] = "w1", v.Node("w1").DockerHost()
	return r, v, files
}

// runbookServiceHeld kills a restore of one service, and holds another one whose data is in place.
func runbookServiceHeld(t *testing.T) {
	r, v, files := newDataRunbook(t, "service-held", "m1", lab.Options{Managers: 1})
	v.Must("volume", "backup")
	v.Empty(v.VolumeDir("m1", "files"))
	v.KillAt("moving volume files into place", e2e.TheCommand, v.Confirmed("files")...)
	symptom(r, "m1", "swarmdr status")

	r.At("What to do", "swarmdr services release").Before = func() {
		v.WantReleased("files", "m1")
		v.CreateService("copied", lab.TaskImage)
		v.Fill(v.VolumeDir("m1", "copied"))
		c, err := engine.Connect(v.Node("m1").DockerHost(), engine.Options{})
		v.Check(err)
		defer c.Close()
		self, err := c.Status(t.Context())
		v.Check(err)
		home := workload.Home{NodeID: self.NodeID, Hostname: "m1", Tasks: 1, Data: []workload.Data{{Kind: workload.Volume, Source: "copied"}}}
		guard := workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "copied", Missing: []workload.Home{home}}}
		v.Check(engine.Daemon{Client: c}.EditService(t.Context(), "copied", guard.Apply))
		r.Words["SERVICE"] = "copied"
	}
	r.Follow()
	v.WantFiles(v.VolumeDir("m1", "files"), files)
	v.WantReleased("copied", "m1")
}
