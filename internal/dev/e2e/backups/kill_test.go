package backups_test

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// killRounds spreads the kills over a cold backup, starting just before dockerd is stopped.
func killRounds() []time.Duration {
	step, n := 900*time.Millisecond, 4
	if e2e.InMatrix() {
		step, n = 150*time.Millisecond, 24
	}
	var after []time.Duration
	for i := range n {
		after = append(after, time.Duration(i)*step)
	}
	return after
}

// TestKillBackup kills cold backups at many points. TestBackup runs a sample.
func TestKillBackup(t *testing.T) {
	tier.Need(t, tier.Matrix)
	f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: true})
	testKilled(f, f.Others(f.Leader())[0])
}

// testKilled kills cold backups at successive points. dockerd must be restarted and unlocked
// automatically, with no files left behind.
func testKilled(f *e2e.Fixture, node string) {
	for _, after := range killRounds() {
		killBackup(f, node, after, false)
		f.WantRecalled(node)
	}
	killBackup(f, node, 500*time.Millisecond, true)
	f.On(node, f.BackupArgs()...) // the next run starts dockerd
	f.WantRecalled(node)
}

// killBackup starts a cold backup, and kills it at the given delay after it records the stop of
// dockerd. It optionally kills the guard too.
func killBackup(f *e2e.Fixture, node string, after time.Duration, guard bool) {
	f.Helper()
	cmd := f.Command(node, f.BackupArgs()...)
	f.Check(cmd.Start())
	f.Soon("the engine is about to be stopped", func() bool {
		_, err := os.Stat(f.Record(node))
		return err == nil
	})
	guards := guards(f, cmd.Process.Pid)
	time.Sleep(after)
	if guard {
		for _, pid := range guards {
			if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
				f.Errorf("kill guard: %v", err)
			}
		}
	}
	if err := cmd.Process.Kill(); err != nil && !errors.Is(err, os.ErrProcessDone) {
		f.Fatal(err)
	}
	err := cmd.Wait()
	f.Logf("killed %v after the record was written: %v", after, err)
}

// guards are the guard processes that a backup started; they are its children
// until it dies.
func guards(f *e2e.Fixture, parent int) []int {
	f.Helper()
	var pids []int
	f.WaitFor("the guard runs", func() bool {
		pids = f.GuardsOf(parent)
		return len(pids) > 0
	})
	return pids
}
