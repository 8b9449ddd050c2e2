package monitoring_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestVerdictNamesTheCause injects a series of faults. The verdict must name each fault and its
// runbook.
func TestVerdictNamesTheCause(t *testing.T) {
	e2e.OnOldestAndNewest(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 1))
		f.AwaitLogs()
		f.Stop("m3")
		awaitVerdict(f, "m3", "dockerd is not running on this host", "runbook engine-down")

		state := filepath.Join(f.Node("m3").SwarmDir(), "docker-state.json")
		f.Check(os.Rename(state, state+".away"))
		f.Start("m3")
		awaitVerdict(f, "m3", "belongs to another node", "runbook engine-down")
		f.Check(os.Rename(state+".away", state))

		f.OntoTmpfs("m3", "250m")
		f.WantAllUp()
		awaitVerdict(f, "m3", "of disk left", "disk-full")

		f.Succeed("m1", "docker node demote m3")
		awaitVerdict(f, "m1", "2 managers tolerate no more failures than 1", "too-few-managers")

		f.Filter("w1", "-I", "INPUT", "-p", "tcp", "--dport", "2377", "-j", "REJECT")
		f.Succeed("m1", "docker node promote w1")
		awaitVerdict(f, "m1", "w1 has the manager role", "cannot reach its port 2377")

		f.Kill("w1")
		f.Succeed("m1", "docker swarm ca --rotate --detach")
		awaitVerdict(f, "m1", "the CA rotation is blocked by nodes that are down: w1")
	})
}

func TestVerdictNamesLostAddresses(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		f.AwaitLogs()
		f.Move("m2", f.Node("m3").Address.String())
		f.Move("m3", f.Node("m2").Address.String())
		f.Succeed("m1", "ip neighbour flush all")
		awaitVerdict(f, "m1", "answer at each other's addresses", "new-addresses")
		f.Move("m1", "10.99.0.201")
		awaitVerdict(f, "m1", "m1 no longer has the address", "new-addresses")
	})
}

// TestAlarmHasItsAllClear partitions the manager whose agent is last in line to notify. That agent
// raises the alert and resolves it. After the manager is demoted, the agent is idle.
func TestAlarmHasItsAllClear(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		last := slices.MaxFunc(f.Managers(), func(a, b string) int { return strings.Compare(f.NodeID(a), f.NodeID(b)) })
		a := f.Agents()
		a.Configure("  - {name: check, cron: '@every 20s', run: [store, check]}\n")
		calls := f.Notified(last, "quorum")
		a.StartAgent(f.Managers()...)

		f.Check(f.Lab.Partition(last))
		f.WaitFor("the alarm comes", func() bool { return calls.Alarms() == 1 })
		f.Check(f.Lab.Heal())
		f.WaitFor("the all-clear comes", func() bool { return calls.Open() == 0 })

		f.Succeed(f.Others(last)[0], "docker node demote "+last)
		f.WaitFor("its agent knows", func() bool { return strings.Contains(a.Report(last).Quorum.Sentence, "no longer a manager") })
		f.WaitFor("it skips its schedule", func() bool { return a.Report(last).Schedules[0].Last.Skipped != "" })
		if found := a.Report(last).Quorum.Findings; len(found) > 0 || calls.Alarms() != 1 {
			f.Errorf("after the demotion: %+v\n%s", found, calls)
		}
	})
}

// TestOwnWorkIsNoAlarm asks for the verdict all through a rolling cold backup.
func TestOwnWorkIsNoAlarm(t *testing.T) {
	e2e.OnOneEngine(t, true, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(3, 0))
		a := f.Agents()
		a.Configure(e2e.OnDemand)
		a.StartAgent(f.Managers()...)
		roll, explained := f.Begin("m2", "backup", "--all", "--mode", "cold"), false
		for end := time.Now().Add(e2e.RunTimeout); len(roll.Ended) == 0 && time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
			out, _, code := f.Try("m3", "quorum")
			explained = explained || strings.Contains(out, "rolling backup by m2 since")
			if code == 2 || strings.Contains(out, "quorum-lost") && code != 3 || strings.Contains(out, "is locked and is waiting") {
				f.Errorf("exit %d\n%s", code, out)
			}
		}
		roll.WantDone()
		if !explained {
			f.Error("the verdict never named the backup")
		}
		awaitVerdict(f, "m3", "this manager can be stopped safely")
		f.On("m3", "quorum", "--safe-to-stop")
	})
}

// TestColdBackupRestoresOverlay simulates a dockerd that restarts without overlay networks, because
// the real fault is random. A firewall closes port 7946 from the first stop to the second.
func TestColdBackupRestoresOverlay(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for name, autolock := range map[string]bool{"autolock": true, "open": false} {
		t.Run(name, func(t *testing.T) { restoreOverlay(t, e2e.SwarmCase{Autolock: autolock}) })
	}
}

func restoreOverlay(t *testing.T, c e2e.SwarmCase) {
	f := e2e.NewFixture(t, c.Lab(3, 0))
	name := f.Others(f.Leader())[0]
	const rule, connect = "INPUT -i lo -p tcp --dport 7946 -j REJECT", "exec 3<>/dev/tcp/127.0.0.1/7946"
	stops := filepath.Join(f.Dir, "stops")
	hook := fmt.Sprintf(`stop: [sh, -c, 'if [ -e %s ]; then iptables -w -D %s; else iptables -w -A %[2]s; fi; echo >>%[1]s; exec "$@"', sh, `, stops, rule)
	config := f.Node(name).ConfigFile()
	f.Write(config, strings.Replace(f.Read(config), "stop: [", hook, 1))

	f.WantExit(0, "without overlay networks: restarting it", name, "backup", "--mode", "cold", "--recipient", f.Recipient)
	f.WantAllUp()
	// Each unlock may cause the real fault. The backup gives up after two restarts.
	restarts := strings.Count(f.Read(stops), "\n") - 1
	_, code := f.Shell(name, connect)
	if repaired, realFault := code == 0 && restarts == 1, c.Autolock && restarts == 2; !repaired && !realFault {
		t.Errorf("after %d restarts, a connection to port 7946 exits with %d", restarts, code)
	}
}

// awaitVerdict waits until `swarmdr quorum` on a host prints all these texts.
func awaitVerdict(f *e2e.Fixture, node string, words ...string) {
	f.Helper()
	last := ""
	f.WaitFor(fmt.Sprintf("the verdict on %s says %q", node, words), func() bool {
		out, stderr, _ := f.Try(node, "quorum")
		if out += stderr; out != last {
			f.Logf("on %s:\n%s", node, out)
		}
		last = out
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(out, w) })
	})
}
