package systemd_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

const dataRoot = "/var/lib/docker"

// addDataDisk gives a host that is switched off an empty file system for Docker's data root.
func (h *host) addDataDisk(t *testing.T) {
	tier.NeedCommands(t, "mkfs.ext4")
	require.NoError(t, os.MkdirAll(h.dataMount(), 0o755))
	_ = os.Remove(h.dataDisk())
	here(t, "mkfs.ext4", "-q", "-m", "0", h.dataDisk(), "4G")
	h.mountDataDisk(t)
	t.Cleanup(func() { _ = syscall.Unmount(h.dataMount(), syscall.MNT_DETACH) })
}

func (h *host) dataDisk() string { return filepath.Join(h.dir, "docker.img") }

func (h *host) dataMount() string { return filepath.Join(h.dir, "docker") }

func (h *host) mountDataDisk(t *testing.T) {
	here(t, "mount", "-o", "loop,errors=remount-ro", h.dataDisk(), h.dataMount())
}

var managerDiskFull, workerDiskFull = diskFull("13 disk of a manager full", m2, "m2"), diskFull("14 disk of the worker full", w1, "w1")

func diskFull(name string, slot int, host string) everydayRow {
	const filler = dataRoot + "/filler"
	return everydayRow{
		name: name, alarm: host + ".*(disk|space)|(disk|space).*" + host,
		cause:  onHost(slot, "fallocate -l $(($(df --output=avail -B1 "+dataRoot+" | tail -1) - 4000000)) "+filler, "! cat /dev/zero >>"+filler),
		first:  content{names: []string{host, dataRoot, `\d ?[kM]?i?B|full`}, never: []string{`\bstore\b`}},
		byHand: onHost(slot, "rm "+filler),
	}
}

// failBackups stands for the next scheduled backup of a service, and for the minutes in which the agent repeats it without an alarm.
func (s *everydaySwarm) failBackups(t *testing.T, service string) {
	for range 1 + health.QuietRetries {
		s.hosts[m1].follow(t, "! swarmdr volume backup "+service)
	}
}

var tmpFull = everydayRow{
	name: "15 only tmp full", alarm: "w1.*/tmp",
	cause: func(t *testing.T, s *everydaySwarm) {
		s.hosts[w1].follow(t, "mount -o remount,size=32m /tmp", "! cat /dev/zero >/tmp/filler")
		s.failBackups(t, "shop_db")
	},
	first:  content{names: []string{"w1", "/tmp is full", "free disk space"}, never: []string{`\bstore\b`, "delete|exclude", "try again"}},
	byHand: onHost(w1, "rm /tmp/filler"),
}

const storeDiskSize = 4 << 30

// addStoreDisk mounts a file system whose size can change.
func addStoreDisk(t *testing.T, dir string) {
	require.NoError(t, unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprint("size=", storeDiskSize)))
	t.Cleanup(func() { _ = unix.Unmount(dir, unix.MNT_DETACH) })
}

func (s *everydaySwarm) resizeStore(t *testing.T, size int64) {
	require.NoError(t, unix.Mount("tmpfs", s.server.Dir, "tmpfs", unix.MS_REMOUNT, fmt.Sprint("size=", size)))
}

var storeFull = everydayRow{
	name: "16 store full", alarm: "store is full",
	cause: func(t *testing.T, s *everydaySwarm) {
		var disk unix.Statfs_t
		require.NoError(t, unix.Statfs(s.server.Dir, &disk))
		s.resizeStore(t, int64(disk.Blocks-disk.Bfree)*disk.Bsize+20<<20)
		s.hosts[m2].follow(t, "head -c 40M /dev/urandom >"+dataRoot+"/volumes/shop_uploads/_data/"+exportFile)
		s.failBackups(t, "shop_files")
	},
	first:  content{names: []string{"store is full", "shop_files on m2 has grown", `To do +Enlarge the store.*exclude`}, never: []string{"try again"}},
	byHand: func(t *testing.T, s *everydaySwarm) { s.resizeStore(t, storeDiskSize) },
}

var keysRevoked = everydayRow{
	name: "17 keys of the store rejected", alarm: "rejects the keys",
	cause: func(t *testing.T, s *everydaySwarm) {
		for _, h := range s.hosts {
			h.follow(t, "sed -i s/"+s.server.AccessKey+"/"+revokedKey+"/ /etc/swarmdr/s3-credentials")
		}
	},
	first: content{names: []string{"rejects the keys", "swarmdr setup --credentials-file FILE", "each node"}, never: []string{"endpoint"}},
	byHand: func(t *testing.T, s *everydaySwarm) {
		for _, h := range s.hosts[m2:] {
			copyFile(t, s.hosts[m1].path("/root/s3-credentials"), h.path("/root/s3-credentials"))
			h.follow(t, "chmod 600 s3-credentials", "swarmdr setup --credentials-file s3-credentials")
		}
	},
}

var (
	managerDiskReadOnly = diskFails("read-only on a manager", m3, "m3", "read-only", abortJournal, checkFileSystem)
	workerDiskReadOnly  = diskFails("read-only on the worker", w1, "w1", "read-only", abortJournal, checkFileSystem)
	managerDiskDead     = diskFails("dead on a manager", m3, "m3", ioError, killDisk, replaceDisk)
	workerDiskDead      = diskFails("dead on the worker", w1, "w1", ioError, killDisk, replaceWorker)
)

const ioError = `input/output error|I/O error`

// diskFails leaves dockerd and the agent alone. The system is on another disk.
func diskFails(name string, slot int, host, symptom string, fail func(*testing.T, agentHost), repair func(*testing.T, *everydaySwarm, int)) everydayRow {
	never := []string{"no node is lost", "keeps? (its|their) data", aPort}
	return everydayRow{
		name: "11 disk " + name, alarm: host, isOnlyAlarm: true,
		cause: func(t *testing.T, s *everydaySwarm) {
			s.hosts[m1].follow(t, "swarmdr agent run volumes")
			fail(t, s.hosts[slot])
			s.hosts[slot].follow(t, "! touch "+dataRoot+"/probe")
		},
		first: content{names: []string{host, "disk", symptom}, never: never},
		look: func(t *testing.T, s *everydaySwarm) {
			saysStop := findIn(s.statusThere(t, slot), "if the disk is lost, stop dockerd") != ""
			if saysStop && s.isConnected(t, slot) {
				s.hosts[slot].follow(t, stopDocker)
			}
			within(noticeTime, 3*time.Second, func() bool { return !s.isConnected(t, slot) })
			content{
				names: []string{`Which host replaces the \w+ ` + host},
				never: append([]string{"run this plan"}, never...), // Enter gives nothing up
			}.check(t, "the dialogue", s.tryDialogue(t, m1))
		},
		byHand: func(t *testing.T, s *everydaySwarm) { repair(t, s, slot) },
	}
}

// isConnected reports whether the swarm lists a node as ready, and not as unreachable. dockerd may outlive its disk.
func (s *everydaySwarm) isConnected(t *testing.T, slot int) bool {
	state := s.hosts[m1].follow(t, "docker node ls --format '{{.Status}} {{.ManagerStatus}}' --filter name="+s.names[slot])
	return strings.Contains(state, "Ready") && !strings.Contains(state, "Unreachable")
}

// abortJournal makes ext4 do what it does after an error of its disk.
func abortJournal(t *testing.T, h agentHost) { here(t, "mount", "-o", "remount,abort", h.dataMount()) }

// killDisk makes the file system answer like one whose disk is gone.
func killDisk(t *testing.T, h agentHost) {
	const shutdown, withoutFlush = 0x8004587d, 2 // FS_IOC_SHUTDOWN
	root, err := os.Open(h.dataMount())
	require.NoError(t, err)
	defer root.Close()
	require.NoError(t, unix.IoctlSetPointerInt(int(root.Fd()), shutdown, withoutFlush))
}

func checkFileSystem(t *testing.T, s *everydaySwarm, slot int) {
	h := s.hosts[slot]
	s.switchOff(t, slot)
	here(t, "umount", h.dataMount())
	// The mount namespaces of other hosts keep the failed file system alive, and the same file would lead to it again.
	here(t, "sh", "-ec", `cp --sparse=always "$0" "$0.new"; mv "$0.new" "$0"; e2fsck -fy "$0" || test $? = 1`, h.dataDisk())
	h.mountDataDisk(t)
	s.boot(t, slot)
}

// replaceDisk keeps the host, with its system and its agent.
func replaceDisk(t *testing.T, s *everydaySwarm, slot int) {
	h := s.hosts[slot]
	s.switchOff(t, slot)
	here(t, "umount", h.dataMount())
	h.addDataDisk(s.owner)
	s.boot(t, slot)
	s.statusThere(t, m1)
	s.recoverOnto(t, s.names[slot], slot)
}

// replaceWorker names a new host while the old one still answers.
func replaceWorker(t *testing.T, s *everydaySwarm, old int) {
	slot := len(s.hosts)
	s.hosts = append(s.hosts, s.newHost(s.owner, slot))
	s.names = append(s.names, s.name(slot))
	s.boot(t, slot)
	s.equip(t, s.hosts[slot])
	s.recoverOnto(t, s.names[old], slot)
	s.switchOff(t, old)
	s.db = slot
}

// recoverOnto runs `swarmdr recover plan`, names the host in a slot as the successor of a node, and agrees.
func (s *everydaySwarm) recoverOnto(t *testing.T, node string, slot int) {
	isNamed := false
	screen := s.typeWith(t, typed{m1, "swarmdr recover plan"}, func(label, question string) string {
		if strings.Contains(onOneLine(question), "replace "+node+" instead?") {
			return "yes"
		}
		lost := lostPattern.FindStringSubmatch(question)
		if label != "Host" || lost == nil || lost[1] != node {
			return s.answer(label, question)
		}
		if isNamed {
			t.Fatal("the dialogue does not accept the host")
		}
		isNamed = true
		return s.address(slot)
	})
	if findIn(screen, "run this plan") == "" {
		t.Fatalf("the dialogue has no plan to replace %s", node)
	}
}

var storeUnresolved = everydayRow{
	name: "18 name of the store unknown", cause: forgetStoreName, alarm: "store",
	first: content{names: []string{`\bDNS\b`}, never: []string{`\bkeys?\b|credentials`}},
	byHand: func(t *testing.T, s *everydaySwarm) {
		for _, h := range s.hosts {
			h.follow(t, nameStore)
		}
	},
}

// forgetStoreName leaves the name to a name server on the switch, which knows none.
func forgetStoreName(t *testing.T, s *everydaySwarm) {
	var server net.PacketConn
	require.NoError(t, lab.InNetwork(s.netns, func() (err error) {
		server, err = net.ListenPacket("udp", switchAddr+":53")
		return err
	}))
	t.Cleanup(func() { server.Close() })
	go func() {
		query := make([]byte, 512)
		for {
			n, from, err := server.ReadFrom(query)
			if err != nil {
				return
			}
			query[2], query[3] = 0x81, 0x83 // a response with NXDOMAIN
			_, _ = server.WriteTo(query[:n], from)
		}
	}()
	for _, h := range s.hosts {
		h.follow(t, "rm -f /etc/resolv.conf", "echo nameserver "+switchAddr+" >/etc/resolv.conf", "sed -i /"+storeName+"/d /etc/hosts")
	}
}
