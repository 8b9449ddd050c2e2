package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// corruptWAL flips bytes in the middle of the log and starts dockerd, which rejects the log.
func (f *fixture) corruptWAL(broken, _ string) {
	f.Helper()
	f.kill(broken)
	f.flip(f.walFile(broken), 3000, 64)
	f.start(broken)
}

func (f *fixture) walFile(node string) string {
	f.Helper()
	files, err := filepath.Glob(filepath.Join(f.node(node).SwarmDir(), "raft/wal-v3-encrypted/*.wal"))
	if err != nil || len(files) == 0 {
		f.Fatalf("log of %s: %v, %v", node, files, err)
	}
	return files[0]
}

func (f *fixture) flip(path string, offset int64, n int) {
	f.Helper()
	file, err := os.OpenFile(path, os.O_RDWR, 0)
	f.check(err)
	defer file.Close()
	data := make([]byte, n)
	_, err = file.ReadAt(data, offset)
	f.check(err)
	for i := range data {
		data[i] ^= 0xff
	}
	_, err = file.WriteAt(data, offset)
	f.check(err)
}

// loseRaft removes the log. dockerd panics once it is unlocked, because the other managers have
// recorded the entries that it acknowledged.
func (f *fixture) loseRaft(broken, _ string) {
	f.Helper()
	f.kill(broken)
	f.check(os.RemoveAll(filepath.Join(f.node(broken).SwarmDir(), "raft")))
}

// rollBack restores an older copy of the whole directory, as a VM snapshot would. dockerd usually
// panics. If the leader detects the shorter log in time, the manager recovers, and rollBack tries
// again.
func (f *fixture) rollBack(broken, leader string) {
	f.Helper()
	f.stop(broken)
	old := f.TempDir()
	f.check(os.CopyFS(old, os.DirFS(f.node(broken).SwarmDir())))
	f.start(broken)
	f.unlock(broken)
	for round := range 6 {
		f.wantManagers(leader)
		for _, name := range []string{"later", "latest"} { // the first is acknowledged when the second comes
			name = fmt.Sprintf("%s-%d", name, round)
			f.secrets(leader, name, 1)
			f.waitFor(broken+" has written "+name, func() bool {
				return strings.Contains(f.on(broken, "log", "state", "secret"), name+"-0")
			})
		}
		f.kill(broken)
		f.check(os.RemoveAll(f.node(broken).SwarmDir()))
		f.check(os.CopyFS(f.node(broken).SwarmDir(), os.DirFS(old)))
		if f.ends(broken, leader) {
			return
		}
	}
	f.Fatalf("%s has come back each time", broken)
}

// ends starts and unlocks dockerd, and reports whether it panics instead of catching up with the
// leader. The leader may take a few seconds to notice the manager.
func (f *fixture) ends(broken, leader string) (ended bool) {
	f.Helper()
	_ = f.lab.Start(f.Context(), broken) // dockerd may crash before its API responds
	want, err := recovery.ReadPosition(f.node(leader).SwarmDir())
	f.check(err)
	f.unlock(broken)
	f.waitFor(broken+" ends or has what the leader has", func() bool {
		ended = f.node(broken).PID() == 0
		at, err := recovery.ReadPosition(f.node(broken).SwarmDir())
		return ended || err == nil && at.Index >= want.Index
	})
	if !ended {
		return false
	}
	log, err := os.ReadFile(f.node(broken).LogFile())
	if err != nil || !strings.Contains(string(log), "is out of range [lastIndex(") {
		f.Errorf("%s did not end as one that was rolled back: %v", broken, err)
	}
	return true
}
