package systemd_test

import (
	"errors"
	"io/fs"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestGuardEnvironment kills a cold backup whose unlock key command needs a secret variable and the
// working directory. The guard must unlock dockerd without exposing the variable.
func TestGuardEnvironment(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	const token = "swarmdr-canary-vault"
	h := startHost(t)
	copyFile(t, program(t), h.path("/usr/local/bin/swarmdr"))
	h.must(t, "sh", "-c", "docker swarm init --autolock --advertise-addr 127.0.0.1 >/dev/null && docker swarm unlock-key >/root/"+token)
	recipient := h.must(t, "swarmdr", "key", "new", "/root/identity.txt")
	require.WriteFile(t, h.path("/etc/swarmdr/config.yaml"), `unlock_key_command: [sh, -c, 'cat <"$VAULT_TOKEN"']`)
	require.WriteFile(t, h.path("/root/env"), "VAULT_TOKEN="+token+"\n")
	// The stop does not end before the backup is killed.
	h.addUnit(t, "docker.service.d/wait.conf", "[Service]\nTimeoutStopSec=infinity\nExecStopPost=sh -c 'touch /root/stopped; until test -e /root/killed; do sleep 0.1; done'\n")

	h.must(t, "systemd-run", "--unit", "swarmdr-nightly", "-p", "EnvironmentFile=/root/env", "-p", "WorkingDirectory=/root",
		"swarmdr", "backup", "--mode", "cold", "--allow-outage", "--recipient", recipient)
	require.Eventually(t, "dockerd is stopped", func() error {
		_, err := os.Stat(h.path("/root/stopped"))
		return err
	})
	public := h.must(t, "sh", "-c", "systemctl show 'swarmdr-guard-*' && cat /run/systemd/transient/swarmdr-guard-* && ps axww && journalctl")
	if strings.Contains(public, token) {
		t.Error("the variable is in the guard's unit, in arguments or in the journal")
	}
	h.must(t, "systemctl", "kill", "--signal=KILL", "swarmdr-nightly")
	require.WriteFile(t, h.path("/root/killed"), "")
	require.Eventually(t, "the engine is up and unlocked", func() error {
		if _, err := os.Stat(h.path(downRecord)); !errors.Is(err, fs.ErrNotExist) {
			return errors.New("the record is still there")
		}
		_, err := h.run("docker", "node", "ls")
		return err
	})
}
