package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestUnreadHeaderIsNoted(t *testing.T) {
	f := Found{Path: t.TempDir()}
	require.WriteFile(t, filepath.Join(f.Path, "page"), string(make([]byte, 512)))
	require.WriteFile(t, filepath.Join(f.Path, "unreadable", "file"), "") // a directory opens, and fails each read
	require.WriteFile(t, filepath.Join(f.Path, "truncated"), "")
	info, err := os.Stat(filepath.Join(f.Path, "page"))
	require.NoError(t, err)
	for _, name := range []string{"page", "removed", "truncated", "unreadable"} {
		f.addFile(name, info, -1, false)
	}
	if len(f.Unread) != 1 || f.Unread[0].Path != "unreadable" {
		t.Errorf("got %+v", f.Unread)
	}
}
