package backups_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"
	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestBackup takes every kind of backup of one autolocked swarm, and tests every refusal and failure.
func TestBackup(t *testing.T) {
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: true})
	leader := f.Leader()
	f.Populate(leader)
	follower := f.Others(leader)[0]

	t.Run("cold", func(t *testing.T) { testGood(f.With(t), follower, "cold") })
	t.Run("hot", func(t *testing.T) { testGood(f.With(t), follower, "hot") })
	t.Run("quiet", func(t *testing.T) { testQuiet(f.With(t), follower) })
	t.Run("leader", func(t *testing.T) { testGood(f.With(t), leader, "cold") })
	t.Run("by hand", func(t *testing.T) { testByHand(f.With(t), leader) })
	t.Run("log", func(t *testing.T) { testLog(f.With(t), leader) })
	t.Run("reading changes nothing", func(t *testing.T) { testReadOnly(f.With(t), follower) })
	t.Run("refusals", func(t *testing.T) { testRefusals(f.With(t), follower) })
	t.Run("disk full", func(t *testing.T) { testDiskFull(f.With(t), follower) })
	t.Run("killed", func(t *testing.T) {
		tier.Need(t, tier.E2E)
		testKilled(f.With(t), follower)
	})
	t.Run("no majority left", func(t *testing.T) { testUnsafe(f.With(t), leader, follower) })
}

func testGood(f *e2e.Fixture, node, mode string) {
	m := f.Backup(node, "--mode", mode)
	if m.Mode != mode || m.Hostname != node || !m.Contents.Autolock {
		f.Errorf("manifest %+v", m)
	}
	if mode == "cold" && m.DownMS == 0 || mode == "hot" && m.DownMS != 0 {
		f.Errorf("%s: down for %d ms", mode, m.DownMS)
	}
	// One config comes from populate. The first cold backup adds the lease.
	if m.Contents.Objects["secret"] != 3 || m.Contents.Objects["service"] != 1 || m.Contents.Objects["config"] != 2 {
		f.Errorf("objects %v", m.Contents.Objects)
	}
	if m.SealedSize > 200<<10 {
		f.Errorf("a snapshot of an idle manager has %d bytes", m.SealedSize)
	}
	f.Logf("%s backup of %s: %d KiB, engine down for %d ms", mode, node, m.SealedSize>>10, m.DownMS)
	f.WantManagers(node)
	full := f.On("w1", "snapshot", "verify", m.Name, "--store", f.Store(), "-i", f.Identity(), "--unlock-key-file", f.Lab.UnlockKeyFile())
	if !strings.Contains(full, "replayed") {
		f.Errorf("verify said\n%s", full)
	}
	if list := f.On("w1", "snapshot", "list", "--store", f.Store()); !strings.Contains(list, m.Name) {
		f.Errorf("%s is not listed:\n%s", m.Name, list)
	}
	f.WantNothingLeft(node)
}

// testByHand extracts a snapshot without swarmdr, using Debian's age, zstd and tar as the README
// describes, and reads its log.
func testByHand(f *e2e.Fixture, node string) {
	archives, err := filepath.Glob(filepath.Join(f.StoreDir(), "*/*/*.age"))
	if err != nil || len(archives) == 0 {
		f.Fatalf("archives: %v, %v", archives, err)
	}
	line := fmt.Sprintf("age -d -i identity.txt %s | zstd -d | tar -x", archives[0])
	f.Succeed(node, "set -o pipefail; "+line)
	out := f.On(node, "log", "state", "--dir", filepath.Join(f.Dir, "swarm"), "--unlock-key-file", f.Lab.UnlockKeyFile())
	if !strings.Contains(out, "secret            3") {
		f.Errorf("the log says\n%s", out)
	}
}

func testLog(f *e2e.Fixture, node string) {
	for _, source := range [][]string{
		{},
		{"--snapshot", "latest", "--store", f.Store(), "-i", f.Identity()},
	} {
		for _, args := range [][]string{{"log", "show"}, {"log", "show", "-o", "json"}, {"log", "state"}, {"log", "state", "secret", "-o", "json"}, {"log", "state", "service", "-o", "json"}} {
			out := f.On(node, append(args, source...)...)
			if strings.Contains(out, e2e.Canary) || strings.Contains(out, "SWMKEY") || strings.Contains(out, "SWMTKN") {
				f.Errorf("%v shows a secret", args)
			}
			if !strings.Contains(out, "secret") && !strings.Contains(out, "web") {
				f.Errorf("%v shows\n%s", args, out)
			}
		}
	}
	if out := f.On(node, "log", "state", "secret", "secret-1", "--reveal", "-o", "json"); !strings.Contains(out, "Y2FuYXJ5LTdmM2Et") {
		f.Errorf("--reveal shows no secret:\n%s", out)
	}
}

// testReadOnly compares a live directory before and after it is read. Only dockerd may have written to
// the log and the task database.
func testReadOnly(f *e2e.Fixture, node string) {
	before := snapshotOfTree(f, f.Node(node).SwarmDir())
	f.On(node, "log", "show")
	f.On(node, "log", "state")
	f.On(node, "quorum")
	after := snapshotOfTree(f, f.Node(node).SwarmDir())
	for path, was := range before {
		if now := after[path]; now != was && !strings.HasSuffix(path, ".wal") && !strings.HasPrefix(path, "worker") {
			f.Errorf("%s was %s and is %s", path, was, now)
		}
	}
	for path := range after {
		if before[path] == "" {
			f.Errorf("%s is new", path)
		}
	}
}

func snapshotOfTree(f *e2e.Fixture, dir string) map[string]string {
	f.Helper()
	tree := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := d.Info()
		rel, _ := filepath.Rel(dir, path)
		if err == nil {
			tree[rel] = fmt.Sprint(info.Mode(), info.Size(), info.ModTime())
		}
		return err
	})
	f.Check(err)
	return tree
}

func testRefusals(f *e2e.Fixture, node string) {
	tier.Need(f, tier.E2E)
	f.WantExit(2, "no recipient", node, "backup", "--store", f.Store())
	f.WantExit(2, "parse recipient", node, "backup", "--store", f.Store(), "--recipient", "age1nonsense")
	f.WantExit(2, "unknown mode", node, f.BackupArgs("--mode", "warm")...)
	f.WantExit(2, "file:///DIRECTORY", node, "backup", "--store", "ftp://x/y", "--recipient", f.Recipient)
	f.WantExit(6, "store", node, "backup", "--store", "file:///proc/1/nothing", "--recipient", f.Recipient)

	wrong := filepath.Join(f.Dir, "wrong.key")
	f.Write(wrong, "SWMKEY-1-"+strings.Repeat("A", 43))
	f.WantExit(4, "does not decrypt", node, f.BackupArgs("--unlock-key-file", wrong)...)
	f.Write(wrong, "SWMKEY-1-short")
	f.WantExit(4, wrong, node, f.BackupArgs("--unlock-key-file", wrong)...)

	f.WantExit(5, "worker", "w1", "log", "show", "--dir", f.Node("w1").SwarmDir())
	f.WantExit(5, "not a swarm directory", node, "log", "show", "--dir", f.Dir)
	f.WantExit(5, "not the swarm directory of a manager", "w1", f.BackupArgs("--mode", "cold")...)
	f.WantManagers(node)
}

// testDiskFull runs out of disk space for the copy at the start, in the store, and after dockerd has
// stopped. In the last case the stop command fills the disk.
func testDiskFull(f *e2e.Fixture, node string) {
	tier.Need(f, tier.E2E)
	small := tmpfs(f, "64k")
	f.WantExit(1, "no space left", node, f.BackupArgs("--config", config(f, node, small, ""))...)
	f.WantExit(6, "no space left", node, "backup", "--store", "file://"+small+"/store", "--recipient", f.Recipient)

	full := tmpfs(f, "4m")
	fill := fmt.Sprintf("head -c 8m /dev/zero > %s/fill;", full)
	f.WantExit(1, "no space left", node, f.BackupArgs("--config", config(f, node, full, fill))...)
	f.WantManagers(node)
	f.WantNothingLeft(node)
	if _, err := os.Stat(filepath.Join(full, "fill")); err != nil {
		f.Error("dockerd was not stopped before the disk was full")
	}
}

func tmpfs(f *e2e.Fixture, size string) string {
	f.Helper()
	dir, err := os.MkdirTemp(f.Dir, "tmpfs-")
	f.Check(err)
	f.Check(unix.Mount("tmpfs", dir, "tmpfs", 0, "size="+size))
	f.Cleanup(func() { // the guard may outlive the backup, and writes its log there
		f.WaitFor("nobody uses the file system", func() bool {
			err := unix.Unmount(dir, 0)
			if err != nil && !errors.Is(err, unix.EBUSY) {
				f.Fatal(err)
			}
			return err == nil
		})
	})
	return dir
}

// config returns a node's configuration with another state directory, and with a shell command that
// runs before dockerd is stopped.
func config(f *e2e.Fixture, node, stateDir, before string) string {
	f.Helper()
	data, err := os.ReadFile(f.Node(node).ConfigFile())
	f.Check(err)
	text := strings.Replace(string(data), filepath.Join(f.Node(node).Dir(), "swarmdr"), stateDir, 1)
	stop := fmt.Sprintf("stop: [sh, -c, %q]", fmt.Sprintf("%s exec %s lab stop --dir %s %s", before, e2e.Exe, f.Lab.Dir(), node))
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if strings.HasPrefix(strings.TrimSpace(line), "stop:") && before != "" {
			lines[i] = line[:strings.Index(line, "stop:")] + stop
		}
	}
	path := filepath.Join(f.Dir, filepath.Base(stateDir)+".yaml")
	f.Write(path, strings.Join(lines, "\n"))
	return path
}

func testUnsafe(f *e2e.Fixture, leader, follower string) {
	tier.Need(f, tier.E2E)
	gone := f.Others(leader)[1]
	f.Kill(gone)
	f.WaitFor("the loss of one is seen, and that no more may be stopped", func() bool {
		out, _, code := f.Try(follower, "quorum")
		return code == 1 && strings.Contains(out, "cannot be stopped safely") && f.Verdict(follower).Reachable == 2
	})
	f.WantExit(3, "not safe to stop", follower, f.BackupArgs()...)
	if m := f.Backup(follower, "--mode", "hot"); m.Mode != "hot" {
		f.Errorf("%+v", m)
	}
	f.Kill(leader)
	f.WaitFor("the quorum is seen to be lost", func() bool {
		_, _, code := f.Try(follower, "quorum")
		return code == 2
	})
	if m := f.Backup(follower, "--mode", "hot"); m.Contents.Objects["secret"] != 3 {
		f.Errorf("without a quorum: %+v", m)
	}
	f.WantExit(3, "not safe to stop", follower, f.BackupArgs()...)
}

// testQuiet: a backup from cron that waits for another backup and succeeds prints nothing.
func testQuiet(f *e2e.Fixture, node string) {
	stdout, stderr, code := f.Try(node, "backup", "--store", f.Store(), "--recipient", f.Recipient, "--mode", "hot", "--lock-wait", "1m", "--quiet")
	if code != 0 || stdout != "" || stderr != "" {
		f.Errorf("exit code %d, stdout %q, stderr %q", code, stdout, stderr)
	}
}

// bulk writes that many bytes to the log.
func bulk(f *e2e.Fixture, size int) {
	f.Helper()
	c := f.Client("m1")
	defer c.Close()
	const each = 400 << 10
	for i := range size / each {
		_, err := c.SecretCreate(f.Context(), client.SecretCreateOptions{Spec: swarm.SecretSpec{
			Annotations: swarm.Annotations{Name: fmt.Sprintf("bulk-%d", i)}, Data: []byte(strings.Repeat(e2e.Canary, each/len(e2e.Canary))),
		}})
		f.Check(err)
	}
}
