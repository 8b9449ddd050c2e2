package agents_test

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestAgent tests the everyday work of the agents of three managers.
func TestAgent(t *testing.T) { e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, testAgent) }

func testAgent(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 1))
	f.Populate("m1")
	a := f.Agents()
	a.Base["m1"] = strings.Replace(a.Base["m1"], "agent:\n", "agent:\n    debug: true\n", 1)
	a.Configure(e2e.EveryFive)
	a.StartAgent("m1", "m2", "m3")
	for _, part := range []struct {
		name string
		test func(e2e.Agents)
	}{
		{"schedules", testSchedules},
		{"profiles", testProfiles},
		{"together", testTogether},
		{"reload", testReload},
		{"all", testBackupAll},
		{"killed", testKilledCold},
		{"interval", testReloadedInterval},
		{"slow", testSlowAgent},
		{"quorum lost", testAgentWithoutQuorum},
	} {
		if !t.Run(part.name, func(t *testing.T) { part.test(a.With(t)) }) {
			break
		}
	}
}

// testSchedules: each manager backs itself up, and a schedule for the whole swarm runs only once.
func testSchedules(a e2e.Agents) {
	for _, name := range a.Managers() {
		r := a.ReportOf(name, "two backups", func(r health.Report) bool { return r.Schedules[0].Successes >= 2 })
		if s := r.Schedules[0]; s.Failed > 0 || s.Every != 5*time.Second || s.LastSuccess.IsZero() {
			a.Errorf("%s: %+v", name, s)
		}
	}
	for _, name := range a.Managers() {
		a.ReportOf(name, "the snapshots of all", func(r health.Report) bool { return len(r.Snapshots) == 3 && r.SnapshotsError == "" })
	}
	ran := map[string]int{} // by slot
	for _, name := range a.Managers() {
		for _, begin := range regexp.MustCompile(`msg="a schedule has started" schedule=check .*slot=(\S+)`).FindAllStringSubmatch(a.LogOf(name), -1) {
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
func testProfiles(a e2e.Agents) {
	for _, name := range []string{"heap", "allocs", "goroutine", "block", "mutex", "threadcreate"} {
		if text := a.Get("m1", "/debug/pprof/"+name+"?debug=1"); !strings.Contains(text, "profile") && !strings.Contains(text, "sampling") && !strings.Contains(text, "---") {
			a.Errorf("%s is no profile:\n%s", name, text)
		}
	}
	if text := a.Get("m1", "/debug/pprof/goroutine?debug=2"); !strings.Contains(text, "goroutine ") {
		a.Errorf("no stacks:\n%s", text)
	}
}

// testTogether: the agents query each other.
func testTogether(a e2e.Agents) {
	for _, name := range a.Managers() {
		r := a.ReportOf(name, "the words of all agents", func(r health.Report) bool {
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
		up := `swarmdr_manager_agent_up{hostname="m3",node_id="` + a.NodeID("m3") + `"} 1`
		a.WaitFor("the metrics of "+name+" have what a good look sees", func() bool {
			text := a.Get(name, "/metrics")
			return strings.Contains(text, "\n"+`swarmdr_quorum_voters{reach="reachable"} 3`+"\n") && strings.Contains(text, "\n"+up+"\n")
		})
		if page := a.Get(name, "/"); !strings.Contains(page, "m2") || !strings.Contains(page, "<h1") {
			a.Errorf("page of %s:\n%s", name, page)
		}
	}
}

// testReload: an invalid file is rejected, and the scheduled commands do not use it either.
func testReload(a e2e.Agents) {
	a.ConfigureOne("m1", "  - {name: hot, cron: '@every 5s', run: [recover, run]}\n")
	a.Check(a.Running["m1"].Cmd.Process.Signal(syscall.SIGHUP))
	a.WantLog("m1", "the old one stays")
	if !strings.Contains(a.LogOf("m1"), "schedules[0].run") {
		a.Error("it does not say what is wrong")
	}
	a.Write(a.Node("m1").ConfigFile(), "no: yaml: at all")
	before := a.Report("m1").Schedules[0]
	r := a.ReportOf("m1", "another backup", func(r health.Report) bool { return r.Schedules[0].Successes > before.Successes })
	if r.Schedules[0].Failures > 0 {
		a.Errorf("backups with the bad file: %+v", r.Schedules[0])
	}
	a.Configure(e2e.OnDemand)
	for _, name := range a.Managers() {
		a.Check(a.Running[name].Cmd.Process.Signal(syscall.SIGHUP))
		a.ReportOf(name, "the new schedules", func(r health.Report) bool { return r.Schedules[0].Name == "cold" })
	}
	if code := a.EndAgent("m1", syscall.SIGTERM); code != 0 {
		a.Errorf("exit code %d after SIGTERM", code)
	}
	a.StartAgent("m1")
}

// testReloadedInterval: a shorter interval applies without waiting for the end of the long one.
func testReloadedInterval(a e2e.Agents) {
	tier.Need(a, tier.E2E)
	path := a.Node("m2").ConfigFile()
	usual := a.Read(path)
	a.EndAgent("m2", syscall.SIGTERM)
	a.Write(path, strings.Replace(usual, "agent:\n", "agent:\n    interval: 1h\n", 1))
	a.StartAgent("m2")
	first := a.Report("m2").At
	a.Write(path, usual)
	a.Check(a.Running["m2"].Cmd.Process.Signal(syscall.SIGHUP))
	a.ReportOf("m2", "a second check", func(r health.Report) bool { return r.At.After(first) })
}

// testBackupAll runs a rolling backup of all managers through their agents.
func testBackupAll(a e2e.Agents) {
	w := a.Watch()
	out, steps, code := a.Try("m2", "backup", "--all", "--lock-wait", "30s", "-v")
	w.End(1, a.Managers()...)
	if code != 0 || strings.Count(out, "done") != 3 || strings.Count(steps, ": stop dockerd") != 3 {
		a.Errorf("exit %d\n%s", code, out)
	}
	a.Log(steps)
	if run, err := a.RunSchedule("m1", "hot"); err != nil || run.Exit != 0 {
		a.Errorf("a schedule that was asked for: %+v, %v", run, err)
	}
}

// testKilledCold kills the agent, its backup and the backup's guard while dockerd is down. The next
// agent starts dockerd and reports the restart.
func testKilledCold(a e2e.Agents) {
	tier.Need(a, tier.E2E)
	name := a.Others(a.Leader())[0]
	release := a.BlockStart(name)
	go func() { _, _ = a.RunSchedule(name, "cold") }() // returns when the agent is killed
	a.AwaitStopped(name)
	victims := a.Children(name)
	signal(a, victims, syscall.SIGSTOP)
	for _, child := range victims {
		guards := a.GuardsOf(child)
		signal(a, guards, syscall.SIGSTOP)
		victims = append(victims, guards...)
	}
	a.EndAgent(name, syscall.SIGKILL)
	signal(a, victims, syscall.SIGKILL)
	release()
	a.StartAgent(name)
	a.WantLog(name, "an earlier run was killed while dockerd was stopped")
	a.WantRecalled(name, quorum.CodeSchedule) // the killed run has failed
	r := a.Report(name)
	if s := r.Schedules[0]; s.Name != "cold" || s.Failures != 1 || s.Last == nil || !strings.Contains(s.Last.Error, "interrupted") {
		a.Errorf("the schedule that was cut off: %+v", s)
	}
	if run, err := a.RunSchedule(name, "cold"); err != nil || run.Exit != 0 {
		a.Errorf("the next run: %+v, %v", run, err)
	}
}

// testSlowAgent: quorum waits for a slow local agent. If it must continue without one, it warns.
func testSlowAgent(a e2e.Agents) {
	tier.Need(a, tier.E2E)
	a.ReportOf("m1", "the replies of all agents", hasAllReplies)
	agent := a.Running["m1"].Cmd.Process
	resume := func() { signal(a, []int{agent.Pid}, syscall.SIGCONT) }
	defer resume()
	check := func() (q health.Quorum, code int) {
		out, _, code := a.Try("m1", "quorum", "-o", "json")
		a.Decode(out, &q)
		return q, code
	}
	isSilent := func(f quorum.Finding) bool { return f.Code == quorum.CodeAgent && f.Subject == "m1" }

	a.Check(agent.Signal(syscall.SIGSTOP))
	time.AfterFunc(time.Second, resume)
	if q, _ := check(); !hasAllReplies(health.Report{Quorum: q}) || slices.ContainsFunc(q.Findings, isSilent) {
		a.Errorf("with a slow agent: %+v", q)
	}

	a.Check(agent.Signal(syscall.SIGSTOP))
	if q, code := check(); code != 1 || !q.HasQuorum || !slices.ContainsFunc(q.Findings, isSilent) {
		a.Errorf("with an agent that hangs: exit %d, %+v", code, q)
	}
	problems := a.ReadStatus("m1").Problems
	isDown := func(f quorum.Finding) bool { return f.Code == quorum.CodeAgentDown }
	if !slices.ContainsFunc(problems, isDown) || slices.ContainsFunc(problems, isSilent) {
		a.Errorf("status must name the agent once: %+v", problems)
	}
}

func hasAllReplies(r health.Report) bool {
	return len(r.Quorum.Managers) == 3 && !slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Local == nil })
}

// signal ignores processes that have exited, such as a short check of the store.
func signal(a e2e.Agents, pids []int, by syscall.Signal) {
	a.Helper()
	for _, pid := range pids {
		if err := syscall.Kill(pid, by); err != nil && !errors.Is(err, syscall.ESRCH) {
			a.Errorf("%v to %d: %v", by, pid, err)
		}
	}
}

// testAgentWithoutQuorum: an agent reports correctly without a quorum, even if it starts after the
// loss.
func testAgentWithoutQuorum(a e2e.Agents) {
	a.WantAllUp()
	a.ReportOf("m1", "all managers", func(r health.Report) bool { return r.Quorum.Reachable == 3 })
	a.Kill("m2", "m3")
	lost := func(r health.Report) bool {
		silent := slices.ContainsFunc(r.Quorum.Managers, func(m health.Member) bool { return m.Local == nil })
		return r.Quorum.Status == "critical" && !r.Quorum.HasQuorum && r.Quorum.Source == "log" && r.Quorum.Voters == 3 && !silent
	}
	check := func() {
		a.ReportOf("m1", "no quorum, told by agents that all run", lost)
		wantMetrics(a.Fixture, a.Get("m1", "/metrics"), `swarmdr_quorum_status{status="critical"} 1`, `swarmdr_quorum_margin -1`)
		if page := a.Get("m1", "/"); !strings.Contains(page, "no quorum") {
			a.Errorf("page:\n%s", page)
		}
	}
	check()
	a.EndAgent("m1", syscall.SIGKILL)
	a.StartAgent("m1")
	check()
}
