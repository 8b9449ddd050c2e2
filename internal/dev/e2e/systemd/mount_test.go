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
	h.unmountStore(t)
	backup("without a disk", 6, stale, "a")
	shell("mount --bind /disks/b /mnt/backup; cp /disks/a/swarm/.swarmdr-store-* /mnt/backup/swarm")
	backup("with the second disk", 6, stale, "a")
	shell("systemctl restart " + agentUnit)
	backup("after a restart", 0, "", "a b")
	h.unmountStore(t)
	shell("systemctl restart " + agentUnit)
	backup("started without a disk", 6, "missing", "a b")
	if left := shell("find /mnt/backup -type f"); left != "" {
		t.Errorf("below the mount point: %s", left)
	}
	shell("mount --bind /disks/a /mnt/backup")
	backup("mounted after the start", 0, "", "a a b")
}

// unmountStore tries again while the mount is busy, because the agent lists the store after each backup.
func (h agentHost) unmountStore(t *testing.T) {
	t.Helper()
	h.await(t, "the store is unmounted", "umount /mnt/backup")
}

// TestAgentStartsWhileTheStoreBlocks has a current systemd. A stopped bindfs stands for the server, because NFS needs
// the kernel of `make guest`.
func TestAgentStartsWhileTheStoreBlocks(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "bindfs")
	t.Parallel()
	h := agentHost{newHost(t)}
	h.binds = []string{"/dev/fuse"}
	h.boot(t)
	h.awaitDocker(t)
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	here(t, "sh", "-c", `cp $(command -v bindfs) $(ldd $(command -v bindfs) | grep -o '/[^ ]*libfuse[^ ]*') "$0"`, h.path("/opt"))
	h.follow(t, "systemctl --version | head -1",
		"docker swarm init --advertise-addr 127.0.0.1 >/dev/null",
		"mkdir /srv/export /srv/share /mnt/backup",
		"systemd-run --unit nas --service-type forking --setenv LD_LIBRARY_PATH=/opt /opt/bindfs -o attr_timeout=0,entry_timeout=0 /srv/export /srv/share",
		"mount --bind /srv/share /mnt/backup",
		"swarmdr setup --store file:///mnt/backup/swarm --new-kit kit.txt")
	const (
		dropIn = "/etc/systemd/system/swarmdr.service.d/setup.conf"
		backUp = "swarmdr agent run hot"
		// The agent must not run while bindfs stops. Unlike on NFS, no signal ends a process whose request bindfs has already read.
		restartBlocked = "systemctl stop swarmdr; systemctl kill --signal STOP nas; " +
			"timeout 80 systemctl start swarmdr && timeout 80 systemctl restart swarmdr; code=$?; " +
			"systemctl kill --signal CONT nas; [ $code = 0 ]"
	)
	t.Log("the drop-in of an earlier release")
	h.follow(t, `sed -i 's,"-/mnt","-/mnt/backup/swarm",' `+dropIn+" && systemctl daemon-reload",
		`swarmdr status 2>&1 | tr -s '\n ' ' ' | grep -o 'The agent cannot start.*swarmdr setup'`,
		"swarmdr setup && swarmdr config check >out && ! grep 'cannot start' out", restartBlocked, backUp)
	t.Log("a share that is mounted after the start")
	h.unmountStore(t)
	h.follow(t, "! "+backUp, restartBlocked, "mount --bind /srv/share /mnt/backup", backUp)
	t.Log("a share directly below the root, behind a link")
	h.follow(t, "systemctl stop swarmdr && umount /mnt/backup && mv /mnt/backup /nas && ln -s /nas /mnt/backup",
		"mount --bind /srv/share /nas && swarmdr setup", restartBlocked, backUp)
	for _, dir := range []string{"/etc", "/usr", "/var", "/run"} {
		h.follow(t, "touch /proc/$(systemctl show --value --property MainPID swarmdr)/root"+dir+"/file 2>&1 | grep Read-only")
	}
}
