package agents_test

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const (
	// idleFor covers two checks of the store and one of the log.
	idleFor = 11 * time.Minute
	// ticks of /proc/PID/stat are 10 ms: sysconf(_SC_CLK_TCK) is 100 on Linux.
	tick = 10 * time.Millisecond

	idleMemory = 16 << 10 // KiB of anonymous resident memory
	idleShare  = 0.002    // of a core
)

// TestAgentIdle measures agents that only monitor. It includes their child processes, which check the
// store and the log.
func TestAgentIdle(t *testing.T) {
	tier.Need(t, tier.Matrix)
	f := e2e.NewLoneFixture(t, lab.Options{Managers: 3, Autolock: true})
	f.Populate("m1")
	f.On("m1", "volume", "policy", "--exclude", "image:swarmdr/task")
	a := f.Agents()
	a.Configure("  - {name: hot, cron: '@yearly', run: [backup, --mode, hot]}\n")
	a.StartAgent("m1", "m2", "m3")
	first := map[string]time.Time{}
	for _, name := range a.Managers() {
		first[name] = a.Report(name).At
	}
	for _, name := range a.Managers() { // startup is over
		a.ReportOf(name, "three looks", func(r health.Report) bool { return r.Data != nil && r.At.Sub(first[name]) > 30*time.Second })
	}
	// After a warning about data, an agent checks the store every minute and is not idle.
	for _, finding := range a.Report("m1").Data.Findings {
		if finding.Status != quorum.StatusOK {
			t.Fatalf("the swarm has the finding %+v", finding)
		}
	}
	begin := time.Now()
	before := map[string]time.Duration{}
	for _, name := range a.Managers() {
		before[name] = cpu(a, name)
	}
	peak := map[string]int{}
	for time.Since(begin) < idleFor {
		for _, name := range a.Managers() {
			peak[name] = max(peak[name], anonMemory(a, name))
		}
		time.Sleep(time.Second)
	}
	for _, name := range a.Managers() {
		share := float64(cpu(a, name)-before[name]) / float64(time.Since(begin))
		t.Logf("%s: at most %.1f MiB anonymous resident, %.3f %% of a core", name, float64(peak[name])/1024, share*100)
		if peak[name] > idleMemory || share > idleShare {
			t.Errorf("the agent of %s needs more than %d MiB or %.1f %%", name, idleMemory>>10, idleShare*100)
		}
	}
}

// cpu returns the CPU time of the agent and its exited children: proc(5), fields 14 to 17 of stat.
func cpu(a *e2e.Agents, name string) time.Duration {
	a.Helper()
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", a.Running[name].Cmd.Process.Pid))
	a.Check(err)
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	var used time.Duration
	for _, field := range fields[11:15] {
		n, err := strconv.Atoi(field)
		a.Check(err)
		used += time.Duration(n) * tick
	}
	return used
}

// anonMemory returns the agent's anonymous resident memory in KiB. It omits the
// pages of the executable, which the kernel can reclaim.
func anonMemory(a *e2e.Agents, name string) int {
	a.Helper()
	status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", a.Running[name].Cmd.Process.Pid))
	a.Check(err)
	n, err := strconv.Atoi(regexp.MustCompile(`RssAnon:\s+(\d+) kB`).FindStringSubmatch(string(status))[1])
	a.Check(err)
	return n
}
