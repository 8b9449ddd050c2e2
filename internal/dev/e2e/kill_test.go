package e2e

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// killRounds spreads the kills over a cold backup, starting just before dockerd is stopped.
func killRounds() []time.Duration {
	step, n := 900*time.Millisecond, 4
	if inMatrix() {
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
	f := newFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.testKilled(f.others(f.leader())[0])
}

// testKilled kills cold backups at successive points. dockerd must be restarted and unlocked
// automatically, with no files left behind.
func (f *fixture) testKilled(node string) {
	for _, after := range killRounds() {
		f.killBackup(node, after, false)
		f.wantRecalled(node)
	}
	f.killBackup(node, 500*time.Millisecond, true)
	f.on(node, f.backupArgs()...) // the next run starts dockerd
	f.wantRecalled(node)
}

func (f *fixture) wantRecalled(node string, expected ...string) {
	f.Helper()
	f.waitFor("the record is gone", func() bool {
		_, err := os.Stat(f.record(node))
		return errors.Is(err, fs.ErrNotExist)
	})
	f.wantManagers(node, expected...)
	f.wantNothingLeft(node)
}

func (f *fixture) record(node string) string {
	return filepath.Join(f.node(node).Dir(), "swarmdr", "engine-down.json")
}

// killBackup starts a cold backup, and kills it at the given delay after it records the stop of
// dockerd. It optionally kills the guard too.
func (f *fixture) killBackup(node string, after time.Duration, guard bool) {
	f.Helper()
	cmd := f.command(node, f.backupArgs()...)
	f.check(cmd.Start())
	f.soon("the engine is about to be stopped", func() bool {
		_, err := os.Stat(f.record(node))
		return err == nil
	})
	guards := f.guards(cmd.Process.Pid)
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
func (f *fixture) guards(parent int) []int {
	f.Helper()
	var pids []int
	f.waitFor("the guard runs", func() bool {
		pids = f.guardsOf(parent)
		return len(pids) > 0
	})
	return pids
}

// guardsOf returns the guards that are running now.
func (f *fixture) guardsOf(parent int) (pids []int) {
	f.Helper()
	stats, err := filepath.Glob("/proc/[0-9]*/stat")
	f.check(err)
	for _, path := range stats {
		if isGuard(filepath.Dir(path), parent) {
			pid, err := strconv.Atoi(filepath.Base(filepath.Dir(path)))
			if err == nil {
				pids = append(pids, pid)
			}
		}
	}
	return pids
}

func isGuard(proc string, parent int) bool {
	stat, err := os.ReadFile(filepath.Join(proc, "stat"))
	if err != nil {
		return false
	}
	fields := strings.Fields(string(stat)[strings.LastIndexByte(string(stat), ')')+1:])
	cmdline, err := os.ReadFile(filepath.Join(proc, "cmdline"))
	return err == nil && fields[1] == strconv.Itoa(parent) && strings.Contains(string(cmdline), "\x00guard\x00")
}
