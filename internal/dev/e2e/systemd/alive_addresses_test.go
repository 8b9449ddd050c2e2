package systemd_test

import (
	"fmt"
	"strings"
	"testing"
)

var wrongForNewAddresses = []string{"start and unlock", "key unlock` on each", "may come back by itself", "Workers know only the old"}

// addressRows are hosts that have new addresses, or a new swarm.
var addressRows = []aliveRow{
	{
		name: "all addresses new", workers: 1, data: 3, starts: []int{0}, cause: changeAllAddresses,
		wants: []string{"no longer has the address", "redirecting worker w1"}, forbids: wrongForNewAddresses,
		remedies: []aliveRemedy{planOn(1), planOn(2)},
	},
	{name: "one address new", data: 2, starts: []int{2, 0}, cause: changeOneAddress, forbids: wrongForNewAddresses},
	{
		name: "new swarm", data: 1, starts: []int{0}, cause: makeNewSwarm, losesVolume: true,
		answers: map[string]string{"Which host replaces": "same"},
		wants:   []string{"recover plan --other-swarm"}, forbids: []string{"need no recovery"},
	},
}

// planOn follows the advice to use the manager with the newest log.
func planOn(slot int) aliveRemedy {
	return aliveRemedy{fmt.Sprint("Run the recovery on m", slot+1), func(*testing.T, *aliveSwarm, typed) []typed {
		return []typed{{slot, "swarmdr recover plan"}}
	}}
}

func changeAllAddresses(t *testing.T, s *aliveSwarm) {
	s.changeAddresses(t, 0, 1, 2, 3)
	s.seeStatus(t, 0, "no longer has the address.*recover plan")
}

func changeOneAddress(t *testing.T, s *aliveSwarm) {
	s.changeAddresses(t, 2)
	s.hosts[0].await(t, "m3 is unreachable", "docker node ls | grep Unreachable")
	s.seeStatus(t, 0, "unreachable.*recover plan")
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
