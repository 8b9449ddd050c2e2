package systemd_test

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// keyRig is an autolocked swarm with the defaults of setup. Its operator brings the kit along.
type keyRig struct {
	*dataRig
	mailbox requestLog
	// keys are all that the swarm has had.
	keys []string
}

// TestKeyStaysOffTheDisks searches the disks for the unlock keys after each event, and unlocks with the printed commands.
func TestKeyStaysOffTheDisks(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	s := &keyRig{dataRig: newDataRig(t, startRack(t, 3))}
	for _, h := range s.hosts {
		s.installPrograms(t, h)
	}
	first := s.hosts[0]
	s.setUp(t, first, " --new-kit "+kitPath+s.serveMailbox(t, &s.mailbox))
	s.kit = first.must(t, "cat", kitPath) + "\n"
	first.must(t, "rm", kitPath)
	s.setUpOthers(t, "")
	s.wantNoKeyOnDisks(t, "the setup", s.hosts...)

	first.follow(t, "docker swarm unlock-key --rotate -q >/dev/null")
	s.awaitKeyInMemory(t)
	s.wantNoKeyOnDisks(t, "a rotation", s.hosts...)

	s.hosts[1].follow(t, "swarmdr backup --mode cold --lock-wait 1m")
	s.awaitManagers(t)
	s.hosts[2].follow(t, `pid=$(systemctl show -P MainPID docker); swarmdr backup --mode cold --lock-wait 2m &
		while kill -0 $pid; do sleep 0.02; done; kill -KILL $!; wait $!; test $? = 137`)
	s.awaitManagers(t)
	s.wantNoKeyOnDisks(t, "a cold backup, and a killed one", s.hosts...)

	t.Log("dockerd restarts, and the key is still there")
	first.follow(t, "systemctl restart docker", "swarmdr key unlock")
	s.awaitManagers(t)

	s.rebootOne(t)
	s.cutAllPower(t)
	s.loseQuorumAndReboot(t)
}

func (s *keyRig) awaitKeyInMemory(t *testing.T) {
	for _, h := range s.hosts {
		h.await(t, "the agent has the key", "docker swarm unlock-key -q | cmp -s - /run/swarmdr-keys/unlock-key")
	}
}

func (s *keyRig) wantNoKeyOnDisks(t *testing.T, after string, hosts ...agentHost) {
	t.Helper()
	s.keys = append(s.keys, strings.TrimPrefix(hosts[0].must(t, "docker", "swarm", "unlock-key", "-q"), "SWMKEY-1-"))
	for _, h := range hosts {
		require.WriteFile(t, h.path("/run/wanted"), strings.Join(s.keys, "\n")+"\n")
		found, _ := h.run("grep", "-rlsFf", "/run/wanted", "/etc", "/home", "/root", "/srv", "/tmp", "/var", "/run/swarmdr-keys/unlock-key")
		if found != "/run/swarmdr-keys/unlock-key" {
			t.Errorf("after %s, these files have an unlock key:\n%s", after, found)
		}
	}
}

var unlockWithKit = regexp.MustCompile(`swarmdr key unlock --kit FILE`)

// typeWithKit puts the kit into memory, and returns the exit code.
func (s *keyRig) typeWithKit(t *testing.T, h agentHost, command string) (string, int) {
	require.WriteFile(t, h.path("/run/kit.txt"), s.kit)
	return h.try(t, strings.ReplaceAll(command, "FILE", "/run/kit.txt"))
}

// findUnlock returns the unlock that status prints on a host.
func findUnlock(t *testing.T, h agentHost) string {
	screen, _ := h.try(t, "swarmdr status")
	wantContains(t, screen, "m1", "m2", "m3")
	command := unlockWithKit.FindString(oneLine(screen))
	if command == "" {
		t.Fatal("status prints no unlock with the kit")
	}
	return command
}

func (s *keyRig) rebootOne(t *testing.T) {
	s.switchOff(t, 1)
	s.switchOn(t, 1)
	h := s.hosts[1]
	h.awaitDocker(t)
	s.hosts[0].await(t, "another manager names the unlock", "swarmdr status | tr -s '\\n ' ' ' | grep 'swarmdr key unlock --kit FILE'")
	findUnlock(t, s.hosts[0])
	if _, code := s.typeWithKit(t, h, findUnlock(t, h)); code != 0 {
		t.Fatal("the kit does not unlock a rebooted manager")
	}
	s.awaitManagers(t)
	h.follow(t, "swarmdr agent run hot")
	h.awaitStatus(t, "status is ok", e2e.Status.IsGreen)
}

// cutAllPower unlocks one manager after another, so the first unlock finds no quorum.
func (s *keyRig) cutAllPower(t *testing.T) {
	begin := time.Now()
	s.cutPower(t)
	require.Eventually(t, "an alarm has the command", func() error {
		if !slices.ContainsFunc(s.mailbox.since(begin), func(m loggedRequest) bool { return unlockWithKit.MatchString(m.text) }) {
			time.Sleep(time.Second)
			return errNoAlarm
		}
		return nil
	})
	for _, h := range s.hosts {
		s.typeWithKit(t, h, findUnlock(t, h))
	}
	s.awaitManagers(t)
	s.awaitKeyInMemory(t)
	s.wantNoKeyOnDisks(t, "a power cut", s.hosts...)
}

var errNoAlarm = errors.New("no alarm says so")

func (s *keyRig) loseQuorumAndReboot(t *testing.T) {
	s.switchOff(t, 0, 1, 2)
	s.switchOn(t, 0)
	h := s.hosts[0]
	h.awaitDocker(t)
	screen, _ := h.try(t, "swarmdr recover plan")
	wantContains(t, screen, "--kit")

	plan, _ := s.typeWithKit(t, h, "swarmdr recover plan --kit FILE --fenced m2,m3")
	run := regexp.MustCompile(`swarmdr recover run --confirm .*`).FindString(plan)
	if _, code := h.try(t, run); run == "" || code != 0 {
		t.Fatal("the recovery fails")
	}
	h.follow(t, "docker node ls", "swarmdr agent run hot")
	s.wantNoKeyOnDisks(t, "a recovery", h)
}

// TestKeyOutlastsAPowerCut cuts the power of the only manager right after a rotation, with cron, and with a kit that stores no key.
func TestKeyOutlastsAPowerCut(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	s := &keyRig{dataRig: newDataRig(t, startRack(t, 1))}
	h := s.hosts[0]
	s.installPrograms(t, h)
	s.setUp(t, h, " --no-agent --separate-unlock-key --new-kit "+kitPath)
	for _, rotation := range []string{
		"docker swarm unlock-key --rotate -q >/dev/null && swarmdr backup --mode hot",
		"rm -r /run/swarmdr-keys && swarmdr key rotate --replace-key-file --again", // as after a reboot and `docker swarm unlock`
	} {
		h.follow(t, rotation)
		s.switchOff(t, 0)
		s.switchOn(t, 0)
		h = s.hosts[0]
		h.awaitDocker(t)
		h.follow(t, "swarmdr key unlock --kit "+kitPath, "docker node ls")
	}
	s.wantNoKeyOnDisks(t, "two rotations", h)
}
