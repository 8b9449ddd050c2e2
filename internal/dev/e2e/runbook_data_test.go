package e2e

import (
	"fmt"
	"os"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// newDataRunbook has backed up a service files on a node, and returns the files of its volume.
func newDataRunbook(t *testing.T, name, node string, o lab.Options) (*runbook, *volumeRig, map[string]string) {
	r := newRunbook(t, name, "m1", o)
	v := volumeRigOf(r.fixture)
	v.configure("")
	v.createService("files", "--constraint node.hostname=="+node+" "+lab.TaskImage)
	files := v.fill(v.volumeDir(node, "files"))
	v.createKit()
	r.words["SERVICE"], r.words["KITFILE"] = "files", v.dir+"/kit.txt"
	return r, v, files
}

func runbookDataLost(t *testing.T) {
	r, v, files := newDataRunbook(t, "data-lost", "m1", lab.Options{Managers: 1})
	v.must("volume", "backup")
	r.words["TIMESTAMP"], r.words["FILES"], r.words["COPY"] = aSecondPasses(), "/data/sub/random", "copy"
	dir := v.volumeDir("m1", "files")
	random := v.read(dir + "/sub/random")
	v.succeed("m1", "rm -r "+dir+"/sub "+dir+"/hard")
	r.symptom("m1", "swarmdr volume backup")
	v.createService("copy", "--label swarmdr.backup=false "+lab.TaskImage)

	r.at("Confirm the problem", "swarmdr volume ls").said = []string{"/data/sub/random"}
	r.at("What to do", "swarmdr volume restore SERVICE --into-service").code = 3
	r.at("What to do", "swarmdr volume restore SERVICE --keep-old").code = 3
	r.follow()
	if v.read(v.dir+"/restored/data/sub/random") != random {
		t.Error("the single file differs")
	}
	v.wantFiles(v.volumeDir("m1", "copy"), files)
	v.wantFiles(dir, files)
	if v.read(v.restoreWithoutRoot("/data/sub/random")) != random {
		t.Error("the file that was restored without root differs")
	}
}

// restoreWithoutRoot restores one file of the service files as the user nobody, who has only the kit and a copy of the store.
func (v *volumeRig) restoreWithoutRoot(path string) (restored string) {
	home, err := os.MkdirTemp("", "nobody")
	v.check(err)
	v.Cleanup(func() { _ = os.RemoveAll(home) })
	v.succeed("m1", fmt.Sprintf(`cd %s && cp -r %s store && cp %s/kit.txt "$(command -v swarmdr)" "$(command -v restic)" . && chown -R nobody . &&
		setpriv --reuid nobody --regid nogroup --clear-groups env -i HOME="$PWD" PATH="$PWD" \
		./swarmdr volume restore files --store "file://$PWD/store" --kit kit.txt --target out --include %s`, home, v.storeDir(), v.dir, path))
	return home + "/out" + path
}

func runbookWorkerLost(t *testing.T) {
	r, v, files := newDataRunbook(t, "worker-lost", "w1", lab.Options{Managers: 1, Workers: 1})
	a := v.agents()
	a.startAgent("w1")
	v.must("volume", "backup")
	a.endAgent("w1", syscall.SIGTERM)
	v.kill("w1")
	v.lose([]string{"w1"})
	v.loseVolumes("w1")
	v.start("w1")
	r.symptom("m1", "swarmdr status")
	r.words["WORKER"], r.words["NEWHOST"] = "w1", v.node("w1").DockerHost()
	r.follow()
	v.wantFiles(v.volumeDir("w1", "files"), files)
	v.wantReleased("files", "w1")
}

// runbookServiceHeld kills a restore of one service, and holds another one whose data is in place.
func runbookServiceHeld(t *testing.T) {
	r, v, files := newDataRunbook(t, "service-held", "m1", lab.Options{Managers: 1})
	v.must("volume", "backup")
	v.empty(v.volumeDir("m1", "files"))
	v.killAt("moving volume files into place", theCommand, v.confirmed("files")...)
	r.symptom("m1", "swarmdr status")

	r.at("What to do", "swarmdr services release").before = func() {
		v.wantReleased("files", "m1")
		v.createService("copied", lab.TaskImage)
		v.fill(v.volumeDir("m1", "copied"))
		c, err := engine.Connect(v.node("m1").DockerHost(), engine.Options{})
		v.check(err)
		defer c.Close()
		self, err := c.Status(t.Context())
		v.check(err)
		home := workload.Home{NodeID: self.NodeID, Hostname: "m1", Tasks: 1, Data: []workload.Data{{Kind: workload.Volume, Source: "copied"}}}
		guard := workload.Guard{Hold: workload.Hold{NodeLabel: workload.DataLabelPrefix + "copied", Missing: []workload.Home{home}}}
		v.check(engine.Daemon{Client: c}.EditService(t.Context(), "copied", guard.Apply))
		r.words["SERVICE"] = "copied"
	}
	r.follow()
	v.wantFiles(v.volumeDir("m1", "files"), files)
	v.wantReleased("copied", "m1")
}
