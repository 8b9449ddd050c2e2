package recovery_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// agentScenarios are the scenarios in which agents assist the recovery.
var agentScenarios = []scenario{
	{"quorum lost, held by agents", lab.Options{Managers: 3, Autolock: true}, holding},
	{"quorum lost, held by agents, open", lab.Options{Managers: 3}, holding},
}

// agentsKilled kills the recovery and the other managers' agents, and restarts the agents as systemd
// would.
var agentsKilled = strike{"run and agents killed", true, func(c *crash, run *os.Process) error {
	err := run.Kill()
	for _, name := range c.helpers.names {
		c.helpers.EndAgent(name, syscall.SIGKILL)
	}
	c.helpers.StartAgent(c.helpers.names...)
	return err
}}

// helpers are the agents that stop dockerd on the other managers.
type helpers struct {
	*e2e.Agents
	names []string
}

// holding blocks the raft port between three running managers. None has a leader, but their agents
// reach each other. The recovery stops the other two through their agents and rejoins both.
func holding(f *e2e.Fixture) situation {
	founder := f.Leader()
	f.Populate(founder)
	f.Label(founder, "m2")
	acked := f.Secrets(founder, "acked", 3)
	a := f.Agents()
	reopenPortOnStop(a)
	a.Configure("  []\n")
	a.StartAgent(a.Managers()...)
	awaitAgents(a)
	f.CutPort(f.Managers()...)
	for _, name := range f.Managers() {
		f.WaitFor(name+" has no leader", func() bool { return !f.HasLeader(name) })
	}
	survivor := electable(f)
	others := f.Others(survivor)
	return situation{host: survivor, flags: f.ManagerFlags(others), helpers: helpers{a, others}, end: func() {
		f.WantSame(survivor, acked)
		wantLabel(f, survivor, "m2")
		for _, name := range f.Managers() {
			f.WaitFor(name+" is not held", func() bool { return !f.IsHeld(name) })
		}
	}}
}

// reopenPortOnStop reopens a host's raft port once its agent or the recovery has stopped dockerd. A
// rejoined manager is then reachable, while the old managers never reach each other.
func reopenPortOnStop(a *e2e.Agents) {
	a.Helper()
	script := filepath.Join(a.Dir, "stop-and-repair")
	a.Write(script, "\"$@\" && iptables -w -F INPUT\n")
	for name, text := range a.Base {
		a.Base[name] = strings.Replace(text, "stop: [", fmt.Sprintf("stop: [/bin/sh, %q, ", script), 1)
	}
}

// electable returns a manager that an election would prefer. A plan on a manager with an older log
// names it.
func electable(f *e2e.Fixture) string {
	f.Helper()
	_, stderr, _ := f.Try("m1", "recover", "plan")
	if _, name, ahead := strings.Cut(stderr, "Run the recovery on "); ahead {
		return strings.Fields(name)[0]
	}
	return "m1"
}
