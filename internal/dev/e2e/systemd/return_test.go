package systemd_test

import (
	"crypto/rand"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
)

// oldHost is a lost host whose disks are intact.
type oldHost struct {
	agentHost
	slot, number int
	name, addr   string
	role         string
	// dataDir is where a service has written the text unsaved after its last backup. It is empty if there is no such write.
	dataDir, unsaved string
}

// reactionTime passes between the alarms and the operator's first command, so that wrong messages and writes can occur.
const reactionTime = 45 * time.Second

// writeUnsaved writes a row or a file on the hosts that are about to be lost, and returns those hosts.
func (a *application) writeUnsaved(t *testing.T, l loss) (old []oldHost) {
	for _, i := range l.slots {
		h := oldHost{agentHost: a.hosts[i], slot: i, number: a.number(i), name: a.name(i), addr: a.address(i), role: "manager"}
		if i >= a.managers {
			h.role = "worker"
		}
		h.unsaved = "unsaved-" + rand.Text()
		h.dataDir = map[int]string{0: "/srv/shop", a.files: uploads, a.db: "/var/lib/docker/volumes/shop_pgdata/_data"}[i]
		if i == a.db {
			h.follow(t, inDB+`psql -U postgres -c "INSERT INTO orders VALUES ('`+h.unsaved+`')" -c CHECKPOINT app`)
		} else if h.dataDir != "" {
			h.follow(t, "echo "+h.unsaved+" >"+h.dataDir+"/unsaved")
		}
		old = append(old, h)
	}
	return old
}

// testReturn switches the old hosts on, and follows their alarms as printed.
func (a *application) testReturn(t *testing.T, l loss, old []oldHost) {
	begin := time.Now()
	t.Cleanup(func() {
		for _, m := range a.mailbox.since(begin) {
			t.Log("a message at", m)
		}
	})
	a.switchOnOld(t, old)
	// After a total loss, the worker knows no manager of the recovered swarm, and has no notification URLs itself.
	needsAlarm := func(h oldHost) bool { return h.role == "manager" || !l.isTotal() }
	lacksAlarm := func(h oldHost) bool { return needsAlarm(h) && a.countAlarms(h, begin) == 0 }
	if !isSoonTrue(func() bool { return !slices.ContainsFunc(old, lacksAlarm) }) {
		t.Errorf("an old host has no alarm after %v", verdictTimeout)
	}
	t.Logf("waited %.0f s for the alarms", time.Since(begin).Seconds())
	time.Sleep(reactionTime)

	for _, h := range old {
		if h.role == "manager" {
			h.wantIdle(t, l)
		}
	}
	for _, h := range old {
		t.Run("copy from "+h.name, func(t *testing.T) { a.copyUnsaved(t, l, h) })
		if !slices.Contains(l.rejoins, h.slot) {
			t.Run("retire "+h.name, h.retire)
		}
	}
	for _, h := range old {
		a.wantNoWrites(t, h.addr, begin)
		a.wantNoFurtherMessage(t, h, begin)
	}
	for _, h := range old {
		if slices.Contains(l.rejoins, h.slot) {
			t.Run("rejoin "+h.name, func(t *testing.T) { a.rejoin(t, h) })
		}
	}
	a.wantOneLeader(t, old)
	a.wantUnchangedShop(t)
	a.wantNewestFromKit(t, old[len(old)-1])
}

// switchOnOld boots the hosts at their old addresses. They are removed with their disks when the test ends.
func (r *rack) switchOnOld(t *testing.T, old []oldHost) {
	for _, h := range old {
		link := fmt.Sprint("old", h.number)
		r.installSSHKey(t, h.host)
		t.Cleanup(func() { h.removeDisks(t) })
		r.bootAt(t, h.agentHost, link, h.number)
		t.Cleanup(func() { r.onSwitch(t, "ip link delete "+link) })
		t.Cleanup(func() { h.showStanding(t) })
	}
	for _, h := range old {
		h.awaitDocker(t)
	}
}

// For the manager that reports an old worker, the finding is only a warning.
var replacementAlarm = regexp.MustCompile(`^swarmdr \S+: (critical|warning): \S+ ` + wasReplaced)

// countAlarms counts the alarms that send the operator to the old host.
func (a *application) countAlarms(h oldHost, begin time.Time) (n int) {
	line := fmt.Sprintf("\nOn the old %s (%s), run: sudo swarmdr status\n", h.name, h.addr)
	for _, m := range a.mailbox.since(begin) {
		if replacementAlarm.MatchString(m.text) && strings.Contains(m.text, line) {
			n++
		}
	}
	return n
}

func (a *application) wantNoFurtherMessage(t *testing.T, h oldHost, begin time.Time) {
	if n := a.countAlarms(h, begin); n > 1 {
		t.Errorf("the old %s has %d alarms, want one", h.name, n)
	}
	for _, m := range a.mailbox.since(begin) {
		if m.from == h.addr && !replacementAlarm.MatchString(m.text) {
			t.Errorf("the old %s has sent another message at %s", h.name, m)
		}
	}
}

// wantIdle starts the schedules of a manager, because none may be due. The caller checks the store.
func (h oldHost) wantIdle(t *testing.T, l loss) {
	if !l.noAutolock {
		h.wantUnlockRefused(t)
	}
	for _, schedule := range []string{"hot", "volumes", "expire"} {
		if out, _ := h.try(t, "swarmdr agent run "+schedule); !strings.Contains(out, wasReplaced) {
			t.Errorf("the agent of the old %s does not refuse the schedule %s with the replacement as its reason", h.name, schedule)
		}
	}
}

func (a *application) copyUnsaved(t *testing.T, l loss, h oldHost) {
	screen := h.awaitReplaced(t)
	if h.dataDir == "" {
		return
	}
	successor := h.slot
	if l.noHosts {
		successor = 0
	}
	out := h.follow(t, commandsBelow(t, strings.ReplaceAll(screen, "NEWHOST", "admin@"+a.address(successor)), "Copy"))
	target := regexp.MustCompile(`(?m)^/var/lib/\S*old-\S+$`).FindString(out)
	if target == "" {
		t.Fatal("the commands do not print the directory of the copy")
	}
	newHost := a.hosts[successor]
	if got, want := newHost.describeFiles(t, target+h.dataDir), h.describeFiles(t, h.dataDir); got != want {
		t.Errorf("the copy of %s has\n%s\nwant\n%s", h.dataDir, got, want)
	}
	newHost.follow(t, "grep -rl "+h.unsaved+" "+target+h.dataDir, "! grep -rl "+h.unsaved+" "+h.dataDir, "rm -r "+target)
}

// describeFiles lists the owners, the modes and the digests of the files in a directory.
func (h agentHost) describeFiles(t *testing.T, dir string) string {
	return h.must(t, "sh", "-c", "cd "+dir+` && { find . -printf '%p %U:%G %m\n'; find . -type f -exec sha256sum {} +; } | sort`)
}

const runsNoTask = "! docker ps --quiet --filter label=com.docker.swarm.task.id | grep ."

func (h oldHost) retire(t *testing.T) {
	h.follow(t, commandsBelow(t, h.awaitReplaced(t), "Retire"))
	h.follow(t, runsNoTask, "! systemctl is-active swarmdr", "! systemctl is-enabled swarmdr")
	if h.dataDir != "" {
		h.follow(t, "grep -rl "+h.unsaved+" "+h.dataDir)
	}
}

// rejoin removes the host again at the end, because the next row expects the same nodes.
func (a *application) rejoin(t *testing.T, h oldHost) {
	first := a.hosts[0]
	screen := h.awaitReplaced(t)
	defer a.removeNode(t, h.agentHost)
	a.followRejoin(t, h.agentHost, screen, h.role)

	first.await(t, "the old host is a node", "docker node inspect --format '{{.Spec.Role}} {{.Status.State}}' "+h.nodeID(t)+" | grep -x '"+h.role+" ready'")
	if !isSoonTrue(func() bool { return !slices.Contains(h.findingCodes(t), "host-replaced") }) {
		t.Error("status still reports the replacement after the host has rejoined")
	}
	h.follow(t, runsNoTask, "systemctl is-active swarmdr",
		"! find /var/lib/docker/volumes -path '*/_data/*' | grep .",
		"grep -rl "+h.unsaved+" /var/lib/docker/*.old-*")
	if h.role == "manager" {
		h.follow(t, "swarmdr agent run hot")
	}
	a.wantUnchangedShop(t)
}

// followRejoin joins a host through the manager in slot 0, and returns the output.
func (r *rack) followRejoin(t *testing.T, h agentHost, screen, role string) string {
	wantContains(t, screen, "docker swarm join-token "+role)
	require.WriteFile(t, h.path("/root/token"), r.hosts[0].must(t, "docker", "swarm", "join-token", "-q", role)) // the commands are logged
	screen = strings.NewReplacer("TOKEN", "$(cat token)", "MANAGER", r.address(0)+":2377").Replace(screen)
	return h.follow(t, commandsBelow(t, screen, "Rejoin"))
}

func (r *rack) removeNode(t *testing.T, h agentHost) {
	if h.swarmState() != "active" {
		return
	}
	first, id := r.hosts[0], h.nodeID(t)
	h.follow(t, "systemctl stop swarmdr")
	first.follow(t, "docker node update --role worker "+id)
	first.await(t, "the node has no vote", "docker node inspect --format '{{json .ManagerStatus}}' "+id+" | grep -x null")
	h.await(t, "the node is a worker", "docker info --format '{{.Swarm.ControlAvailable}}' | grep -x false")
	h.follow(t, "docker swarm leave --force")
	first.await(t, "the node is removed", "docker node rm --force "+id)
}

func (r *rack) wantOneLeader(t *testing.T, old []oldHost) {
	var leaders []string
	for _, h := range r.hosts[:r.managers] {
		if !slices.ContainsFunc(old, func(o oldHost) bool { return o.host == h.host }) { // a slot may have no successor
			leaders = append(leaders, h.follow(t, "docker node ls --format '{{.ID}} {{.Hostname}} {{.ManagerStatus}}' | grep Leader"))
		}
	}
	if leaders = slices.Compact(leaders); len(leaders) != 1 {
		t.Errorf("the managers name the leaders %q", leaders)
	}
	for _, h := range old {
		if state := h.swarmState(); state != "inactive" {
			t.Errorf("the swarm state of the old %s is %s, want inactive", h.name, state)
		}
	}
}

func (a *application) wantUnchangedShop(t *testing.T) {
	if got, err := a.get("/shop"); got != a.page {
		t.Errorf("the shop shows %q, want %q: %v", got, a.page, err)
	}
}

// wantNewestFromKit looks for the last order, which only the recovered swarm has.
func (a *application) wantNewestFromKit(t *testing.T, h oldHost) {
	require.WriteFile(t, h.path(kitPath), a.kit)
	for service, want := range map[string]string{"shop_db": "row", "shop_web": "upload"} {
		target := "/root/restored-" + service
		h.follow(t, "swarmdr volume restore "+service+" --target "+target+" --kit "+kitPath,
			fmt.Sprintf("grep -rl '%s %d' %s", want, a.orders, target),
			"! grep -rl unsaved- "+target)
	}
}
