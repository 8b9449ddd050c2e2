package agents_test

import (
	"fmt"
	"os"
	"regexp"
	"strconv"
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

	idleMemory = 16 << 10 // KiB of anonymous resident memory
)

// TestAgentIdle limits the memory of agents that only monitor. BenchmarkAgentIdle measures their processor time.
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
	peak := map[string]int{}
	for time.Since(begin) < idleFor {
		for _, name := range a.Managers() {
			peak[name] = max(peak[name], anonMemory(a, name))
		}
		time.Sleep(time.Second)
	}
	for _, name := range a.Managers() {
		t.Logf("%s: at most %.1f MiB anonymous resident", name, float64(peak[name])/1024)
		if peak[name] > idleMemory {
			t.Errorf("the agent of %s needs more than %d MiB", name, idleMemory>>10)
		}
	}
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
