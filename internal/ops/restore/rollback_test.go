package restore

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Requests to agents use the certificate of the recovered directory once it has been renamed. Until
// then, they use the certificate in the swarm directory.
func TestRenamedDir(t *testing.T) {
	stateDir := t.TempDir()
	kept := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(kept, "its"), nil, 0o600))
	for _, c := range []struct {
		name, journal string
		want          bool
	}{
		{"no rollback", `{}`, false},
		{"begun", `{"undo": {"begun": "2026-11-21T14:02:00Z"}}`, false},
		{"renamed and kept", `{"undo": {"kept": "` + kept + `"}}`, true},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(stateDir, "recover.json"), []byte(c.journal), 0o600))
		dir := renamedDir(stateDir)
		if (dir != nil) != c.want {
			t.Errorf("%s: %v", c.name, dir)
		}
		if dir != nil {
			if _, err := fs.Stat(dir, "its"); err != nil {
				t.Errorf("%s: %v", c.name, err)
			}
		}
	}
}
