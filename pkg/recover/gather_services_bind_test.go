package recover

import (
	"context"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

type fakeBindReader struct {
	ServiceEditor
	dir string
}

func (f fakeBindReader) BoundDirectory(context.Context, string) (string, error) { return f.dir, nil }

func TestVolumeOnEmptyDiskLacksData(t *testing.T) {
	root := t.TempDir()
	require.WriteFile(t, root+"/volumes/media/opts.json", "")
	for dir, want := range map[string]presence{t.TempDir(): absent, root: present, "": present} {
		h := inspector{editor: fakeBindReader{dir: dir}, isEmptyDir: isEmptyDir, dataRoot: root, newDisk: true}
		if got := h.checkVolume(t.Context(), "media"); got != want {
			t.Errorf("directory %q: got %d, want %d", dir, got, want)
		}
	}
}

func TestBoundDirectoryNeedsABackupToCompareWith(t *testing.T) {
	root, spool := t.TempDir(), t.TempDir()
	require.WriteFile(t, root+"/volumes/metadata.db", "")
	require.WriteFile(t, spool+"/.gitkeep", "")
	mount := workload.Mount{Type: workload.Volume, Source: "mail", Target: "/data", Options: map[string]string{"type": "none", "o": "bind", "device": spool}}
	model := workload.New(workload.Swarm{Services: []workload.Service{{ID: "mail", Name: "mail", Mounts: []workload.Mount{mount}}}})
	need := workload.Requirement{Service: "mail", Data: workload.Data{Kind: workload.Volume, Source: "mail"}}
	for backedUp, want := range map[string]presence{"mail": present, "web": absent} {
		h := inspector{isEmptyDir: isEmptyDir, dataRoot: root, newDisk: true, model: model, backups: []DataBackup{{Service: backedUp}}}
		if got := h.checkPlanned(t.Context(), need); got != want {
			t.Errorf("with a backup of %s: got %d, want %d", backedUp, got, want)
		}
	}
}
