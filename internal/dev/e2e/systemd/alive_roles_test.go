package systemd_test

import (
	"fmt"
	"testing"
	"time"
)

// roleRows are hosts that are stuck between two roles.
var roleRows = []aliveRow{
	{
		name: "stuck promotion", workers: 1, data: 3, starts: []int{1}, cause: promoteAfterFounderLeft,
		wants:   []string{"w1 has the manager role but is not a raft member.*To do [^.]*swarmdr recover plan", "w1 must rejoin"},
		forbids: []string{"split-brain", "has lost w1"},
		check:   wantManagers(1, 3),
	},
	{
		name: "demoted and locked", data: 2, starts: []int{1}, cause: loseManagerAfterDemotion,
		wants:   []string{"m3 is stuck in its demotion", "The services are back"},
		forbids: []string{"docker node demote", "has not reconnected"},
		check:   wantManagers(1, 1),
	},
	{
		name: "demoted and alone", data: 2, starts: []int{0}, hasNoAutolock: true, cause: loseAllAfterDemotion,
		forbids: []string{"log position of a running manager"},
	},
}

// promoteAfterFounderLeft removes m1, through which w1 has joined. dockerd on w1 still asks m1 for its vote (moby#45934).
func promoteAfterFounderLeft(t *testing.T, s *aliveSwarm) {
	second := s.hosts[1]
	second.follow(t, "docker node demote m1")
	second.await(t, "m1 has no vote", "docker node ls | grep ' m1 ' | grep -vE 'Leader|eachable'")
	s.switchOff(t, 0)
	second.await(t, "m1 is removed", "docker node rm m1")
	second.follow(t, "docker node promote w1")
	second.await(t, "w1 is down", "docker node ls | grep 'w1 .*Down'")
	s.seeStatus(t, 1, "w1 has the manager role")
}

// loseManagerAfterDemotion leaves m3 to ask m1, through which it has joined, for its vote again. The log lists
// m3 as down, so only its agent shows that it runs.
func loseManagerAfterDemotion(t *testing.T, s *aliveSwarm) {
	const signal = "systemctl kill --kill-whom=main docker.service --signal="
	s.hosts[2].follow(t, signal+"STOP") // or it may get the certificate of a worker at once
	s.hosts[0].await(t, "m3 is demoted", "docker node demote m3")
	s.hosts[1].await(t, "m3 has no vote", "docker node ls | grep ' m3 ' | grep -vE 'Leader|eachable'")
	time.Sleep(6 * time.Second) // until the leader has changed its role
	s.hosts[1].await(t, "m3 is down", "docker node ls | grep ' m3 .*Down'")
	s.switchOff(t, 0)
	s.hosts[2].follow(t, signal+"CONT")
	time.Sleep(answerDelay)
	s.hosts[2].await(t, "m3 is locked", "docker info | grep 'Swarm: locked'")
}

// loseAllAfterDemotion leaves only the host without a log, so only a backup has the newest secret.
// It returns while m3 tries to join as a manager, and so answers on the managers' port.
func loseAllAfterDemotion(t *testing.T, s *aliveSwarm) {
	const certificates = "/var/lib/docker/swarm/certificates"
	third := s.hosts[2]
	// The certificate of a worker may follow the loss of the log within a moment, so m3 cannot save it until it is cut off.
	third.must(t, "mount", "-o", "bind,ro", certificates, certificates)
	s.hosts[0].follow(t, "swarmdr agent run hot", "docker node demote m3")
	third.await(t, "m3 has no log", "! test -e /var/lib/docker/swarm/raft/wal-v3-encrypted")
	s.cutOff(t, 2)
	third.must(t, "umount", "--lazy", certificates)
	s.switchOff(t, 1)
	s.reinstall(t, 0)
	s.reconnect(t, 2)
	s.copyKit(t, s.hosts[0])
	third.must(t, "iptables", "-I", "OUTPUT", "-d", s.address(1), "-j", "DROP") // prolongs an attempt through m2
	third.await(t, "m3 tries to join", "bash -c 'exec 3<>/dev/tcp/127.0.0.1/2377'")
}

func wantManagers(slot, count int) func(*testing.T, *aliveSwarm) {
	return func(t *testing.T, s *aliveSwarm) {
		s.hosts[slot].follow(t, fmt.Sprintf("docker node ls && test $(docker node ls | grep -cE 'Leader|Reachable') = %d", count))
	}
}
