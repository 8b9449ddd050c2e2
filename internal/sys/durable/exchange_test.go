package durable

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestCanExchange(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "swarm")
	for range 2 { // it may not exist yet
		if err := CanExchange(dir); err != nil {
			t.Error(err)
		}
		require.NoError(t, MkdirAll(dir))
	}
	entries, err := os.ReadDir(filepath.Dir(dir))
	if err != nil || len(entries) != 1 {
		t.Errorf("left %v, %v", entries, err)
	}
	if err := CanExchange("/proc"); !errors.Is(err, errMountPoint) || !strings.Contains(err.Error(), "/proc") {
		t.Errorf("a mount point: %v", err)
	}
}

// A directory that is mounted over itself has the same device as its parent. So does a directory in an
// overlay's lower layer.
func TestCheckRenamable(t *testing.T) {
	tier.NeedRoot(t)
	root := t.TempDir()
	path := func(name string) string { return filepath.Join(root, name) }
	for _, name := range []string{"plain", "bound", "lower/swarm", "upper/own", "work", "merged"} {
		require.NoError(t, os.MkdirAll(path(name), 0o700))
	}
	mount := func(source, target, kind string, flags uintptr, options string) {
		t.Helper()
		require.NoError(t, unix.Mount(source, target, kind, flags, options))
		t.Cleanup(func() { _ = unix.Unmount(target, unix.MNT_DETACH) })
	}
	mount(path("bound"), path("bound"), "", unix.MS_BIND, "")
	mount("overlay", path("merged"), "overlay", 0, "lowerdir="+path("lower")+",upperdir="+path("upper")+",workdir="+path("work"))
	for dir, want := range map[string]error{
		"plain": nil, "missing": nil, "merged/own": nil,
		"bound": errMountPoint, "merged/swarm": errLowerLayer,
	} {
		err := CheckRenamable(path(dir))
		if !errors.Is(err, want) {
			t.Errorf("%s: %v", dir, err)
		}
		renamed := os.Rename(path(dir), path(dir)+".other")
		if want != nil && renamed == nil {
			t.Errorf("%s can be renamed", dir)
		}
	}
}
