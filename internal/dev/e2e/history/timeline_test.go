package history_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestTimelinesOfRecoveries goes back to one point twice. Each point of each history must stay
// what it was, also after an expiry.
func TestTimelinesOfRecoveries(t *testing.T) {
	tier.Need(t, tier.E2E)
	engines := e2e.InstalledFirst(t)
	e2e.OnEach(t, []e2e.SwarmCase{{Engine: engines[0], Method: "force-new-cluster"}, {Engine: engines[1], Autolock: true, Method: "rebuild"}}, testTimelinesOfRecoveries)
}

func testTimelinesOfRecoveries(t *testing.T, c e2e.SwarmCase) {
	s := newTimelines(t, c.Lab(1, 0))
	s.StartAgent("m1")
	s.create("m1", "s-good")
	good := s.now()
	s.create("m1", "s-old-1", "s-old-2", "s-pass")
	beforeRemoval, index := s.now(), fmt.Sprint(s.shipping("m1").Index)
	s.Succeed("m1", "docker secret rm s-pass")
	s.awaitStored("m1")
	quiet := s.now()

	s.loseAndRestore("--at", good, "--method", c.Method)
	unshipped := s.now()
	s.StartAgent("m1")
	s.create("m1", "s-first-1", "s-first-2", "s-first-3", "s-first-4")
	inFirst := s.now()

	s.loseAndRestore("--at", good, "--method", c.Method)
	s.StartAgent("m1")
	s.create("m1", "s-second")
	inSecond := s.now()
	s.create("m1", "s-third")
	if id, cause := s.timeline("m1"); cause != "all-lost" {
		t.Errorf("the timeline %s has the cause %q", id, cause)
	} else {
		s.WantPrinted("m1", []string{"snapshot", "list"}, id, "initial", "all-lost")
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
		s.WantPrinted("m1", append([]string{"log", "show", "--since", "1h", "--op", "remove"}, s.SnapshotFlags()...), "s-pass")
		s.On("m1", "snapshot", "verify", "--all", "--identity", s.Identity())
		s.expire("m1")
	}

	out := s.On("m1", append([]string{"recover", "undelete", "--any-signer", "--at", beforeRemoval, "--secret", "s-pass"}, s.SnapshotFlags()...)...)
	s.Succeed("m1", strings.TrimSpace(out[strings.LastIndex(out, "swarmdr recover undelete --confirm"):]))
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
	s.Leave("w1")
	s.RemoveDown("m1", 1)
	s.Check(s.Lab.Partition("w1"))
	s.StartAgent("m1")
	s.create("m1", "s-real")
	s.BringBack("w1", append(s.SnapshotFlags(), "--any-signer", "--fenced", "m1", "--advertise-addr", s.Node("w1").Address.String()), nil)
	s.StartAgent("w1")
	s.create("w1", "s-copy")
	both := s.now()
	s.create("w1", "s-copy-later")
	rehearsal, _ := s.timeline("w1")
	s.EndAgent("w1", syscall.SIGTERM)

	s.WaitFor("the real swarm to report the copy, and to be the latest again", func() bool {
		status := s.ReadStatus("m1")
		latest, _, code := s.Try("m1", "snapshot", "show", "latest", "-o", "json")
		return status.Reports(rehearsal) && code == 0 && !strings.Contains(latest, rehearsal)
	})
	s.create("m1", "s-real-later")
	s.expire("m1")
	s.wantStored("s-real s-real-later")
	s.wantAmbiguous("--at", both)
	s.wantStored("s-real", "--at", both, "--timeline", "initial")
	s.wantStored("s-copy s-real", "--at", both, "--timeline", rehearsal)
	if out, _, code := s.Try("m1", "snapshot", "verify", "--all"); code == 0 || !strings.Contains(out, rehearsal) {
		t.Errorf("exit %d, and no break for the rehearsal:\n%s", code, out)
	}
}

// TestReturnedHostIsNotLatest switches the lost manager on again, where a cron job makes backups.
func TestReturnedHostIsNotLatest(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 1, Workers: 1})
	s.Leave("w1")
	s.RemoveDown("m1", 1)
	s.Check(s.Lab.Partition("w1"))
	s.StartAgent("m1")
	s.create("m1", "s-before")
	s.EndAgent("m1", syscall.SIGKILL)
	s.Kill("m1")
	flags := append(s.SnapshotFlags(), "--any-signer", "--fenced", "m1", "--advertise-addr", s.Node("w1").Address.String())
	token := s.Plan("w1", flags).Token
	s.RunRecovery("w1", token, flags, nil)
	s.StartAgent("w1")
	s.create("w1", "s-recovered")
	recovered, _ := s.timeline("w1")

	s.Start("m1")
	s.WaitFor("the old manager to lead", func() bool {
		_, err := s.Secret("m1", "s-returned")
		return err == nil
	})
	s.timeline("m1")
	s.wantAmbiguous()
	var command string
	s.WaitFor("the recovered swarm to report the old one", func() bool {
		command, _, _ = strings.Cut(lineWith(s.ReadStatus("w1").Findings(), "snapshot protect "), "`")
		return command != ""
	})
	s.On("w1", strings.Fields(command)...)
	s.timeline("m1")
	s.wantStored("s-before s-recovered")
	if _, notes, _ := s.Try("w1", "snapshot", "show", "latest"); !strings.Contains(notes, "timeline "+recovered+" is used") {
		t.Errorf("the choice is not reported:\n%s", notes)
	}

	s.On("w1", "recover", "rollback", "--confirm", token)
	s.wantStored("s-before s-returned")
}

// TestCopyByHandIsNotLatest starts a copy of the only manager's disk on a spare host. Its log looks
// like that of a restarted manager, so only the real swarm can tell that it is a copy.
func TestCopyByHandIsNotLatest(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 1, Workers: 1})
	s.Leave("w1")
	s.RemoveDown("m1", 1)
	s.Check(s.Lab.Partition("w1"))
	s.StartAgent("m1")
	s.create("m1", "s-real")
	s.awaitStored("m1")
	s.Stop("w1")
	s.copyDir(s.Node("m1").SwarmDir(), s.Node("w1").SwarmDir())
	s.Start("w1")
	s.Succeed("w1", "docker swarm init --force-new-cluster --advertise-addr "+s.Node("w1").Address.String()+" >/dev/null")
	s.StartAgent("w1")
	s.create("w1", "s-copy")
	s.EndAgent("w1", syscall.SIGTERM)

	begin := time.Now()
	s.WaitFor("the real swarm to be the latest again", func() bool {
		out, _, code := s.Try("m1", append([]string{"log", "state", "secret"}, s.SnapshotFlags()...)...)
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
	e2e.OnSwarms(t, e2e.InstalledFirst(t), e2e.OpenOnly, func(t *testing.T, c e2e.SwarmCase) {
		s := newTimelines(t, c.Lab(1, 0))
		dir, image := s.Node("m1").SwarmDir(), filepath.Join(s.Dir, "image")
		whileDown := func(change func()) {
			s.EndAgent("m1", syscall.SIGTERM)
			s.Stop("m1")
			change()
			s.Start("m1")
			s.Leader()
		}
		s.StartAgent("m1")
		s.create("m1", "s-a")
		whileDown(func() { s.copyDir(dir, image) })
		s.StartAgent("m1")
		s.create("m1", "s-b", "s-c", "s-d")
		abandoned := s.now()
		whileDown(func() { s.copyDir(image, dir) })
		s.StartAgent("m1")
		s.create("m1", "s-e", "s-f", "s-g", "s-h")
		restored, _ := s.timeline("m1")
		s.awaitStored("m1")
		s.expire("m1")
		s.wantStored("s-a s-e s-f s-g s-h")
		s.wantStored("s-a s-b s-c s-d", "--at", abandoned)

		whileDown(func() { s.Check(os.RemoveAll(filepath.Join(dir, "raft"))) })
		if status := s.ReadStatus("m1"); status.Exit == 0 || !status.Reports(restored) {
			t.Errorf("exit %d, and status does not name the timeline %s:\n%s", status.Exit, restored, status.Findings())
		}
		empty, cause := s.timeline("m1")
		if cause != "empty-log" {
			t.Errorf("the timeline %s has the cause %q", empty, cause)
		}
		s.expire("m1")
		s.wantAmbiguous()
		s.wantStored("s-a s-e s-f s-g s-h", "--timeline", restored)
		s.On("m1", "snapshot", "protect", "latest", "--timeline", empty, "--accept-breaks", "--reason", "starting again")
		s.wantStored("")
	})
}

// TestTimelinesOfLostQuorum loses the quorum twice: swarmdr recovers it, and then an operator.
func TestTimelinesOfLostQuorum(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 3})
	others := s.Others("m1")
	s.StartAgent("m1")
	s.create("m1", "s-a")
	s.AwaitLogs()
	s.Destroy(others...)
	s.BringBack("m1", s.RecoverFlags(e2e.SwarmCase{Method: "force-new-cluster"}, others), others)
	s.create("m1", "s-b")
	recovered, _ := s.timeline("m1")
	for _, name := range s.Managers() {
		if id, cause := s.timeline(name); id != recovered || cause != "quorum-lost" {
			t.Errorf("%s is in timeline %s, with the cause %q; want %s", name, id, cause, recovered)
		}
	}
	before := s.now()

	s.AwaitLogs()
	s.Kill(others...)
	s.Succeed("m1", "docker swarm init --force-new-cluster >/dev/null")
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
	s.StartAgent("m1")
	s.create("m1", "s-a")
	s.Succeed("m1", "rm -r "+s.StoreDir()+"/[a-z0-9]*")
	s.create("m1", "s-b")
	begin := time.Now()
	s.WaitFor("a new snapshot", func() bool { _, _, code := s.Try("m1", "snapshot", "show", "latest"); return code == 0 })
	t.Logf("the store was repaired after %v", time.Since(begin))
	s.create("m1", "s-c")
	s.wantStored("s-a s-b s-c")

	s.create("m1", "s-d")
	s.create("m1", "s-e")
	s.timeline("m1")
	s.awaitStored("m1")
	s.On("m1", "snapshot", "verify", "--all")
	deltas, err := filepath.Glob(s.StoreDir() + "/shipped-log/*/small/*.delta")
	s.Check(err)
	s.Check(os.Truncate(deltas[len(deltas)-3], 100))
	if _, _, code := s.Try("m1", "snapshot", "verify", "--all"); code == 0 {
		t.Error("a damaged delta before the newest snapshot passes")
	}
}

// TestExpiryAfterReplacement replaces the follower that has made the base snapshot.
func TestExpiryAfterReplacement(t *testing.T) {
	tier.Need(t, tier.E2E)
	s := newTimelines(t, lab.Options{Managers: 3, Workers: 1})
	leader := s.Leader()
	follower := s.Others(leader)[0]
	s.timeline(follower)
	s.StartAgent(leader)
	s.create(leader, "s-a")
	s.timeline(follower)
	s.Succeed(leader, "docker node promote w1")
	s.WaitFor("four voters", func() bool { return strings.Count(s.Succeed(leader, "docker node ls"), "Reachable") == 3 })
	s.Succeed(leader, "docker node demote "+follower)
	s.WantLog(leader, "a manager was removed")
	s.create(leader, "s-b")
	at := s.now()
	s.create(leader, "s-c")
	if id, _ := s.timeline(leader); id != "initial" {
		t.Errorf("the demotion has begun the timeline %s", id)
	}
	s.create(leader, "s-d")
	s.expire(leader)

	s.EndAgent(leader, syscall.SIGKILL)
	s.Kill("w1")
	s.LoseManagers()
	s.Start(leader)
	fenced := slices.DeleteFunc(append(s.Others(leader), "w1"), func(name string) bool { return name == follower })
	s.BringBack(leader, append(s.SnapshotFlags(), "--any-signer", "--at", at, "--fenced", strings.Join(fenced, ",")), nil)
	if got := s.live(leader); got != "s-a s-b" {
		t.Errorf("the swarm has %s", got)
	}
}
