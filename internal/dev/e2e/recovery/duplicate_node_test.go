package recovery_test

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDuplicateNodeID starts a promoted worker with the certificate of a manager, which Docker may issue if the
// leader crashes during the promotion. The test simulates that by replacing the certificate while
// dockerd is down. If that manager is the leader, the worker takes its place in raft. Otherwise the
// worker's dockerd panics.
func TestDuplicateNodeID(t *testing.T) {
	tier.Need(t, tier.Matrix)
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.AutolockFirst, func(t *testing.T, m e2e.SwarmCase) {
		t.Run("panics", func(t *testing.T) { testTwin(t, m, false) })
		t.Run("takes its place", func(t *testing.T) { testTwin(t, m, true) })
		t.Run("in a swarm that serves", func(t *testing.T) { testTwinServing(t, m) })
	})
}

func testTwin(t *testing.T, m e2e.SwarmCase, leads bool) {
	f := e2e.NewFixture(t, m.Lab(3, 1))
	s := promotingOne(f)
	run := append([]string{"recover", "run", "--confirm", f.Plan(s.host, s.flags).Token}, s.flags...)
	b := f.Begin(s.host, run...)
	f.Soon("w1 is promoted", func() bool { return strings.Contains(b.Said.String(), "] promote") })
	f.Kill("w1")
	manager := f.Others(s.host)[0]
	for leads && f.Leader() != manager {
		f.Kill(s.host)
		f.Start(s.host)
	}
	f.CopyCertificate(manager, "w1")
	workOn(f, "w1", s.host, b)
	s.end()
}

// testTwinServing: the manager whose certificate the worker has can no longer participate in raft, and
// is rejoined.
func testTwinServing(t *testing.T, m e2e.SwarmCase) {
	f := e2e.NewFixture(t, m.Lab(3, 1))
	acked := f.Secrets("m1", "acked", 3)
	leader := f.Leader()
	manager := f.Others(leader)[0]
	f.Kill("w1")
	f.CopyCertificate(manager, "w1")
	if err := f.Lab.Start(f.Context(), "w1"); err != nil {
		f.Log(err) // a panic
	}
	f.TryUnlock("w1")
	flags, joined := f.ManagerFlags([]string{leader}), false
	f.WaitFor("the vote is at the address of w1", func() bool {
		stdout, stderr, _ := f.Try(manager, append([]string{"recover", "plan"}, flags...)...)
		if !joined && strings.Contains(stderr, "Make w1 leave the swarm first") {
			joined = true
			f.WorkerAgain(leader, "w1")
		}
		return strings.Contains(stdout, "its raft member has the address of w1")
	})
	f.On(manager, append([]string{"recover", "run", "--confirm", f.Plan(manager, flags).Token}, flags...)...)
	if !joined {
		f.Kill("w1")
		f.Start("w1")
		f.WorkerAgain(leader, "w1")
	}
	f.WantManagers(leader)
	f.WantSecrets(leader, acked)
}

// workOn follows the recovery's instructions on a worker until the run exits, and restarts the
// worker's dockerd as systemd would.
func workOn(f *e2e.Fixture, worker, manager string, b *e2e.Running) {
	f.Helper()
	joined, told := false, 0
	for begin := time.Now(); time.Since(begin) < e2e.RunTimeout; time.Sleep(time.Second) {
		said := b.Said.String()
		if len(said) > told {
			f.Log(time.Now().Format(time.TimeOnly), said[told:])
		}
		told = len(said)
		if len(b.Ended) > 0 {
			wantFinished(b)
			return
		}
		if f.Node(worker).PID() == 0 {
			if err := f.Lab.Start(f.Context(), worker); err != nil {
				f.Log(err)
			}
		}
		f.TryUnlock(worker)
		if !joined && time.Since(begin) > time.Minute && strings.Contains(said, worker+" is down. Start dockerd on that host") && f.ReportedLeader() != "" {
			joined = true
			f.Kill(worker)
			f.Start(worker)
			f.WorkerAgain(manager, worker)
		}
	}
	f.Fatalf("it does not end\n%s", &b.Said)
}
