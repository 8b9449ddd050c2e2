package node_test

import (
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// bindfs imitates a NAS whose recycle bin is only for its administrators.
func TestNASDirectoriesAreNoData(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newRig(t, 1)
	server, top := t.TempDir(), r.Binds+"/share"
	all := files{"#recycle/deleted": "1", ".zfs/snapshot/daily/rows": "2", "app/rows": "good", "app/.recycle/own": "3", ".snapshot": "a file"}
	r.write(server, all)
	require.NoError(t, os.Chown(server+"/#recycle", 1024, 1024))
	require.NoError(t, os.Chmod(server+"/#recycle", 0o700))
	r.mountWith("setpriv", "--bounding-set=-dac_override,-dac_read_search", "bindfs", "-o", "subtype=cifs,fsname=//nas/files", server, top)
	r.Node.Run("app", "app", engine.ContainerMount{Path: top, Target: "/data", Writable: true})
	var c node.Copy
	for _, backup := range []node.Request{backupOf(workload.Live, bind(r.Binds)), backupOf(workload.Live, bind(top)), backupOf(workload.Pause, bind(top))} {
		backup.ServiceID = "app"
		c = r.must(backup).Copies[0]
		if p := c.Parts[0]; p.Files != 3 || c.Bytes != 11 || p.NAS.Files != 1 {
			t.Errorf("the backup has %d bytes, and the part %+v", c.Bytes, p)
		}
	}
	r.Stop("app")
	require.NoError(t, os.RemoveAll(top+"/app"))
	require.NoError(t, os.Remove(top+"/.snapshot"))
	for _, keepOld := range []bool{false, true} {
		restore := r.restoreOf(c)
		restore.KeepOld = keepOld
		for _, op := range []node.Op{node.Check, node.Fetch, node.Restore} {
			for _, old := range r.must(onShare(op, restore)).OldPaths {
				require.NoError(t, os.RemoveAll(old))
			}
		}
		r.want(server, all)
	}
}
