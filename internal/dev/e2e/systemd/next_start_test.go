package systemd_test

import (
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

// TestNextStart has a dockerd that runs, but would not start after a cold backup or a reboot.
func TestNextStart(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := startAgentHost(t)
	h.must(t, "sh", "-c", "echo x | docker secret create kept -")
	h.testNFTables(t)
	h.testNotEnabled(t)
}

func (h agentHost) testNFTables(t *testing.T) {
	h.must(t, "sed", "-i", `s#^{#{"firewall-backend":"nftables",#`, "/etc/docker/daemon.json")
	h.wantRefused(t, "firewall-backend is nftables", "swarmdr", "backup", "--mode=cold", "--allow-outage", "--unlock-key-file=/etc/swarmdr/unlock-key")
	h.repair(t, "Cause +dockerd will not start again, because firewall-backend is nftables")
	h.must(t, "systemctl", "restart", "docker.service")
	h.unlock(t)
}

func (h agentHost) testNotEnabled(t *testing.T) {
	const cause = "dockerd will not start after a reboot"
	wantStartAtBoot := func(because string) {
		t.Helper()
		if out, _ := h.run("swarmdr", "status"); strings.Contains(out, "Cause") {
			t.Errorf("although %s:\n%s", because, out)
		}
		h.off(t, h.nspawn)
		h.boot(t)
		h.awaitDocker(t)
		h.unlock(t)
	}

	h.must(t, "systemctl", "disable", "docker.service")
	h.repair(t, "Cause +"+cause+" until a client connects")
	h.must(t, "systemctl", "disable", "docker.service")
	h.must(t, "systemctl", "enable", agentUnit)
	wantStartAtBoot("the agent connects to the socket")

	h.must(t, "systemctl", "disable", "docker.socket")
	h.addUnit(t, "app.service", "[Unit]\nWants=docker.service\n[Service]\nExecStart=sleep infinity\n[Install]\nWantedBy=multi-user.target\n")
	h.must(t, "systemctl", "enable", "--now", "app.service")
	wantStartAtBoot("an enabled unit wants dockerd")

	h.must(t, "systemctl", "disable", "app.service")
	h.repair(t, "Cause +"+cause+", because docker.service is not enabled")
	h.must(t, "systemctl", "mask", "docker.service")
	h.repair(t, "Cause +"+cause+", because docker.service is masked")
	wantStartAtBoot("the printed commands have run")
}
