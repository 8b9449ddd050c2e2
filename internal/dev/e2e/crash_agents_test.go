package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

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
		c.helpers.endAgent(name, syscall.SIGKILL)
	}
	c.helpers.startAgent(c.helpers.names...)
	return err
}}

// helpers are the agents that stop dockerd on the other managers.
type helpers struct {
	*agents
	names []string
}

// holding blocks the raft port between three running managers. None has a leader, but their agents
// reach each other. The recovery stops the other two through their agents and rejoins both.
func holding(f *fixture) situation {
	founder := f.leader()
	f.populate(founder)
	f.label(founder, "m2")
	acked := f.secrets(founder, "acked", 3)
	a := f.agents()
	a.reopenPortOnStop()
	a.configure("  []\n")
	a.startAgent(a.managers()...)
	a.awaitAgents()
	f.cutPort(f.managers()...)
	for _, name := range f.managers() {
		f.waitFor(name+" has no leader", func() bool { return !f.hasLeader(name) })
	}
	survivor := f.electable()
	others := f.others(survivor)
	return situation{host: survivor, flags: f.managerFlags(others), helpers: helpers{a, others}, end: func() {
		f.wantSame(survivor, acked)
		f.wantLabel(survivor, "m2")
		for _, name := range f.managers() {
			f.waitFor(name+" is not held", func() bool { return !f.isHeld(name) })
		}
	}}
}

// reopenPortOnStop reopens a host's raft port once its agent or the recovery has stopped dockerd. A
// rejoined manager is then reachable, while the old managers never reach each other.
func (a *agents) reopenPortOnStop() {
	a.Helper()
	script := filepath.Join(a.dir, "stop-and-mend")
	a.write(script, "\"$@\" && iptables -w -F INPUT\n")
	for name, text := range a.base {
		a.base[name] = strings.Replace(text, "stop: [", fmt.Sprintf("stop: [/bin/sh, %q, ", script), 1)
	}
}

// electable returns a manager that an election would prefer. A plan on a manager with an older log
// names it.
func (f *fixture) electable() string {
	f.Helper()
	_, stderr, _ := f.try("m1", "recover", "plan")
	if _, name, ahead := strings.Cut(stderr, "Run the recovery on "); ahead {
		return strings.Fields(name)[0]
	}
	return "m1"
}

func (f *fixture) managerFlags(names []string) []string {
	var flags []string
	for _, name := range names {
		flags = append(flags, "--manager", name+"="+f.node(name).DockerHost())
	}
	return flags
}
