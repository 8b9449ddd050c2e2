package e2e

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

	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lease"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
)

// testHolderKilled kills a roller while it has a manager stopped. A second, waiting roller takes over
// only after the lease expires, and finishes.
func (f *fixture) testHolderKilled(ttl time.Duration) {
	f.wantAllUp()
	leader := f.leader()
	through := f.others(leader)
	w := f.watch()
	r := f.roller(through[0])
	r.TTL = ttl
	release := f.blockStart(through[1])
	first := f.roll(r)
	f.awaitStopped(through[1])
	r = f.roller(leader)
	r.Wait = 10 * time.Minute
	second := f.roll(r)
	f.check(first.cmd.Process.Kill())
	_ = first.cmd.Wait()
	release()
	was := f.held(leader)
	f.waitFor("the lease is taken over", func() bool { return f.held(leader).Nonce != was.Nonce })
	if took := time.Since(was.Renewed); took < was.TTL || was.TTL < ttl {
		f.Errorf("taken over %v after it was renewed, the lease lives for %v", took, was.TTL)
	}
	second.wantDone()
	w.end(1, f.managers()...)
	f.wantAllUp()
}

// testRollPartition partitions the roller's manager while another manager is down. The roller aborts,
// with dockerd running everywhere. A second roller continues after the lease expires.
func (f *fixture) testRollPartition() {
	f.wantAllUp()
	leader := f.leader()
	through, victim := f.others(leader)[0], f.others(leader)[1]
	release := f.blockStart(victim)
	p := f.roll(f.roller(through))
	f.awaitStopped(victim)
	f.check(f.lab.Partition(through, f.others(through)...))
	release()
	r, stderr, code := p.wait()
	if code == 0 || !strings.Contains(stderr, "stopped at") || !strings.Contains(stderr, "the lease is lost") {
		f.Errorf("exit %d\n%s", code, stderr)
	}
	if left := r.Managers[len(r.Managers)-1]; left.State != backup.StateWaiting {
		f.Errorf("it went on: %+v", r.Managers)
	}
	for _, name := range f.managers() {
		f.waitFor("the engine of "+name+" runs", func() bool { return f.node(name).PID() != 0 })
	}
	f.check(f.lab.Heal())
	f.wantAllUp()
	w := f.watch()
	again := f.roller(f.leader())
	again.Wait = time.Minute
	f.roll(again).wantDone()
	w.end(1, f.managers()...)
}

// testLeaseLostMidUpload takes the lease away during the upload of a snapshot. No other manager is
// stopped, the upload completes, and the next rolling backup succeeds.
func (f *fixture) testLeaseLostMidUpload() {
	f.wantAllUp()
	f.bulk(24 << 20)
	w := f.watch()
	p := f.roll(f.roller("m1"))
	uploader := f.pauseUpload()
	_, err := f.client("m1").ConfigRemove(f.Context(), lease.Name, client.ConfigRemoveOptions{})
	f.check(err)
	r, stderr, code := p.wait()
	if code != 3 || !strings.Contains(stderr, "the lease is lost") || len(r.Managers) != 3 || r.Managers[1].State != backup.StateWaiting {
		f.Errorf("exit %d, %+v\n%s", code, r, stderr)
	}
	f.check(uploader.Signal(syscall.SIGCONT))
	f.waitFor("the upload ends", func() bool {
		_, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", uploader.Pid))
		return err != nil
	})
	w.end(1, r.Managers[0].Hostname)
	f.roll(f.roller(f.leader())).wantDone()
	f.on("w1", "snapshot", "verify", "--all", "--store", f.store())
}

// pauseUpload waits for a process that writes to the store, and suspends it.
func (f *fixture) pauseUpload() *os.Process {
	f.Helper()
	var uploader *os.Process
	f.soon("a snapshot is on its way into the store", func() bool {
		open, _ := filepath.Glob("/proc/[0-9]*/fd/*") // processes may exit meanwhile
		for _, fd := range open {
			info, err := os.Stat(fd)
			if err != nil || info.Size() < 1<<20 { // skip the test write to the store
				continue
			}
			if file, _ := os.Readlink(fd); strings.HasPrefix(file, f.storeDir()+"/") {
				pid, err := strconv.Atoi(strings.Split(fd, "/")[2])
				f.check(err)
				uploader, err = os.FindProcess(pid)
				f.check(errors.Join(err, uploader.Signal(syscall.SIGSTOP)))
				return true
			}
		}
		return false
	})
	return uploader
}

// testOneOfThreeDown expects the roller to refuse without changing anything.
func (f *fixture) testOneOfThreeDown() {
	f.wantAllUp()
	f.kill("m3")
	f.wantOneDown()
	w := f.watch()
	r, stderr, code := f.roll(f.roller("m1")).wait()
	if code != 3 || !strings.Contains(stderr, "1 of 3 would be left, 2 needed") {
		f.Errorf("exit %d, %+v\n%s", code, r, stderr)
	}
	w.end(1, "m3")
	f.revive("m3")
}

// testOneOfManyDown expects the roller to back up the other managers, and to report the missing
// manager.
func (f *fixture) testOneOfManyDown() {
	f.wantAllUp()
	f.kill("m3")
	f.wantOneDown()
	w := f.watch()
	r, stderr, code := f.roll(f.roller("m1")).wait()
	if code != 1 || !strings.Contains(stderr, "m3 was unreachable") {
		f.Errorf("exit %d, %+v\n%s", code, r, stderr)
	}
	for _, m := range r.Managers {
		if (m.State == backup.StateDone) == (m.Hostname == "m3") {
			f.Errorf("%+v", m)
		}
	}
	w.end(2, f.managers()...)
	f.revive("m3")
}

// revive starts and unlocks a manager.
func (f *fixture) revive(name string) {
	f.Helper()
	f.start(name)
	if f.lab.Autolock() {
		c, err := engine.Connect(f.node(name).DockerHost(), engine.Options{})
		f.check(err)
		defer c.Close()
		ctx, cancel := context.WithTimeout(f.Context(), time.Minute)
		defer cancel()
		f.check(c.Unlock(ctx, f.unlockKey()))
	}
	f.wantAllUp()
}
