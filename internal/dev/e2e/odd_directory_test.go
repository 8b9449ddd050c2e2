package e2e

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// TestFilesLeftEmpty recovers a sole manager whose small files a full disk has left empty, truncated
// or zeroed. dockerd does not recover from that by itself.
func TestFilesLeftEmpty(t *testing.T) {
	tier.Need(t, tier.E2E)
	onEngines(t, func(t *testing.T, c swarmCase) {
		f := newFixture(t, lab.Options{Managers: 1, Autolock: c.autolock, Dockerd: c.engine})
		f.populate("m1")
		acked := f.secrets("m1", "acked", 3)
		f.kill("m1")
		file := func(name string) string { return filepath.Join(f.node("m1").SwarmDir(), name) }
		tasks, err := os.Stat(file("worker/tasks.db"))
		f.check(err)
		f.check(errors.Join(
			os.Truncate(file("docker-state.json"), 0),
			os.WriteFile(file("state.json"), make([]byte, 80), 0o600),
			os.Truncate(file("worker/tasks.db"), tasks.Size()/2),
		))
		if err := f.lab.Start(f.Context(), "m1"); err == nil && f.hasLeader("m1") {
			t.Fatal("dockerd comes back by itself")
		}
		flags := []string{"--method", "auto"}
		f.bringBack("m1", flags, nil)
		f.wantSecrets("m1", acked)
		f.wantKey("m1", c.autolock)
	})
}

// TestBoundDirectory: a recovery refuses to swap a directory that is a mount point, before it stops
// anything. It succeeds after the hint is followed.
func TestBoundDirectory(t *testing.T) {
	onOldestAndNewest(t, true, recoverBoundDirectory)
}

func recoverBoundDirectory(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	survivor, others, acked := f.establish()
	f.destroy(others...)
	dir := f.node(survivor).SwarmDir()
	in := func(line string) {
		t.Helper()
		f.succeed(survivor, strings.ReplaceAll(line, "DIR", dir))
	}
	f.kill(survivor)
	in("mount --bind DIR DIR")
	f.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // unless it is done below
	f.start(survivor)
	flags := f.recoverFlags(swarmCase{method: "auto"}, others)
	out, code := f.shell(survivor, "swarmdr recover plan "+strings.Join(flags, " ")+" 2>&1")
	if code != 3 || !strings.Contains(out, "is a mount point") || !strings.Contains(out, "cp -a DIR DIR.copy") {
		t.Errorf("exit %d\n%s", code, out)
	}
	f.kill(survivor)
	for _, line := range []string{"cp -a DIR DIR.copy", "umount DIR", "mv DIR DIR.before", "mv DIR.copy DIR"} {
		in(line)
	}
	f.start(survivor)
	f.bringBack(survivor, flags, others)
	f.wantSame(survivor, acked)
}

// TestUnreadSegmentDamaged damages a segment that --max-snapshots has kept. dockerd starts without
// reading it, so a backup must work too.
func TestUnreadSegmentDamaged(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(1, 0))
		keep := uint64(5)
		f.setRaft("m1", func(s *swarm.Spec) { s.Raft.KeepOldSnapshots, s.Raft.SnapshotInterval = &keep, 100 })
		f.bulk(65 << 20) // more than a segment, in 166 entries
		acked := f.secrets("m1", "acked", 100)
		f.waitFor("there is a raft snapshot in the second segment", func() bool {
			log, err := raftlog.Open(os.DirFS(f.node("m1").SwarmDir()), nil)
			return err == nil && len(log.Segments()) == 2 && log.RaftSnapshot().Index >= 200
		})
		f.stop("m1")
		f.flip(f.walFile("m1"), 1<<20, 1)
		f.start("m1")
		f.unlock("m1")
		f.waitFor("m1 leads", func() bool { return f.hasLeader("m1") })
		f.wantSecrets("m1", acked)

		f.wantPrinted("m1", []string{"log", "verify"}, "dockerd skips this part")
		f.backup("m1", "--mode", "hot")
	})
}
