package bench

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// BenchmarkAgentIdle reports the processor time of the busiest of three agents that only monitor. It includes their child
// processes, which check the store and the log.
func BenchmarkAgentIdle(b *testing.B) {
	const (
		startup = 45 * time.Second
		round   = 220 * time.Second // three rounds cover two checks of the store and one of the log
	)
	nodes := labtest.Up(b, lab.Options{Managers: 3, Autolock: true}).Nodes()
	// The exclusion prevents a warning, after which an agent would check the store every minute.
	script := "docker service create --detach --no-resolve-image --mode global " + lab.TaskImage +
		" && swarmdr volume policy --exclude image:swarmdr/task"
	if out, err := nodes[0].Command(b.Context(), "sh", "-c", script).CombinedOutput(); err != nil {
		b.Fatalf("%v\n%s", err, out)
	}
	_, recipient, err := snapshot.GenerateIdentity()
	require.NoError(b, err)
	settings := fmt.Sprintf("stores: [%q]\nrecipients: [%q]\n", "file://"+b.TempDir(), recipient) +
		"schedules: [{name: hot, cron: '@yearly', run: [backup, --mode, hot]}]\n"
	var pids []int
	for _, n := range nodes {
		pids = append(pids, startAgent(b, n, settings))
	}
	time.Sleep(startup)
	before := map[int]time.Duration{}
	for _, pid := range pids {
		before[pid] = timeWithChildren(b, pid)
	}
	for b.Loop() {
		time.Sleep(round)
	}
	var busiest time.Duration
	for _, pid := range pids {
		busiest = max(busiest, timeWithChildren(b, pid)-before[pid])
	}
	b.ReportMetric(100*busiest.Seconds()/b.Elapsed().Seconds(), "%core")
}

// timeWithChildren returns the processor time of a process and its exited children: proc(5), fields 14 to 17 of stat.
func timeWithChildren(b *testing.B, pid int) time.Duration {
	const tick = 10 * time.Millisecond // sysconf(_SC_CLK_TCK) is 100 on Linux
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	require.NoError(b, err)
	fields := strings.Fields(string(stat[strings.LastIndexByte(string(stat), ')')+1:]))
	var used time.Duration
	for _, field := range fields[11:15] {
		n, err := strconv.Atoi(field)
		require.NoError(b, err)
		used += time.Duration(n) * tick
	}
	return used
}
