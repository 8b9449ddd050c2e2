package systemd_test

import "testing"

// triedRemedyRows are the remedies that people try before swarmdr.
var triedRemedyRows = []aliveRow{
	{name: "failed force-new-cluster", starts: []int{0}, cause: failToForceNewCluster},
}

// failToForceNewCluster relies on autolock, with which that command fails.
func failToForceNewCluster(t *testing.T, s *aliveSwarm) {
	s.switchOff(t, 1, 2)
	s.hosts[0].follow(t, "! docker swarm init --force-new-cluster --advertise-addr "+s.address(0))
	s.seeStatus(t, 0, "Fix")
}
