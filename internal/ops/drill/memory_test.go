package drill

import (
	"io"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// TestMemory checks that files in the directory are not on disk, and persist until it is closed.
func TestMemory(t *testing.T) {
	tier.NeedRoot(t)
	dir, err := Memory()
	require.NoError(t, err)
	f, err := durable.Scratch(dir.Name())
	require.NoError(t, err)
	defer f.Close()
	require.NoError(t, dir.Close())
	if _, err := f.WriteString("plain"); err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(io.NewSectionReader(f, 0, 10))
	if err != nil || string(text) != "plain" {
		t.Errorf("it holds %q, %v", text, err)
	}
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(f.Fd()), &st); err != nil || st.Type != unix.TMPFS_MAGIC {
		t.Errorf("file system %x, %v", st.Type, err)
	}
}
