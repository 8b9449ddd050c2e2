package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// onOldestAndNewest runs a test on those two Docker Engine versions, and in make matrix on all.
func onOldestAndNewest(t *testing.T, autolock bool, test func(t *testing.T, c swarmCase)) {
	t.Helper()
	tier.Need(t, tier.E2E)
	var cases []swarmCase
	for i, engine := range installedFirst(t) {
		if i < 2 || inMatrix() {
			cases = append(cases, swarmCase{engine: engine, autolock: autolock})
		}
	}
	onEach(t, cases, test)
}

// TestVerdictNamesTheCause injects a series of faults. The verdict must name each fault and its
// runbook.
func TestVerdictNamesTheCause(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 1))
		f.awaitLogs()
		f.stop("m3")
		f.awaitVerdict("m3", "dockerd is not running on this host", "runbook engine-down")

		state := filepath.Join(f.node("m3").SwarmDir(), "docker-state.json")
		f.check(os.Rename(state, state+".away"))
		f.start("m3")
		f.awaitVerdict("m3", "belongs to another node", "runbook engine-down")
		f.check(os.Rename(state+".away", state))

		f.ontoTmpfs("m3", "250m")
		f.wantAllUp()
		f.awaitVerdict("m3", "of disk left", "disk-full")

		f.succeed("m1", "docker node demote m3")
		f.awaitVerdict("m1", "2 managers tolerate no more failures than 1", "too-few-managers")

		f.filter("w1", "-I", "INPUT", "-p", "tcp", "--dport", "2377", "-j", "REJECT")
		f.succeed("m1", "docker node promote w1")
		f.awaitVerdict("m1", "w1 has the manager role", "cannot reach its port 2377")

		f.kill("w1")
		f.succeed("m1", "docker swarm ca --rotate --detach")
		f.awaitVerdict("m1", "the CA rotation is blocked by nodes that are down: w1")
	})
}

func TestVerdictNamesLostAddresses(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		f.awaitLogs()
		f.move("m2", f.node("m3").Address.String())
		f.move("m3", f.node("m2").Address.String())
		f.succeed("m1", "ip neighbour flush all")
		f.awaitVerdict("m1", "answer at each other's addresses", "new-addresses")
		f.move("m1", "10.99.0.201")
		f.awaitVerdict("m1", "m1 no longer has the address", "new-addresses")
	})
}

// TestAlarmHasItsAllClear partitions the manager whose agent is last in line to notify. That agent
// raises the alert and resolves it. After the manager is demoted, the agent is idle.
func TestAlarmHasItsAllClear(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		last := slices.MaxFunc(f.managers(), func(a, b string) int { return strings.Compare(f.nodeID(a), f.nodeID(b)) })
		a := f.agents()
		a.configure("  - {name: check, cron: '@every 20s', run: [store, check]}\n")
		calls := f.notified(last, "quorum")
		a.startAgent(f.managers()...)

		f.check(f.lab.Partition(last))
		f.waitFor("the alarm comes", func() bool { return calls.alarms() == 1 })
		f.check(f.lab.Heal())
		f.waitFor("the all-clear comes", func() bool { return calls.open() == 0 })

		f.succeed(f.others(last)[0], "docker node demote "+last)
		f.waitFor("its agent knows", func() bool { return strings.Contains(a.report(last).Quorum.Sentence, "no longer a manager") })
		f.waitFor("it skips its schedule", func() bool { return a.report(last).Schedules[0].Last.Skipped != "" })
		if found := a.report(last).Quorum.Findings; len(found) > 0 || calls.alarms() != 1 {
			f.Errorf("after the demotion: %+v\n%s", found, calls)
		}
	})
}

// TestOwnWorkIsNoAlarm asks for the verdict all through a rolling cold backup.
func TestOwnWorkIsNoAlarm(t *testing.T) {
	onOldestAndNewest(t, true, func(t *testing.T, c swarmCase) {
		f := newFixture(t, c.lab(3, 0))
		a := f.agents()
		a.configure(onDemand)
		a.startAgent(f.managers()...)
		roll, explained := f.begin("m2", "backup", "--all", "--mode", "cold"), false
		for end := time.Now().Add(runTimeout); len(roll.ended) == 0 && time.Now().Before(end); time.Sleep(500 * time.Millisecond) {
			out, _, code := f.try("m3", "quorum")
			explained = explained || strings.Contains(out, "rolling backup by m2 since")
			if code == 2 || strings.Contains(out, "quorum-lost") && code != 3 || strings.Contains(out, "is locked and is waiting") {
				f.Errorf("exit %d\n%s", code, out)
			}
		}
		roll.wantDone()
		if !explained {
			f.Error("the verdict never named the backup")
		}
		f.awaitVerdict("m3", "this manager can be stopped safely")
		f.on("m3", "quorum", "--safe-to-stop")
	})
}

// TestColdBackupRestoresOverlay simulates a dockerd that restarts without overlay networks, because
// the real fault is random. A firewall closes port 7946 from the first stop to the second.
func TestColdBackupRestoresOverlay(t *testing.T) {
	tier.Need(t, tier.E2E)
	for name, autolock := range map[string]bool{"autolock": true, "open": false} {
		t.Run(name, func(t *testing.T) { restoreOverlay(t, swarmCase{autolock: autolock}) })
	}
}

func restoreOverlay(t *testing.T, c swarmCase) {
	f := newFixture(t, c.lab(3, 0))
	name := f.others(f.leader())[0]
	const rule, connect = "INPUT -i lo -p tcp --dport 7946 -j REJECT", "exec 3<>/dev/tcp/127.0.0.1/7946"
	stops := filepath.Join(f.dir, "stops")
	hook := fmt.Sprintf(`stop: [sh, -c, 'if [ -e %s ]; then iptables -w -D %s; else iptables -w -A %[2]s; fi; echo >>%[1]s; exec "$@"', sh, `, stops, rule)
	config := f.node(name).ConfigFile()
	f.write(config, strings.Replace(f.read(config), "stop: [", hook, 1))

	f.wantExit(0, "without overlay networks: restarting it", name, "backup", "--mode", "cold", "--recipient", f.recipient)
	f.wantAllUp()
	// Each unlock may cause the real fault. The backup gives up after two restarts.
	restarts := strings.Count(f.read(stops), "\n") - 1
	_, code := f.shell(name, connect)
	if repaired, realFault := code == 0 && restarts == 1, c.autolock && restarts == 2; !repaired && !realFault {
		t.Errorf("after %d restarts, a connection to port 7946 exits with %d", restarts, code)
	}
}

// awaitVerdict waits until `swarmdr quorum` on a host prints all these texts.
func (f *fixture) awaitVerdict(node string, words ...string) {
	f.Helper()
	last := ""
	f.waitFor(fmt.Sprintf("the verdict on %s says %q", node, words), func() bool {
		out, stderr, _ := f.try(node, "quorum")
		if out += stderr; out != last {
			f.Logf("on %s:\n%s", node, out)
		}
		last = out
		return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(out, w) })
	})
}
