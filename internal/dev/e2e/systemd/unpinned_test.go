package systemd_test

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const sharePath = "/mnt/share"

// mountShare simulates GlusterFS with bindfs, which has the same type in the mount table and rejects the flags of rename
// too. The tests in e2e/data run a real server.
func mountShare(t *testing.T) string {
	tier.NeedRoot(t)
	tier.NeedCommands(t, "bindfs")
	brick, dir := require.TempDir(t), require.TempDir(t)
	here(t, "bindfs", "-o", "subtype=glusterfs,fsname=localhost:/gv0", brick, dir)
	t.Cleanup(func() { require.NoError(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
	return dir
}

// unpinned are two services without constraints. The service notes has a volume, and media has a directory on the share.
type unpinned struct {
	*application
	// notes is the text in the last backup, and media is the text on the share.
	notes, media string
}

// deployUnpinned starts both services on the worker. Like most applications, they initialize an empty directory.
func (a *application) deployUnpinned(t *testing.T) *unpinned {
	first := a.hosts[0]
	first.follow(t, "mkdir "+sharePath+"/media",
		"tar -C /usr/bin -c busybox | docker import - 127.0.0.1/tiny && docker save --output "+sharePath+"/tiny.tar 127.0.0.1/tiny")
	for _, h := range a.hosts[1:] {
		h.follow(t, loadTiny)
	}
	for name, mount := range map[string]string{"notes": "src=notes", "media": "type=bind,src=" + sharePath + "/media"} {
		first.follow(t, "docker service create --detach --no-resolve-image --stop-signal KILL --update-failure-action rollback --name "+name+
			" --constraint node.role==worker --mount "+mount+",dst=/data 127.0.0.1/tiny /busybox sh -c '[ -e /data/text ] || echo new >/data/text; exec /busybox sleep 1d'")
		a.slotOf(t, name)
		first.follow(t, "docker service update --detach --constraint-rm node.role==worker "+name)
	}
	first.follow(t, "swarmdr volume policy --share "+sharePath)
	u := &unpinned{application: a, notes: "the first note"}
	a.hosts[3].follow(t, "echo "+u.notes+" >"+notesFile)
	return u
}

const (
	loadTiny  = "docker load --quiet --input " + sharePath + "/tiny.tar"
	notesFile = "/var/lib/docker/volumes/notes/_data/text"
)

// slotOf waits until a host runs the service.
func (a *application) slotOf(t *testing.T, service string) (slot int) {
	require.Eventually(t, "a task of "+service, func() error {
		slot = slices.IndexFunc(a.hosts, func(h agentHost) bool {
			return h.pid != 0 && h.must(t, "docker", "ps", "--quiet", "--filter", "name=^"+service) != ""
		})
		if slot < 0 {
			return os.ErrNotExist
		}
		return nil
	})
	return slot
}

// expose moves media to a host that will be lost, and writes to the share after its last backup.
func (u *unpinned) expose(t *testing.T, l loss) {
	if slot := l.slots[len(l.slots)-1]; u.slotOf(t, "media") != slot {
		pin := "node.hostname==" + u.name(slot) + " media"
		u.hosts[slot].follow(t, loadTiny)
		u.hosts[0].follow(t, "docker service update --quiet --constraint-add "+pin, "docker service update --detach --constraint-rm "+pin)
	}
	u.media = "written before the loss of " + l.name
	u.hosts[0].follow(t, "echo "+u.media+" >"+sharePath+"/media/text")
}

// awaitFailover lets Swarm act before the operator does, if it has a quorum.
func (u *unpinned) awaitFailover(t *testing.T, l loss) {
	if len(l.slots) > 1 {
		return
	}
	for _, name := range []string{"notes", "media"} {
		u.hosts[0].await(t, name+" runs again", "docker service ps --filter desired-state=running "+name+" | grep ' "+u.name(u.slotOf(t, name))+" .*Running  *Running'")
	}
}

// wantData reads the files in the containers. hasMoved means that notes has run on an empty volume.
func (u *unpinned) wantData(t *testing.T, hasMoved bool) {
	for name, want := range map[string]string{"notes": u.notes, "media": u.media} {
		read := fmt.Sprintf("docker exec $(docker ps --quiet --filter name=^%s) /busybox cat /data/text", name)
		if got := u.hosts[u.slotOf(t, name)].follow(t, read); strings.TrimSpace(got) != want {
			t.Errorf("service %s has %q, want %q", name, got, want)
		}
	}
	if hasMoved {
		u.hosts[u.slotOf(t, "notes")].follow(t, "grep -x new /var/lib/docker/volumes/notes/_data.swarmdr-old-*/text")
	}
}
