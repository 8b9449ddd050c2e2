package systemd_test

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// aliveRow is a failure after which hosts still run.
type aliveRow struct {
	name string
	// managers is 3 by default. The workers have the slots after them.
	managers, workers int
	// data is the slot whose host has the volume of the service notes.
	data          int
	hasNoAutolock bool
	// starts are the slots of an affected and of a healthy host. The operator starts on each, in a swarm of its own.
	starts []int
	// cause brings the failure about, and waits until it shows.
	cause func(*testing.T, *aliveSwarm)
	// meanwhile, if set, happens before the operator gives the first answer.
	meanwhile func(*testing.T, *aliveSwarm)
	// answers maps a pattern of a question to what the operator knows better than the default.
	answers map[string]string
	// remedies follow advice that is not a complete command. The first match replaces the printed commands.
	remedies []aliveRemedy
	// wants must match the screens, and forbids must not. Each line break counts as a space.
	wants, forbids []string
	// losesVolume means that the cause destroys the volume, so that its backup has the newest bytes.
	losesVolume bool
	// check makes further checks at the end.
	check func(*testing.T, *aliveSwarm)
}

// No name is part of another, so that -run TestAlive/NAME/on_m1 selects one run.
var aliveRows = slices.Concat(
	partitionRows,
	addressRows,
	roleRows,
	triedRemedyRows,
)

// TestAlive starts with `swarmdr recover plan`, and follows what is printed. Each row must end with one leader, and with
// a secret and a file that were written after the last backup. The agents have their default schedules, and the
// operator presses Enter wherever there is a default.
func TestAlive(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, row := range aliveRows {
		t.Run(row.name, func(t *testing.T) {
			t.Parallel()
			for _, start := range row.starts {
				t.Run(fmt.Sprint("on m", start+1), func(t *testing.T) {
					t.Parallel()
					row.run(t, start)
				})
			}
		})
	}
}

func (row aliveRow) run(t *testing.T, start int) {
	s := startAliveSwarm(t, row)
	row.cause(t, s)
	s.operate(t, typed{start, "swarmdr recover plan"})
	s.wantScreens(t)
	s.wantNewestBytes(t, s.awaitOneLeader(t))
	if row.check != nil {
		row.check(t, s)
	}
}

// aliveSwarm has agents, autolock and a bucket. Each host has the kit, and its admin can log in to all others.
type aliveSwarm struct {
	*dataRig
	row aliveRow
	// names has the host name for each slot, also after a change of its address.
	names []string
	// screens has all that the operator has seen, on one line.
	screens  string
	refusals map[string]bool
}

const inNotes = "docker exec $(docker ps --quiet --filter name=notes) /busybox "

func startAliveSwarm(t *testing.T, row aliveRow) *aliveSwarm {
	r := startRack(t, cmp.Or(row.managers, 3))
	for range row.workers {
		r.addWorker(t)
	}
	s := &aliveSwarm{dataRig: newDataRig(t, r), row: row, refusals: map[string]bool{}}
	for i, h := range s.hosts {
		s.names = append(s.names, s.name(i))
		s.prepare(t, h)
	}
	first := s.hosts[0]
	if row.hasNoAutolock {
		first.follow(t, "docker swarm update --autolock=false")
	}
	first.follow(t, "docker node update --label-add notes=true "+s.names[row.data],
		"docker service create --detach --no-resolve-image --name notes --constraint node.labels.notes==true --restart-delay 1s "+
			"--network host --stop-signal KILL --mount src=notes,dst=/data 127.0.0.1/busybox /busybox sleep 1d")
	s.writeNote(t, "saved")
	s.setUpFirst(t, " --volumes all")
	s.setUpOthers(t, " --volumes all")
	for _, h := range s.hosts {
		s.copyKit(t, h)
	}
	first.follow(t, "swarmdr agent run volumes", "swarmdr agent run hot", "echo x | docker secret create newest -")
	s.writeNote(t, "newest")
	return s
}

func (s *aliveSwarm) copyKit(t *testing.T, h agentHost) { require.WriteFile(t, h.path(kitPath), s.kit) }

func (s *aliveSwarm) prepare(t *testing.T, h agentHost) {
	s.installPrograms(t, h)
	h.addAdmin(t)
	h.admitAdmin(t)
	h.follow(t, "tar -C /usr/bin -c busybox | docker import - 127.0.0.1/busybox")
}

func (s *aliveSwarm) writeNote(t *testing.T, text string) {
	s.hosts[s.row.data].await(t, "the task runs", inNotes+"sh -c 'echo "+text+" >/data/note'")
}

// cutOff separates a host from the other nodes, but not from the store.
func (s *aliveSwarm) cutOff(t *testing.T, slot int) {
	for i := range s.hosts {
		if i != slot {
			s.hosts[slot].must(t, "iptables", "-I", "INPUT", "-s", s.address(i), "-j", "DROP")
		}
	}
}

// closePort lets a firewall drop the connections of a host on the managers' port.
func (s *aliveSwarm) closePort(t *testing.T, slot int) {
	for _, port := range []string{"--dport", "--sport"} {
		s.hosts[slot].must(t, "iptables", "-I", "INPUT", "-p", "tcp", port, "2377", "-j", "DROP")
	}
}

func (s *aliveSwarm) blockStore(t *testing.T, slot int) {
	s.hosts[slot].must(t, "iptables", "-I", "OUTPUT", "-p", "tcp", "-d", switchAddr, "-j", "REJECT", "--reject-with", "tcp-reset")
}

// reconnect undoes cutOff and closePort.
func (s *aliveSwarm) reconnect(t *testing.T, slot int) {
	s.hosts[slot].must(t, "iptables", "-F", "INPUT")
}

// changeAddresses reboots hosts with their disks and names: m1 at 10.0.0.11, and so on.
func (s *aliveSwarm) changeAddresses(t *testing.T, slots ...int) {
	s.switchOff(t, slots...)
	for _, i := range slots {
		s.moves[i]++
	}
	s.reboot(t, slots...)
}

// reboot starts hosts that are switched off.
func (s *aliveSwarm) reboot(t *testing.T, slots ...int) {
	for _, i := range slots {
		s.switchOn(t, i)
	}
	for _, i := range slots {
		s.hosts[i].awaitDocker(t)
		s.hosts[i].must(t, "systemctl", "start", "ssh")
	}
}

// reinstall gives hosts new disks. They keep their names and addresses.
func (s *aliveSwarm) reinstall(t *testing.T, slots ...int) {
	s.destroy(t, slots...)
	for _, i := range slots {
		s.prepare(t, s.hosts[i])
	}
}

func (s *aliveSwarm) runningHosts() []agentHost {
	return slices.DeleteFunc(slices.Clone(s.hosts), func(h agentHost) bool { return h.pid == 0 })
}

// awaitOneLeader also waits until the running hosts are the ready nodes, and no voter is missing.
func (s *aliveSwarm) awaitOneLeader(t *testing.T) agentHost {
	var leaders []agentHost
	require.Until(t, "a manager leads", func() bool {
		leaders = slices.DeleteFunc(s.runningHosts(), func(h agentHost) bool {
			out, _ := h.run("docker", "node", "inspect", "--format", "{{.ManagerStatus.Leader}}", "self")
			return out != "true"
		})
		return len(leaders) > 0
	})
	if len(leaders) > 1 {
		t.Fatalf("%d managers lead", len(leaders))
	}
	leaders[0].await(t, "all hosts follow the leader",
		fmt.Sprintf("docker node ls && ! docker node ls | grep Unreachable && test $(docker node ls | grep -c Ready) = %d", len(s.runningHosts())))
	return leaders[0]
}

func (s *aliveSwarm) wantNewestBytes(t *testing.T, leader agentHost) {
	leader.follow(t, "docker secret inspect --format '{{.ID}}' newest",
		"! docker service inspect --format '{{json .Spec}}' notes | grep swarmdr.held")
	var notes []string
	require.Until(t, "the service has one container on its host", func() bool {
		for _, h := range s.runningHosts() {
			if out, err := h.run("sh", "-c", inNotes+"sh -c '/busybox cat /data/note || true'"); err == nil {
				notes = append(notes, out)
			}
		}
		return len(notes) > 0
	})
	want := "newest"
	if s.row.losesVolume {
		want = "saved"
	}
	if got := strings.Join(notes, ", "); got != want {
		t.Errorf("the tasks read %q, want %q", got, want)
	}
}
