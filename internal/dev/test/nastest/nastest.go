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

// NAS is mounted at Dir. Disk has its files, and never blocks.
type NAS struct {
	Dir, Disk string
	server    *os.Process
}

// Start mounts a NAS until the test ends.
func Start(t *testing.T) NAS {
	tier.NeedRoot(t)
	tier.NeedCommands(t, "bindfs")
	n := NAS{Dir: t.TempDir(), Disk: t.TempDir()}
	cmd := exec.Command("bindfs", "-f", "-o", "subtype=nfs4,fsname=nas:"+n.Disk, n.Disk, n.Dir)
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
