package recovery_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// loseRaft removes the log. dockerd panics once it is unlocked, because the other managers have
// recorded the entries that it acknowledged.
func loseRaft(f *e2e.Fixture, broken, _ string) {
	f.Helper()
	f.Kill(broken)
	f.Check(os.RemoveAll(filepath.Join(f.Node(broken).SwarmDir(), "raft")))
}

// rollBack restores an older copy of the whole directory, as a VM snapshot would. dockerd usually
// panics. If the leader detects the shorter log in time, the manager recovers, and rollBack tries
// again.
func rollBack(f *e2e.Fixture, broken, leader string) {
	f.Helper()
	f.Stop(broken)
	old := f.TempDir()
	f.Check(os.CopyFS(old, os.DirFS(f.Node(broken).SwarmDir())))
	f.Start(broken)
	f.Unlock(broken)
	for round := range 6 {
		f.WantManagers(leader)
		for _, name := range []string{"later", "latest"} { // the first is acknowledged when the second comes
			name = fmt.Sprintf("%s-%d", name, round)
			f.Secrets(leader, name, 1)
			f.WaitFor(broken+" has written "+name, func() bool {
				return strings.Contains(f.On(broken, "log", "state", "secret"), name+"-0")
			})
		}
		f.Kill(broken)
		f.Check(os.RemoveAll(f.Node(broken).SwarmDir()))
		f.Check(os.CopyFS(f.Node(broken).SwarmDir(), os.DirFS(old)))
		if ends(f, broken, leader) {
			return
		}
	}
	f.Fatalf("%s has come back each time", broken)
}

// ends starts and unlocks dockerd, and reports whether it panics instead of catching up with the
// leader. The leader may take a few seconds to notice the manager.
func ends(f *e2e.Fixture, broken, leader string) (ended bool) {
	f.Helper()
	_ = f.Lab.Start(f.Context(), broken) // dockerd may crash before its API responds
	want, err := recovery.ReadPosition(f.Node(leader).SwarmDir())
	f.Check(err)
	f.Unlock(broken)
	f.WaitFor(broken+" ends or has what the leader has", func() bool {
		ended = f.Node(broken).PID() == 0
		at, err := recovery.ReadPosition(f.Node(broken).SwarmDir())
		return ended || err == nil && at.Index >= want.Index
	})
	if !ended {
		return false
	}
	log, err := os.ReadFile(f.Node(broken).LogFile())
	if err != nil || !strings.Contains(string(log), "is out of range [lastIndex(") {
		f.Errorf("%s did not end as one that was rolled back: %v", broken, err)
	}
	return true
}
