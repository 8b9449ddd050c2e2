package node_test

import (
	"os"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/swarm/data"
)

func TestRefusedLinkInBackupChangesNothing(t *testing.T) {
	r := newRig(t, 1)
	outside := t.TempDir()
	want := files{"db/rows": "1", data.StagingName + "/file": "2"}
	r.write(outside, want)
	require.NoError(t, os.Symlink(outside, r.start("app", files{"rows": "3"})+"/link"))
	c := r.must(backupOf(workload.Live, volume("app"))).Copies[0]
	c.Parts[0].Data = volume("restored")
	c.Parts[0].Path += "/link"
	c.Parts[0].Dumped = "db"
	r.fails("in the backup is a symbolic link", r.restoreOf(c))
	r.want(outside, want)
}
