package systemd_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestRetire checks that a retired manager stays out of its swarm, whatever starts dockerd. Only
// docker.socket is enabled at the reboot, so it also checks that swarmdr starts dockerd on demand.
func TestRetire(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	h.must(t, "docker", "swarm", "init", "--advertise-addr", "127.0.0.1")
	h.must(t, "sh", "-c", "echo x | docker secret create kept -")
	recipient := h.must(t, "swarmdr", "key", "new", "/root/identity.txt")
	h.must(t, "swarmdr", "setup", "--store", "file:///var/lib/swarmdr/snapshots", "--recipient", recipient)
	plan := h.must(t, "swarmdr", "recover", "retire", "--new-addr", "10.0.9.3")
	_, command, _ := strings.Cut(plan, "To run this plan: ")
	out := h.must(t, "sh", "-c", command)
	t.Log(out)
	wantNoManager := func(when string) {
		t.Helper()
		if state := h.must(t, "docker", "info", "--format", "{{.Swarm.LocalNodeState}}"); state != "inactive" {
			t.Errorf("%s, the swarm state is %s", when, state)
		}
		if ports := h.must(t, "cat", "/proc/net/tcp", "/proc/net/tcp6"); regexp.MustCompile(`:(094[9AB]|5CE4) 0+:0000 0A`).MatchString(ports) {
			t.Errorf("%s, the manager or its agent listens on a port from 2377 to 2379, or on 23780:\n%s", when, ports)
		}
	}

	touch(h.host)
	require.NoError(t, h.wantState("docker.service", "inactive"))
	h.must(t, "systemctl", "start", "docker.socket")
	wantNoManager("after a request to docker.socket")

	h.must(t, "systemctl", "disable", "docker.service")
	h.must(t, "systemctl", "enable", "docker.socket")
	h.off(t, h.nspawn)
	h.boot(t)
	require.Eventually(t, "the boot", func() error { return h.wantState("multi-user.target", "active") })
	if out, _ := h.run("swarmdr", "status"); !strings.Contains(out, "a move to 10.0.9.3") {
		t.Errorf("status prints:\n%s", out)
	}
	require.NoError(t, h.wantState("docker.service", "active"))
	wantNoManager("after a reboot")

	_, undo, _ := strings.Cut(out, "until the new host runs the swarm: ")
	h.must(t, "sh", "-c", undo)
	h.must(t, "docker", "secret", "inspect", "kept")
	h.report(t) // the agent answers again

	const job = "flock /var/lib/swarmdr/state/lock sh -c 'touch busy; sleep 10'" // as a backup of the agent does
	wantContains(t, h.follow(t, "{ "+job+" & } && until test -e busy; do sleep 0.1; done; swarmdr backup --mode hot"), "Waiting up to a minute")
}
