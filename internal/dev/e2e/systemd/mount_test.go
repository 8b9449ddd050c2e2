package systemd_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestBackupDiskIsSwapped: ReadWritePaths= keeps an unmounted disk attached inside the unit. The
// disks are two file systems in memory, which stay visible below /disks.
func TestBackupDiskIsSwapped(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	h.install(t)
	shell := func(script string) string { return h.must(t, "sh", "-ec", script) }
	shell(`for d in a b; do mkdir -p /disks/$d; mount -t tmpfs disk-$d /disks/$d; mkdir /disks/$d/swarm; done
		mkdir -p /mnt/backup/swarm; mount --bind /disks/a /mnt/backup`)
	h.configure(t, shell("cat /etc/swarmdr/config.yaml")+"\nstores: [file:///mnt/backup/swarm]\n")
	h.dropIn(t, quickEnd+"ReadWritePaths=-/mnt/backup/swarm\n")
	h.must(t, "systemctl", "start", agentUnit)

	backup := func(when string, exit int, message, disks string) {
		t.Helper()
		run, err := h.runSchedule(t.Context(), "hot")
		require.NoError(t, err)
		if run.Exit != exit || !strings.Contains(run.Error, message) {
			t.Errorf("%s: %+v", when, run)
		}
		if got := shell(`find /disks -name '*.age' | cut -d/ -f3 | sort | xargs`); got != disks {
			t.Errorf("%s: the snapshots are on the disks %q, want %q", when, got, disks)
		}
	}
	const stale = "the host's mounts have changed"
	backup("with the first disk", 0, "", "a")
	shell("umount /mnt/backup")
	backup("without a disk", 6, stale, "a")
	shell("mount --bind /disks/b /mnt/backup; cp /disks/a/swarm/.swarmdr-store-* /mnt/backup/swarm")
	backup("with the second disk", 6, stale, "a")
	shell("systemctl restart " + agentUnit)
	backup("after a restart", 0, "", "a b")
	shell("umount /mnt/backup; systemctl restart " + agentUnit)
	backup("started without a disk", 6, "missing", "a b")
	if left := shell("find /mnt/backup -type f"); left != "" {
		t.Errorf("below the mount point: %s", left)
	}
	shell("mount --bind /disks/a /mnt/backup")
	backup("mounted after the start", 0, "", "a a b")
}
