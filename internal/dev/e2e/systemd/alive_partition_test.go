package systemd_test

import (
	"strings"
	"testing"
)

const quorumEvidence = "the other managers still had a quorum at"

// In partitionRows, m3 has the volume, and loses the other managers.
var partitionRows = []aliveRow{
	{
		name: "cut off", data: 2, starts: []int{2, 0}, cause: cutOffThird,
		answers:  map[string]string{"Which host replaces": "skip"}, // as advised above that question
		remedies: []aliveRemedy{{"repair the network", reconnectThird}},
		forbids:  []string{"lost its quorum", "quorum is lost", "Run this plan now"},
		check:    wantLaterSecret,
	},
	{
		name: "majority dies later", data: 2, starts: []int{2}, cause: loseMajorityAfterCut,
		wants: []string{"could start a second swarm.*--fenced m1,m2.*Which host replaces"},
		check: wantLaterSecret,
	},
	{
		name: "ordinary loss", data: 2, starts: []int{2}, cause: loseMajorityAfterBackup,
		wants:   []string{"m3 cannot reach m1 and m2"},
		forbids: []string{quorumEvidence, "--fenced"},
	},
}

func cutOffThird(t *testing.T, s *aliveSwarm) {
	s.cutOff(t, 2)
	awaitIsolation(t, s)
	s.hosts[0].await(t, "the majority writes", "echo x | docker secret create later -")
	s.hosts[0].follow(t, "swarmdr backup --mode hot")
	s.seeStatus(t, 2, quorumEvidence)
}

// awaitIsolation also waits for the margin for clocks.
func awaitIsolation(t *testing.T, s *aliveSwarm) {
	s.hosts[2].await(t, "the agent notices the loss", "grep isolation /var/lib/swarmdr/state/presence.json && sleep 15")
	s.seeStatus(t, 2, "cannot reach a quorum")
}

func reconnectThird(t *testing.T, s *aliveSwarm, _ typed) []typed {
	s.hosts[2].must(t, "iptables", "-F", "INPUT")
	return nil
}

func loseMajorityAfterCut(t *testing.T, s *aliveSwarm) {
	cutOffThird(t, s)
	s.switchOff(t, 0, 1, 2)
	s.switchOn(t, 2)
	third := s.hosts[2]
	third.awaitDocker(t)
	s.seeStatus(t, 2, quorumEvidence)
	defaults := " --kit " + kitPath + " --manager m1=ssh://admin@" + s.address(2) + " --manager m2=ssh://admin@" + s.address(2)
	for _, command := range []string{"plan", "run --confirm aaaaaaaaaa"} {
		out := third.follow(t, "swarmdr recover "+command+defaults+" 2>&1; test $? = 3")
		if !strings.Contains(onOneLine(out), quorumEvidence) {
			t.Errorf("recover %s does not name the evidence", command)
		}
	}
}

func loseMajorityAfterBackup(t *testing.T, s *aliveSwarm) {
	s.hosts[0].follow(t, "swarmdr backup --mode hot")
	s.switchOff(t, 0, 1)
	awaitIsolation(t, s)
	s.hosts[2].follow(t, "swarmdr backup --mode hot")
}

func wantLaterSecret(t *testing.T, s *aliveSwarm) {
	s.hosts[2].await(t, "m3 has what the majority wrote", "docker secret inspect later")
}
