// Package nastest imitates a NAS under a hard mount with bindfs, which blocks each call while its process is stopped. The
// kernel of a test machine may lack NFS. make guest has the real one.
package nastest

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/await"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
)

// NAS is mounted at Point, and shows its files in Dir. Disk has the same files, and never blocks.
type NAS struct {
	Point, Dir, Disk string
	server           *os.Process
}

// Start mounts a NAS until the test ends.
func Start(t *testing.T) NAS { return mount(t, t.TempDir(), t.TempDir()) }

// StartStalling imitates CephFS with one bindfs above another. SwitchOff blocks only Dir, which is a subdirectory of the
// mount. The mount point still answers statfs, and the kernel still has its cached names and attributes.
func StartStalling(t *testing.T) NAS {
	top := t.TempDir()
	require.NoError(t, os.Mkdir(top+"/data", 0o755))
	outer := mount(t, top, t.TempDir(), "--multithreaded", "-o", "entry_timeout=3600,attr_timeout=3600")
	n := mount(t, t.TempDir(), top+"/data", "-o", "entry_timeout=0,attr_timeout=0")
	n.Point = outer.Point
	n.Dir = outer.Dir + "/data"
	return n
}

func mount(t *testing.T, disk, dir string, flags ...string) NAS {
	tier.NeedRoot(t)
	tier.NeedCommands(t, "bindfs")
	n := NAS{Point: dir, Dir: dir, Disk: disk}
	cmd := exec.Command("bindfs", "-f", "-o", "subtype=nfs4,fsname=nas:"+n.Disk, n.Disk, n.Dir)
	cmd.Args = append(cmd.Args, flags...)
	require.NoError(t, cmd.Start())
	n.server = cmd.Process
	t.Cleanup(func() {
		_ = n.server.Kill()
		_ = cmd.Wait()
		_ = syscall.Unmount(n.Dir, syscall.MNT_DETACH)
	})
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if await.Done(ctx, func() (bool, error) { return mounts.Read().Of(n.Dir).Point == n.Dir, nil }) != nil {
		tier.Missing(t, "bindfs does not work")
	}
	return n
}

// SwitchOff makes the mount block.
func (n NAS) SwitchOff() {
	_ = n.server.Signal(syscall.SIGSTOP)
	_ = unix.Waitid(unix.P_PID, n.server.Pid, new(unix.Siginfo), unix.WSTOPPED|unix.WNOWAIT, nil)
}

// SwitchOn lets the blocked calls complete.
func (n NAS) SwitchOn() { _ = n.server.Signal(syscall.SIGCONT) }
