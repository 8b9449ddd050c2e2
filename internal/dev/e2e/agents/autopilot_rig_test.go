package agents_test

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/api/types/swarm"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

func awaitNext(p *e2e.Piloted, host, words string) *membership.Status {
	p.Helper()
	return p.AwaitStatus(host, words, func(s *membership.Status) bool { return strings.Contains(s.Next, words) })
}

func mails(p *e2e.Piloted, words string) (n int) {
	for _, m := range p.Mail {
		n += m.Count(words)
	}
	return n
}

// loseHost simulates a power cut: the host does not even refuse connections.
func loseHost(p *e2e.Piloted, name string) {
	p.Helper()
	p.Check(p.Lab.Partition(name))
	p.EndAgent(name, syscall.SIGKILL)
	p.Kill(name)
	p.Lost[name] = true
}

// bootHost starts dockerd and the agent. Nobody unlocks the manager.
func bootHost(p *e2e.Piloted, name string) {
	p.Helper()
	p.Check(p.Lab.Heal(name))
	p.Start(name)
	p.StartAgent(name)
	delete(p.Lost, name)
}

// awaitVoters waits until docker lists three voters, all reachable and none of them lost.
// It returns their names, the leader first.
func awaitVoters(p *e2e.Piloted) (names []string) {
	p.Helper()
	p.Poll(500*time.Millisecond, "three managers are reachable", func() bool {
		names = nil
		for _, n := range p.Listed() {
			switch m, name := n.ManagerStatus, n.Description.Hostname; {
			case m == nil:
			case m.Reachability != swarm.ReachabilityReachable || p.Lost[name] || n.Status.State != swarm.NodeStateReady:
				return false
			case m.Leader:
				names = slices.Insert(names, 0, name)
			default:
				names = append(names, name)
			}
		}
		return len(names) == 3
	})
	return names
}

// awaitBegun returns the host whose agent has begun one of these steps.
func awaitBegun(p *e2e.Piloted, kinds ...membership.Kind) (host string) {
	p.Helper()
	p.Poll(5*time.Millisecond, fmt.Sprint("an agent begins one of ", kinds), func() bool {
		for host = range p.Running {
			if hasBegun(p.LogOf(host), kinds...) {
				return true
			}
		}
		return false
	})
	return host
}

func hasBegun(log string, kinds ...membership.Kind) bool {
	return slices.ContainsFunc(kinds, func(kind membership.Kind) bool {
		return strings.Contains(log, `the autopilot starts a step" step=`+string(kind))
	})
}

// awaitWhole waits until there are three managers, all other hosts are eligible spares, and the
// autopilot is idle. It returns the leader.
func awaitWhole(p *e2e.Piloted) (leader string) {
	p.Helper()
	p.WaitFor("the autopilot rests", func() bool {
		leader = awaitVoters(p)[0]
		s := p.Report(leader).Autopilot
		if s == nil {
			return false
		}
		fit, _ := s.Spares()
		return s.Decision.Idle() && !s.Journal.Open() && len(s.Journal.Replaced) == 0 && fit == len(p.Hosts)-3
	})
	p.Log(p.On(leader, "autopilot"))
	return leader
}
