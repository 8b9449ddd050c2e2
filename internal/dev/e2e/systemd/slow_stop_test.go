package systemd_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestBackupWaitsForSlowContainer has a container that takes longer to stop than the minute
// after which a recovery kills dockerd.
func TestBackupWaitsForSlowContainer(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, s := range []system{localSystem, currentSystem} {
		t.Run(string(s), func(t *testing.T) {
			t.Parallel()
			backUpBesideSlowContainer(t, startHostWith(t, s))
		})
	}
}

func backUpBesideSlowContainer(t *testing.T, h *host) {
	t.Log("engine", h.must(t, "docker", "version", "--format", "{{.Server.Version}}"))
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	h.must(t, "docker", "swarm", "init", "--advertise-addr", "127.0.0.1")
	h.must(t, "sh", "-c", "tar -C /usr/local/bin -c swarmdr | docker import - slow")
	h.must(t, "docker", "run", "--detach", "--name", "slow", "--network", "none",
		"--stop-signal", "SIGWINCH", "--stop-timeout", "65", "slow", "/swarmdr", "lab", "task")
	recipient := h.must(t, "swarmdr", "key", "new", "/root/identity.txt")

	if out := h.must(t, "swarmdr", "backup", "--recipient", recipient, "--allow-outage"); strings.Contains(out, "killing it") {
		t.Errorf("dockerd was killed:\n%s", out)
	}
	wantUp(t, h)
	if code := h.must(t, "docker", "inspect", "--format", "{{.State.ExitCode}}", "slow"); code != "137" {
		t.Errorf("exit code %s: the container did not last until its stop timeout", code)
	}
}
