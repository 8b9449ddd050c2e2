package systemd_test

import (
	"strings"
	"testing"
)

var wrongForNewAddresses = []string{"start and unlock", "key unlock` on each", "may come back by itself", "Workers know only the old"}

// addressRows are hosts that have new addresses, or a new swarm.
var addressRows = []aliveRow{
	{
		name: "all addresses new", workers: 1, data: 3, starts: []int{0}, cause: changeAllAddresses,
		answers: map[string]string{"Which host replaces the worker w1": "10.0.0.14"},
		wants:   []string{"no longer has the address", "redirecting worker w1"}, forbids: wrongForNewAddresses,
	},
	{
		name: "two addresses new", data: 2, starts: []int{0, 1}, hasNoAutolock: true, cause: changeTwoAddresses,
		wants: []string{"m2 and m3 run at new addresses"}, forbids: wrongForNewAddresses,
		check: wantLaterSecret,
	},
	{
		name: "two addresses new after a backup", data: 2, starts: []int{0}, hasNoAutolock: true, cause: changeTwoAddressesAfterBackup,
		wants: []string{"the backups are newer"}, forbids: wrongForNewAddresses,
		check: wantLaterSecret,
	},
	{name: "one address new", data: 2, starts: []int{2, 0}, cause: changeOneAddress, forbids: wrongForNewAddresses},
	{
		name: "new swarm", data: 1, starts: []int{0}, cause: makeNewSwarm, losesVolume: true,
		answers: map[string]string{"Which host replaces": "same"},
		wants:   []string{"recover plan --other-swarm"}, forbids: []string{"need no recovery"},
	},
}

func changeAllAddresses(t *testing.T, s *aliveSwarm) {
	s.changeAddresses(t, 0, 1, 2, 3)
	s.seeStatus(t, 0, "no longer has the address.*recover plan")
}

// changeTwoAddresses leaves the only manager with its old address behind in the log.
func changeTwoAddresses(t *testing.T, s *aliveSwarm) {
	s.switchOff(t, 0)
	s.hosts[1].await(t, "the majority writes", writeLaterSecret)
	s.changeAddresses(t, 1, 2)
	s.reboot(t, 0)
	s.seeStatus(t, 0, "m2 and m3 run at new addresses")
	s.seeStatus(t, 1, "no longer has the address.*recover plan")
}

func changeTwoAddressesAfterBackup(t *testing.T, s *aliveSwarm) {
	s.switchOff(t, 0)
	s.hosts[1].await(t, "the majority writes", writeLaterSecret)
	s.hosts[2].await(t, "m3 has a backup", "swarmdr agent run hot")
	s.changeAddresses(t, 1, 2)
	s.reboot(t, 0)
	s.seeStatus(t, 0, "m2 and m3 run at new addresses")
}

func changeOneAddress(t *testing.T, s *aliveSwarm) {
	s.changeAddresses(t, 2)
	s.hosts[0].await(t, "m3 is unreachable", "docker node ls | grep Unreachable")
	s.seeStatus(t, 0, "m3 runs at a new address.*recover plan")
	if screen := s.seeStatus(t, 2, "recover plan --replace m3 .*--advertise-addr "+s.address(2)); strings.Contains(screen, "Start m3") {
		t.Error("status on m3 says to start m3")
	}
}

// makeNewSwarm destroys the last log, so only a backup has the newest secret.
func makeNewSwarm(t *testing.T, s *aliveSwarm) {
	s.hosts[0].follow(t, "swarmdr agent run hot")
	s.reinstall(t, 1, 2)
	s.hosts[0].follow(t, "docker swarm leave --force", "docker swarm init --advertise-addr "+s.address(0))
	s.seeStatus(t, 0, "other-swarm")
}
