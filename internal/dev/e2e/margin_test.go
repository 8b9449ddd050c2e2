package e2e

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestMarginIsTrue has a manager that cannot connect to the others, first without an agent and
// then with one. Docker lists it as reachable, but the swarm survives the loss of no other manager.
func TestMarginIsTrue(t *testing.T) {
	tier.Need(t, tier.E2E)
	onEngines(t, func(t *testing.T, c swarmCase) {
		f := newFixture(t, lab.Options{Managers: 3, Workers: 1, Autolock: c.autolock, Dockerd: c.engine})
		a, leader := f.agents(), f.leader()
		mute, other := f.others(leader)[0], f.others(leader)[1]
		for name, base := range a.base {
			base = strings.Replace(base, "agent:", "agent:\n    interval: 5s", 1)
			if name == leader {
				base += "autopilot: {mode: advise, managers: 3}\n"
			}
			f.write(f.node(name).ConfigFile(), base)
		}
		a.startAgent(leader)
		f.awaitVerdict(other, "you can lose 1 more manager", "the autopilot has no spare")
		a.startAgent(other)
		f.awaitVerdict(other, "you can lose 1 more manager", "the autopilot has no spare")
		if out, _, _ := f.try(other, "status"); strings.Count(out, "the autopilot has no spare") != 1 {
			t.Errorf("status on %s does not show the finding of %s once:\n%s", other, leader, out)
		}
		cold := []string{"backup", "--mode", "cold", "--store", f.store(), "--recipient", f.recipient}
		f.on(mute, cold...)
		f.awaitVerdict(other, "you can lose 1 more manager")

		for _, name := range []string{leader, other} {
			f.filter(mute, "-A", "OUTPUT", "-p", "tcp", "-d", f.node(name).Address.String(), "--dport", "2377", "-j", "REJECT", "--reject-with", "tcp-reset")
		}
		reason := mute + " cannot connect to the leader"
		a.wantNoMargin(reason, leader, other)
		a.startAgent(mute)
		f.awaitVerdict(other, mute+" cannot reach "+other)
		a.endAgent(other, syscall.SIGTERM)
		a.wantNoMargin(reason, leader, other)
		if out, _, code := f.try(mute, "quorum", "--safe-to-stop"); code != 2 {
			t.Errorf("%s sees no quorum from its side, and exits with code %d:\n%s", mute, code, out)
		}
		f.wantExit(3, reason, leader, cold...)

		f.kill(leader)
		f.waitFor("the swarm has no leader", func() bool {
			out, _, code := f.try(other, "quorum")
			return code == 2 && strings.Contains(out, "there is no leader") && !f.hasLeader(other)
		})
		f.filter(mute, "-F", "OUTPUT")
		f.waitFor("the same two managers elect a leader once their link works", func() bool { return f.hasLeader(other) })

		f.start(leader)
		f.unlock(leader)
		f.awaitVerdict(other, "you can lose 1 more manager")
		f.testFailedJoin(other)
		leader = f.leader()
		f.succeed(f.others(leader)[0], "docker swarm leave --force && sleep 3 && "+f.joinCommand(leader))
		f.awaitVerdict(leader, "you cannot lose another manager (4 managers, 3 reachable, 3 needed)", "answers at its address")
	})
}

func (f *fixture) joinCommand(manager string) string {
	f.succeed(manager, "docker swarm join-token -q manager >token") // keep the token out of the test's log
	return "docker swarm join --token $(cat token) " + f.node(manager).Address.String() + ":2377"
}

// testFailedJoin lets w1 join as a manager that cannot open its port, and follows the finding.
func (f *fixture) testFailedJoin(manager string) {
	f.succeed("w1", "docker swarm leave")
	f.succeed("w1", "! "+f.joinCommand(manager)+" --advertise-addr "+f.node("w1").Address.String()+" --listen-addr "+f.node(manager).Address.String())
	f.awaitVerdict(manager, "has no host name and no vote")
	out, _, _ := f.try(manager, "quorum")
	_, command, _ := strings.Cut(out, "If that join failed, run `")
	command, _, _ = strings.Cut(command, "`")
	f.succeed(manager, command)
	if out, _, _ = f.try(manager, "quorum"); strings.Contains(out, "has no host name") {
		f.Errorf("after %q:\n%s", command, out)
	}
}

// wantNoMargin checks every output on these managers, and that none of them may be stopped.
func (a *agents) wantNoMargin(reason string, names ...string) {
	a.Helper()
	sentence := "you cannot lose another manager (3 managers, 3 reachable, 2 needed), because " + reason
	for _, name := range names {
		a.awaitVerdict(name, "warning: "+sentence)
		if a.running[name] != nil {
			a.reportOf(name, "the agent agrees", func(r health.Report) bool { return r.Quorum.Sentence == sentence })
		}
		var q health.Quorum
		out, _, _ := a.try(name, "quorum", "-o", "json")
		a.decode(out, &q)
		if q.MayFail != 0 || q.SafeToStop {
			a.Errorf("on %s:\n%s", name, out)
		}
		for _, c := range [][2]string{
			{"status", "you cannot lose another manager"},
			{"metrics", "\nswarmdr_quorum_margin 0\n"},
			{"quorum -o nagios", "may_fail=0;"},
			{"quorum --safe-to-stop", "cannot be stopped safely: no other manager can reach a majority: " + reason},
		} {
			if out, stderr, _ := a.try(name, strings.Fields(c[0])...); !strings.Contains(out, c[1]) {
				a.Errorf("%s on %s lacks %q:\n%s%s", c[0], name, c[1], out, stderr)
			}
		}
	}
}
