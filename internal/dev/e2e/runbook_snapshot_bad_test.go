package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookSnapshotBad has snapshots from before and after a return to an older state. The newest is
// damaged in the first store and intact in the second.
func runbookSnapshotBad(t *testing.T) {
	r := newRunbook(t, "snapshot-bad", "m1", lab.Options{Managers: 1, Autolock: true})
	second := "file://" + r.dir + "/second"
	r.configure("m1", fmt.Sprintf("stores: [%s, %s]\nrecipients: [%s]\n", r.store(), second, r.recipient))
	r.words["STORE"] = second
	r.populate("m1")
	r.on("m1", "backup", "--mode", "hot")
	r.restoreOldDisk()
	r.on("m1", "backup", "--mode", "hot")
	r.symptom("m1", "swarmdr snapshot verify --all")

	bad := r.newestSnapshot()
	r.flip(r.storeDir() + "/" + bad + ".tar.zst.age")
	r.words["SNAPSHOT"] = bad
	r.symptom("m1", "swarmdr snapshot verify latest")
	manifest := r.storeDir() + "/" + bad + ".json"
	whole, err := os.ReadFile(manifest)
	r.check(err)
	r.replace(manifest, whole[:len(whole)/2])
	r.symptom("m1", "swarmdr snapshot verify "+bad+" --store "+r.store())
	r.replace(manifest, whole)

	sure := r.at("Confirm the problem", "swarmdr snapshot verify --all --mark")
	sure.code, sure.said = 8, []string{"backwards: ", "found 1 gap or fork", bad}
	r.at("What to do", "swarmdr snapshot verify --all").code = 8
	r.at("What to do", "swarmdr quorum").code = 1         // a single manager
	r.at("What to do", "swarmdr recover status").code = 1 // no recovery explains the fork
	r.at("Verify the result", "swarmdr snapshot verify --all").said = []string{"backwards: ", "accepted: restored"}
	list := r.at("Verify the result", "swarmdr snapshot list")
	list.said = []string{bad}
	r.follow()
	if newest := r.newestSnapshot(); newest == bad {
		t.Error("there is no newer snapshot")
	}
	if out := r.on("m1", "snapshot", "list"); strings.Count(out, "bad") != 1 {
		t.Errorf("not one is marked:\n%s", out)
	}
}

// restoreOldDisk takes m1 back to before some writes and their backup, as a VM snapshot does.
func (r *runbook) restoreOldDisk() {
	r.Helper()
	dir, saved := r.node("m1").SwarmDir(), r.dir+"/old-disk"
	restart := func(meanwhile func()) {
		r.stop("m1")
		meanwhile()
		r.start("m1")
		r.on("m1", "key", "unlock")
	}
	restart(func() { r.check(os.CopyFS(saved, os.DirFS(dir))) })
	r.secrets("m1", "later", 200) // more than what a restart writes itself
	r.on("m1", "backup", "--mode", "hot")
	restart(func() {
		r.check(os.RemoveAll(dir))
		r.check(os.CopyFS(dir, os.DirFS(saved)))
	})
}

// newestSnapshot is the name of the newest snapshot in the first store.
func (r *runbook) newestSnapshot() string {
	r.Helper()
	var entries []struct {
		Name string `json:"name"`
	}
	r.decode(r.on(r.here, "snapshot", "list", "-o", "json"), &entries)
	if len(entries) == 0 {
		r.Fatal("no snapshots")
	}
	return entries[len(entries)-1].Name
}

// flip changes one bit in the middle of a file.
func (r *runbook) flip(path string) {
	r.Helper()
	data, err := os.ReadFile(path)
	r.check(err)
	data[len(data)/2] ^= 1
	r.replace(path, data)
}

// replace overwrites a read-only file in a store.
func (r *runbook) replace(path string, data []byte) {
	r.Helper()
	r.check(os.Chmod(path, 0o600))
	r.check(os.WriteFile(path, data, 0o600))
}
