package recover

import (
	"context"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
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
