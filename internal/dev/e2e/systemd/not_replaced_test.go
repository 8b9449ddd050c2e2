package systemd_test

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

// TestNotReplaced checks that nothing but a real recovery keeps an autolocked manager locked, and that the operator can
// overrule even that. Each case ends with a new backup of the manager, which must be the latest.
func TestNotReplaced(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	s := startOnlyManager(t)
	s.runCase("a power cut", s.reboot)
	s.runCase("an unreachable store", s.testUnreachableStore)
	s.runCase("a rehearsal", s.testRehearsal)
	s.runCase("a rollback", s.testRollback)
	s.runCase("an undone move", s.testUndoneMove)
	s.runCase("a real recovery", s.testRealRecovery)
	s.runCase("a late store", s.testLateStore)
	s.runCase("an unknown signer", s.testUnknownSigner)
}

// onlyManager is a swarm of one host, with a slot for the spare hosts on which it is recovered.
type onlyManager struct {
	*dataRig
	m1 agentHost
	// owner is the test that switches the hosts off when it ends.
	owner *testing.T
}

const (
	spareSlot     = 1
	shortInterval = 2 * time.Second

	disconnectStore = "ip addr flush dev br0"
	connectStore    = "ip addr replace " + switchAddr + "/24 dev br0"
)

func startOnlyManager(t *testing.T) *onlyManager {
	r := startRack(t, 1)
	s := &onlyManager{dataRig: &dataRig{rack: r, server: s3test.VersityGW(t)}, m1: r.hosts[0], owner: t}
	s.bucket, s.endpoint = s.server.Bucket(t), r.forward(t, s.server.Endpoint)
	s.installPrograms(t, s.m1)
	s.setUpFirst(t, " --volumes labels")
	require.WriteFile(t, s.m1.path(kitPath), s.kit)
	s.m1.follow(t, `sed -i -E 's/^( +)share_settings:/\1interval: `+shortInterval.String()+`\n&/' /etc/swarmdr/config.yaml`,
		"grep ' interval: ' /etc/swarmdr/config.yaml", "systemctl restart swarmdr")
	return s
}

func (s *onlyManager) runCase(name string, run func(*testing.T)) {
	s.owner.Run(name, func(t *testing.T) {
		defer s.reset(t)
		s.awaitPresence(t)
		run(t)
		s.awaitUnlocked(t)
		s.wantLatestBackup(t)
	})
}

// awaitPresence waits until the agent has recorded that its swarm works. Without that record it would ignore any recovery.
func (s *onlyManager) awaitPresence(t *testing.T) {
	begin := time.Now()
	if !isSoonTrue(func() bool {
		var record struct{ Presence struct{ Seen time.Time } }
		text, err := os.ReadFile(s.m1.path(presenceFile))
		return err == nil && json.Unmarshal(text, &record) == nil && record.Presence.Seen.After(begin)
	}) {
		t.Error("the agent does not record that its swarm works")
	}
}

// reset keeps a failure from affecting the next case.
func (s *onlyManager) reset(t *testing.T) {
	s.removeSpare(t)
	if !t.Failed() {
		return
	}
	s.onSwitch(t, connectStore)
	if s.m1.pid == 0 {
		s.boot(t)
	}
	s.m1.showStanding(t)
	s.m1.try(t, "swarmdr status; swarmdr snapshot list --long")
	s.m1.try(t, "swarmdr recover accept; swarmdr key unlock; swarmdr agent run hot")
}

func (s *onlyManager) boot(t *testing.T) {
	s.switchOn(s.owner, 0)
	s.m1.awaitDocker(t)
	s.m1.await(t, "the agent runs", "systemctl is-active swarmdr")
}

func (s *onlyManager) reboot(t *testing.T) {
	s.switchOff(t, 0)
	s.boot(t)
}

var confirmFlag = regexp.MustCompile(`--confirm \w+`)

// recoverOnSpare recovers the swarm on a new host that has no route to m1. It returns the flag that confirms the plan.
func (s *onlyManager) recoverOnSpare(t *testing.T, flags string) (spare agentHost, confirm string) {
	s.moves[spareSlot]++
	spare = s.newHost(s.owner, spareSlot)
	s.hosts = append(s.hosts, spare)
	s.switchOn(s.owner, spareSlot)
	spare.awaitDocker(t)
	s.installPrograms(t, spare)
	require.WriteFile(t, spare.path(kitPath), s.kit)
	if out, _ := spare.try(t, "swarmdr recover plan --at 1h"); !strings.Contains(out, "swarmdr recover plan --kit KITFILE --at") {
		t.Error("the plan on an empty host does not ask for the kit")
	}
	flags += " --kit " + kitPath + " --as m1 --fenced m1 --advertise-addr " + s.address(spareSlot)
	plan := spare.follow(t, "ip route add unreachable "+s.address(0), "swarmdr recover plan"+flags)
	confirm = confirmFlag.FindString(plan)
	spare.follow(t, "swarmdr recover run "+confirm+flags)
	return spare, confirm
}

func (s *onlyManager) removeSpare(t *testing.T) {
	if len(s.hosts) > spareSlot {
		s.hosts[spareSlot].showJournal(t)
		s.switchOff(t, spareSlot)
		s.hosts[spareSlot].removeDisks(t)
		s.hosts = s.hosts[:spareSlot]
	}
}

// wantRecoveryStored keeps a case from passing merely because the store has no trace of its recovery.
func (s *onlyManager) wantRecoveryStored(t *testing.T, flags string) {
	wantContains(t, s.hosts[spareSlot].follow(t, "swarmdr snapshot list --long"+flags), " "+s.name(spareSlot)+" ")
}

func (s *onlyManager) awaitUnlocked(t *testing.T) {
	t.Helper()
	if !isSoonTrue(func() bool { return s.m1.swarmState() == "active" }) {
		t.Fatalf("m1 is %s, want active", s.m1.swarmState())
	}
	s.m1.await(t, "m1 is the leader", "docker node ls | grep Leader")
}

func (s *onlyManager) wantLatestBackup(t *testing.T) {
	begin := time.Now()
	s.m1.follow(t, "swarmdr agent run hot")
	if slices.Contains(s.m1.findingCodes(t), "host-replaced") {
		t.Error("status reports that m1 was replaced")
	}
	s.m1.follow(t, showLatest+" -o json >latest.json")
	var latest snapshot.Manifest
	require.NoError(t, json.Unmarshal([]byte(s.m1.must(t, "cat", "/root/latest.json")), &latest))
	if latest.Hostname != "m1" || latest.Created.Before(begin) {
		t.Errorf("the latest snapshot is %s from %s, want the new one from m1", latest.Name, latest.Hostname)
	}
}

const showLatest = "swarmdr snapshot show latest --kit " + kitPath

// bootWithoutStore connects the store only after m1 is unlocked.
func (s *onlyManager) bootWithoutStore(t *testing.T) {
	s.onSwitch(t, disconnectStore)
	s.boot(t)
	s.awaitUnlocked(t)
	s.onSwitch(t, connectStore)
	s.m1.follow(t, "ip neighbour flush dev eth0")
}

func (s *onlyManager) testUnreachableStore(t *testing.T) {
	s.switchOff(t, 0)
	s.bootWithoutStore(t)
}

// testRehearsal cuts the power before m1's next backup, so the store alone suggests a real recovery.
func (s *onlyManager) testRehearsal(t *testing.T) {
	s.recoverOnSpare(t, "")
	s.wantRecoveryStored(t, "")
	s.removeSpare(t)
	s.reboot(t)
	s.awaitUnlocked(t)
	s.m1.follow(t, "swarmdr agent run hot")
	if out, code := s.m1.try(t, showLatest); code == 0 && regexp.MustCompile(`manager +m1,`).MatchString(out) {
		return
	}
	remedy := regexp.MustCompile("`(swarmdr (?:snapshot protect|recover accept)[^`]*)`")
	var command []string
	if !isSoonTrue(func() bool {
		status, _ := s.m1.readStatus(t) // the next attempt may succeed
		command = remedy.FindStringSubmatch(status.Findings())
		return command != nil
	}) {
		t.Fatal("the latest snapshot is not from m1, and no finding has a command that corrects this")
	}
	s.m1.follow(t, command[1])
}

func (s *onlyManager) testRollback(t *testing.T) {
	s.switchOff(t, 0)
	spare, confirm := s.recoverOnSpare(t, "")
	s.wantRecoveryStored(t, "")
	spare.follow(t, "swarmdr recover rollback "+confirm)
	s.boot(t)
}

func (s *onlyManager) testUndoneMove(t *testing.T) {
	retire := "swarmdr recover retire --new-addr 10.0.0.99 "
	confirm := confirmFlag.FindString(s.m1.follow(t, retire))
	s.m1.follow(t, retire+confirm)
	s.recoverOnSpare(t, "")
	s.removeSpare(t)
	undo := "swarmdr recover retire --undo " + confirm
	if out, code := s.m1.try(t, undo); code == 0 || !strings.Contains(out, "--discard-newer") {
		t.Error("the undo has overlooked the new server's snapshot")
	}
	s.m1.follow(t, undo+" --discard-newer")
	s.awaitPresence(t) // systemd starts the agent a little later
	s.wantLatestBackup(t)
	s.reboot(t)
}

func (s *onlyManager) testUnknownSigner(t *testing.T) {
	s.switchOff(t, 0)
	spare, _ := s.recoverOnSpare(t, " --no-setup")
	copyFile(t, s.server.CredentialsFile, spare.path("/root/s3-credentials"))
	store := " --store s3://" + s.bucket + "/prod --endpoint " + s.endpoint + " --credentials-file /root/s3-credentials"
	spare.follow(t, "chmod 600 s3-credentials",
		"swarmdr backup --mode hot --recipient $(swarmdr key new identity.txt) --unlock-key-command 'docker swarm unlock-key -q'"+store)
	s.wantRecoveryStored(t, store)
	s.boot(t)
}

func (s *onlyManager) testRealRecovery(t *testing.T) {
	s.switchOff(t, 0)
	s.recoverOnSpare(t, "")
	begin := time.Now()
	s.boot(t)
	screen := s.m1.awaitReplaced(t)
	wantContains(t, screen, s.name(spareSlot))
	time.Sleep(3 * shortInterval) // the agent would unlock m1 by now
	s.m1.wantUnlockRefused(t)
	s.wantNoWrites(t, s.address(0), begin)

	s.removeSpare(t)
	for range 2 {
		s.m1.follow(t, commandsBelow(t, screen, "Overrule"))
	}
	s.awaitUnlocked(t)
	s.reboot(t)
}

func (s *onlyManager) testLateStore(t *testing.T) {
	s.switchOff(t, 0)
	s.recoverOnSpare(t, "")
	s.bootWithoutStore(t)
	screen := s.m1.awaitReplaced(t)
	begin := time.Now()
	s.m1.try(t, "swarmdr agent run hot")
	s.wantNoWrites(t, s.address(0), begin)

	s.removeSpare(t)
	s.m1.follow(t, commandsBelow(t, screen, "Overrule"))
}
