package systemd_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func (h *host) wantRefused(t *testing.T, words string, args ...string) {
	t.Helper()
	if out, err := h.run(args...); err == nil || !strings.Contains(out, "would not start again") || !strings.Contains(out, words) {
		t.Errorf("want a refusal with %q: %v\n%s", words, err, out)
	}
}

func TestPreflightUnderSystemd(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startHost(t)
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	h.must(t, "docker", "swarm", "init", "--advertise-addr", "127.0.0.1")
	backup := []string{"swarmdr", "backup", "--allow-outage", "--recipient", h.must(t, "swarmdr", "key", "new", "/root/identity.txt")}
	cold := append(backup, "--mode=cold")
	pid := h.must(t, "systemctl", "show", "--property=MainPID", "docker.service")

	h.must(t, "systemctl", "mask", "docker.service")
	h.wantRefused(t, "systemctl unmask docker.service", cold...)
	h.must(t, "systemctl", "unmask", "docker.service")
	for options, words := range map[string]string{"--live-restore": "Remove --live-restore", "--data-root /srv": "would use /srv/swarm"} {
		require.WriteFile(t, h.path("/etc/default/docker"), fmt.Sprintf("DOCKER_OPTS=%q\n", options))
		h.wantRefused(t, words, cold...)
	}
	require.WriteFile(t, h.path("/etc/default/docker"), "")
	for start, words := range map[string]string{"systemctl, start, dokcer": "no service dokcer", "service, dockr, start": "no service dockr"} {
		require.WriteFile(t, h.path("/root/typo.yaml"), "engine: {stop: [systemctl, stop, docker.socket, docker], start: ["+start+"]}\n")
		h.wantRefused(t, words, append(cold, "--config", "/root/typo.yaml")...)
	}
	if now := h.must(t, "systemctl", "show", "--property=MainPID", "docker.service"); now != pid {
		t.Errorf("dockerd had %s and has %s", pid, now)
	}

	// docker.socket stays, and would start dockerd at the first request.
	h.must(t, "systemctl", "stop", "docker.service")
	if out := h.must(t, backup...); !strings.Contains(out, "docker.service is inactive") {
		t.Errorf("backup printed\n%s", out)
	}
	require.NoError(t, h.wantState("docker.service", "inactive"))
}

// snapWrapper and snapUnit imitate the layout of the snap. The snap command is a fake that calls
// systemctl, because snapd and its confinement do not run in a container. The unit is active
// before dockerd listens, and the sleep makes that gap certain.
const (
	snapService = "snap.docker.dockerd.service"
	snapRoot    = "/var/snap/docker/common/var-lib-docker"
	snapConfig  = "/var/snap/docker/current/config/daemon.json"
	snapWrapper = `#!/bin/sh
case "$*" in
"run docker.dockerd") sleep 1; PATH=/snap/bin:$PATH exec dockerd --data-root=` + snapRoot + ` --exec-root=/run/snap.docker \
	--pidfile=/run/snap.docker.pid --config-file=/var/snap/docker/x1/config/daemon.json;;
"start --enable docker") exec systemctl enable --now ` + snapService + `;;
"stop --disable docker") exec systemctl disable --now ` + snapService + `;;
"restart docker") exec systemctl restart ` + snapService + `;;
esac
exit 64
`
	snapUnit = "[Service]\nExecStart=/bin/sh /usr/local/bin/snap run docker.dockerd\nRestart=on-failure\nDelegate=true\n[Install]\nWantedBy=multi-user.target\n"
)

func (h *host) installSnap(t *testing.T) {
	t.Helper()
	require.WriteFile(t, h.path("/usr/local/bin/snap"), snapWrapper)
	h.must(t, "chmod", "0755", "/usr/local/bin/snap")
	h.addUnit(t, snapService, snapUnit)
}

func TestSnapLayout(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	const unit, root, config = snapService, snapRoot, snapConfig
	h := agentHost{startHost(t)}
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	h.must(t, "sh", "-ec", `systemctl disable --now docker.socket docker.service
		mkdir -p /var/snap/docker/x1/config `+root+`; ln -s x1 /var/snap/docker/current; mv /etc/docker/daemon.json `+config+`
		mount --bind /var/lib/docker `+root+`; rm -rf /run/docker.sock /etc/init.d/docker /lib/systemd/system/docker.socket /lib/systemd/system/docker.service
		umount -l /var/lib/docker`)
	h.installSnap(t)
	h.must(t, "systemctl", "enable", "--now", unit)
	require.Eventually(t, "the swarm", func() error {
		_, err := h.run("docker", "swarm", "init", "--advertise-addr", "127.0.0.1")
		return err
	})
	recipient := h.must(t, "swarmdr", "key", "new", "/root/identity.txt")
	h.must(t, "swarmdr", "setup", "--store", "file:///var/lib/swarmdr/snapshots", "--recipient", recipient)
	if unit := h.must(t, "systemctl", "cat", agentUnit); !strings.Contains(unit, `ReadOnlyPaths="-`+root+`/swarm"`) {
		t.Errorf("the agent's unit lacks the snap's data root:\n%s", unit)
	}
	cold := []string{"swarmdr", "backup", "--mode=cold", "--allow-outage", "--lock-wait=1m"}
	h.must(t, cold...)

	valid := h.must(t, "cat", config)
	require.WriteFile(t, h.path("/var/snap/docker/x1/config/daemon.json"), `{"live-restore": true}`)
	h.wantRefused(t, "config/daemon.json", cold...)
	require.WriteFile(t, h.path("/var/snap/docker/x1/config/daemon.json"), valid)

	h.must(t, "systemctl", "stop", unit)
	if out := h.must(t, cold...); !strings.Contains(out, "Copying "+root+"/swarm") {
		t.Errorf("backup printed\n%s", out)
	}
	require.NoError(t, h.wantNotActive(unit))
	h.must(t, "sh", "-c", `swarmdr recover run --confirm "$(swarmdr recover plan -o json | sed -n 's/^  "token": "\(.*\)".*/\1/p')"`)
	require.NoError(t, h.wantState(unit, "active"))
}
