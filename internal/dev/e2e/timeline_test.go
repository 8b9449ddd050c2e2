package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestTimelinesOfRecoveries goes back to one point twice. Each point of each history must stay
// what it was, also after an expiry.
func TestTimelinesOfRecoveries(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := installedFirst(t)
	onEach(t, []swarmCase{{engine: engines[0], method: "force-new-cluster"}, {engine: engines[1], autolock: true, method: "rebuild"}}, testTimelinesOfRecoveries)
}

func testTimelinesOfRecoveries(t *testing.T, c swarmCase) {
	s := newTimelines(t, c.lab(1, 0))
	s.startAgent("m1")
	s.create("m1", "s-good")
	good := s.now()
	s.create("m1", "s-old-1", "s-old-2", "s-pass")
	beforeRemoval, index := s.now(), fmt.Sprint(s.shipping("m1").Index)
	s.succeed("m1", "docker secret rm s-pass")
	s.awaitStored("m1")
	quiet := s.now()

	s.loseAndRestore("--at", good, "--method", c.method)
	unshipped := s.now()
	s.startAgent("m1")
	s.create("m1", "s-first-1", "s-first-2", "s-first-3", "s-first-4")
	inFirst := s.now()

	s.loseAndRestore("--at", good, "--method", c.method)
	s.startAgent("m1")
	s.create("m1", "s-second")
	inSecond := s.now()
	s.create("m1", "s-third")
	if id, cause := s.timeline("m1"); cause != "all-lost" {
		t.Errorf("the timeline %s has the cause %q", id, cause)
	} else {
		s.wantPrinted("m1", []string{"snapshot", "list"}, id, "initial", "all-lost")
	}
	s.create("m1", "s-fourth")

	for range 2 {
		s.wantStored("s-fourth s-good s-second s-third")
		s.wantStored("s-good s-old-1 s-old-2 s-pass", "--at", beforeRemoval)
		s.wantStored("s-good s-old-1 s-old-2", "--at", quiet)
		s.wantStored("s-good", "--at", unshipped)
		s.wantStored("s-first-1 s-first-2 s-first-3 s-first-4 s-good", "--at", inFirst)
		s.wantStored("s-good s-second", "--at", inSecond)
		s.wantAmbiguous("--at", index)
		s.wantStored("s-good s-old-1 s-old-2 s-pass", "--at", index, "--timeline", "initial")
		s.wantPrinted("m1", append([]string{"log", "show", "--since", "1h", "--op", "remove"}, s.snapshotFlags()...), "s-pass")
		s.on("m1", "snapshot", "verify", "--all", "--identity", s.identity())
		s.expire("m1")
	}

	out := s.on("m1", append([]string{"recover", "undelete", "--any-signer", "--at", beforeRemoval, "--secret", "s-pass"}, s.snapshotFlags()...)...)
	s.succeed("m1", strings.TrimSpace(out[strings.LastIndex(out, "swarmdr recover undelete --confirm"):]))
	if got := s.live("m1"); !strings.Contains(got, "s-pass") {
		t.Errorf("the printed command has not created the secret: %s", got)
	}
	s.loseAndRestore("--at", inSecond)
	if got := s.live("m1"); got != "s-good s-second" {
		t.Errorf("the recovery after the expiry has %s", got)
	}
}

// TestRehearsalIsNotLatest recovers a copy on a spare host, which ships to the same store while
// the real swarm is quiet.
func TestRehearsalIsNotLatest(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 1, Workers: 1})
	s.leave("w1")
	s.removeDown("m1", 1)
	s.check(s.lab.Partition("w1"))
	s.startAgent("m1")
	s.create("m1", "s-real")
	s.bringBack("w1", append(s.snapshotFlags(), "--any-signer", "--fenced", "m1", "--advertise-addr", s.node("w1").Address.String()), nil)
	s.startAgent("w1")
	s.create("w1", "s-copy")
	both := s.now()
	s.create("w1", "s-copy-later")
	rehearsal, _ := s.timeline("w1")
	s.endAgent("w1", syscall.SIGTERM)

	s.waitFor("the real swarm to report the copy, and to be the latest again", func() bool {
		status, _, _ := s.try("m1", "status")
		latest, _, code := s.try("m1", "snapshot", "show", "latest", "-o", "json")
		return strings.Contains(status, rehearsal) && code == 0 && !strings.Contains(latest, rehearsal)
	})
	s.create("m1", "s-real-later")
	s.expire("m1")
	s.wantStored("s-real s-real-later")
	s.wantAmbiguous("--at", both)
	s.wantStored("s-real", "--at", both, "--timeline", "initial")
	s.wantStored("s-copy s-real", "--at", both, "--timeline", rehearsal)
	if out, _, code := s.try("m1", "snapshot", "verify", "--all"); code == 0 || !strings.Contains(out, rehearsal) {
		t.Errorf("exit %d, and no break for the rehearsal:\n%s", code, out)
	}
}

// TestCopyByHandIsNotLatest starts a copy of the only manager's disk on a spare host. Its log looks
// like that of a restarted manager, so only the real swarm can tell that it is a copy.
func TestCopyByHandIsNotLatest(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 1, Workers: 1})
	s.leave("w1")
	s.removeDown("m1", 1)
	s.check(s.lab.Partition("w1"))
	s.startAgent("m1")
	s.create("m1", "s-real")
	s.awaitStored("m1")
	s.stop("w1")
	s.copyDir(s.node("m1").SwarmDir(), s.node("w1").SwarmDir())
	s.start("w1")
	s.succeed("w1", "docker swarm init --force-new-cluster --advertise-addr "+s.node("w1").Address.String()+" >/dev/null")
	s.startAgent("w1")
	s.create("w1", "s-copy")
	s.endAgent("w1", syscall.SIGTERM)

	begin := time.Now()
	s.waitFor("the real swarm to be the latest again", func() bool {
		out, _, code := s.try("m1", append([]string{"log", "state", "secret"}, s.snapshotFlags()...)...)
		return code == 0 && !strings.Contains(out, "s-copy")
	})
	t.Logf("the real swarm was the latest again after %v", time.Since(begin))
	s.create("m1", "s-real-later")
	s.expire("m1")
	s.wantStored("s-real s-real-later")
}

// TestForksWithoutRecovery restores an older copy of the manager's disk, and then removes its log.
func TestForksWithoutRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	onSwarms(t, installedFirst(t), openOnly, func(t *testing.T, c swarmCase) {
		s := newTimelines(t, c.lab(1, 0))
		dir, image := s.node("m1").SwarmDir(), filepath.Join(s.dir, "image")
		whileDown := func(change func()) {
			s.endAgent("m1", syscall.SIGTERM)
			s.stop("m1")
			change()
			s.start("m1")
			s.leader()
		}
		s.startAgent("m1")
		s.create("m1", "s-a")
		whileDown(func() { s.copyDir(dir, image) })
		s.startAgent("m1")
		s.create("m1", "s-b", "s-c", "s-d")
		abandoned := s.now()
		whileDown(func() { s.copyDir(image, dir) })
		s.startAgent("m1")
		s.create("m1", "s-e", "s-f", "s-g", "s-h")
		restored, _ := s.timeline("m1")
		s.awaitStored("m1")
		s.expire("m1")
		s.wantStored("s-a s-e s-f s-g s-h")
		s.wantStored("s-a s-b s-c s-d", "--at", abandoned)

		whileDown(func() { s.check(os.RemoveAll(filepath.Join(dir, "raft"))) })
		if out, _, code := s.try("m1", "status"); code == 0 || !strings.Contains(out, restored) {
			t.Errorf("exit %d, and status does not name the timeline %s:\n%s", code, restored, out)
		}
		empty, cause := s.timeline("m1")
		if cause != "empty-log" {
			t.Errorf("the timeline %s has the cause %q", empty, cause)
		}
		s.expire("m1")
		s.wantAmbiguous()
		s.wantStored("s-a s-e s-f s-g s-h", "--timeline", restored)
		s.on("m1", "snapshot", "protect", "latest", "--timeline", empty, "--accept-breaks", "--reason", "starting again")
		s.wantStored("")
	})
}

// TestTimelinesOfLostQuorum loses the quorum twice: swarmdr recovers it, and then an operator.
func TestTimelinesOfLostQuorum(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 3})
	others := s.others("m1")
	s.startAgent("m1")
	s.create("m1", "s-a")
	s.awaitLogs()
	s.destroy(others...)
	s.bringBack("m1", s.recoverFlags(swarmCase{method: "force-new-cluster"}, others), others)
	s.create("m1", "s-b")
	recovered, _ := s.timeline("m1")
	for _, name := range s.managers() {
		if id, cause := s.timeline(name); id != recovered || cause != "quorum-lost" {
			t.Errorf("%s is in timeline %s, with the cause %q; want %s", name, id, cause, recovered)
		}
	}
	before := s.now()

	s.awaitLogs()
	s.kill(others...)
	s.succeed("m1", "docker swarm init --force-new-cluster >/dev/null")
	s.create("m1", "s-c")
	if id, _ := s.timeline("m1"); id == recovered {
		t.Error("force-new-cluster by hand has begun no timeline")
	}
	s.create("m1", "s-d")
	s.wantStored("s-a s-b s-c s-d")
	s.wantStored("s-a s-b", "--at", before)
}

// TestEmptiedStore removes all objects under a running shipper, and later one delta.
func TestEmptiedStore(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 1})
	s.startAgent("m1")
	s.create("m1", "s-a")
	s.succeed("m1", "rm -r "+s.storeDir()+"/[a-z0-9]*")
	s.create("m1", "s-b")
	begin := time.Now()
	s.waitFor("a new snapshot", func() bool { _, _, code := s.try("m1", "snapshot", "show", "latest"); return code == 0 })
	t.Logf("the store was repaired after %v", time.Since(begin))
	s.create("m1", "s-c")
	s.wantStored("s-a s-b s-c")

	s.create("m1", "s-d")
	s.create("m1", "s-e")
	s.timeline("m1")
	s.awaitStored("m1")
	s.on("m1", "snapshot", "verify", "--all")
	deltas, err := filepath.Glob(s.storeDir() + "/shipped-log/*/small/*.delta")
	s.check(err)
	s.check(os.Truncate(deltas[len(deltas)-3], 100))
	if _, _, code := s.try("m1", "snapshot", "verify", "--all"); code == 0 {
		t.Error("a damaged delta before the newest snapshot passes")
	}
}

// TestExpiryAfterReplacement replaces the follower that has made the base snapshot.
func TestExpiryAfterReplacement(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 3, Workers: 1})
	leader := s.leader()
	follower := s.others(leader)[0]
	s.timeline(follower)
	s.startAgent(leader)
	s.create(leader, "s-a")
	s.timeline(follower)
	s.succeed(leader, "docker node promote w1")
	s.waitFor("four voters", func() bool { return strings.Count(s.succeed(leader, "docker node ls"), "Reachable") == 3 })
	s.succeed(leader, "docker node demote "+follower)
	s.wantLog(leader, "a manager was removed")
	s.create(leader, "s-b")
	at := s.now()
	s.create(leader, "s-c")
	if id, _ := s.timeline(leader); id != "initial" {
		t.Errorf("the demotion has begun the timeline %s", id)
	}
	s.create(leader, "s-d")
	s.expire(leader)

	s.endAgent(leader, syscall.SIGKILL)
	s.kill("w1")
	s.loseManagers()
	s.start(leader)
	fenced := slices.DeleteFunc(append(s.others(leader), "w1"), func(name string) bool { return name == follower })
	s.bringBack(leader, append(s.snapshotFlags(), "--any-signer", "--at", at, "--fenced", strings.Join(fenced, ",")), nil)
	if got := s.live(leader); got != "s-a s-b" {
		t.Errorf("the swarm has %s", got)
	}
}
