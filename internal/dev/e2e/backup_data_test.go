package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestBackupKeepsData backs up the follower that has the data of the application.
func TestBackupKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	onBothEnginesAndLocks(t, testBackupKeepsData)
}

// onBothEnginesAndLocks runs a test on the oldest Docker Engine with autolock and on the newest
// without. make matrix adds the other cases.
func onBothEnginesAndLocks(t *testing.T, test func(*testing.T, swarmCase)) {
	t.Helper()
	engines := installedFirst(t)
	if inMatrix() {
		onSwarms(t, engines, autolockFirst, test)
		return
	}
	onEach(t, []swarmCase{{engine: engines[0], autolock: true}, {engine: engines[1]}}, test)
}

// TestBackupAllowsDataMove accepts the risk that an explicit cold backup refuses.
func TestBackupAllowsDataMove(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := newFixture(t, lab.Options{Managers: 3})
	home := f.others(f.leader())[0]
	f.deployApplication(home, home, "db")
	pid := f.node(home).PID()
	out, warnings, code := f.try(home, f.backupArgs("--mode", "cold", "--allow-data-move", "-o", "json")...)
	if code != 0 || !strings.Contains(warnings, "service db could start on another node") {
		t.Fatalf("exit %d\n%s", code, warnings)
	}
	var result backup.Result
	f.decode(out, &result)
	if result.Mode != snapshot.Cold || affected(result.Impact.Separated) != "db" || f.node(home).PID() == pid {
		t.Errorf("mode %s, %+v; dockerd was process %d and is %d", result.Mode, result.Decision, pid, f.node(home).PID())
	}
}

func testBackupKeepsData(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	leader := f.leader()
	home := f.others(leader)[1] // not the first manager of a rolling backup
	app := f.deployApplication(leader, home, "web", "db", "byid", "byname", "bylabel", "panel", "monitor")
	agents := f.agents()
	agents.configure(onDemand)
	agents.startAgent(f.managers()...)

	app.testUnpinnedBackups(leader)

	f.succeed(leader, "docker service rm panel")
	app.services = without(app.services, "panel")
	f.succeed(leader, "docker service update --quiet --no-resolve-image --constraint-add node.hostname=="+home+" db")
	app.testPinnedBackups()
}

func (a *application) testUnpinnedBackups(leader string) {
	risk := "service db could start on another node, without its volume db on " + a.home
	pids := a.dockerdPIDs()
	a.wantExit(3, risk, a.home, "backup", "--mode", "cold")
	a.wantExit(3, "--allow-data-move", leader, "backup", "--all", "--mode", "cold")
	a.wantExit(0, risk, a.home, "backup", "--quiet")
	var result backup.Result
	a.decode(a.on(a.home, "backup", "-o", "json"), &result)
	if result.Mode != snapshot.Hot || result.Unmarked || !strings.Contains(result.HotReason, risk) || affected(result.Impact.Separated) != "db panel" {
		a.Errorf("mode %s, unmarked %v, %+v", result.Mode, result.Unmarked, result.Decision)
	}
	if now := a.dockerdPIDs(); !slices.Equal(now, pids) {
		a.Fatalf("a dockerd was restarted: processes %v, then %v", pids, now)
	}

	table, warnings, code := a.try(leader, "backup", "--all")
	if code != 0 || !strings.Contains(warnings, risk) {
		a.Fatalf("backup --all: exit %d\n%s%s", code, table, warnings)
	}
	for i, name := range a.managers() {
		want := map[bool]string{true: "hot", false: "cold"}[name == a.home]
		stopped := a.dockerdPIDs()[i] != pids[i]
		if !strings.Contains(strings.Join(strings.Fields(table), " "), name+" done "+want) || stopped != (want == "cold") {
			a.Errorf("%s: want a %s backup; dockerd was stopped: %v\n%s", name, want, stopped, table)
		}
	}
	a.wantData(a.home)
}

// testPinnedBackups takes two cold backups in a row: the second meets tasks that are restarting.
func (a *application) testPinnedBackups() {
	out, warnings, code := a.try(a.home, "backup", "--mode", "cold", "-o", "json")
	if code != 0 || !strings.Contains(warnings, "1 task of service db cannot run on any other node") {
		a.Fatalf("exit %d\n%s", code, warnings)
	}
	var first backup.Result
	a.decode(out, &first)
	if first.Mode != snapshot.Cold || affected(first.Impact.Stranded) != "byid bylabel byname db" {
		a.Errorf("mode %s, %+v", first.Mode, first.Decision)
	}
	if second := a.backup(a.home, "--lock-wait", "1m"); second.Mode != "cold" {
		a.Errorf("the second backup is %s", second.Mode)
	}
	a.wantData(a.home)
	// The swarm may still list the tasks from before the stop as running.
	for _, name := range []string{"db", "byid", "byname", "bylabel"} {
		a.waitFor("a container of "+name, func() bool {
			return a.succeed(a.home, "docker ps --quiet --filter label=com.docker.swarm.service.name="+name) != ""
		})
	}
}

func affected(all []workload.Affected) string {
	var names []string
	for _, a := range all {
		names = append(names, a.Service)
	}
	return strings.Join(names, " ")
}

// dockerdPIDs returns the process ID of each manager's dockerd.
func (f *fixture) dockerdPIDs() (pids []int) {
	f.Helper()
	for _, name := range f.managers() {
		pids = append(pids, f.node(name).PID())
	}
	return pids
}
