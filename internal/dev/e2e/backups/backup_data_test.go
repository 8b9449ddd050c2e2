package backups_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/backup"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestBackupKeepsData backs up the follower that has the data of the application.
func TestBackupKeepsData(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnBothEnginesAndLocks(t, testBackupKeepsData)
}

// TestBackupAllowsDataMove accepts the risk that an explicit cold backup refuses.
func TestBackupAllowsDataMove(t *testing.T) {
	tier.Need(t, tier.E2E)
	f := e2e.NewFixture(t, lab.Options{Managers: 3})
	home := f.Others(f.Leader())[0]
	f.DeployApplication(home, home, "db")
	pid := f.Node(home).PID()
	out, warnings, code := f.Try(home, f.BackupArgs("--mode", "cold", "--allow-data-move", "-o", "json")...)
	if code != 0 || !strings.Contains(warnings, "service db could start on another node") {
		t.Fatalf("exit %d\n%s", code, warnings)
	}
	var result backup.Result
	f.Decode(out, &result)
	if result.Mode != snapshot.Cold || affected(result.Impact.Separated) != "db" || f.Node(home).PID() == pid {
		t.Errorf("mode %s, %+v; dockerd was process %d and is %d", result.Mode, result.Decision, pid, f.Node(home).PID())
	}
}

func testBackupKeepsData(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	leader := f.Leader()
	home := f.Others(leader)[1] // not the first manager of a rolling backup
	app := f.DeployApplication(leader, home, "web", "db", "byid", "byname", "bylabel", "panel", "monitor")
	agents := f.Agents()
	agents.Configure(e2e.OnDemand)
	agents.StartAgent(f.Managers()...)

	testUnpinnedBackups(app, leader)

	f.Succeed(leader, "docker service rm panel")
	app.Services = e2e.Without(app.Services, "panel")
	f.Succeed(leader, "docker service update --quiet --no-resolve-image --constraint-add node.hostname=="+home+" db")
	testPinnedBackups(app)
}

func testUnpinnedBackups(a *e2e.Application, leader string) {
	risk := "service db could start on another node, without its volume db on " + a.Home
	pids := dockerdPIDs(a.Fixture)
	a.WantExit(3, risk, a.Home, "backup", "--mode", "cold")
	a.WantExit(3, "--allow-data-move", leader, "backup", "--all", "--mode", "cold")
	a.WantExit(0, risk, a.Home, "backup", "--quiet")
	var result backup.Result
	a.Decode(a.On(a.Home, "backup", "-o", "json"), &result)
	if result.Mode != snapshot.Hot || result.Unmarked || !strings.Contains(result.HotReason, risk) || affected(result.Impact.Separated) != "db panel" {
		a.Errorf("mode %s, unmarked %v, %+v", result.Mode, result.Unmarked, result.Decision)
	}
	if now := dockerdPIDs(a.Fixture); !slices.Equal(now, pids) {
		a.Fatalf("a dockerd was restarted: processes %v, then %v", pids, now)
	}

	table, warnings, code := a.Try(leader, "backup", "--all")
	if code != 0 || !strings.Contains(warnings, risk) {
		a.Fatalf("backup --all: exit %d\n%s%s", code, table, warnings)
	}
	for i, name := range a.Managers() {
		want := map[bool]string{true: "hot", false: "cold"}[name == a.Home]
		stopped := dockerdPIDs(a.Fixture)[i] != pids[i]
		if !strings.Contains(strings.Join(strings.Fields(table), " "), name+" done "+want) || stopped != (want == "cold") {
			a.Errorf("%s: want a %s backup; dockerd was stopped: %v\n%s", name, want, stopped, table)
		}
	}
	a.WantData(a.Home)
}

// testPinnedBackups takes two cold backups in a row: the second meets tasks that are restarting.
func testPinnedBackups(a *e2e.Application) {
	out, warnings, code := a.Try(a.Home, "backup", "--mode", "cold", "-o", "json")
	if code != 0 || !strings.Contains(warnings, "1 task of service db cannot run on any other node") {
		a.Fatalf("exit %d\n%s", code, warnings)
	}
	var first backup.Result
	a.Decode(out, &first)
	if first.Mode != snapshot.Cold || affected(first.Impact.Stranded) != "byid bylabel byname db" {
		a.Errorf("mode %s, %+v", first.Mode, first.Decision)
	}
	if second := a.Backup(a.Home, "--lock-wait", "1m"); second.Mode != "cold" {
		a.Errorf("the second backup is %s", second.Mode)
	}
	a.WantData(a.Home)
	// The swarm may still list the tasks from before the stop as running.
	for _, name := range []string{"db", "byid", "byname", "bylabel"} {
		a.WaitFor("a container of "+name, func() bool {
			return a.Succeed(a.Home, "docker ps --quiet --filter label=com.docker.swarm.service.name="+name) != ""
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
func dockerdPIDs(f *e2e.Fixture) (pids []int) {
	f.Helper()
	for _, name := range f.Managers() {
		pids = append(pids, f.Node(name).PID())
	}
	return pids
}
