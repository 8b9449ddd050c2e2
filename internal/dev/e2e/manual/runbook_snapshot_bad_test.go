package manual_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// runbookSnapshotBad has snapshots from before and after a return to an older state. The newest is
// damaged in the first store and intact in the second.
func runbookSnapshotBad(t *testing.T) {
	r := newRunbook(t, "snapshot-bad", "m1", lab.Options{Managers: 1, Autolock: true})
	second := "file://" + r.Dir + "/second"
	configure(r, "m1", fmt.Sprintf("stores: [%s, %s]\nrecipients: [%s]\n", r.Store(), second, r.Recipient))
	r.Words["STORE"] = second
	r.Populate("m1")
	r.On("m1", "backup", "--mode", "hot")
	restoreOldDisk(r)
	r.On("m1", "backup", "--mode", "hot")
	symptom(r, "m1", "swarmdr snapshot verify --all")

	bad := newestSnapshot(r)
	flip(r, r.StoreDir()+"/"+bad+".tar.zst.age")
	r.Words["SNAPSHOT"] = bad
	symptom(r, "m1", "swarmdr snapshot verify latest")
	manifest := r.StoreDir() + "/" + bad + ".json"
	whole, err := os.ReadFile(manifest)
	r.Check(err)
	replace(r, manifest, whole[:len(whole)/2])
	symptom(r, "m1", "swarmdr snapshot verify "+bad+" --store "+r.Store())
	replace(r, manifest, whole)

	sure := r.At("Confirm the problem", "swarmdr snapshot verify --all --mark")
	sure.Code, sure.Said = 8, []string{"backwards: ", "found 1 gap or fork", bad}
	r.At("What to do", "swarmdr snapshot verify --all").Code = 8
	r.At("What to do", "swarmdr quorum").Code = 1         // a single manager
	r.At("What to do", "swarmdr recover status").Code = 1 // no recovery explains the fork
	r.At("Verify the result", "swarmdr snapshot verify --all").Said = []string{"backwards: ", "accepted: restored"}
	list := r.At("Verify the result", "swarmdr snapshot list")
	list.Said = []string{bad}
	r.Follow()
	if newest := newestSnapshot(r); newest == bad {
		t.Error("there is no newer snapshot")
	}
	if out := r.On("m1", "snapshot", "list"); strings.Count(out, "bad") != 1 {
		t.Errorf("not one is marked:\n%s", out)
	}
}

// restoreOldDisk takes m1 back to before some writes and their backup, as a VM snapshot does.
func restoreOldDisk(r *e2e.Runbook) {
	r.Helper()
	dir, saved := r.Node("m1").SwarmDir(), r.Dir+"/old-disk"
	restart := func(meanwhile func()) {
		r.Stop("m1")
		meanwhile()
		r.Start("m1")
		r.On("m1", "key", "unlock")
	}
	restart(func() { r.Check(os.CopyFS(saved, os.DirFS(dir))) })
	r.Secrets("m1", "later", 200) // more than what a restart writes itself
	r.On("m1", "backup", "--mode", "hot")
	restart(func() {
		r.Check(os.RemoveAll(dir))
		r.Check(os.CopyFS(dir, os.DirFS(saved)))
	})
}

// newestSnapshot is the name of the newest snapshot in the first store.
func newestSnapshot(r *e2e.Runbook) string {
	r.Helper()
	var entries []struct {
		Name string `json:"name"`
	}
	r.Decode(r.On(r.Here, "snapshot", "list", "-o", "json"), &entries)
	if len(entries) == 0 {
		r.Fatal("no snapshots")
	}
	return entries[len(entries)-1].Name
}

// flip changes one bit in the middle of a file.
func flip(r *e2e.Runbook, path string) {
	r.Helper()
	data, err := os.ReadFile(path)
	r.Check(err)
	data[len(data)/2] ^= 1
	replace(r, path, data)
}

// replace overwrites a read-only file in a store.
func replace(r *e2e.Runbook, path string, data []byte) {
	r.Helper()
	r.Check(os.Chmod(path, 0o600))
	r.Check(os.WriteFile(path, data, 0o600))
}
