package file_test

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
	"golang.org/x/sys/unix"
)

// remembered opens a store with a state directory, as every command does.
func remembered(dir, stateDir string) *file.Store {
	s := file.New(dir)
	s.RememberIn(stateDir)
	return s
}

func put(t *testing.T, s *file.Store, name string) error {
	t.Helper()
	return s.Put(t.Context(), name, func(io.Writer) error { return nil })
}

// TestUnmounted checks that no new store is created at the mount point of a disk
// that is not mounted, even if there are files.
func TestUnmounted(t *testing.T) {
	tier.NeedRoot(t)
	stateDir, below := t.TempDir(), t.TempDir()
	dir := filepath.Join(below, "store")
	if err := put(t, remembered(dir, t.TempDir()), "c/n/1"); err != nil { // by another host
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", below, "tmpfs", 0, "size=1m"); err != nil {
		t.Fatal(err)
	}
	mounted := true
	t.Cleanup(func() {
		if mounted {
			unix.Unmount(below, 0)
		}
	})
	if err := put(t, remembered(dir, stateDir), "c/n/2"); err != nil {
		t.Fatal(err)
	}
	if err := remembered(dir, stateDir).Ready(t.Context()); err != nil {
		t.Errorf("while it is mounted: %v", err)
	}
	for o, err := range remembered(dir, stateDir).List(t.Context(), "") {
		if o.Name != "c/n/2" {
			t.Errorf("listed %v, %v", o, err)
		}
	}
	if err := unix.Unmount(below, 0); err != nil {
		t.Fatal(err)
	}
	mounted = false
	if err := remembered(dir, stateDir).Ready(t.Context()); !errors.Is(err, file.ErrMissing) {
		t.Errorf("ready: %v", err)
	}
	if err := put(t, remembered(dir, stateDir), "c/n/3"); !errors.Is(err, file.ErrMissing) {
		t.Errorf("put: %v", err)
	}
	if got := verdicts(remembered(dir, stateDir).Check(t.Context()))["mounted"]; got != snapshot.CheckFail {
		t.Errorf("check: %q", got)
	}
}

// TestMovedStore checks that a directory is recognized at its new place, and
// after other stores were copied into it.
func TestMovedStore(t *testing.T) {
	stateDir, work := t.TempDir(), t.TempDir()
	a, b := filepath.Join(work, "a"), filepath.Join(work, "b")
	for _, dir := range []string{a, b} {
		if err := put(t, remembered(dir, stateDir), "c/n/1"); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(os.Remove(filepath.Join(b, "c/n/1")), os.CopyFS(b, os.DirFS(a))); err != nil {
		t.Fatal(err)
	}
	if err := put(t, remembered(b, stateDir), "c/n/2"); err != nil {
		t.Errorf("with another in it: %v", err)
	}
	if err := os.Rename(a, filepath.Join(work, "new")); err != nil {
		t.Fatal(err)
	}
	if err := put(t, remembered(filepath.Join(work, "new"), stateDir), "c/n/2"); err != nil {
		t.Errorf("moved: %v", err)
	}
}

// TestNoStateDirectory checks that a user without access to the state directory can
// still copy snapshots.
func TestNoStateDirectory(t *testing.T) {
	for _, stateDir := range []string{"/proc/1/state", mount(t, "ro")} {
		dir := t.TempDir()
		for range 2 {
			if err := remembered(dir, stateDir).Ready(t.Context()); err != nil {
				t.Errorf("state directory %s: %v", stateDir, err)
			}
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("left %v, %v", left, err)
		}
	}
}

func TestUnmountedIsNotEmpty(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "store")
	s := remembered(dir, t.TempDir())
	require.NoError(t, put(t, s, "c/n/1"))
	require.NoError(t, os.Rename(dir, dir+".away"))
	require.NoError(t, os.Mkdir(dir, 0o700))
	_, listErr := snapshot.List(t.Context(), s, "")
	_, getErr := s.Get(t.Context(), "c/n/1")
	for _, err := range []error{listErr, getErr, s.Delete(t.Context(), "c/n/1")} {
		if !errors.Is(err, file.ErrMissing) || errors.Is(err, snapshot.ErrNotExist) {
			t.Errorf("got %v, want only ErrMissing", err)
		}
	}
	require.NoError(t, os.Rename(dir+".away/c", dir+"/c"))
	if _, err := snapshot.List(t.Context(), s, ""); err != nil {
		t.Errorf("a copy without the mount marker: %v", err)
	}
}
