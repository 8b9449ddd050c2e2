package e2e

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDuplicateNodeID starts a promoted worker with the certificate of a manager, which Docker may issue if the
// leader crashes during the promotion. The test simulates that by replacing the certificate while
// dockerd is down. If that manager is the leader, the worker takes its place in raft. Otherwise the
// worker's dockerd panics.
func TestDuplicateNodeID(t *testing.T) {
	tier.Need(t, tier.Matrix)
	onSwarms(t, installedFirst(t), autolockFirst, func(t *testing.T, m swarmCase) {
		t.Run("panics", func(t *testing.T) { testTwin(t, m, false) })
		t.Run("takes its place", func(t *testing.T) { testTwin(t, m, true) })
		t.Run("in a swarm that serves", func(t *testing.T) { testTwinServing(t, m) })
	})
}

func testTwin(t *testing.T, m swarmCase, leads bool) {
	f := newFixture(t, m.lab(3, 1))
	s := promotingOne(f)
	run := append([]string{"recover", "run", "--confirm", f.plan(s.host, s.flags).Token}, s.flags...)
	b := f.begin(s.host, run...)
	f.soon("w1 is promoted", func() bool { return strings.Contains(b.said.String(), "] promote") })
	f.kill("w1")
	manager := f.others(s.host)[0]
	for leads && f.leader() != manager {
		f.kill(s.host)
		f.start(s.host)
	}
	f.copyCertificate(manager, "w1")
	f.workOn("w1", s.host, b)
	s.end()
}

// testTwinServing: the manager whose certificate the worker has can no longer participate in raft, and
// is rejoined.
func testTwinServing(t *testing.T, m swarmCase) {
	f := newFixture(t, m.lab(3, 1))
	acked := f.secrets("m1", "acked", 3)
	leader := f.leader()
	manager := f.others(leader)[0]
	f.kill("w1")
	f.copyCertificate(manager, "w1")
	if err := f.lab.Start(f.Context(), "w1"); err != nil {
		f.Log(err) // a panic
	}
	f.tryUnlock("w1")
	flags, joined := f.managerFlags([]string{leader}), false
	f.waitFor("the vote is at the address of w1", func() bool {
		stdout, stderr, _ := f.try(manager, append([]string{"recover", "plan"}, flags...)...)
		if !joined && strings.Contains(stderr, "Make w1 leave the swarm first") {
			joined = true
			f.workerAgain(leader, "w1")
		}
		return strings.Contains(stdout, "its raft member has the address of w1")
	})
	f.on(manager, append([]string{"recover", "run", "--confirm", f.plan(manager, flags).Token}, flags...)...)
	if !joined {
		f.kill("w1")
		f.start("w1")
		f.workerAgain(leader, "w1")
	}
	f.wantManagers(leader)
	f.wantSecrets(leader, acked)
}

// copyCertificate gives a host the identity of another one in the swarm.
func (f *fixture) copyCertificate(from, to string) {
	f.Helper()
	for _, name := range []string{"swarm-node.crt", "swarm-node.key"} {
		data, err := os.ReadFile(filepath.Join(f.node(from).SwarmDir(), "certificates", name))
		f.check(err)
		f.check(os.WriteFile(filepath.Join(f.node(to).SwarmDir(), "certificates", name), data, 0o600))
	}
}

// workOn follows the recovery's instructions on a worker until the run exits, and restarts the
// worker's dockerd as systemd would.
func (f *fixture) workOn(worker, manager string, b *running) {
	f.Helper()
	joined, told := false, 0
	for begin := time.Now(); time.Since(begin) < runTimeout; time.Sleep(time.Second) {
		said := b.said.String()
		if len(said) > told {
			f.Log(time.Now().Format(time.TimeOnly), said[told:])
		}
		told = len(said)
		if len(b.ended) > 0 {
			b.wantFinished()
			return
		}
		if f.node(worker).PID() == 0 {
			if err := f.lab.Start(f.Context(), worker); err != nil {
				f.Log(err)
			}
		}
		f.tryUnlock(worker)
		if !joined && time.Since(begin) > time.Minute && strings.Contains(said, worker+" is down. Start dockerd on that host") && f.reportedLeader() != "" {
			joined = true
			f.kill(worker)
			f.start(worker)
			f.workerAgain(manager, worker)
		}
	}
	f.Fatalf("it does not end\n%s", &b.said)
}

// tryUnlock has a short timeout, because an unlock hangs without a leader.
func (f *fixture) tryUnlock(name string) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), 15*time.Second)
	defer cancel()
	if !f.lab.Autolock() {
		return
	}
	if out, err := f.node(name).Command(ctx, exe, "key", "unlock").CombinedOutput(); err != nil {
		f.Logf("%v: %s", err, out)
	}
}
