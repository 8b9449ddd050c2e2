package nodetest

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// MountDisk creates dir, and mounts a new ext4, xfs or tmpfs of 512 MiB on it until the test ends. The type of the
// temporary directory depends on the machine, and decides how a backup copies.
func MountDisk(t *testing.T, fileSystem, dir string) { MountDiskOfSize(t, fileSystem, dir, "512M") }

// MountDiskOfSize takes a size such as "8G".
func MountDiskOfSize(t *testing.T, fileSystem, dir, size string) {
	tier.NeedRoot(t)
	require.NoError(t, os.MkdirAll(dir, 0o755))
	script := `mount -t tmpfs -o size="$3" tmpfs "$2"`
	if fileSystem != "tmpfs" {
		tier.NeedCommands(t, "mkfs."+fileSystem)
		if _, err := os.Stat("/dev/loop-control"); err != nil {
			tier.Missing(t, "loop devices")
		}
		script = `truncate -s "$3" "$1" && mkfs."$0" -q "$1" && mount -o loop "$1" "$2"`
	}
	if out, err := exec.Command("sh", "-c", script, fileSystem, filepath.Join(t.TempDir(), "image"), dir, size).CombinedOutput(); err != nil {
		t.Fatalf("mount %s: %v: %s", fileSystem, err, out)
	}
	t.Cleanup(func() { require.NoError(t, exec.Command("umount", "--lazy", dir).Run()) })
}
