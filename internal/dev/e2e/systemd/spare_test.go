package systemd_test

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

const spareSettings = "autopilot: {mode: act, managers: 3, replace_after: 10s, cooldown: 1s}\n"

// TestSpareUnderSystemd runs all of the autopilot's host operations in the sandbox of the shipped
// unit. The agent verifies that the host is eligible, restarts dockerd, and rejoins after the host was
// replaced.
func TestSpareUnderSystemd(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	h.install(t)
	l := labtest.Up(t, lab.Options{Managers: 3, Workers: 1, Autolock: true, Swarmdr: program(t)})
	m1, m3, w1 := l.Nodes()[0], l.Nodes()[2], l.Nodes()[3]

	// The host takes the place of the lab's worker, and joins through the manager that will be lost.
	require.NoError(t, l.Kill("w1"))
	runInLab(t, w1, "ip", "link", "set", "eth0", "netns", strconv.Itoa(h.pid))
	h.must(t, "ip", "address", "add", w1.Address.String()+"/24", "dev", "eth0")
	h.must(t, "ip", "link", "set", "eth0", "up")
	h.must(t, "docker", "swarm", "leave", "--force")
	h.must(t, "docker", "swarm", "join", "--token", runInLab(t, m1, "docker", "swarm", "join-token", "-q", "worker"), m3.Address.String())
	require.WriteFile(t, h.path("/etc/swarmdr/unlock-key"), runInLab(t, m1, "cat", l.UnlockKeyFile()))
	h.configure(t, "unlock_key_file: credential:unlock-key\n"+spareSettings)
	h.must(t, "systemctl", "start", agentUnit)
	name := h.must(t, "uname", "-n")
	require.Eventually(t, "the spare has its label", func() error {
		return m1.Command(t.Context(), "docker", "node", "update", "--label-add", "role=spare", name).Run()
	})
	for _, n := range l.Nodes()[:3] {
		startLabAgent(t, n)
	}

	require.NoError(t, l.Kill("m3"))
	awaitAutopilot(t, m1, "done: restart dockerd on the spare "+name)
	awaitAutopilot(t, m1, "done: confirm "+name)
	require.NoError(t, l.Start(t.Context(), "m3"))
	awaitAutopilot(t, m1, "done: make m3 a spare")
	_, err := h.docker(t, "restart") // and it stays locked
	require.NoError(t, err)
	awaitAutopilot(t, m1, "done: demote "+name)
	awaitAutopilot(t, m1, "done: make "+name+" a spare")
}

func runInLab(t *testing.T, n *lab.Node, name string, args ...string) string {
	t.Helper()
	out, err := n.Command(t.Context(), name, args...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s on %s: %v: %s", name, n.Name, err, out)
	}
	return strings.TrimSpace(string(out))
}

func startLabAgent(t *testing.T, n *lab.Node) {
	t.Helper()
	base, err := os.ReadFile(n.ConfigFile())
	require.NoError(t, err)
	require.WriteFile(t, n.ConfigFile(), fmt.Sprintf("%sstores: [file://%s/store]\n%s", base, n.Dir(), spareSettings))
	agent := n.Command(t.Context(), "sh", "-c", "exec swarmdr agent")
	require.NoError(t, agent.Start())
	t.Cleanup(func() { agent.Wait() })
}

func awaitAutopilot(t *testing.T, n *lab.Node, words string) {
	t.Helper()
	require.Eventually(t, words, func() error {
		out, err := n.Command(t.Context(), "sh", "-c", "sleep 1; swarmdr autopilot").CombinedOutput()
		if !strings.Contains(string(out), words) {
			return fmt.Errorf("%v: %s", err, out)
		}
		return nil
	})
}
