package systemd_test

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

const (
	quorumEvidence   = "the other managers still had a quorum at"
	writeLaterSecret = "echo x | docker secret create later - || docker secret inspect later"
	// answerDelay is the time from a failure until the operator answers its alarm.
	answerDelay = 90 * time.Second
)

var callsLost = []string{"Which host replaces", "has lost", "lost for good", "is lost, run", "Run this plan now"}

// In partitionRows, the host with the volume loses the other managers.
var partitionRows = []aliveRow{
	{
		name: "port of a manager closed", data: 2, starts: []int{0, 2}, cause: closePortOfThird,
		remedies: []aliveRemedy{{"Open port 2377/tcp", reconnectDataHost}},
		forbids:  callsLost,
	},
	{
		name: "port of a worker closed", workers: 1, data: 3, starts: []int{0}, cause: closePortOfWorker,
		remedies: []aliveRemedy{{"port 2377/tcp of the managers.*repair the network", reconnectDataHost}},
		forbids:  callsLost,
	},
	{
		name: "cut off", data: 2, starts: []int{2, 0}, cause: cutOffThird,
		remedies: []aliveRemedy{{"repair the network", reconnectDataHost}},
		forbids:  []string{"lost its quorum", "quorum is lost", "Run this plan now"},
		check:    wantLaterSecret,
	},
	{
		name: "forced cluster", data: 2, starts: []int{2}, hasNoAutolock: true, cause: forceClusterAfterCut,
		remedies: []aliveRemedy{{"first stop dockerd here", leaveFork}},
		wants:    []string{"It lacks what m[12] has stored since", "You lose Any changes to the swarm that m3 has made"},
		check:    wantLaterSecret,
	},
	{
		name: "healed during the dialogue", data: 2, starts: []int{2}, cause: cutOffThirdFromAll, meanwhile: healThird,
		remedies: []aliveRemedy{{"the swarm has its quorum again", doNothing}},
		wants:    []string{"Which host replaces"},
		forbids:  []string{"lost worker", "swarm leave", "Run this plan now"},
	},
	{
		name: "majority dies later", data: 2, starts: []int{2}, cause: loseMajorityAfterCut,
		wants: []string{"could start a second swarm.*--fenced m1,m2.*Which host replaces.*Their newest write in the store shows a quorum at"},
		check: wantLaterSecret,
	},
	realLoss("ordinary loss", loseMajorityAfterBackup),
	realLoss("one after the other", loseOneAfterTheOther),
	realLoss("loss after a partition", loseMajorityAfterHealing),
	realLoss("loss of the store too", loseMajorityAndStore, aliveRemedy{"not verified: read the backups.*repeat this command", restoreStore}),
}

// realLoss is a row in which Enter and "yes" must be enough.
func realLoss(name string, cause func(*testing.T, *aliveSwarm), remedies ...aliveRemedy) aliveRow {
	return aliveRow{
		name: name, data: 2, starts: []int{2}, cause: cause, remedies: remedies,
		wants:   []string{"m3 cannot reach m1 and m2"},
		forbids: []string{quorumEvidence, "--fenced", "Host:", " runs?, but"},
	}
}

func closePortOfThird(t *testing.T, s *aliveSwarm) {
	s.closePort(t, 2)
	s.seeStatus(t, 0, "m3 runs, but the connection to its port 2377/tcp fails")
	s.seeStatus(t, 2, "m1 and m2 run, but the connection to their port 2377/tcp fails")
}

func closePortOfWorker(t *testing.T, s *aliveSwarm) {
	s.closePort(t, 3)
	s.seeStatus(t, 0, "w1 runs, but dockerd there has no connection to port 2377/tcp")
}

func cutOffThird(t *testing.T, s *aliveSwarm) {
	answered := time.After(answerDelay)
	s.cutOff(t, 2)
	s.hosts[0].await(t, "the majority writes", writeLaterSecret)
	<-answered
}

func forceClusterAfterCut(t *testing.T, s *aliveSwarm) {
	cutOffThird(t, s)
	// The command can time out. People then repeat it.
	s.hosts[2].await(t, "the cluster is forced", "docker swarm init --force-new-cluster --advertise-addr "+s.address(2))
	s.hosts[2].await(t, "m3 leads alone", "test $(docker node ls | grep -c Down) = 2")
}

// leaveFork takes the first command of the hint that follows those in words.
func leaveFork(t *testing.T, s *aliveSwarm, last typed) []typed {
	s.hosts[2].follow(t, "systemctl stop docker.socket docker")
	s.reconnect(t, 2)
	hint := s.screens[strings.LastIndex(s.screens, "first stop dockerd here"):]
	return s.printedCommands(hint, last.slot)[:1]
}

// cutOffThirdFromAll leaves m3 without any evidence, so that it asks for new hosts.
func cutOffThirdFromAll(t *testing.T, s *aliveSwarm) {
	s.blockStore(t, 2)
	s.cutOff(t, 2)
	s.seeStatus(t, 2, "cannot reach a quorum")
}

func healThird(t *testing.T, s *aliveSwarm) {
	s.hosts[2].must(t, "iptables", "-F", "OUTPUT")
	s.reconnect(t, 2)
	s.awaitManagers(t)
}

func reconnectDataHost(t *testing.T, s *aliveSwarm, _ typed) []typed {
	s.reconnect(t, s.row.data)
	return nil
}

func doNothing(*testing.T, *aliveSwarm, typed) []typed { return nil }

// awaitIsolation also waits for the margin for clocks.
func awaitIsolation(t *testing.T, s *aliveSwarm) {
	s.hosts[2].await(t, "the agent notices the loss", "grep isolation /var/lib/swarmdr/state/presence.json && sleep 15")
	s.seeStatus(t, 2, "cannot reach a quorum")
}

// loseOneAfterTheOther gives the majority the time for its backups.
func loseOneAfterTheOther(t *testing.T, s *aliveSwarm) {
	s.switchOff(t, 0)
	time.Sleep(answerDelay)
	s.switchOff(t, 1)
	awaitIsolation(t, s)
}

func loseMajorityAndStore(t *testing.T, s *aliveSwarm) {
	s.blockStore(t, 2)
	s.switchOff(t, 0, 1)
	awaitIsolation(t, s)
}

// restoreStore follows a run that has brought the swarm back, but could not verify the data.
func restoreStore(t *testing.T, s *aliveSwarm, last typed) []typed {
	s.hosts[2].follow(t, "docker secret inspect newest")
	s.hosts[2].must(t, "iptables", "-F", "OUTPUT")
	return []typed{{last.slot, regexp.MustCompile(`swarmdr recover run --confirm \w+( --manager \S+)*`).FindString(s.screens)}}
}

func loseMajorityAfterHealing(t *testing.T, s *aliveSwarm) {
	cutOffThird(t, s)
	s.reconnect(t, 2)
	s.awaitManagers(t)
	s.hosts[2].await(t, "the agent notices the return", "! grep isolation /var/lib/swarmdr/state/presence.json")
	s.switchOff(t, 0, 1)
	awaitIsolation(t, s)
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
