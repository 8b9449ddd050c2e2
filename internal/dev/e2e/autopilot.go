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

// BriskPilot replaces a manager as early as the configuration allows. The cooldown keeps the autopilot
// from rebalancing the zones afterwards.
const BriskPilot = "mode: act, managers: 3, replace_after: 10s"

// Piloted is a swarm whose workers are spares, with an agent on each host.
type Piloted struct {
	*Agents
	Hosts []string
	Lost  map[string]bool
	Mail  map[string]*Mailbox
}

// ZoneOf puts m1 and w1 into zone a, m2 and w2 into b, m3 and w3 into c, w4 into a again.
func ZoneOf(host string) string { return string(rune('a' + (host[1]-'1')%3)) }

// WithSpares labels the nodes and configures the agents, but does not start them.
func (f *Fixture) WithSpares(settings string) *Piloted {
	f.Helper()
	p := &Piloted{Agents: f.Agents(), Lost: map[string]bool{}, Mail: map[string]*Mailbox{}}
	for _, n := range f.Nodes("m1") {
		name := n.Description.Hostname
		f.UpdateNode("m1", n.ID, func(s *swarm.NodeSpec) {
			s.Labels = map[string]string{"zone": ZoneOf(name)}
			if s.Role == swarm.NodeRoleWorker {
				s.Labels["role"] = "spare"
			}
		})
		p.Hosts, p.Mail[name] = append(p.Hosts, name), f.NewMailbox(name, "127.0.0.1")
		p.Base[name] = strings.Replace(f.Read(f.Node(name).ConfigFile()), "agent:\n", "agent:\n    interval: 5s\n", 1)
	}
	slices.Sort(p.Hosts)
	p.SetAutopilot(settings)
	f.AwaitLogs()
	return p
}

// WithAutopilot returns when all managers report all spares as eligible.
func (f *Fixture) WithAutopilot(settings string) *Piloted {
	f.Helper()
	p := f.WithSpares(settings)
	p.StartAgent(p.Hosts...)
	for _, name := range f.Managers() {
		p.AwaitStatus(name, "fit spares", func(s *membership.Status) bool {
			fit, _ := s.Spares()
			return len(s.Members) > 0 && fit == len(p.Hosts)-len(f.Managers())
		})
	}
	return p
}

// SetAutopilot writes all configurations, and has the running agents read them.
func (p *Piloted) SetAutopilot(settings string) {
	p.Helper()
	for _, name := range p.Hosts {
		p.ConfigureOne(name, fmt.Sprintf("  []\nautopilot: {%s}\nnotify: {urls: [%q]}\n", settings, p.Mail[name].url))
		if r := p.Running[name]; r != nil {
			p.Check(r.Cmd.Process.Signal(syscall.SIGHUP))
		}
	}
}

// AwaitStatus waits until the host's agent reports an autopilot status that satisfies ok.
func (p *Piloted) AwaitStatus(host, what string, ok func(*membership.Status) bool) *membership.Status {
	p.Helper()
	return p.ReportOf(host, what, func(r health.Report) bool { return r.Autopilot != nil && ok(r.Autopilot) }).Autopilot
}

// AwaitFinding waits until the JSON output of `quorum` on the host contains the text.
func (p *Piloted) AwaitFinding(host, words string) {
	p.Helper()
	p.WaitFor("quorum on "+host+" says "+words, func() bool {
		out, _, _ := p.Try(host, "quorum", "-o", "json")
		return strings.Contains(out, words)
	})
}

// Listed returns the nodes as any manager with a leader lists them, nil if there is none.
func (p *Piloted) Listed() []swarm.Node {
	for _, name := range p.Hosts {
		if p.Lost[name] {
			continue
		}
		ctx, cancel := context.WithTimeout(p.Context(), 3*time.Second)
		c := p.Client(name)
		r, err := c.NodeList(ctx, client.NodeListOptions{})
		c.Close()
		cancel()
		if err == nil && len(r.Items) > 0 {
			return r.Items
		}
	}
	return nil
}

// AwaitSpare waits until docker lists the host once, as a ready spare in its old zone.
func (p *Piloted) AwaitSpare(name string) {
	p.Helper()
	p.WaitFor(name+" is a spare", func() bool {
		all := slices.DeleteFunc(p.Listed(), func(n swarm.Node) bool { return n.Description.Hostname != name })
		return len(all) == 1 && all[0].ManagerStatus == nil && all[0].Status.State == swarm.NodeStateReady &&
			all[0].Spec.Labels["role"] == "spare" && all[0].Spec.Labels["zone"] == ZoneOf(name)
	})
}

// AwaitDone waits until the host's autopilot journal counts a completed step of that kind.
func (p *Piloted) AwaitDone(host string, kind membership.Kind) {
	p.Helper()
	p.AwaitStatus(host, "the step "+string(kind), func(s *membership.Status) bool { return s.Journal.Done[kind] > 0 })
}
