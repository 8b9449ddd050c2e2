package systemd_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

const drillConfig = `unlock_key_file: credential:unlock-key
recipients: [%s]
schedules:
  - {name: hot, cron: "@yearly", run: [backup, --mode, hot]}
  - {name: drill, cron: "@yearly", run: [drill, --report, /var/lib/swarmdr/drill.txt]}
  - {name: wrong, cron: "@yearly", run: [drill, --dockerd, /nowhere]}
  - {name: services, cron: "@yearly", run: [drill, --services]}
drill: {identity_file: credential:drill-identity}
`

const drillCredential = "[Service]\nLoadCredential=drill-identity:/root/identity.txt\n"

// TestDrillUnderSystemd has the agent run a drill on a systemd host with its own dockerd and
// containerd. The drill runs outside the sandbox of the agent's unit, and must not affect the host.
func TestDrillUnderSystemd(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	h := agentHost{startHost(t)}
	h.install(t)
	require.WriteFile(t, h.path("/etc/systemd/system/swarmdr.service.d/drill.conf"), drillCredential)
	recipient := h.must(t, "sed", "-n", `s/^recipients: \[\(.*\)\]/\1/p`, "/etc/swarmdr/config.yaml")
	h.configure(t, fmt.Sprintf(drillConfig, recipient))
	h.must(t, "systemctl", "daemon-reload")
	h.must(t, "systemctl", "start", agentUnit)
	if run, err := h.runSchedule(t.Context(), "hot"); err != nil || run.Exit != 0 {
		t.Fatalf("hot: %+v, %v", run, err)
	}
	t.Run("drill", func(t *testing.T) { h.testDrill(t) })
	t.Run("its exit code comes back", func(t *testing.T) { h.testDrillFails(t) })
	t.Run("the bus passes no files", func(t *testing.T) { h.testDrillWithoutFiles(t) })
	t.Run("services", func(t *testing.T) { h.testDrillOfServices(t) })
	t.Run("stopped with the agent", func(t *testing.T) { h.testDrillStopped(t) })
}

func (h agentHost) testDrill(t *testing.T) {
	before := h.ofTheMachine(t)
	run, err := h.runSchedule(t.Context(), "drill")
	if err != nil || run.Exit != 0 {
		t.Fatalf("%+v, %v", run, err)
	}
	if after := h.ofTheMachine(t); after != before {
		t.Errorf("of the machine there was\n%s\nand is\n%s", before, after)
	}
	require.Eventually(t, "the report tells of the drill", func() error {
		if d := h.report(t).Drill; d == nil || !d.OK || d.Recovery <= 0 {
			return fmt.Errorf("it has %+v", d)
		}
		return nil
	})
	text := h.must(t, "cat", "/var/lib/swarmdr/drill.txt", "/var/lib/swarmdr/drill.txt.sig")
	// In a slow drill, dockerd has by then created its own bridge, which has no route out.
	if !strings.HasPrefix(text, "VERIFIED: ") || !strings.Contains(text, "stop dockerd in the sandbox") || !strings.Contains(text, "; routes out: 0; containers: 0") || !strings.Contains(text, "\n— swarmdr/") {
		t.Errorf("report\n%s", text)
	}
	t.Log(text)
}

func (h agentHost) testDrillOfServices(t *testing.T) {
	h.installRestic(t)
	h.follow(t, `p="/bin/sh /bin/cat /bin/sleep"; tar -ch $p $(ldd $p | grep -o '/[^ ]*\.so[^ ]*' | sort -u) | docker import - shell`,
		"docker service create --quiet --no-resolve-image --name db --label swarmdr.backup=true --label 'swarmdr.drill.check=cat /data/rows' --mount src=db,dst=/data shell sleep infinity",
		"echo 42 >/var/lib/docker/volumes/db/_data/rows", "swarmdr volume backup", "swarmdr agent run hot")
	before := h.ofTheMachine(t)
	h.follow(t, "swarmdr agent run services")
	if after := h.ofTheMachine(t); after != before {
		t.Errorf("the machine had\n%s\nand has\n%s", before, after)
	}
	h.awaitStatus(t, "status shows the result", func(s e2e.Status) bool { return s.HasPassedDrill("db") })
}

// noFiles makes the bus refuse file descriptors, as an SELinux policy can.
const noFiles = `<busconfig><policy context="mandatory">
	<deny send_destination="org.freedesktop.systemd1" min_fds="1"/>
</policy></busconfig>`

func (h agentHost) testDrillWithoutFiles(t *testing.T) {
	const policy = "/etc/dbus-1/system.d/no-files.conf"
	h.must(t, "mkdir", "-p", "/etc/dbus-1/system.d")
	require.WriteFile(t, h.path(policy), noFiles)
	h.must(t, "systemctl", "reload", "dbus")
	h.testDrill(t) // it needs the credentials that the agent's environment names
	h.testDrillFails(t)
	if journal := h.must(t, "journalctl", "--no-pager", "_PID=1"); !strings.Contains(journal, "--streams-from=@swarmdr-") {
		t.Errorf("the drill did not use the socket:\n%s", journal)
	}
	h.must(t, "rm", policy)
	h.must(t, "systemctl", "reload", "dbus")
}

// ofTheMachine describes the state that a drill must not change: dockerd and containerd, their
// containers and cgroups, the links and the units.
func (h agentHost) ofTheMachine(t *testing.T) string {
	t.Helper()
	return h.must(t, "sh", "-c", `
		systemctl show --property=MainPID docker.service containerd.service
		ctr namespaces ls -q; ctr -n moby containers ls -q
		docker node ls --format '{{.ID}} {{.Availability}} {{.ManagerStatus}}'
		docker ps -aq; ip -o link | cut -d: -f2; ls /etc/docker /run/netns 2>&1
		systemctl list-units --all --no-legend 'swarmdr-drill-*'
		grep -c swarmdr-drill /proc/self/mountinfo; ls /var/lib/docker`)
}

func (h agentHost) testDrillFails(t *testing.T) {
	run, err := h.runSchedule(t.Context(), "wrong")
	if err != nil || run.Exit != 1 || !strings.Contains(run.Error, "dockerd not found: /nowhere") {
		t.Errorf("%+v, %v", run, err)
	}
	if units := h.must(t, "systemctl", "list-units", "--all", "--no-legend", "swarmdr-drill-*"); units != "" {
		t.Errorf("a unit is left: %s", units)
	}
	require.Eventually(t, "the report tells that it failed", func() error {
		if d := h.report(t).Drill; d == nil || d.OK {
			return fmt.Errorf("the last drill is %+v", d)
		}
		return nil
	})
}

// testDrillStopped: stopping the agent stops its drill and all the drill's processes.
func (h agentHost) testDrillStopped(t *testing.T) {
	s := h.socket()
	t.Cleanup(s.Close)
	go func() { _, _ = s.Run(context.WithoutCancel(t.Context()), "drill") }() // the test interrupts it
	require.Eventually(t, "a drill runs", func() error {
		out, err := h.run("pgrep", "-f", "drill-host")
		if err == nil && out == "" {
			err = errors.New("no process")
		}
		return err
	})
	h.must(t, "systemctl", "stop", agentUnit)
	if out, err := h.run("pgrep", "-fa", "drill-host|/run/data"); err == nil {
		t.Errorf("processes are left: %s", out)
	}
	if units := h.must(t, "systemctl", "list-units", "--all", "--no-legend", "swarmdr-drill-*"); units != "" {
		t.Errorf("a unit is left: %s", units)
	}
	wantUp(t, h.host)
	if _, err := os.Stat(h.path("/run/data")); err == nil {
		t.Error("the data of the drill is on the machine")
	}
}
