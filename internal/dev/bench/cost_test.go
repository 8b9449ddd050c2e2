// Package bench contains the benchmarks that docs/performance.md reports. Each operation alternates
// with its baseline in one run, because machines differ and are noisy.
package bench

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// cost is the wall time and CPU time of an operation.
type cost struct{ wall, cpu time.Duration }

func (c *cost) add(f func()) { c.measure(syscall.RUSAGE_SELF, f) }

// addChildren is like add, but counts the CPU time of child processes.
func (c *cost) addChildren(f func()) { c.measure(syscall.RUSAGE_CHILDREN, f) }

func (c *cost) measure(who int, f func()) {
	start, used := time.Now(), processors(who)
	f()
	c.wall += time.Since(start)
	c.cpu += processors(who) - used
}

// report reports the ratio of other to c, in wall time and CPU time. On a busy machine only the CPU
// ratio is meaningful.
func (c *cost) report(b *testing.B, other cost, unit string) {
	b.ReportMetric(other.wall.Seconds()/c.wall.Seconds(), unit)
	b.ReportMetric(other.cpu.Seconds()/c.cpu.Seconds(), unit+"-cpu")
}

func processors(who int) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(who, &u); err != nil {
		panic(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// run runs this tree's swarmdr and returns its peak resident memory in MiB, sampled every 5 ms. The
// kernel's figure for an exited process is unusable, because it starts at the parent's peak.
func run(b *testing.B, args ...string) float64 {
	b.Helper()
	return watch(b, exec.Command("../../../bin/swarmdr", args...))
}

func watch(b *testing.B, c *exec.Cmd) float64 {
	b.Helper()
	c.Stderr = os.Stderr
	require.NoError(b, c.Start())
	done := make(chan error, 1)
	go func() { done <- c.Wait() }()
	peakMiB := 0.0
	for {
		select {
		case err := <-done:
			require.NoError(b, err)
			return peakMiB
		case <-time.After(5 * time.Millisecond):
			peakMiB = max(peakMiB, peak(c.Process.Pid))
		}
	}
}

// peak returns 0 for a process that has just exited.
func peak(pid int) float64 {
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kib := 0.0
	if _, err := fmt.Sscan(rest, &kib); err != nil {
		return 0
	}
	return kib / 1024
}
