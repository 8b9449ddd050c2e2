package volume

import (
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The names that differ only in a byte that is not UTF-8 are kept, changed and removed during the upload.
func TestExtractNamesThatAreNotUTF8(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	n := w.nodes["n1"]
	nodetest.MountDisk(t, "ext4", n.Binds)
	dir := n.Binds + "/app"
	w.write(dir, files{"caf\xe7": "removed", "caf\xe8": "old", "caf\xe9": "kept", "two\nlines \xff/a": "kept"})
	w.deploy("app", labels(".pause=true"), bindAt(dir, "/data"))
	n.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			w.write(dir, files{"caf\xe8": "changed"})
			require.NoError(t, os.Remove(dir+"/caf\xe7"))
		}
	}
	w.keepWriting(dir + "/busy")
	w.backUp("")
	f, err := ReadFiles(w.Context(), w.host, "app", []string{"/data/[ct]*"}, w.restoreOptions(RestoreOptions{Cluster: w.cluster}))
	require.NoError(t, err)
	target := t.TempDir()
	_, err = f.Extract(w.Context(), target, w.progress)
	require.NoError(t, err)
	w.want(target+"/data", files{"caf\xe8": "changed", "caf\xe9": "kept", "two\nlines \xff/a": "kept"})
}

// The service only reads one of its mounts, and the writer has no backup in this run.
func TestChangingLiveMountIsNoInstant(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.setPolicy(workload.AllData, PolicyChange{Set: []string{"*:pause.max=1m"}})
	feed := volumeAt("feed", "/feed")
	feed.ReadOnly = true
	w.deploy("reader", nil, volumeAt("index", "/index"), feed)
	w.write(w.nodes["n1"].VolumeDir("index"), files{"index.sqlite": "1"})
	w.keepWriting(w.nodes["n1"].VolumeDir("feed") + "/head")
	if b := w.backUp("")[0].Backup; b.Instant || len(b.Parts) != 2 {
		t.Errorf("got the backup %+v", b)
	}
}
