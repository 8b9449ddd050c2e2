package systemd_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestCauses reads the journal of an autolocked manager whose agent runs, and repairs the manager
// with the commands that status prints.
func TestCauses(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startAgentHost(t)
	h.must(t, "sh", "-c", "echo x | docker secret create kept -")
	for _, c := range []struct{ option, says string }{
		{`"live-restore":true`, "dockerd: .*incompatible with swarm mode"},
		{`"data-root":"/srv/docker"`, "dockerd uses /srv/docker, which contains no swarm"},
	} {
		h.must(t, "sed", "-i", "s#^{#{"+c.option+",#", "/etc/docker/daemon.json")
		out, err := h.docker(t, "restart")
		t.Logf("restart: %v: %s", err, out)
		require.Eventually(t, "status names the cause", func() error {
			if out, _ = h.run("swarmdr", "status"); !regexp.MustCompile(`(?m)^Evidence +` + c.says).MatchString(out) {
				return fmt.Errorf("it prints:\n%s", out)
			}
			return nil
		})
		t.Log(out)
		first, _, _ := strings.Cut(out, "\nRunbook ")
		for _, command := range regexp.MustCompile(`(?m)^ +\$ (.*)$`).FindAllStringSubmatch(first, -1) {
			h.must(t, "sh", "-c", command[1])
		}
		h.must(t, "docker", "secret", "inspect", "kept")
	}
}
