package engine

import (
	"os"
	"os/exec"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// After `eval $(ssh-agent)`, only sudo has the variable. Another process of root stands in for sudo here.
func TestAgentOfTheCurrentShell(t *testing.T) {
	tier.NeedRootUser(t)
	t.Setenv("SSH_AUTH_SOCK", "")
	socket := t.TempDir() + "/agent"
	require.WriteFile(t, socket, "")
	require.NoError(t, os.Chown(socket, 4711, -1))
	sudo := exec.CommandContext(t.Context(), "sleep", "600")
	sudo.Env = []string{"SSH_AUTH_SOCK=" + socket}
	require.NoError(t, sudo.Start())
	t.Cleanup(func() { sudo.Wait() })

	require.Until(t, "the agent is found", func() bool { return callersAgent("4711", sudo.Process.Pid) == socket })
	if got := callersAgent("4712", sudo.Process.Pid); got != "" {
		t.Errorf("another user gets the agent %s", got)
	}
}
