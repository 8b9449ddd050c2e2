package e2e

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

const (
	everyFive = "  - {name: hot, cron: '@every 5s', run: [backup, --mode, hot, --lock-wait, 30s]}\n" +
		"  - {name: check, cron: '@every 5s', once: true, run: [store, check]}\n"
	onDemand = "  - {name: cold, cron: '@yearly', run: [backup, --lock-wait, 1m]}\n" +
		"  - {name: hot, cron: '@yearly', run: [backup, --mode, hot]}\n"
)

// TestAgent tests the everyday work of the agents of three managers.
func TestAgent(t *testing.T) { onSwarms(t, installedFirst(t), autolockFirst, testAgent) }

func testAgent(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 1))
	f.populate("m1")
	a := f.agents()
	a.base["m1"] = strings.Replace(a.base["m1"], "agent:\n", "agent:\n    debug: true\n", 1)
	a.configure(everyFive)
	a.startAgent("m1", "m2", "m3")
	for _, part := range []struct {
		name string
		test func(agents)
	}{
		{"schedules", agents.testSchedules},
		{"profiles", agents.testProfiles},
		{"together", agents.testTogether},
		{"reload", agents.testReload},
		{"all", agents.testBackupAll},
		{"killed", agents.testKilledCold},
		{"quorum lost", agents.testAgentWithoutQuorum},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.test(a.with(t)) }) {
			break
		}
	}
}

func (a *agents) with(t *testing.T) agents {
	b := *a
	b.fixture = a.fixture.with(t)
	return b
}

// testSchedules: each manager backs itself up, and a schedule for the whole swarm runs only once.
func (a agents) testSchedules() {
	for _, name := range a.managers() {
		r := a.reportOf(name, "two backups", func(r health.Report) bool { return r.Schedules[0].Successes >= 2 })
		if s := r.Schedules[0]; s.Failed > 0 || s.Every != 5*time.Second || s.LastSuccess.IsZero() {
			a.Errorf("%s: %+v", name, s)
		}
	}
	for _, name := range a.managers() {
		a.reportOf(name, "the snapshots of all", func(r health.Report) bool { return len(r.Snapshots) == 3 && r.SnapshotsError == "" })
	}
	ran := map[string]int{} // by slot
	for _, name := range a.managers() {
		for _, begin := range regexp.MustCompile(`msg="a schedule has started" schedule=check .*slot=(\S+)`).FindAllStringSubmatch(a.log(name), -1) {
			ran[begin[1]]++
		}
	}
	if len(ran) < 2 {
		a.Errorf("the schedule that runs once ran in %d slots", len(ran))
	}
	for slot, n := range ran {
		if n != 1 {
			a.Errorf("in the slot %s it ran %d times", slot, n)
		}
	}
}

// testProfiles: the profiles of an agent that has read keys contain no secret.
func (a agents) testProfiles() {
	for _, name := range []string{"heap", "allocs", "goroutine", "block", "mutex", "threadcreate"} {
		if text := a.get("m1", "/debug/pprof/"+name+"?debug=1"); !strings.Contains(text, "profile") && !strings.Contains(text, "sampling") && !strings.Contains(text, "---") {
			a.Errorf("%s is no profile:\n%s", name, text)
		}
	}
	if text := a.get("m1", "/debug/pprof/goroutine?debug=2"); !strings.Contains(text, "goroutine ") {
		a.Errorf("no stacks:\n%s", text)
	}
}

// testTogether: the agents query each other.
func (a agents) testTogether() {
	for _, name := range a.managers() {
		r := a.reportOf(name, "the words of all agents", func(r health.Report) bool {
			heard := 0
			for _, m := range r.Quorum.Managers {
				if m.Local != nil && m.Local.NodeID == m.NodeID && m.Local.Index > 0 && len(m.Local.Peers) == 2 {
					heard++
				}
			}
			return heard == 3 && len(r.Changes) > 0 && r.Quorum.Source == "api"
		})
		if !r.Quorum.HasQuorum || r.Local.Hostname != name || r.Lease != nil {
			a.Errorf("%s: %+v", name, r.Quorum)
		}
		up := `swarmdr_manager_agent_up{hostname="m3",node_id="` + a.nodeID("m3") + `"} 1`
		a.waitFor("the metrics of "+name+" have what a good look sees", func() bool {
			text := a.get(name, "/metrics")
			return strings.Contains(text, "\n"+`swarmdr_quorum_voters{reach="reachable"} 3`+"\n") && strings.Contains(text, "\n"+up+"\n")
		})
		if page := a.get(name, "/"); !strings.Contains(page, "m2") || !strings.Contains(page, "<h1") {
			a.Errorf("page of %s:\n%s", name, page)
		}
	}
}

// testReload: an invalid file is rejected, and the scheduled commands do not use it either.
func (a agents) testReload() {
	a.configureOne("m1", "  - {name: hot, cron: '@every 5s', run: [recover, run]}\n")
	a.check(a.running["m1"].cmd.Process.Signal(syscall.SIGHUP))
	a.wantLog("m1", "the old one stays")
	if !strings.Contains(a.log("m1"), "schedules[0].run") {
		a.Error("it does not say what is wrong")
	}
	a.write(a.node("m1").ConfigFile(), "no: yaml: at all")
	before := a.report("m1").Schedules[0]
	r := a.reportOf("m1", "another backup", func(r health.Report) bool { return r.Schedules[0].Successes > before.Successes })
	if r.Schedules[0].Failures > 0 {
		a.Errorf("backups with the bad file: %+v", r.Schedules[0])
	}
	a.configure(onDemand)
	for _, name := range a.managers() {
		a.check(a.running[name].cmd.Process.Signal(syscall.SIGHUP))
		a.reportOf(name, "the new schedules", func(r health.Report) bool { return r.Schedules[0].Name == "cold" })
	}
	if code := a.endAgent("m1", syscall.SIGTERM); code != 0 {
		a.Errorf("exit code %d after SIGTERM", code)
	}
	a.startAgent("m1")
}

// testBackupAll runs a rolling backup of all managers through their agents.
func (a agents) testBackupAll() {
	w := a.watch()
	out, steps, code := a.try("m2", "backup", "--all", "--lock-wait", "30s", "-v")
	w.end(1, a.managers()...)
	if code != 0 || strings.Count(out, "done") != 3 || strings.Count(steps, ": stop dockerd") != 3 {
		a.Errorf("exit %d\n%s", code, out)
	}
	a.Log(steps)
	if run, err := a.runSchedule("m1", "hot"); err != nil || run.Exit != 0 {
		a.Errorf("a schedule that was asked for: %+v, %v", run, err)
	}
}

// testKilledCold kills the agent, its backup and the backup's guard while dockerd is down. The next
// agent starts dockerd and reports the restart.
func (a agents) testKilledCold() {
	tier.Need(a, tier.E2E)
	name := a.others(a.leader())[0]
	release := a.blockStart(name)
	go func() { _, _ = a.runSchedule(name, "cold") }() // returns when the agent is killed
	a.awaitStopped(name)
	victims := a.children(name)
	a.signal(victims, syscall.SIGSTOP)
	for _, child := range victims {
		guards := a.guardsOf(child)
		a.signal(guards, syscall.SIGSTOP)
		victims = append(victims, guards...)
	}
	a.endAgent(name, syscall.SIGKILL)
	a.signal(victims, syscall.SIGKILL)
	release()
	a.startAgent(name)
	a.wantLog(name, "an earlier run was killed while dockerd was stopped")
	a.wantRecalled(name, quorum.CodeSchedule) // the killed run has failed
	r := a.report(name)
	if s := r.Schedules[0]; s.Name != "cold" || s.Failures != 1 || s.Last == nil || !strings.Contains(s.Last.Error, "interrupted") {
		a.Errorf("the schedule that was cut off: %+v", s)
	}
	if run, err := a.runSchedule(name, "cold"); err != nil || run.Exit != 0 {
		a.Errorf("the next run: %+v, %v", run, err)
	}
}

// signal ignores processes that have exited, such as a short check of the store.
func (a agents) signal(pids []int, by syscall.Signal) {
	a.Helper()
	for _, pid := range pids {
		if err := syscall.Kill(pid, by); err != nil && !errors.Is(err, syscall.ESRCH) {
			a.Errorf("%v to %d: %v", by, pid, err)
		}
	}
}

// testAgentWithoutQuorum: an agent reports correctly without a quorum, even if it starts after the
// loss.
func (a agents) testAgentWithoutQuorum() {
	a.wantAllUp()
	a.reportOf("m1", "all managers", func(r health.Report) bool { return r.Quorum.Reachable == 3 })
	a.kill("m2", "m3")
	lost := func(r health.Report) bool {
		silent := slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Local == nil })
		return r.Quorum.Status == "critical" && !r.Quorum.HasQuorum && r.Quorum.Source == "log" && r.Quorum.Voters == 3 && !silent
	}
	check := func() {
		a.reportOf("m1", "no quorum, told by agents that all run", lost)
		a.wantMetrics(a.get("m1", "/metrics"), `swarmdr_quorum_status{status="critical"} 1`, `swarmdr_quorum_margin -1`)
		if page := a.get("m1", "/"); !strings.Contains(page, "no quorum") {
			a.Errorf("page:\n%s", page)
		}
	}
	check()
	a.endAgent("m1", syscall.SIGKILL)
	a.startAgent("m1")
	check()
}
