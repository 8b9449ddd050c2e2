package node_test

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/nodetest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
)

const shortLimit = 2 * time.Second

// withTimeout returns a request whose first pause times out, as on a slow disk. later runs in each further pause.
func (r *rig) withTimeout(dir string, later func()) node.Request {
	r.hooks["pause app"] = func() {
		if r.pauses() == 1 {
			time.Sleep(shortLimit)
		} else {
			later()
		}
	}
	request := instantOf(bind(dir))
	request.Timeout = shortLimit
	return request
}

func TestFallbackAfterTimeout(t *testing.T) {
	large := strings.Repeat("text\n", 4<<20)
	for name, test := range map[string]struct {
		fileSystem, before, during string
		isInstant, isTorn          bool
	}{
		"log":       {fileSystem: "ext4", before: "access.log", during: "access.log", isInstant: true},
		"new file":  {fileSystem: "ext4", before: "old", during: "videos/new"},
		"busy file": {fileSystem: "ext4", before: "data.mdb", during: "data.mdb", isTorn: true},
		"idle file": {fileSystem: "tmpfs", before: "photo"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 1)
			dir := r.startOn(test.fileSystem)
			r.write(dir, files{test.before: large, "db/app.sqlite": "old", "db/app.sqlite-journal": "old"})
			r.hooks["copying path "+dir] = func() {
				r.write(dir, files{"db/app.sqlite": "live"})
				if test.during != "" {
					// A slow upload is repeated. After a removal, ext4 would give the new file the same inode.
					_ = os.Rename(dir+"/videos", fmt.Sprint(dir, time.Now().UnixNano()))
					r.write(dir, files{test.during: large})
				}
			}
			request := r.withTimeout(dir, func() {
				r.write(dir, files{"db/app.sqlite": "paused"})
				require.NoError(t, os.RemoveAll(dir+"/db/app.sqlite-journal"))
			})
			c := r.must(request).Copies[0]
			if r.pauses() != 2 || c.Instant != test.isInstant || c.Parts[0].LiveDatabase != test.isTorn {
				t.Errorf("after %d pauses, the backup is %+v", r.pauses(), c)
			}
			restored := r.restoreElsewhere(c)
			r.want(restored+"/db", files{"app.sqlite": "paused"})
			if got := nodetest.Files(t, restored); got[test.before] != large || (test.during != "" && got[test.during] != large) {
				t.Error("the restore lacks a file that stayed live")
			}
			if test.fileSystem == "tmpfs" && r.must(request).Copies[0].Instant {
				t.Error("the next backup has repeated the pause that timed out")
			}
		})
	}
}

// The container has mounted the whole disk, so there is no place for a local copy.
func TestBusyFileWithoutLocalCopy(t *testing.T) {
	r := newRig(t, 1)
	dir := r.startOn("ext4")
	r.Node.Run("other", "", engine.ContainerMount{Path: r.Binds + "/disk", Target: "/disk"})
	r.write(dir, files{"state": "old"})
	r.hooks["copying path "+dir] = func() { r.write(dir, files{"state": "new"}) }
	request := r.withTimeout(dir, func() {})
	request.MayStayLive = true
	for _, isTorn := range []bool{true, false} {
		c := r.must(request).Copies[0]
		if c.Parts[0].LiveDatabase != isTorn || c.Instant == isTorn {
			t.Errorf("with a limit of %s, the backup is %+v", request.Timeout, c)
		}
		r.want(r.restoreElsewhere(c), files{"state": "new"})
		request.Timeout = time.Minute
	}
}

// openSQLite returns a function that runs statements with one line of output, all in the same connection.
func openSQLite(t *testing.T, path string) func(string) string {
	tier.NeedCommands(t, "sqlite3")
	cmd := exec.Command("sqlite3", "-bail", path)
	in, err := cmd.StdinPipe()
	require.NoError(t, err)
	out, err := cmd.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, cmd.Start())
	t.Cleanup(func() { in.Close(); require.NoError(t, cmd.Wait()) })
	lines := bufio.NewScanner(out)
	return func(statements string) string {
		fmt.Fprintln(in, statements+";")
		lines.Scan()
		return lines.Text()
	}
}

func TestSQLiteReaderLock(t *testing.T) {
	tier.Need(t, tier.E2E)
	for _, fileSystem := range []string{"ext4", "tmpfs"} {
		t.Run(fileSystem, func(t *testing.T) {
			r := newRig(t, 1)
			dir := r.startOn(fileSystem)
			sql := openSQLite(t, dir+"/app.db")
			sql("CREATE TABLE t AS SELECT zeroblob(20000000); PRAGMA journal_mode=WAL")
			isLocked := func() bool { // the result has the frames of the WAL, and the frames that are in the main file
				fields := strings.Split(sql("INSERT INTO t VALUES (1); PRAGMA wal_checkpoint"), "|")
				return fields[1] != fields[2]
			}
			isLocked()
			r.hooks["copying path "+dir] = func() { isLocked() }
			var rows string
			request := r.withTimeout(dir, func() {
				if !isLocked() {
					t.Error("a checkpoint has changed the main file")
				}
				rows = sql("SELECT count(*) FROM t")
			})
			restored := openSQLite(t, r.restoreElsewhere(r.must(request).Copies[0])+"/app.db")
			if restored("PRAGMA integrity_check") != "ok" || restored("SELECT count(*) FROM t") != rows {
				t.Errorf("the restored database is damaged, or lacks some of %s rows", rows)
			}
			if isLocked() {
				t.Error("the lock has outlasted the backup")
			}

			released := make(chan struct{})
			r.hooks["released the lock on SQLite in path "+dir+" early: not enough disk space"] = func() { close(released) }
			r.hooks["pause app"] = nil
			require.NoError(t, exec.Command("fallocate", "--length=300M", dir+"/../filler").Run())
			_, _ = r.try(request) // it may still succeed, with an upload during the pause
			select {
			case <-released:
			default:
				t.Errorf("the lock was kept on a full disk: %q", r.events)
			}
		})
	}
}
