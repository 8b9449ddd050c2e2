package systemd_test

import (
	"testing"
	"time"
)

// These events are no trouble, or none that status can see.
var (
	deployments      = everydayRow{name: "01 deployments", cause: deployRollBackAndScale}
	restarts         = everydayRow{name: "02 restarts and reboots", cause: restartAndReboot}
	drainAndNewNode  = everydayRow{name: "03 drain and new node", cause: drainAndAddNode}
	completedService = everydayRow{name: "04 completed service", cause: runPeriodicService}
	filesDeleted     = everydayRow{name: "23 files deleted", cause: deleteAndRestoreFile}
	stackRemoved     = everydayRow{name: "23 stack removed", cause: removeAndUndeleteStack}
)

const (
	updateService = "docker service update --quiet --no-resolve-image "
	scaleService  = "docker service scale --detach "
)

// staysQuiet keeps a state until its alarm would have come. Status must be ok at the end.
func (s *everydaySwarm) staysQuiet(t *testing.T, state string) {
	time.Sleep(noticeTime + s.warningDelay)
	if screen, isOK := s.status(t, m1); !isOK {
		t.Errorf("status is not ok while %s:\n%s", state, screen)
	}
}

func deployRollBackAndScale(t *testing.T, s *everydaySwarm) {
	first := s.hosts[m1]
	first.follow(t, updateService+"--env-add RELEASE=2 shop_db")

	first.follow(t, updateService+"--detach --health-cmd 'test -e /tmp/ready' --health-interval 2s --health-start-period 1h shop_db")
	s.staysQuiet(t, "the database starts")
	s.hosts[w1].follow(t, "docker ps | grep 'health: starting'", inDB+"mkdir /tmp/ready")
	first.await(t, "the update ends", "docker service inspect --format '{{.UpdateStatus.State}}' shop_db | grep -x completed")

	first.follow(t, "docker service rollback --quiet shop_db", scaleService+"shop_db=0")
	s.staysQuiet(t, "the database is scaled to 0")
	first.follow(t, scaleService+"shop_db=1")
}

func restartAndReboot(t *testing.T, s *everydaySwarm) {
	const downtime = 45 * time.Second
	for _, slot := range []int{m2, w1} {
		s.hosts[slot].follow(t, "systemctl restart docker.service")
	}
	s.wantOK(t)
	for _, slot := range []int{m2, w1} {
		s.awaitCalm(t) // or the two events would count as one
		s.shutDown(t, slot)
		time.Sleep(downtime)
		s.boot(t, slot)
		s.wantOK(t)
	}
}

// drainAndAddNode drains the node for what corresponds to four of the usual ten minutes.
func drainAndAddNode(t *testing.T, s *everydaySwarm) {
	first := s.hosts[m1]
	first.follow(t, "docker node update --availability drain w1")
	time.Sleep(s.warningDelay * 4 / 10)
	s.statusThere(t, m1)
	first.follow(t, "docker node update --availability active w1")

	s.addWorker(s.owner)
	s.names = append(s.names, "w2")
}

// runPeriodicService lets Swarm start a service every six hours, and adds one that runs only when it is updated.
func runPeriodicService(t *testing.T, s *everydaySwarm) {
	first := s.hosts[m1]
	for name, policy := range map[string]string{"report": "--restart-delay 6h", "import": "--restart-condition none"} {
		first.follow(t, "docker service create --detach --no-resolve-image --name "+name+" "+policy+" --constraint node.hostname==m2 "+
			"--network host --mount src="+name+",dst=/data 127.0.0.1/busybox /busybox sh -c 'echo done >>/data/runs'")
		first.await(t, "the task completes", "docker service ps "+name+" | grep Complete")
	}
	first.follow(t, "swarmdr agent run volumes")
	s.staysQuiet(t, "the services wait for their next run")
}

// askForRunbook reads the runbook that `swarmdr recover plan` must name in a healthy swarm.
func (s *everydaySwarm) askForRunbook(t *testing.T, runbook, command string) {
	content{names: []string{"swarmdr runbook " + runbook}}.check(t, "recover plan", s.tryDialogue(t, m1))
	wantContains(t, s.hosts[m1].must(t, "swarmdr", "runbook", runbook), command)
}

func deleteAndRestoreFile(t *testing.T, s *everydaySwarm) {
	s.hosts[m1].follow(t, "swarmdr agent run volumes")
	s.hosts[m2].follow(t, inFiles+"rm /data/2")
	s.askForRunbook(t, "data-lost", "swarmdr volume restore SERVICE")
	s.typePrinted(t, typed{m1, "swarmdr volume restore shop_files --keep-old --kit FILE"})
}

func removeAndUndeleteStack(t *testing.T, s *everydaySwarm) {
	before := time.Now().UTC().Format(time.RFC3339Nano)
	s.hosts[m1].follow(t, "docker stack rm shop")
	s.hosts[w1].await(t, "the database stops", "! docker ps | grep shop_db")
	s.askForRunbook(t, "accidental-removal", "swarmdr recover undelete --stack STACK --at TIMESTAMP")
	s.typePrinted(t, typed{m1, "swarmdr recover undelete --stack shop --at " + before})
}
