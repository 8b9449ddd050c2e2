package recovery_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestDemotedJustBefore loses the quorum before a demoted manager has learned that it is a worker.
// That manager would join the recovered swarm by itself and then stop, which would lose the quorum
// again.
func TestDemotedJustBefore(t *testing.T) {
	tier.Need(t, tier.E2E)
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, lab.Options{Managers: 3, Autolock: c.Autolock, Dockerd: c.Engine})
		s := demoting(f)
		run := append([]string{"recover", "run", "--confirm", f.Plan(s.host, s.flags).Token}, s.flags...)
		said, err := f.RunWatching(s.host, run, func(line string, _ *os.Process) {
			if name, _, locked := strings.Cut(line, " is down. Start dockerd on that host"); locked { // Docker 26.1.5
				f.WaitFor(name+" is unlocked", func() bool { return unlocks(f, name) })
			}
		})
		if err != nil || !strings.Contains(said, "it was just demoted") {
			t.Errorf("%v\n%s", err, said)
		}
		s.end()
	})
}

// TestDemotedWithLogin restarts the demoted host after the run has seen it work, which locks it. Once unlocked,
// dockerd asks one of its old managers at random, so the test leaves it only one.
func TestDemotedWithLogin(t *testing.T) {
	e2e.OnOldestAndNewest(t, true, func(t *testing.T, c e2e.SwarmCase) {
		t.Run("asks the survivor", func(t *testing.T) { testDemotedWithLogin(t, c, false) })
		t.Run("asks the lost manager", func(t *testing.T) { testDemotedWithLogin(t, c, true) })
	})
}

func testDemotedWithLogin(t *testing.T, c e2e.SwarmCase, asksLost bool) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	asked := f.Leader()
	others := f.Others(asked)
	demoted := others[0]
	if asksLost {
		asked = others[1]
	}
	id := f.NodeID(demoted)
	askedID := f.NodeID(asked)

	s := demoting(f)
	// dockerd does not report its status while it stops its manager, and a plan would ask to be repeated.
	f.WaitFor(demoted+" has stopped its manager", func() bool {
		info, err := f.Client(demoted).Info(f.Context(), client.InfoOptions{})
		return err == nil && !info.Info.Swarm.ControlAvailable
	})
	flags := append(s.flags, "--worker", demoted+"="+f.Node(demoted).DockerHost())
	run := append([]string{"recover", "run", "--confirm", f.Plan(s.host, flags).Token}, flags...)
	said, err := f.RunWatching(s.host, run, func(line string, _ *os.Process) {
		if strings.Contains(line, "[2/") {
			f.Kill(demoted)
			leaveOneManager(f, demoted, askedID, fmt.Sprint(f.Node(asked).Address, ":2377"))
			f.Start(demoted)
		}
	})
	if err != nil || !strings.Contains(said, "unlocking "+demoted) || strings.Contains(said, "leaves the swarm") != asksLost {
		t.Fatalf("%v\n%s", err, said)
	}
	s.end()
	if now := f.NodeID(demoted); now != id {
		t.Errorf("%s was node %s, and is node %s", demoted, id, now)
	}
}

// leaveOneManager makes a stopped node forget all other managers, including the one through which it has joined.
func leaveOneManager(f *e2e.Fixture, name, id, address string) {
	dir := f.Node(name).SwarmDir()
	f.Check(os.WriteFile(filepath.Join(dir, "state.json"), fmt.Appendf(nil, `[{"node_id":%q,"addr":%q}]`, id, address), 0o600))
	joined, err := os.ReadFile(filepath.Join(dir, "docker-state.json"))
	f.Check(err)
	joined = regexp.MustCompile(`"RemoteAddr":"[^"]*"`).ReplaceAll(joined, fmt.Appendf(nil, `"RemoteAddr":%q`, address))
	f.Check(os.WriteFile(filepath.Join(dir, "docker-state.json"), joined, 0o600))
}

// unlocks follows the run's instructions. A dockerd that tried to join through a dead manager must be
// restarted before it accepts the key again.
func unlocks(f *e2e.Fixture, name string) bool {
	err := f.SendKey(f.Context(), name, f.UnlockKey())
	if err != nil {
		f.Stop(name)
		f.Start(name)
	}
	return err == nil
}

// demoting demotes a manager that is stopped meanwhile, and kills another.
func demoting(f *e2e.Fixture) situation {
	survivor, others, acked := f.Establish()
	demoted, gone := others[0], others[1]
	id := f.NodeID(demoted)
	f.Check(syscall.Kill(f.Node(demoted).PID(), syscall.SIGSTOP))
	f.UpdateNode(survivor, id, func(s *swarm.NodeSpec) { s.Role = swarm.NodeRoleWorker })
	f.WaitFor(demoted+" has no vote", func() bool {
		return slices.ContainsFunc(f.Nodes(survivor), func(n swarm.Node) bool { return n.ID == id && n.ManagerStatus == nil })
	})
	f.Kill(gone)
	// A plan would wait half a minute for this, and the demoted manager gets locked about as soon after it continues.
	f.WaitFor(survivor+" has no leader", func() bool { return !f.HasLeader(survivor) })
	f.Check(syscall.Kill(f.Node(demoted).PID(), syscall.SIGCONT))
	return situation{host: survivor, flags: []string{"--fenced", gone}, end: func() {
		f.WantReady(survivor, demoted)
		for range 30 { // seconds
			time.Sleep(time.Second)
			if got := f.ManagersOf(survivor); !slices.Equal(got, []string{survivor}) {
				f.Fatalf("managers %v", got)
			}
		}
		f.WantSecrets(survivor, acked)
	}}
}
