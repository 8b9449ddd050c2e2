package drills_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// TestDrillEngineEnds kills a drill's dockerd while it loads the log, as the OOM killer would. The
// drill must report the kill and the step.
func TestDrillEngineEnds(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1, Autolock: true})
	f.Populate("m1")
	f.Backup("m1", "--mode", "hot")
	b := f.Begin("m1", f.DrillArgs("", "--wait", "10s")...)
	host := 0
	f.Soon("the engine of the drill has opened its log", func() bool {
		if host == 0 {
			host = hostOfDrill(b.Cmd.Process.Pid)
		}
		return host != 0 && e2e.Exists(fmt.Sprintf("/proc/%d/root/run/exec/swarm/control.sock", host))
	})
	f.Check(b.Cmd.Process.Signal(syscall.SIGSTOP)) // until dockerd is dead
	wantExpendable(f, dockerdOf(f, host))
	wantInMemory(f, b.Cmd.Process.Pid)
	f.Check(syscall.Kill(dockerdOf(f, host), syscall.SIGKILL))
	f.Check(b.Cmd.Process.Signal(syscall.SIGCONT))
	out, stderr, code := b.End()
	if code != 1 || !strings.Contains(stderr, "the drill's dockerd exited: signal: killed: ") || !strings.Contains(stderr, "hint: see dockerd's output for the cause") {
		f.Errorf("exit %d\n%s%s", code, out, stderr)
	}
	last, err := drill.ReadLast(filepath.Join(f.Node("m1").Dir(), "swarmdr"))
	f.Check(err)
	if last == nil || last.OK || !strings.Contains(last.Error, "signal: killed") {
		f.Errorf("the last drill is %+v", last)
	}
	wantNoDrill(f, host)
}

// wantExpendable checks that the OOM killer prefers this process to the machine's other processes.
func wantExpendable(f *e2e.Fixture, pid int) {
	f.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid))
	f.Check(err)
	if score, err := strconv.Atoi(strings.TrimSpace(string(text))); err != nil || score <= 0 {
		f.Errorf("oom_score_adj of dockerd is %s, want more than 0", text)
	}
}

// wantInMemory checks that no unnamed file, such as the decrypted snapshot, is on a disk.
func wantInMemory(f *e2e.Fixture, pid int) {
	f.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	f.Check(err)
	unnamed := 0
	for _, file := range files {
		name, err := os.Readlink(file)
		f.Check(err)
		if !strings.HasSuffix(name, " (deleted)") {
			continue
		}
		unnamed++
		var st syscall.Statfs_t
		f.Check(syscall.Statfs(file, &st))
		if st.Type != unix.TMPFS_MAGIC {
			f.Errorf("%s is on a disk", name)
		}
	}
	if unnamed == 0 {
		f.Errorf("the opened snapshot is not among %q", files)
	}
}

// dockerdOf returns the PID of dockerd in a drill's sandbox.
func dockerdOf(f *e2e.Fixture, host int) int {
	f.Helper()
	for _, p := range processesOf(f, fmt.Sprintf("/proc/%d", host)) {
		name, err := os.ReadFile(filepath.Join(p, "comm"))
		if err == nil && strings.TrimSpace(string(name)) == "dockerd" {
			pid, err := strconv.Atoi(filepath.Base(p))
			f.Check(err)
			return pid
		}
	}
	f.Fatalf("no dockerd on the host of the drill, process %d", host)
	return 0
}

// TestDrillBehindNAT drills the snapshot of a manager that advertises an address which no
// interface of its host has.
func TestDrillBehindNAT(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 1})
	const outside = "203.0.113.5"
	init := fmt.Sprintf("docker swarm leave --force && docker swarm init --listen-addr %s:2377 --advertise-addr %s > /dev/null", f.Node("m1").Address, outside) // it prints a token
	f.Succeed("m1", init)
	f.Populate("m1")
	f.Backup("m1", "--mode", "hot")
	var r drill.Report
	f.Decode(f.On("m1", f.DrillArgs("", "-o", "json")...), &r)
	if !r.OK || !strings.HasPrefix(r.Contents.Address, outside) {
		t.Errorf("report %+v", r)
	}
}
