package systemd_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

// triedRemedyRows are the remedies that people try before swarmdr.
var triedRemedyRows = []aliveRow{
	{
		name: "left by force", data: 1, starts: []int{1, 0}, cause: leaveAndJoin, check: wantNoFinding,
		wants:   []string{"m2 has joined again, and the old entry", "Possibly the data of global and replicated", "The services are back: 3 of 3"},
		forbids: []string{"Start m2", "m2 is unreachable", "The data of", "DATA FROM BACKUPS", "services release", "volume restore replicated"},
	},
	{
		name: "reinstalled and joined", data: 1, starts: []int{0}, cause: reinstallAndJoin, losesVolume: true,
		remedies: []aliveRemedy{{"swarmdr volume restore notes --kit FILE", restoreNotes}},
		wants:    []string{"The data of notes on m2"},
		forbids:  []string{"Start m2", "No loss is known", "only copy"},
	},
	{name: "failed force-new-cluster", starts: []int{0}, cause: failToForceNewCluster},
}

const rejoinedStatus = "m2 has joined again.* To do .*swarmdr recover plan"

// leaveAndJoin adds two services that Swarm starts on the new node at once.
func leaveAndJoin(t *testing.T, s *aliveSwarm) {
	for _, mode := range []string{"replicated", "global"} {
		s.hosts[0].follow(t, "docker service create --detach --no-resolve-image --name "+mode+" --mode "+mode+" --constraint node.hostname==m2 "+
			"--network host --stop-signal KILL --mount src="+mode+",dst=/data 127.0.0.1/busybox /busybox sh -c 'echo >>/data/starts; /busybox sleep 1d'")
		s.hosts[1].await(t, "the task runs", "docker ps --quiet --filter name="+mode+" | grep .")
	}
	s.hosts[0].follow(t, "swarmdr volume backup replicated global")
	s.hosts[1].follow(t, "docker swarm leave --force")
	s.join(t, 1, 0)
	for slot := range s.hosts {
		s.seeStatus(t, slot, rejoinedStatus)
	}
	s.hosts[1].await(t, "both tasks run again", "test $(docker ps --quiet | wc -l) = 2")
}

func wantNoFinding(t *testing.T, s *aliveSwarm) {
	s.hosts[0].follow(t, "swarmdr status", "swarmdr agent run volumes")
	if services := s.hosts[0].awaitStatus(t, "status is green", e2e.Status.IsGreen).Services; services.Serious() {
		t.Errorf("status reports %s", services)
	}
}

func reinstallAndJoin(t *testing.T, s *aliveSwarm) {
	s.reinstall(t, 1)
	s.join(t, 1, 0)
	s.seeStatus(t, 0, "To do On m2, run .swarmdr setup")
	s.hosts[1].follow(t, "swarmdr setup")
	s.seeStatus(t, 0, rejoinedStatus)
}

func restoreNotes(t *testing.T, s *aliveSwarm, last typed) []typed {
	s.hosts[1].follow(t, "! docker volume inspect notes")
	return []typed{{last.slot, "swarmdr volume restore notes --kit " + kitPath}}
}

// failToForceNewCluster relies on autolock, with which that command fails.
func failToForceNewCluster(t *testing.T, s *aliveSwarm) {
	s.switchOff(t, 1, 2)
	said := s.hosts[0].follow(t, "! docker swarm init --force-new-cluster --advertise-addr "+s.address(0)+" 2>&1")
	if strings.Contains(said, "deadline exceeded") { // its manager has not stopped within 15 s, and so has not failed
		s.seeStatus(t, 0, "swarmdr recover plan")
		return
	}
	if first := regexp.MustCompile(`\$ .*`).FindString(s.seeStatus(t, 0, "Fix")); first != "$ swarmdr recover plan" {
		t.Errorf("the first command of status is %q", first)
	}
}
