package nodedir

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

func TestCopyTree(t *testing.T) {
	src, dst := t.TempDir(), t.TempDir()
	modes := map[string]fs.FileMode{"a": 0o777, "a/f": 0o666, "b": 0o700, "b/key": 0o600, "out/g": 0o600, "h": 0o644}
	for name, mode := range modes {
		path := filepath.Join(src, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		if mode&0o111 != 0 {
			require.NoError(t, os.MkdirAll(path, 0o700))
		} else if err := os.WriteFile(path, []byte(name), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, mode := range modes {
		require.NoError(t, os.Chmod(filepath.Join(src, name), mode))
	}
	addLeftovers(t, src)
	require.NoError(t, copyTree(os.DirFS(src), dst, "out", "h"))
	var got []string
	err := fs.WalkDir(os.DirFS(dst), ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		got = append(got, name)
		info, err := d.Info()
		if err != nil || info.Mode().Perm() != modes[name] {
			t.Errorf("%s: mode %v, %v", name, info.Mode(), err)
		}
		return nil
	})
	if err != nil || strings.Join(got, " ") != "a a/f b b/key" {
		t.Errorf("copied %v, %v", got, err)
	}
	if readFile(t, dst, "a/f") != "a/f" {
		t.Error("another content")
	}
}

// addLeftovers adds files that no manager needs.
func addLeftovers(t *testing.T, dir string) {
	t.Helper()
	for _, name := range []string{"b/0.tmp", "b/1.wal.broken"} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "b/migrating.tmp/x"), 0o700))
	require.NoError(t, os.Symlink("/etc/passwd", filepath.Join(dir, "b/link")))
	require.NoError(t, unix.Mkfifo(filepath.Join(dir, "b/sock"), 0o600))
}

// Files that are not copied are not counted.
func TestCopySize(t *testing.T) {
	src := fstest.MapFS{
		"state.json":             {Data: make([]byte, 100)},
		"raft/wal-v3/0.wal":      {Data: make([]byte, 5000)},
		"raft/wal-v3/1.tmp":      {Data: make([]byte, 90000)},
		"raft/wal-v3/0.broken":   {Data: make([]byte, 90000)},
		"certificates/empty.key": {},
	}
	if got, err := CopySize(src); err != nil || got != 5100 {
		t.Errorf("%d, %v", got, err)
	}
	if _, err := CopySize(os.DirFS(filepath.Join(t.TempDir(), "none"))); err == nil {
		t.Error("a directory that is not there has a size")
	}
}
