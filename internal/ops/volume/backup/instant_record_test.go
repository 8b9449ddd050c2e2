package backup_test

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The names that differ only in a byte that is not UTF-8 are kept, changed and removed during the upload.
func TestExtractNamesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	n := w.Nodes["n1"]
	nodetest.MountDisk(t, "ext4", n.Binds)
	dir := n.Binds + "/app"
	w.Write(dir, files{"caf\xe7": "removed", "caf\xe8": "old", "caf\xe9": "kept", "two\nlines \xff/a": "kept"})
	w.Deploy("app", volumetest.Labels(".pause=true"), volumetest.BindAt(dir, "/data"))
	n.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			w.Write(dir, files{"caf\xe8": "changed"})
			require.NoError(t, os.Remove(dir+"/caf\xe7"))
		}
	}
	keepWriting(w, dir+"/busy")
	w.BackUp("")
	f, err := volumerestore.ReadFiles(w.Context(), w.Host, "app", []string{"/data/[ct]*"}, w.RestoreOptions(volumerestore.Options{Cluster: w.Cluster}))
	require.NoError(t, err)
	target := t.TempDir()
	_, err = f.Extract(w.Context(), target, w.Progress)
	require.NoError(t, err)
	w.Want(target+"/data", files{"caf\xe8": "changed", "caf\xe9": "kept", "two\nlines \xff/a": "kept"})
}

// The service only reads one of its mounts, and the writer has no backup in this run.
func TestChangingLiveMountIsNoInstant(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"*:pause.max=1m"}})
	feed := volumetest.VolumeAt("feed", "/feed")
	feed.ReadOnly = true
	w.Deploy("reader", nil, volumetest.VolumeAt("index", "/index"), feed)
	w.Write(w.Nodes["n1"].VolumeDir("index"), files{"index.sqlite": "1"})
	keepWriting(w, w.Nodes["n1"].VolumeDir("feed")+"/head")
	if b := w.BackUp("")[0].Backup; b.Instant || len(b.Parts) != 2 {
		t.Errorf("got the backup %+v", b)
	}
}
