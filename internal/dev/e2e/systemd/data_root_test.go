package systemd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestDataRootMoves copies the data root from place to place while the agent runs. The old copies stay.
func TestDataRootMoves(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	h.install(t)
	config := h.must(t, "cat", "/etc/swarmdr/config.yaml")
	h.configure(t, config+"\nagent: {interval: 3s}\n")
	h.must(t, "systemctl", "start", agentUnit)

	for _, c := range []struct{ name, root, prepare string }{
		{"below /home", "/home/my docker", `mkdir "$new"`},
		{"another directory at the same path", "/home/my docker", `mv "$new" /home/old; old=/home/old; mkdir "$new"`},
		{"a link to a private place", "/srv/link", `mkdir /var/tmp/docker; ln -s /var/tmp/docker "$new"`},
		{"a hidden link into a user's directory", "/root/link", `install -d -m 700 -o 1000 /srv/user; mkdir /srv/user/d; ln -s /srv/user/d "$new"`},
	} {
		t.Log(c.name)
		before := h.must(t, "systemctl", "show", "--value", "-p", "MainPID", agentUnit)
		h.moveDataRoot(t, c.root, c.prepare)
		require.Eventually(t, "a new agent", func() error {
			if pid := h.must(t, "systemctl", "show", "--value", "-p", "MainPID", agentUnit); pid == before {
				return fmt.Errorf("process %s still runs", pid)
			}
			return h.wantState(agentUnit, "active")
		})
		// A hot backup fails unless the directory has its write barrier.
		for _, name := range []string{"hot", "cold"} {
			if run, err := h.runSchedule(t.Context(), name); err != nil || run.Exit != 0 {
				t.Fatalf("%s: %s: %+v, %v", c.name, name, run, err)
			}
		}
		h.must(t, "sh", "-ec", `view=/proc/$(systemctl show --value -p MainPID swarmdr)/root
			root=$(docker info -f '{{.DockerRootDir}}')
			test ! -e $view/root/identity.txt; touch "$view$root/probe"; ! touch "$view$root/swarm/probe"`)
	}

	h.must(t, "sh", "-ec", "cd /root/link; mv volumes old; cp -a old volumes")
	if run, err := h.runSchedule(t.Context(), "hot"); err != nil || run.Exit != 0 {
		t.Errorf("after the volumes were replaced by hand: %+v, %v", run, err)
	}

	h.configure(t, config+"\nswarm_dir: /var/lib/docker/swarm\n")
	out, err := h.run("swarmdr", "backup", "--mode=hot", "--unmarked", "--lock-wait=1m", "--unlock-key-file=/etc/swarmdr/unlock-key")
	if err == nil || !strings.Contains(out, "dockerd no longer uses this directory") {
		t.Errorf("backup of the old directory: %v\n%s", err, out)
	}
}

// moveDataRoot runs prepare while dockerd is stopped. It chooses vfs, which works on the host's overlay.
func (h agentHost) moveDataRoot(t *testing.T, root, prepare string) {
	t.Helper()
	h.must(t, "sh", "-ec", `new=$1 old=$(docker info -f '{{.DockerRootDir}}')
		systemctl stop docker.socket docker.service
		`+prepare+`
		cp -a "$old/swarm" "$old/volumes" "$new/"
		echo '{"bridge":"none","storage-driver":"vfs","data-root":"'"$new"'"}' >/etc/docker/daemon.json
		systemctl reset-failed docker.service
		systemctl start docker.service
		docker swarm unlock </etc/swarmdr/unlock-key`, "sh", root)
}
