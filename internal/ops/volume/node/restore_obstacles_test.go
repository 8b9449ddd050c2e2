package node_test

import (
	"fmt"
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// bindfs above two file systems imitates a directory of CephFS with a quota.
func TestRestoreInsideQuota(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newRig(t, 1)
	server, dir := t.TempDir(), r.Binds+"/app"
	r.mountMemory(server+"/app", "")
	unmount := r.mountShare("a:/gv0", server, r.Binds)
	r.write(dir, files{"db/rows": "good"})
	c := r.must(backupOf(workload.Live, bind(dir))).Copies[0]
	r.write(dir, files{"db/rows": "bad"})
	restore := r.restoreOf(c)
	restore.KeepOld = true
	r.must(onShare(node.Fetch, restore))
	old := r.must(onShare(node.Restore, restore)).OldPaths[0]
	r.want(old, files{"db/rows": "bad"})
	require.NoError(t, os.RemoveAll(old))
	r.want(server, files{"app/db/rows": "good"})

	unmount()
	r.mountWith("bindfs", server, r.Binds) // it counts as local, so its backups would include old data inside it
	restore = r.restoreOf(c)
	restore.KeepOld = true
	restore.Op = node.Fetch
	r.fails("has its own quota", restore)
	if left, _ := os.ReadDir(dir); len(left) != 1 {
		t.Errorf("the refusal has left %v", left)
	}
}

func TestSmallFilesNeedWholeBlocks(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newRig(t, 1)
	want := files{}
	for i := range 1000 {
		want[fmt.Sprint(i)] = "small"
	}
	r.mountMemory(r.Binds+"/from", "")
	r.write(r.Binds+"/from", want)
	c := r.must(backupOf(workload.Live, bind(r.Binds+"/from"))).Copies[0]
	restoreInto := func(blocks string) node.Request {
		r.mountMemory(r.Binds+"/"+blocks, "nr_blocks="+blocks)
		c.Parts[0].Data = bind(r.Binds + "/" + blocks)
		return r.restoreOf(c)
	}
	check := restoreInto("990")
	check.Op = node.Check
	r.fails("not enough disk space", check)
	r.must(restoreInto("1010"))
	r.want(r.Binds+"/1010", want)
}
