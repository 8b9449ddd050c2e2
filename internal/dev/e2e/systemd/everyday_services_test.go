package systemd_test

import (
	"regexp"
	"strings"
	"testing"
	"time"
)

var badUpdate = everydayRow{
	name: "19 bad update", alarm: "shop_db",
	cause: onHost(m1, updateService+"--detach --env-add LISTEN=192.0.2.1 shop_db"), // the host does not have that address
	first: content{
		names:  []string{"shop_db", `update`, `\d\d:\d\d`, "docker service logs", "docker service rollback shop_db"},
		before: "restore|rewind",
	},
	undo: onHost(m1, "docker service rollback --detach shop_db"),
}

var labelLost = everydayRow{
	name: "20 label lost", alarm: "shop_db",
	cause: onHost(m1, "docker node update --label-rm db w1"),
	first: content{names: []string{"shop_db", `node\.labels\.db ?== ?true`, "w1", "docker (node|service) update"}},
	undo:  onHost(m1, "docker node update --label-add db=true w1"),
}

const newHostname = "ip-10-0-0-4"

// nodeRenamed also strands the databases of earlier rows.
var nodeRenamed = everydayRow{
	name: "20 node renamed", alarm: "shop_db",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.hosts[w1].follow(t, "echo 127.0.1.1 "+newHostname+" >>/etc/hosts", "echo "+newHostname+" | tee /etc/hostname", "hostname "+newHostname)
		s.names[w1] = newHostname
		s.hosts[m1].await(t, "the swarm has the new name", "docker node ls | grep "+newHostname)
	},
	first: content{names: []string{"(ledger|shop_db) has no running task", `node\.hostname ?== ?w1`, newHostname, "docker service update"}},
}

// directoryMissing has a disk that is not in /etc/fstab.
var directoryMissing = everydayRow{
	name: "21 directory missing", alarm: "shop_db",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.shutDown(t, w1)
		s.boot(t, w1)
	},
	first:  content{names: []string{"shop_db", boundData, "w1"}, never: []string{`mkdir|(^|[.,:] |or |and )create (it|the|an?)\b`}},
	byHand: onHost(w1, mountData),
}

var imageGone = everydayRow{
	name: "22 image gone", alarm: "shop_db",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.hosts[m1].follow(t, scaleService+"shop_db=0")
		s.hosts[w1].await(t, "the database stops", "! docker ps | grep shop_db")
		s.hosts[w1].follow(t, "docker system prune --all --force")
		s.hosts[m1].follow(t, scaleService+"shop_db=1")
	},
	first: content{names: []string{"shop_db", "image", "backup", "swarmdr volume restore shop_db"}},
	undo:  func(t *testing.T, s *everydaySwarm) { s.importImage(t, s.hosts[w1]) },
}

var pinChanged = everydayRow{
	name: "24 pin changed", cause: changePin, alarm: "shop_db",
	first:  content{names: []string{"shop_db", "m3", "newest backup", "swarmdr volume restore shop_db"}},
	choice: "to keep it on m3",
}

var pointInTimePattern = regexp.MustCompile(`--at (\S+)`)

// changePin moves the database on purpose. No backup has the order that each row adds at its start, until the agents
// notice the move. So it also reads the earliest screen about that move.
func changePin(t *testing.T, s *everydaySwarm) {
	const oldPin = `"$(docker service inspect shop_db | grep -o 'node.hostname[^"]*' | head -1)"` // an earlier row may have changed it
	s.importImage(t, s.hosts[m3])
	begin := time.Now()
	s.hosts[m1].follow(t, "docker node update --label-add db=true m3",
		updateService+"--detach --constraint-rm "+oldPin+" --constraint-add node.hostname==m3 shop_db")
	s.db = m3

	screen := s.awaitRestoreAdvice(t)
	at := pointInTimePattern.FindStringSubmatch(onOneLine(screen))
	if at == nil {
		content{names: []string{"swarmdr volume backup shop_db"}, before: "volume restore"}.check(t, "the earliest screen", screen)
	} else if made, err := time.Parse(time.RFC3339, at[1]); err != nil || made.Before(begin) {
		t.Errorf("the earliest screen restores the backup of %s, which lacks the last order", at[1])
	}
}

// awaitRestoreAdvice returns the earliest screen of status that offers to restore the database.
func (s *everydaySwarm) awaitRestoreAdvice(t *testing.T) (screen string) {
	isOffered := within(noticeTime, time.Second, func() bool {
		screen, _ = s.status(t, m1)
		return findIn(screen, "swarmdr volume restore shop_db") != ""
	})
	t.Logf("the earliest screen:\n%s", screen)
	if !isOffered {
		t.Error("status offers no restore")
	}
	return screen
}

// twoServers has a database of its own, because the second server may destroy it. The lock file keeps that server out only
// if its process has another ID, and the network of the host would give both the same port.
var twoServers = everydayRow{
	name: "32 two servers", alarm: "ledger",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.addDatabase(t, "ledger", "")
		s.hosts[m1].follow(t, scaleService+"ledger=2")
	},
	first: content{names: []string{"2 tasks of ledger", "volume ledger", "docker service scale ledger=1"}},
	look: func(t *testing.T, s *everydaySwarm) {
		s.hosts[m1].follow(t, "swarmdr volume backup ledger 2>&1 | grep suspect")
	},
}

// addDatabase starts a further server on w1, and backs it up.
func (s *everydaySwarm) addDatabase(t *testing.T, name, flags string) {
	s.hosts[m1].follow(t, "docker service create --detach --name "+name+" --no-resolve-image --stop-signal SIGINT --constraint node.hostname==w1 "+
		"--mount src="+name+",dst=/var/lib/postgresql/data --env POSTGRES_DB=app "+flags+" 127.0.0.1/postgres /entrypoint")
	s.hosts[w1].await(t, "the server answers", "docker exec $(docker ps -q --filter name="+name+") pg_isready -h 127.0.0.1")
	s.hosts[m1].follow(t, "swarmdr volume backup "+name)
}

// serverExited stops the container, because a reboot leaves that state only sometimes.
var serverExited = everydayRow{
	name: "27 server exited", alarm: "stock",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.addDatabase(t, "stock", "--restart-condition on-failure")
		s.hosts[w1].follow(t, "docker stop $(docker ps -q --filter name=stock)")
		s.hosts[m1].await(t, "the task has completed", "docker service ps stock | grep Complete")
	},
	first: content{names: []string{"stock", "no running task", "docker service update --force stock"}, never: []string{"finished"}},
}

// taskForgotten provokes moby#53722: the scheduler forgets a pending task if its service is updated.
var taskForgotten = everydayRow{
	name: "28 task forgotten", alarm: "shop_db has no running task",
	cause: func(t *testing.T, s *everydaySwarm) {
		first := s.hosts[m1]
		first.follow(t, "docker node update --availability drain w1")
		first.await(t, "the task is pending", "docker service ps shop_db | grep Pending")
		first.follow(t, "sleep 3", updateService+"--detach --label-add deployed=2 shop_db",
			"for n in 1 2; do sleep 2; docker node update --label-add pass=$n m1; done", "sleep 2", "docker node update --availability active w1")
	},
	first: content{names: []string{"shop_db", "no node", "docker service update --force shop_db"}},
	undo:  onHost(m1, updateService+"--detach --force shop_db"),
}

var boundDataPinned = everydayRow{
	name: "29 bound data pinned elsewhere", alarm: "shop_db",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.importImage(t, s.hosts[m3])
		s.hosts[m1].follow(t, "docker node update --label-add db=true m3",
			updateService+"--detach --constraint-rm 'node.hostname == w1' --constraint-add node.hostname==m3 shop_db")
		s.db = m3
	},
	first:  content{names: []string{"shop_db", boundData, "newest data", "swarmdr volume backup shop_db", "swarmdr volume restore shop_db --from w1 --on m3"}},
	choice: "to take its newest data",
}

var workerRejoined = everydayRow{
	name: "30 worker rejoined", alarm: "w1 has joined again",
	cause: func(t *testing.T, s *everydaySwarm) {
		token := s.hosts[m1].must(t, "docker", "swarm", "join-token", "-q", "worker")
		s.hosts[w1].follow(t, "docker swarm leave", "docker swarm join --token "+token+" "+s.address(m1))
	},
	first:  content{names: []string{"w1", "joined again", "swarmdr recover plan"}, never: []string{"Start w1"}},
	choice: "recover plan",
}

var stackRenamed = everydayRow{name: "31 stack renamed", cause: renameStack}

// renameStack gets advice and no alarm, because the operator may want to begin with empty volumes.
func renameStack(t *testing.T, s *everydaySwarm) {
	first := s.hosts[m1]
	switchTo := func(old, command string) {
		first.follow(t, "docker stack rm "+old)
		s.hosts[w1].await(t, "the database stops", "! docker ps | grep "+old+"_db")
		first.follow(t, command)
	}
	switchTo("shop", strings.TrimSuffix(deploy, "shop")+"store")
	awaitFirstBackups(t, first, 2)
	screen := first.follow(t, "swarmdr status --verbose")
	way := content{names: []string{"store_db", "volume shop_pgdata on w1", "old name shop", "shop_db --into-service store_db"},
		before: "volume remove shop_db", never: []string{"volume remove shop_db shop_files"}}
	way.check(t, "status", screen)

	switchTo("store", deploy)
	s.hosts[w1].await(t, "the database answers", inDB+"pg_isready -h 127.0.0.1")
}

const noLoss = "no loss is known"

var workerReinstalled = everydayRow{
	name: "25 worker reinstalled", cause: reinstallWorker, alarm: "shop_db",
	first: content{names: []string{"shop_db", "w1", "suspect", "swarmdr volume restore shop_db"}},
	look: func(t *testing.T, s *everydaySwarm) {
		content{never: []string{noLoss, "no usable backup"}}.check(t, "recover plan", s.tryDialogue(t, m1))
	},
	choice: "restore|recover plan", // the old disk is lost
}

// reinstallWorker also reads the screens before the worker's setup, because the first backup follows that at once.
func reinstallWorker(t *testing.T, s *everydaySwarm) {
	first := s.hosts[m1]
	first.follow(t, "swarmdr agent run volumes")
	s.switchOff(t, w1)
	h := s.newHost(s.owner, w1)
	s.hosts[w1] = h
	s.boot(t, w1)
	s.equip(t, h)
	s.importImage(t, h)
	h.must(t, "docker", "swarm", "join", "--token", first.must(t, "docker", "swarm", "join-token", "-q", "worker"), s.address(m1))
	first.follow(t, "docker node update --label-add db=true "+h.nodeID(t))
	h.await(t, "the empty database answers", inDB+"pg_isready -h 127.0.0.1")

	content{names: []string{"shop_db", "new node", "swarmdr setup"}}.check(t, "status before the setup", s.statusThere(t, m1))
	content{never: []string{noLoss}}.check(t, "recover plan before the setup", s.tryDialogue(t, m1))

	s.setUp(t, h, " --volumes all")
	screen := s.awaitRestoreAdvice(t)
	content{names: []string{"new node|suspect", "swarmdr volume backup shop_db"}}.check(t, "the earliest screen", screen)
}
