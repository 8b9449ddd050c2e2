package compose_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/report/compose"
)

// An export that fails midway must leave nothing behind, and keep existing files. The fault is a file
// that is written twice.
func TestWriteProjectWhole(t *testing.T) {
	parent := t.TempDir()
	twice := compose.File{Path: "secrets/twice", Data: []byte("swarmdr-canary")}
	err := (&compose.Project{Files: []compose.File{twice, twice}}).Write(filepath.Join(parent, "out"))
	if err == nil {
		t.Error("no error")
	}
	wantNames(t, parent)

	require.NoError(t, os.Mkdir(filepath.Join(parent, "taken"), 0o700))
	if err := (&compose.Project{Files: []compose.File{twice}}).Write(filepath.Join(parent, "taken")); err == nil {
		t.Error("a directory was replaced")
	}
	wantNames(t, parent, "taken")
	wantNames(t, filepath.Join(parent, "taken"))
}

func wantNames(t *testing.T, dir string, want ...string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	require.NoError(t, err)
	if len(entries) != len(want) {
		t.Fatalf("%s holds %v, want %q", dir, entries, want)
	}
	for i, e := range entries {
		if e.Name() != want[i] {
			t.Errorf("%s holds %s, want %s", dir, e.Name(), want[i])
		}
	}
}
