package backups_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
)

// testHolderKilled kills a roller while it has a manager stopped. A second, waiting roller takes over
// only after the lease expires, and finishes.
func testHolderKilled(f *e2e.Fixture, ttl time.Duration) {
	f.WantAllUp()
	leader := f.Leader()
	through := f.Others(leader)
	w := f.Watch()
	r := roller(f, through[0])
	r.TTL = ttl
	release := f.BlockStart(through[1])
	first := roll(f, r)
	f.AwaitStopped(through[1])
	r = roller(f, leader)
	r.Wait = 10 * time.Minute
	second := roll(f, r)
	f.Check(first.cmd.Process.Kill())
	_ = first.cmd.Wait()
	release()
	was := f.Held(leader)
	f.WaitFor("the lease is taken over", func() bool { return f.Held(leader).Nonce != was.Nonce })
	if took := time.Since(was.Renewed); took < was.TTL || was.TTL < ttl {
		f.Errorf("taken over %v after it was renewed, the lease lives for %v", took, was.TTL)
	}
	second.wantDone()
	w.End(1, f.Managers()...)
	f.WantAllUp()
}

// testRollPartition partitions the roller's manager while another manager is down. The roller aborts,
// with dockerd running everywhere. A second roller continues after the lease expires.
func testRollPartition(f *e2e.Fixture) {
	f.WantAllUp()
	leader := f.Leader()
	through, victim := f.Others(leader)[0], f.Others(leader)[1]
	release := f.BlockStart(victim)
	p := roll(f, roller(f, through))
	f.AwaitStopped(victim)
	f.Check(f.Lab.Partition(through, f.Others(through)...))
	release()
	r, stderr, code := p.wait()
	if code == 0 || !strings.Contains(stderr, "stopped at") || !strings.Contains(stderr, "the lease is lost") {
		f.Errorf("exit %d\n%s", code, stderr)
	}
	if left := r.Managers[len(r.Managers)-1]; left.State != backup.StateWaiting {
		f.Errorf("it went on: %+v", r.Managers)
	}
	for _, name := range f.Managers() {
		f.WaitFor("the engine of "+name+" runs", func() bool { return f.Node(name).PID() != 0 })
	}
	f.Check(f.Lab.Heal())
	f.WantAllUp()
	w := f.Watch()
	again := roller(f, f.Leader())
	again.Wait = time.Minute
	roll(f, again).wantDone()
	w.End(1, f.Managers()...)
}

// testLeaseLostMidUpload takes the lease away during the upload of a snapshot. No other manager is
// stopped, the upload completes, and the next rolling backup succeeds.
func testLeaseLostMidUpload(f *e2e.Fixture) {
	f.WantAllUp()
	bulk(f, 24<<20)
	w := f.Watch()
	p := roll(f, roller(f, "m1"))
	uploader := pauseUpload(f)
	_, err := f.Client("m1").ConfigRemove(f.Context(), lease.Name, client.ConfigRemoveOptions{})
	f.Check(err)
	r, stderr, code := p.wait()
	if code != 3 || !strings.Contains(stderr, "the lease is lost") || len(r.Managers) != 3 || r.Managers[1].State != backup.StateWaiting {
		f.Errorf("exit %d, %+v\n%s", code, r, stderr)
	}
	f.Check(uploader.Signal(syscall.SIGCONT))
	f.WaitFor("the upload ends", func() bool {
		_, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", uploader.Pid))
		return err != nil
	})
	w.End(1, r.Managers[0].Hostname)
	roll(f, roller(f, f.Leader())).wantDone()
	f.On("w1", "snapshot", "verify", "--all", "--store", f.Store())
}

// pauseUpload waits for a process that writes to the store, and suspends it.
func pauseUpload(f *e2e.Fixture) *os.Process {
	f.Helper()
	var uploader *os.Process
	f.Soon("a snapshot is on its way into the store", func() bool {
		open, _ := filepath.Glob("/proc/[0-9]*/fd/*") // processes may exit meanwhile
		for _, fd := range open {
			info, err := os.Stat(fd)
			if err != nil || info.Size() < 1<<20 { // skip the test write to the store
				continue
			}
			if file, _ := os.Readlink(fd); strings.HasPrefix(file, f.StoreDir()+"/") {
				pid, err := strconv.Atoi(strings.Split(fd, "/")[2])
				f.Check(err)
				uploader, err = os.FindProcess(pid)
				f.Check(errors.Join(err, uploader.Signal(syscall.SIGSTOP)))
				return true
			}
		}
		return false
	})
	return uploader
}

// testOneOfThreeDown expects the roller to refuse without changing anything.
func testOneOfThreeDown(f *e2e.Fixture) {
	f.WantAllUp()
	f.Kill("m3")
	wantOneDown(f)
	w := f.Watch()
	r, stderr, code := roll(f, roller(f, "m1")).wait()
	if code != 3 || !strings.Contains(stderr, "1 of 3 would be left, 2 needed") {
		f.Errorf("exit %d, %+v\n%s", code, r, stderr)
	}
	w.End(1, "m3")
	revive(f, "m3")
}

// testOneOfManyDown expects the roller to back up the other managers, and to report the missing
// manager.
func testOneOfManyDown(f *e2e.Fixture) {
	f.WantAllUp()
	f.Kill("m3")
	wantOneDown(f)
	w := f.Watch()
	r, stderr, code := roll(f, roller(f, "m1")).wait()
	if code != 1 || !strings.Contains(stderr, "m3 was unreachable") {
		f.Errorf("exit %d, %+v\n%s", code, r, stderr)
	}
	for _, m := range r.Managers {
		if (m.State == backup.StateDone) == (m.Hostname == "m3") {
			f.Errorf("%+v", m)
		}
	}
	w.End(2, f.Managers()...)
	revive(f, "m3")
}

// revive starts and unlocks a manager.
func revive(f *e2e.Fixture, name string) {
	f.Helper()
	f.Start(name)
	if f.Lab.Autolock() {
		c, err := engine.Connect(f.Node(name).DockerHost(), engine.Options{})
		f.Check(err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
		defer cancel()
		f.Check(c.Unlock(ctx, f.UnlockKey()))
	}
	f.WantAllUp()
}
