package systemd_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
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
	t.Run("options", h.testOptions)
	t.Run("stopped without its socket", h.testStoppedService)
	t.Run("snap", h.testSnapAndPackage)
}

func (h agentHost) testOptions(t *testing.T) {
	for _, c := range []struct{ option, says string }{
		{`"live-restore":true`, "dockerd: .*incompatible with swarm mode"},
		{`"data-root":"/srv/docker"`, "dockerd uses /srv/docker, which contains no swarm"},
	} {
		h.must(t, "sed", "-i", "s#^{#{"+c.option+",#", "/etc/docker/daemon.json")
		out, err := h.docker(t, "restart")
		t.Logf("restart: %v: %s", err, out)
		h.repair(t, "Evidence +"+c.says)
	}
}

// repair waits until a line of status begins with says, and runs the commands of the first cause.
func (h agentHost) repair(t *testing.T, says string) {
	t.Helper()
	var out string
	require.Eventually(t, "status names the cause", func() error {
		if out, _ = h.run("swarmdr", "status"); !regexp.MustCompile(`(?m)^` + says).MatchString(out) {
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

// docker.socket keeps listening, and would start dockerd at the first connection.
func (h agentHost) testStoppedService(t *testing.T) {
	wantDown := func(after string) {
		t.Helper()
		if err := h.wantState("docker.service", "inactive"); err != nil {
			t.Fatalf("after %s: %v", after, err)
		}
	}
	// A check that has just seen dockerd running would connect during the stop, and so start it again.
	h.must(t, "systemctl", "stop", agentUnit)
	_, err := h.docker(t, "stop")
	require.NoError(t, err)
	stopped := time.Now()
	h.must(t, "systemctl", "start", agentUnit)
	require.Eventually(t, "the agent has checked the manager", func() error {
		if at := h.report(t).At; !at.After(stopped) {
			return fmt.Errorf("its report is of %v", at)
		}
		return nil
	})
	wantDown("a check by the agent")
	for _, command := range []string{"status", "quorum", "metrics", "recover evidence", "recover plan"} {
		out, _ := h.run("sh", "-c", "swarmdr "+command)
		wantDown(command)
		if command == "recover evidence" && !strings.Contains(out, "engine   stopped") {
			t.Errorf("%s prints:\n%s", command, out)
		}
	}
	require.NoError(t, h.wantState("docker.socket", "active"))
	h.repair(t, "Cause +dockerd is not running")
}

// testSnapAndPackage installs the snap over the package, and the reverse. The snap has the newest
// Docker Engine, as it usually does.
func (h agentHost) testSnapAndPackage(t *testing.T) {
	h.must(t, "sh", "-ec", "mkdir -p /snap/bin "+snapRoot+` /var/snap/docker/x1/config; ln -s x1 /var/snap/docker/current
		echo '{"bridge":"none","iptables":false,"ip6tables":false,"userland-proxy-path":"/bin/true","storage-driver":"vfs"}' >`+snapConfig)
	copyFile(t, labtest.Engine(t, "28"), h.path("/snap/bin/dockerd"))
	h.installSnap(t)
	wantEnabled := func(unit, other string) {
		t.Helper()
		if out, _ := h.run("systemctl", "is-enabled", unit, other); out != "enabled\ndisabled" {
			t.Errorf("after a reboot, %s must start and %s must not:\n%s", unit, other, out)
		}
	}

	h.must(t, "systemctl", "disable", "--now", "docker.socket", "docker.service")
	h.must(t, "rm", "-f", "/run/docker.sock")
	h.must(t, "snap", "start", "--enable", "docker")
	h.repair(t, "Fix +The snap has taken the place")
	wantEnabled("docker.service", snapService)

	// The swarm moves to the snap. Then the package is installed, and takes the socket from it.
	h.must(t, "systemctl", "disable", "--now", "docker.socket", "docker.service")
	h.must(t, "systemctl", "stop", agentUnit)
	h.must(t, "sh", "-ec", "rm -rf /run/docker.sock "+snapRoot+"/swarm; mv /var/lib/docker/swarm "+snapRoot)
	h.must(t, "snap", "start", "--enable", "docker")
	require.NoError(t, connect(t, h.dockerHost()).WaitAPI(t.Context()))
	h.unlock(t)
	t.Log("the snap runs Docker Engine", h.must(t, "docker", "version", "--format", "{{.Server.Version}}"))
	h.must(t, "systemctl", "start", agentUnit)
	h.must(t, "systemctl", "enable", "--now", "docker.socket", "docker.service")
	h.repair(t, "Fix +The snap ran this swarm")
	wantEnabled(snapService, "docker.service")

	out := h.must(t, "swarmdr", "log", "rewind", "--to", "10", "--out", "/root/rewound")
	for _, line := range []string{"systemctl stop " + snapService, "mv /root/rewound " + snapRoot + "/swarm", "systemctl start " + snapService} {
		if !strings.Contains(out, " "+line+"\n") {
			t.Errorf("log rewind does not print %q:\n%s", line, out)
		}
	}
}
