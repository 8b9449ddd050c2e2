package systemd_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// testShipping switches shipping on by a reload. In the sandbox of the unit, a secret that
// is newer than every snapshot reaches the store.
func (h agentHost) testShipping(t *testing.T) {
	h.configure(t, h.must(t, "cat", "/etc/swarmdr/config.yaml")+"\nshipping: {every: 1s}\n")
	h.must(t, "systemctl", "reload", agentUnit)
	h.wantShipped(t, 1, "first")
}

// TestShippingAfterARewind: the sandbox mounts the swarm directory, which a recovery swaps
// for another one while the agent runs.
func TestShippingAfterARewind(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startAgentHost(t)
	h.testShipping(t)
	flags := []string{"--rewind-to", h.must(t, "docker", "secret", "inspect", "--format", "{{.Version.Index}}", "first")}
	var plan struct{ Token string }
	out := h.must(t, "sh", "-c", "swarmdr recover plan -o json 2>/dev/null "+strings.Join(flags, " "))
	require.NoError(t, json.Unmarshal([]byte(out), &plan))
	h.must(t, append([]string{"swarmdr", "recover", "run", "--confirm", plan.Token}, flags...)...)
	if secrets := h.wantShipped(t, 2, "second"); strings.Contains(secrets, "first") {
		t.Errorf("the store still leads to what was taken back:\n%s", secrets)
	}
}

// wantShipped creates a secret once so many chains have begun, and returns the secrets in
// the store when it is among them.
func (h agentHost) wantShipped(t *testing.T, chains int, name string) (secrets string) {
	t.Helper()
	require.Eventually(t, "the shipper makes its snapshot", func() error {
		if journal := h.must(t, "journalctl", "--no-pager", "-u", agentUnit); strings.Count(journal, "hot snapshot stored") < chains {
			return fmt.Errorf("the journal has\n%s", journal)
		}
		return nil
	})
	h.must(t, "sh", "-c", "echo x | docker secret create "+name+" -")
	require.Eventually(t, "the secret is shipped", func() (err error) {
		secrets, err = h.run("swarmdr", "log", "state", "secret", "--snapshot", "latest", "-i", "/root/identity.txt")
		if err == nil && !strings.Contains(secrets, name) {
			return fmt.Errorf("the store has\n%s", secrets)
		}
		return err
	})
	return secrets
}
