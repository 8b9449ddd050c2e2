package backups_test

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/raftlog"
)

// TestFilesLeftEmpty recovers a sole manager whose small files a full disk has left empty, truncated
// or zeroed. dockerd does not recover from that by itself.
func TestFilesLeftEmpty(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: c.Autolock, Dockerd: c.Engine})
		f.Populate("m1")
		acked := f.Secrets("m1", "acked", 3)
		f.Kill("m1")
		file := func(name string) string { return filepath.Join(f.Node("m1").SwarmDir(), name) }
		tasks, err := os.Stat(file("worker/tasks.db"))
		f.Check(err)
		f.Check(errors.Join(
			os.Truncate(file("docker-state.json"), 0),
			os.WriteFile(file("state.json"), make([]byte, 80), 0o600),
			os.Truncate(file("worker/tasks.db"), tasks.Size()/2),
		))
		if err := f.Lab.Start(f.Context(), "m1"); err == nil && f.HasLeader("m1") {
			t.Fatal("dockerd comes back by itself")
		}
		flags := []string{"--method", "auto"}
		f.BringBack("m1", flags, nil)
		f.WantSecrets("m1", acked)
		f.WantKey("m1", c.Autolock)
	})
}

// TestBoundDirectory: a recovery refuses to swap a directory that is a mount point, before it stops
// anything. It succeeds after the hint is followed.
func TestBoundDirectory(t *testing.T) {
	e2e.OnOneEngine(t, true, recoverBoundDirectory)
}

func recoverBoundDirectory(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	survivor, others, acked := f.Establish()
	f.Destroy(others...)
	dir := f.Node(survivor).SwarmDir()
	in := func(line string) {
		t.Helper()
		f.Succeed(survivor, strings.ReplaceAll(line, "DIR", dir))
	}
	f.Kill(survivor)
	in("mount --bind DIR DIR")
	f.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) }) // unless it is done below
	f.Start(survivor)
	flags := f.RecoverFlags(e2e.SwarmCase{Method: "auto"}, others)
	out, code := f.Shell(survivor, "swarmdr recover plan "+strings.Join(flags, " ")+" 2>&1")
	if code != 3 || !strings.Contains(out, "is a mount point") || !strings.Contains(out, "cp -a DIR DIR.copy") {
		t.Errorf("exit %d\n%s", code, out)
	}
	f.Kill(survivor)
	for _, line := range []string{"cp -a DIR DIR.copy", "umount DIR", "mv DIR DIR.before", "mv DIR.copy DIR"} {
		in(line)
	}
	f.Start(survivor)
	f.BringBack(survivor, flags, others)
	f.WantSame(survivor, acked)
}

// TestUnreadSegmentDamaged damages a segment that --max-snapshots has kept. dockerd starts without
// reading it, so a backup must work too.
func TestUnreadSegmentDamaged(t *testing.T) {
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		keep := uint64(5)
		f.SetRaft("m1", func(s *swarm.Spec) { s.Raft.KeepOldSnapshots, s.Raft.SnapshotInterval = &keep, 100 })
		bulk(f, 65<<20) // more than a segment, in 166 entries
		acked := f.Secrets("m1", "acked", 100)
		f.WaitFor("there is a raft snapshot in the second segment", func() bool {
			log, err := raftlog.Open(os.DirFS(f.Node("m1").SwarmDir()), nil)
			return err == nil && len(log.Segments()) == 2 && log.RaftSnapshot().Index >= 200
		})
		f.Stop("m1")
		f.Flip(f.WalFile("m1"), 1<<20, 1)
		f.Start("m1")
		f.Unlock("m1")
		f.WaitFor("m1 leads", func() bool { return f.HasLeader("m1") })
		f.WantSecrets("m1", acked)

		f.WantPrinted("m1", []string{"log", "verify"}, "dockerd skips this part")
		f.Backup("m1", "--mode", "hot")
	})
}
