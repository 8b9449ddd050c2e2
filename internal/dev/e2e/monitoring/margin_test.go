package monitoring_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestMarginIsTrue has a manager that cannot connect to the others, first without an agent and
// then with one. Docker lists it as reachable, but the swarm survives the loss of no other manager.
func TestMarginIsTrue(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: c.Autolock, Dockerd: c.Engine})
		a, leader := f.Agents(), f.Leader()
		mute, other := f.Others(leader)[0], f.Others(leader)[1]
		for name, base := range a.Base {
			base = strings.Replace(base, "agent:", "agent:\n    interval: 5s", 1)
			if name == leader {
				base += "autopilot: {mode: advise, managers: 3}\n"
			}
			f.Write(f.Node(name).ConfigFile(), base)
		}
		a.StartAgent(leader)
		awaitVerdict(f, other, "you can lose 1 more manager", "the autopilot has no spare")
		a.StartAgent(other)
		awaitVerdict(f, other, "you can lose 1 more manager", "the autopilot has no spare")
		if out := f.ReadStatus(other).Findings(); strings.Count(out, "the autopilot has no spare") != 1 {
			t.Errorf("status on %s does not show the finding of %s once:\n%s", other, leader, out)
		}
		cold := []string{"backup", "--mode", "cold", "--store", f.Store(), "--recipient", f.Recipient}
		f.On(mute, cold...)
		awaitVerdict(f, other, "you can lose 1 more manager")

		for _, name := range []string{leader, other} {
			f.Filter(mute, "-A", "OUTPUT", "-p", "tcp", "-d", f.Node(name).Address.String(), "--dport", "2377", "-j", "REJECT", "--reject-with", "tcp-reset")
		}
		reason := mute + " cannot connect to the leader"
		wantNoMargin(a, reason, leader, other)
		a.StartAgent(mute)
		awaitVerdict(f, other, mute+" cannot reach "+other)
		a.EndAgent(other, syscall.SIGTERM)
		wantNoMargin(a, reason, leader, other)
		if out, _, code := f.Try(mute, "quorum", "--safe-to-stop"); code != 2 {
			t.Errorf("%s sees no quorum from its side, and exits with code %d:\n%s", mute, code, out)
		}
		f.WantExit(3, reason, leader, cold...)

		f.Kill(leader)
		f.WaitFor("the swarm has no leader", func() bool {
			out, _, code := f.Try(other, "quorum")
			return code == 2 && strings.Contains(out, "there is no leader") && !f.HasLeader(other)
		})
		f.Filter(mute, "-F", "OUTPUT")
		f.WaitFor("the same two managers elect a leader once their link works", func() bool { return f.HasLeader(other) })

		f.Start(leader)
		f.Unlock(leader)
		awaitVerdict(f, other, "you can lose 1 more manager")
		testFailedJoin(f, other)
		leader = f.Leader()
		f.Succeed(f.Others(leader)[0], "docker swarm leave --force && sleep 3 && "+joinCommand(f, leader))
		awaitVerdict(f, leader, "you cannot lose another manager (4 managers, 3 reachable, 3 needed)", "answers at its address")
	})
}

func joinCommand(f *e2e.Fixture, manager string) string {
	f.Succeed(manager, "docker swarm join-token -q manager >token") // keep the token out of the test's log
	return "docker swarm join --token $(cat token) " + f.Node(manager).Address.String() + ":2377"
}

// testFailedJoin lets w1 join as a manager that cannot open its port, and follows the finding.
func testFailedJoin(f *e2e.Fixture, manager string) {
	f.Succeed("w1", "docker swarm leave")
	f.Succeed("w1", "! "+joinCommand(f, manager)+" --advertise-addr "+f.Node("w1").Address.String()+" --listen-addr "+f.Node(manager).Address.String())
	awaitVerdict(f, manager, "has no host name and no vote")
	out, _, _ := f.Try(manager, "quorum")
	_, command, _ := strings.Cut(out, "If that join failed, run `")
	command, _, _ = strings.Cut(command, "`")
	f.Succeed(manager, command)
	if out, _, _ = f.Try(manager, "quorum"); strings.Contains(out, "has no host name") {
		f.Errorf("after %q:\n%s", command, out)
	}
}

// wantNoMargin checks every output on these managers, and that none of them may be stopped.
func wantNoMargin(a *e2e.Agents, reason string, names ...string) {
	a.Helper()
	sentence := "you cannot lose another manager (3 managers, 3 reachable, 2 needed), because " + reason
	for _, name := range names {
		awaitVerdict(a.Fixture, name, "warning: "+sentence)
		if a.Running[name] != nil {
			a.ReportOf(name, "the agent agrees", func(r health.Report) bool { return r.Quorum.Sentence == sentence })
		}
		var q health.Quorum
		out, _, _ := a.Try(name, "quorum", "-o", "json")
		a.Decode(out, &q)
		if q.MayFail != 0 || q.SafeToStop {
			a.Errorf("on %s:\n%s", name, out)
		}
		for _, c := range [][2]string{
			{"status -o json", "you cannot lose another manager"},
			{"metrics", "\nswarmdr_quorum_margin 0\n"},
			{"quorum -o nagios", "may_fail=0;"},
			{"quorum --safe-to-stop", "cannot be stopped safely: no other manager can reach a majority: " + reason},
		} {
			if out, stderr, _ := a.Try(name, strings.Fields(c[0])...); !strings.Contains(out, c[1]) {
				a.Errorf("%s on %s lacks %q:\n%s%s", c[0], name, c[1], out, stderr)
			}
		}
	}
}
