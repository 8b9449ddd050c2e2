package systemd_test

import "testing"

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

var nodeRenamed = everydayRow{
	name: "20 node renamed", alarm: "shop_db",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.hosts[w1].follow(t, "echo 127.0.1.1 "+newHostname+" >>/etc/hosts", "echo "+newHostname+" | tee /etc/hostname", "hostname "+newHostname)
		s.names[w1] = newHostname
		s.hosts[m1].await(t, "the swarm has the new name", "docker node ls | grep "+newHostname)
	},
	first: content{names: []string{"shop_db", `node\.hostname ?== ?w1`, newHostname, "docker service update"}},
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
