package restore

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// Agents are shown the certificate of the recovered directory once that has been
// set aside, and until then the one that is in place.
func TestSetAside(t *testing.T) {
	stateDir := t.TempDir()
	kept := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(kept, "its"), nil, 0o600))
	for _, c := range []struct {
		name, journal string
		want          bool
	}{
		{"no rollback", `{}`, false},
		{"begun", `{"undo": {"begun": "2026-11-21T14:02:00Z"}}`, false},
		{"set aside", `{"undo": {"kept": "` + kept + `"}}`, true},
	} {
		require.NoError(t, os.WriteFile(filepath.Join(stateDir, "recover.json"), []byte(c.journal), 0o600))
		dir := setAside(stateDir)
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
