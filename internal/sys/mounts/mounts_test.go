package mounts_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nastest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

func TestOfFollowsOnlyLocalLinks(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Symlink("/nas/films", dir+"/link"))
	table := mounts.Parse("1 0 8:1 / / rw - ext4 /dev/a rw\n2 1 0:40 / /nas rw - autofs systemd rw\n3 2 0:50 / /nas rw - nfs4 nas:/ rw\n")
	for path, want := range map[string]string{dir + "/link/new": "nfs4", "/nas": "nfs4", "/nasty": "ext4", dir: "ext4"} {
		if m := table.Of(path); m.Kind != want || m.MayBlock() != (want == "nfs4") {
			t.Errorf("%s is on %+v, want %s", path, m, want)
		}
	}
	if below := table.Below("/"); len(below) != 1 || below[0].Kind != "nfs4" {
		t.Errorf("got the inner mounts %+v", below)
	}
}

func TestBlockedCallsDoNotPileUp(t *testing.T) {
	tier.Need(t, tier.Quick)
	nas := nastest.Start(t)
	m := mounts.Read().Of(nas.Dir)
	var begun, wanted atomic.Int32
	work := func(ctx context.Context) error {
		begun.Add(1)
		_, err := os.ReadDir(nas.Dir)
		if !mounts.IsAbandoned(ctx) {
			wanted.Add(1)
		}
		return err
	}
	nas.SwitchOff()
	before := runtime.NumGoroutine()
	for range 100 {
		if err := m.Do(t.Context(), mounts.GlanceTimeout, work); !errors.Is(err, mounts.ErrBlocked) || !strings.Contains(err.Error(), nas.Dir) {
			t.Fatalf("got the error %v", err)
		}
	}
	if added := runtime.NumGoroutine() - before; added > 2 || begun.Load() != 1 {
		t.Errorf("%d calls have begun, and %d goroutines are left", begun.Load(), added)
	}
	nas.SwitchOn()
	require.NoError(t, m.Do(t.Context(), mounts.TransferTimeout, work))
	if wanted.Load() != 1 {
		t.Errorf("%d calls have gone on, want only the last", wanted.Load())
	}
}

// FUSE imitates CephFS without its metadata server.
func TestMountAnswersOnlyStatfs(t *testing.T) {
	tier.Need(t, tier.E2E)
	nas := nastest.StartStalling(t)
	table := mounts.Read()
	m := table.Of(nas.Dir)
	paths := mounts.Table{table.Of(m.Point), m, table.Of(m.Point + "/missing")}
	require.NoError(t, errors.Join(paths.Check(t.Context(), mounts.Timeout)...))
	nas.SwitchOff()
	require.NoError(t, syscall.Statfs(m.Point, new(syscall.Statfs_t)))
	if blocked := paths.Check(t.Context(), mounts.GlanceTimeout); len(blocked) != 1 {
		t.Fatalf("got the errors %v, want one", blocked)
	}
	before := runtime.NumGoroutine()
	for i := range 100 {
		mounts.Table{table.Of(nas.Dir + "/" + strconv.Itoa(i))}.Check(t.Context(), mounts.GlanceTimeout)
	}
	if added := runtime.NumGoroutine() - before; added > 0 {
		t.Errorf("%d more goroutines are left", added)
	}
	nas.SwitchOn()
	require.NoError(t, errors.Join(paths.Check(t.Context(), mounts.Timeout)...))
}

func TestProbeFollowsNoLink(t *testing.T) {
	tier.Need(t, tier.E2E)
	healthy := nastest.Start(t)
	dead := nastest.Start(t)
	require.NoError(t, os.Symlink(dead.Dir, healthy.Dir+"/link"))
	dead.SwitchOff()
	m := mounts.Read().Of(healthy.Dir + "/link/films")
	require.NoError(t, errors.Join(mounts.Table{m}.Check(t.Context(), mounts.Timeout)...))
}

func TestProcessesDoNotPileUp(t *testing.T) {
	if dir := os.Getenv("STALLED_DIR"); dir != "" {
		if len(mounts.Table{mounts.Read().Of(dir)}.Check(t.Context(), mounts.GlanceTimeout)) == 0 {
			t.Error("the mount answers")
		}
		return
	}
	tier.Need(t, tier.E2E)
	nas := nastest.StartStalling(t)
	const connections = "/sys/fs/fuse/connections"
	if mounts.Read().Of(connections).Kind != "fusectl" { // systemd mounts it
		require.NoError(t, syscall.Mount("fusectl", connections, "fusectl", 0, ""))
		defer syscall.Unmount(connections, syscall.MNT_DETACH)
	}
	used := mounts.Table{mounts.Read().Of(nas.Dir)}
	nas.SwitchOff()
	used.Check(t.Context(), mounts.Timeout)
	rescue := time.AfterFunc(mounts.Timeout, nas.SwitchOn)
	child := exec.Command(os.Args[0], "-test.run", t.Name())
	child.Env = append(os.Environ(), "STALLED_DIR="+nas.Dir)
	require.NoError(t, child.Run())
	if !rescue.Stop() {
		t.Error("a second process could not exit")
	}
	nas.SwitchOn()
	require.NoError(t, errors.Join(used.Check(t.Context(), mounts.TransferTimeout)...))
}
