package systemd_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/s3test"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRejoin takes hosts out of one swarm in turn, and brings them back as their screens say. TestLosses has the hosts whose
// successors have other node IDs.
func TestRejoin(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	s := startRejoinRig(t)
	for _, c := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"demoted", s.testDemoted},
		{"removed", s.testRemoved},
		{"rewound", s.testRewound},
		{"forced", s.testForced},
		{"reverse order", s.testReverseOrder},
	} {
		if !t.Run(c.name, c.run) {
			t.Fatal("the messages were", s.mailbox.since(time.Time{}))
		}
	}
}

// rejoinRig has three managers and a worker. The service notes has its data on m1, and db on the worker.
type rejoinRig struct {
	*dataRig
	mailbox requestLog
	// owner is the test that switches the hosts off when it ends.
	owner *testing.T
}

const (
	workerSlot    = 3
	importBusybox = "tar -C /usr/bin -c busybox | docker import - 127.0.0.1/busybox"
	notesRow      = "/var/lib/docker/volumes/notes/_data/row"
	dbRow         = "/var/lib/docker/volumes/db/_data/row"
)

func startRejoinRig(t *testing.T) *rejoinRig {
	r := startRack(t, 3)
	r.addWorker(t)
	s := &rejoinRig{dataRig: &dataRig{rack: r, server: s3test.VersityGW(t)}, owner: t}
	s.bucket, s.endpoint = s.server.Bucket(t), r.forward(t, s.server.Endpoint)
	for _, h := range r.hosts {
		s.installPrograms(t, h)
		h.follow(t, importBusybox)
	}
	create := func(name, flags string) string {
		const format = "docker service create --quiet --no-resolve-image --stop-signal KILL --name %s --mount src=%[1]s,dst=/data %s 127.0.0.1/busybox /busybox sleep 1d"
		return fmt.Sprintf(format, name, flags)
	}
	m1, w1 := r.hosts[0], r.hosts[workerSlot]
	m1.follow(t, "docker node update --label-add 'disk=fast ssd' w1",
		create("notes", "--constraint node.hostname==m1 --mount src=films,dst=/films"),
		create("db", "--constraint 'node.labels.disk==fast ssd' --constraint 'node.id == "+w1.nodeID(t)+"'"),
		"echo saved >"+notesRow+" && echo film >/var/lib/docker/volumes/films/_data/film",
		"swarmdr volume policy --exclude image:127.0.0.1/busybox --exclude mount:films")
	w1.follow(t, "echo saved >"+dbRow)
	s.setUpFirst(t, " --volumes all"+r.serveMailbox(t, &s.mailbox))
	s.setUpOthers(t, " --volumes all")
	m1.await(t, "the data has backups", "swarmdr volume backup")
	return s
}

func (s *rejoinRig) boot(t *testing.T, slots ...int) {
	for _, i := range slots {
		s.switchOn(s.owner, i)
	}
	for _, i := range slots {
		s.hosts[i].awaitDocker(t)
		s.hosts[i].must(t, "systemctl", "start", "ssh")
	}
}

var falseAlarm = regexp.MustCompile(`was replaced|was removed|contains no swarm|swarmdr on \.`)

func (s *rejoinRig) wantNoFalseAlarm(t *testing.T, begin time.Time) {
	for _, m := range s.mailbox.since(begin) {
		t.Log("a message at", m)
		if falseAlarm.MatchString(m.text) {
			t.Error("that alarm is false")
		}
	}
}

// testDemoted unlocks the host by its agent first, and then by hand.
func (s *rejoinRig) testDemoted(t *testing.T) {
	defer s.wantNoFalseAlarm(t, time.Now())
	m1, m3 := s.hosts[0], s.hosts[2]
	demote := func() {
		s.switchOff(t, 2)
		m1.await(t, "m3 is demoted", "docker node demote m3 && docker node inspect --format '{{json .ManagerStatus}}' m3 | grep -x null")
	}
	demote()
	m1.follow(t, "docker node promote m3")
	s.boot(t, 2)
	s.awaitManagers(t)

	m3.follow(t, "systemctl disable swarmdr")
	demote()
	s.boot(t, 2)
	wantContains(t, m3.follow(t, "swarmdr status"), "was demoted while it was down", "swarmdr key unlock")
	m3.follow(t, "swarmdr key unlock")
	m1.await(t, "m3 is a worker", "docker node inspect --format '{{.Status.State}}' m3 | grep -x ready")
	m3.await(t, "m3 has no manager", "docker info --format '{{.Swarm.ControlAvailable}}' | grep -x false")
	m1.follow(t, "docker node promote m3")
	s.awaitManagers(t)
	m3.follow(t, "systemctl enable --now swarmdr")
}

func (s *rejoinRig) testRemoved(t *testing.T) {
	m1, w1 := s.hosts[0], s.hosts[workerSlot]
	w1.await(t, "the agent knows its labels", "grep 'fast ssd' "+presenceFile)
	w1.follow(t, "echo newest >>"+dbRow)
	s.switchOff(t, workerSlot)
	m1.await(t, "w1 is removed", "docker node rm w1")
	s.boot(t, workerSlot)
	screen := w1.awaitVerdict(t, "w1 was removed")
	wantContains(t, screen, "This disk has the current data")
	for range 2 {
		_, id, _ := strings.Cut(s.followRejoin(t, w1, screen, "worker"), "NEWID is ")
		m1.follow(t, strings.ReplaceAll(commandsBelow(t, screen, "Return"), "NEWID", strings.TrimSpace(id)))
	}
	s.wantDBAtHome(t)

	old := w1.nodeID(t) // Docker's own way keeps the old node
	w1.follow(t, "docker swarm leave && docker swarm join --token $(cat token) "+s.address(0))
	m1.follow(t, "docker node update --label-add 'disk=fast ssd' "+w1.nodeID(t), "docker service update --detach --constraint-rm node.id=="+old+" db")
	s.wantDBAtHome(t)
	m1.await(t, "the old node is removed", "docker node rm "+old)
}

func (s *rejoinRig) wantDBAtHome(t *testing.T) {
	s.hosts[workerSlot].await(t, "db runs on its newest data", "docker exec $(docker ps -q --filter name=db) /busybox grep -x newest /data/row")
	for _, command := range []string{"swarmdr status", "swarmdr volume backup", "swarmdr services"} {
		if strings.Contains(s.hosts[0].follow(t, command), " moved") {
			t.Error("db is said to have moved")
		}
	}
}

func (s *rejoinRig) testRewound(t *testing.T) {
	m1 := s.hosts[0]
	// The version of an object is the index before its entry.
	index := m1.must(t, "sh", "-c", "docker config inspect --format '{{.Version.Index}}' $(echo | docker config create mistake -)")
	begin := time.Now()
	flags := " --rewind-to " + index + " --manager m2=ssh://" + s.address(1) + " --manager m3=ssh://" + s.address(2)
	var code int
	require.Until(t, "no job of an agent writes between the plan and the run", func() bool {
		var out string
		out, code = m1.try(t, "swarmdr recover run "+confirmFlag.FindString(m1.follow(t, "swarmdr recover plan"+flags))+flags)
		return !strings.Contains(out, "the swarm has changed since the plan")
	})
	if code != 0 {
		t.Fatal("the rewind has failed")
	}
	m1.follow(t, "! docker config inspect mistake")
	time.Sleep(reactionTime)
	for _, m := range s.mailbox.since(begin) {
		if strings.Contains(m.text, "critical") {
			t.Error("the rewind has raised an alarm at", m)
		}
	}
}

// testForced switches autolock off, because Docker cannot force a new cluster with it.
func (s *rejoinRig) testForced(t *testing.T) {
	s.setAutolock(t, false)
	defer s.wantNoFalseAlarm(t, time.Now())
	s.switchOff(t, 1, 2)
	s.hosts[0].follow(t, "docker swarm init --force-new-cluster --advertise-addr "+s.address(0)+" >/dev/null")
	s.boot(t, 1, 2)
	s.hosts[0].await(t, "Docker has taken both managers back", "test $(docker node ls | grep -cE 'Reachable|Leader') = 3")
	s.awaitManagers(t)
	s.setAutolock(t, true)
}

// testReverseOrder recovers m1 with its node ID on a new host. The old m1 rejoins last.
func (s *rejoinRig) testReverseOrder(t *testing.T) {
	var old []oldHost
	for i, h := range s.hosts[:s.managers] {
		old = append(old, oldHost{agentHost: h, number: s.number(i), addr: s.address(i)})
	}
	m1 := old[0]
	m1.follow(t, "docker service rm db", "swarmdr volume backup", "swarmdr agent run hot", "echo unsaved >>"+notesRow)
	successor := s.recoverFirstManager(t)
	const listTasks = "docker service ps --quiet notes && docker ps --quiet"
	tasks := successor.follow(t, listTasks)

	begin := time.Now()
	s.switchOnOld(t, old)
	m1.awaitReplaced(t)
	m1.follow(t, "systemctl start ssh")
	for _, h := range slices.Backward(old[1:]) {
		s.followRejoin(t, h.agentHost, h.awaitReplaced(t), "manager")
		m1.wantUnlockRefused(t)
	}
	if out, code := successor.try(t, "swarmdr key unlock --manager old=ssh://"+m1.addr); code == 0 || !strings.Contains(out, wasReplaced) {
		t.Error("key unlock --manager does not refuse the replaced host")
	}
	m1.wantIdle(t, loss{})
	s.wantNoWrites(t, m1.addr, begin)

	screen := m1.awaitReplaced(t)
	s.copyAsAdmin(t, m1.agentHost)
	s.followRejoin(t, m1.agentHost, screen, "manager")
	m1.follow(t, "grep unsaved /var/lib/docker/notes.old-*/row", "! test -e "+notesRow, "test -e /var/lib/docker/volumes/films/_data/film")
	if got := successor.follow(t, listTasks); got != tasks {
		t.Errorf("the tasks of production are\n%swant\n%s", got, tasks)
	}
}

func (s *rejoinRig) recoverFirstManager(t *testing.T) agentHost {
	s.switchOff(t, 1, 2, workerSlot)
	s.moves[0]++
	s.destroy(s.owner, 0)
	h := s.hosts[0]
	s.installPrograms(t, h)
	require.WriteFile(t, h.path(kitPath), s.kit)
	flags := " --kit " + kitPath + " --as m1 --fenced m1,m2,m3 --advertise-addr " + s.address(0)
	h.follow(t, "swarmdr recover run "+confirmFlag.FindString(h.follow(t, importBusybox, "swarmdr recover plan"+flags))+flags)
	h.await(t, "notes runs", "docker exec $(docker ps -q --filter name=notes) /busybox grep -x saved /data/row")
	h.await(t, "the restored data has a backup", "swarmdr volume backup")
	return h
}

// copyAsAdmin follows Copy where root has no ssh key. A login that fails must leave the host in its swarm.
func (s *rejoinRig) copyAsAdmin(t *testing.T, h agentHost) {
	s.hosts[0].addAdmin(t)
	h.addAdmin(t)
	h.follow(t, "mv /root/.ssh/id_ed25519 /root/.ssh/config ~admin/.ssh && chown -R admin ~admin")
	screen, _ := h.try(t, asAdmin("sudo /usr/local/bin/swarmdr status"))
	commands := commandsBelow(t, screen, "Copy")
	if _, code := h.try(t, strings.ReplaceAll(commands, "NEWHOST", "nobody@"+s.address(0))); code == 0 || h.swarmState() != "locked" {
		t.Error("Copy has continued without a login")
	}
	h.follow(t, strings.ReplaceAll(commands, "NEWHOST", s.address(0)))
	s.hosts[0].follow(t, "grep unsaved /var/lib/old-*"+notesRow, "! find /var/lib/old-* -name film | grep .")
}
