package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/rules/membership"
)

// briskPilot replaces a manager as early as the configuration allows. The cooldown keeps the autopilot
// from rebalancing the zones afterwards.
const briskPilot = "mode: act, managers: 3, replace_after: 10s"

// piloted is a swarm whose workers are spares, with an agent on each host.
type piloted struct {
	*agents
	hosts []string
	lost  map[string]bool
	mail  map[string]*mailbox
}

// zoneOf puts m1 and w1 into zone a, m2 and w2 into b, m3 and w3 into c, w4 into a again.
func zoneOf(host string) string { return string(rune('a' + (host[1]-'1')%3)) }

// withSpares labels the nodes and configures the agents, but does not start them.
func (f *fixture) withSpares(settings string) *piloted {
	f.Helper()
	p := &piloted{agents: f.agents(), lost: map[string]bool{}, mail: map[string]*mailbox{}}
	for _, n := range f.nodes("m1") {
		name := n.Description.Hostname
		f.updateNode("m1", n.ID, func(s *swarm.NodeSpec) {
			s.Labels = map[string]string{"zone": zoneOf(name)}
			if s.Role == swarm.NodeRoleWorker {
				s.Labels["role"] = "spare"
			}
		})
		p.hosts, p.mail[name] = append(p.hosts, name), f.mailbox(name)
		p.base[name] = strings.Replace(f.read(f.node(name).ConfigFile()), "agent:\n", "agent:\n    interval: 5s\n", 1)
	}
	slices.Sort(p.hosts)
	p.setAutopilot(settings)
	f.awaitLogs()
	return p
}

// withAutopilot returns when all managers report all spares as eligible.
func (f *fixture) withAutopilot(settings string) *piloted {
	f.Helper()
	p := f.withSpares(settings)
	p.startAgent(p.hosts...)
	for _, name := range f.managers() {
		p.awaitStatus(name, "fit spares", func(s *membership.Status) bool {
			fit, _ := s.Spares()
			return len(s.Members) > 0 && fit == len(p.hosts)-len(f.managers())
		})
	}
	return p
}

// setAutopilot writes all configurations, and has the running agents read them.
func (p *piloted) setAutopilot(settings string) {
	p.Helper()
	for _, name := range p.hosts {
		p.configureOne(name, fmt.Sprintf("  []\nautopilot: {%s}\nnotify: {urls: [%q]}\n", settings, p.mail[name].url))
		if r := p.running[name]; r != nil {
			p.check(r.cmd.Process.Signal(syscall.SIGHUP))
		}
	}
}

func (p *piloted) awaitStatus(host, what string, ok func(*membership.Status) bool) *membership.Status {
	p.Helper()
	return p.reportOf(host, what, func(r health.Report) bool { return r.Autopilot != nil && ok(r.Autopilot) }).Autopilot
}

func (p *piloted) awaitNext(host, words string) *membership.Status {
	p.Helper()
	return p.awaitStatus(host, words, func(s *membership.Status) bool { return strings.Contains(s.Next, words) })
}

func (p *piloted) awaitFinding(host, words string) {
	p.Helper()
	p.waitFor("quorum on "+host+" says "+words, func() bool {
		out, _, _ := p.try(host, "quorum", "-o", "json")
		return strings.Contains(out, words)
	})
}

func (p *piloted) mails(words string) (n int) {
	for _, m := range p.mail {
		n += m.count(words)
	}
	return n
}

// loseHost simulates a power cut: the host does not even refuse connections.
func (p *piloted) loseHost(name string) {
	p.Helper()
	p.check(p.lab.Partition(name))
	p.endAgent(name, syscall.SIGKILL)
	p.kill(name)
	p.lost[name] = true
}

// bootHost starts dockerd and the agent. Nobody unlocks the manager.
func (p *piloted) bootHost(name string) {
	p.Helper()
	p.check(p.lab.Heal(name))
	p.start(name)
	p.startAgent(name)
	delete(p.lost, name)
}

// listed returns the nodes as any manager with a leader lists them, nil if there is none.
func (p *piloted) listed() []swarm.Node {
	for _, name := range p.hosts {
		if p.lost[name] {
			continue
		}
		ctx, cancel := context.WithTimeout(p.Context(), 3*time.Second)
		c := p.client(name)
		r, err := c.NodeList(ctx, client.NodeListOptions{})
		c.Close()
		cancel()
		if err == nil && len(r.Items) > 0 {
			return r.Items
		}
	}
	return nil
}

// awaitVoters waits until docker lists three voters, all reachable and none of them lost.
// It returns their names, the leader first.
func (p *piloted) awaitVoters() (names []string) {
	p.Helper()
	p.poll(500*time.Millisecond, "three managers are reachable", func() bool {
		names = nil
		for _, n := range p.listed() {
			switch m, name := n.ManagerStatus, n.Description.Hostname; {
			case m == nil:
			case m.Reachability != swarm.ReachabilityReachable || p.lost[name] || n.Status.State != swarm.NodeStateReady:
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

// awaitSpare waits until docker lists the host once, as a ready spare in its old zone.
func (p *piloted) awaitSpare(name string) {
	p.Helper()
	p.waitFor(name+" is a spare", func() bool {
		all := slices.DeleteFunc(p.listed(), func(n swarm.Node) bool { return n.Description.Hostname != name })
		return len(all) == 1 && all[0].ManagerStatus == nil && all[0].Status.State == swarm.NodeStateReady &&
			all[0].Spec.Labels["role"] == "spare" && all[0].Spec.Labels["zone"] == zoneOf(name)
	})
}

func (p *piloted) awaitDone(host string, kind membership.Kind) {
	p.Helper()
	p.awaitStatus(host, "the step "+string(kind), func(s *membership.Status) bool { return s.Journal.Done[kind] > 0 })
}

// awaitBegun returns the host whose agent begins a step of that kind, as soon as it does.
func (p *piloted) awaitBegun(kind membership.Kind) (host string) {
	p.Helper()
	p.poll(5*time.Millisecond, "an agent begins to "+string(kind), func() bool {
		for host = range p.running {
			if strings.Contains(p.log(host), `the autopilot starts a step" step=`+string(kind)) {
				return true
			}
		}
		return false
	})
	return host
}

// awaitWhole waits until there are three managers, all other hosts are eligible spares, and the
// autopilot is idle. It returns the leader.
func (p *piloted) awaitWhole() (leader string) {
	p.Helper()
	p.waitFor("the autopilot rests", func() bool {
		leader = p.awaitVoters()[0]
		s := p.report(leader).Autopilot
		if s == nil {
			return false
		}
		fit, _ := s.Spares()
		return s.Decision.Idle() && !s.Journal.Open() && len(s.Journal.Replaced) == 0 && fit == len(p.hosts)-3
	})
	p.Log(p.on(leader, "autopilot"))
	return leader
}
