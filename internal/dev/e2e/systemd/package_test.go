package systemd_test

import (
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// verifierFile verifies the snapshots that remain after a purge.
const verifierFile = "/var/lib/swarmdr/state/signing.pub"

// TestPackage installs, upgrades, removes and purges the deb on a Debian manager. None of that may
// affect dockerd.
func TestPackage(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	dist := release(t)
	h := packageHost{startHost(t)}
	copyFile(t, filepath.Join(dist, "swarmdr_1.2.3_amd64.deb"), h.path("/root/new.deb"))
	copyFile(t, olderDeb(t, dist), h.path("/root/old.deb"))
	h.must(t, "docker", "swarm", "init", "--advertise-addr", "127.0.0.1")
	engine := h.engine(t)
	for _, step := range []struct {
		name string
		run  func(*testing.T)
	}{
		{"install", h.testInstall},
		{"upgrade of one that does not run", h.testUpgradeIdle},
		{"enable", h.testEnable},
		{"upgrade of one that runs", h.testUpgrade},
		{"container", func(t *testing.T) { h.testContainer(t, dist) }},
		{"recovery not finished", h.testUnfinished},
		{"engine down", h.testDown},
		{"remove", h.testRemove},
		{"purge", h.testPurge},
		{"purge without a trace", h.testPurgeAll},
	} {
		if !t.Run(step.name, step.run) {
			return
		}
		if now := h.engine(t); now != engine {
			t.Fatalf("dockerd was touched: %s, before %s", now, engine)
		}
	}
}

type packageHost struct{ *host }

func (h packageHost) engine(t *testing.T) string {
	t.Helper()
	return h.must(t, "systemctl", "show", "--property=MainPID,ActiveEnterTimestampMonotonic", "docker.service")
}

func (h packageHost) dpkg(t *testing.T, args ...string) {
	t.Helper()
	if out, err := h.run(append([]string{"dpkg"}, args...)...); err != nil {
		t.Fatalf("dpkg %s: %v\n%s", args[0], err, out)
	}
}

// wantUnits checks the output of is-enabled and is-active for the agent and the timer.
func (h packageHost) wantUnits(t *testing.T, agent, timer string) {
	t.Helper()
	for unit, want := range map[string]string{agentUnit: agent, "swarmdr-backup.timer": timer} {
		enabled, _ := h.run("systemctl", "is-enabled", unit)
		active, _ := h.run("systemctl", "is-active", unit)
		if got := enabled + " " + active; got != want {
			t.Errorf("%s is %s, want %s", unit, got, want)
		}
	}
}

func (h packageHost) testInstall(t *testing.T) {
	h.dpkg(t, "--install", "/root/old.deb")
	h.wantUnits(t, "disabled inactive", "disabled inactive")
	if out := h.must(t, "swarmdr", "version"); !strings.HasPrefix(out, "swarmdr v1.2.3 ") {
		t.Errorf("version: %s", out)
	}
	if out := h.must(t, "systemd-analyze", "verify", agentUnit, "swarmdr-backup.service", "swarmdr-backup.timer"); strings.Contains(out, "swarmdr") {
		t.Errorf("systemd-analyze verify: %s", out)
	}
}

func (h packageHost) testUpgradeIdle(t *testing.T) {
	h.dpkg(t, "--install", "/root/new.deb")
	h.wantUnits(t, "disabled inactive", "disabled inactive")
	h.dpkg(t, "--install", "/root/old.deb")
}

func (h packageHost) testEnable(t *testing.T) {
	recipient := h.must(t, "swarmdr", "key", "new", "/root/identity.txt")
	require.WriteFile(t, h.path("/etc/swarmdr/config.yaml"), "recipients: ["+recipient+"]\n")
	require.WriteFile(t, h.path("/etc/swarmdr/unlock-key"), "an existing key that must be kept\n")
	h.must(t, "systemctl", "enable", "--now", agentUnit)
	h.wantUnits(t, "enabled active", "disabled inactive")
	h.must(t, "swarmdr", "backup", "--mode", "hot")
}

func (h packageHost) testUpgrade(t *testing.T) {
	before := h.must(t, "systemctl", "show", "--property=MainPID", agentUnit)
	config := h.must(t, "cat", "/etc/swarmdr/config.yaml")
	h.dpkg(t, "--install", "/root/new.deb")
	h.wantUnits(t, "enabled active", "disabled inactive")
	if after := h.must(t, "systemctl", "show", "--property=MainPID", agentUnit); after == before {
		t.Errorf("the agent still runs the old program: %s", after)
	}
	if got := h.must(t, "cat", "/etc/swarmdr/config.yaml"); got != config {
		t.Errorf("the configuration is now\n%s", got)
	}
	if out := h.must(t, "dpkg-query", "--show", "swarmdr"); !strings.HasSuffix(out, "\t1.2.3") {
		t.Errorf("installed is %s", out)
	}
}

// testUnfinished: the program cannot be removed while a recovery or rollback is unfinished.
func (h packageHost) testUnfinished(t *testing.T) {
	now := time.Now().UTC()
	for _, j := range []recovery.Journal{
		{Begun: now},
		{Begun: now, Finished: now, Undo: &recovery.Undoing{Begun: now}},
	} {
		h.writeJournal(t, j)
		h.wantKept(t, "a recovery of this manager is not finished")
	}
	h.wantUnits(t, "enabled active", "disabled inactive")
	h.writeJournal(t, recovery.Journal{Begun: now, Undo: &recovery.Undoing{Begun: now, Finished: now}})
}

func (h packageHost) writeJournal(t *testing.T, j recovery.Journal) {
	t.Helper()
	data, err := json.MarshalIndent(j, "", "  ")
	require.NoError(t, err)
	require.WriteFile(t, h.path("/var/lib/swarmdr/state/recover.json"), string(data))
}

func (h packageHost) testDown(t *testing.T) {
	require.WriteFile(t, h.path(downRecord), "{}")
	h.wantKept(t, "has stopped dockerd")
	h.must(t, "rm", downRecord)
	// The record is malformed, because a valid record would make the running agent stop dockerd.
	const heldRecord = "/var/lib/swarmdr/state/held.json"
	require.WriteFile(t, h.path(heldRecord), "{")
	h.wantKept(t, "swarmdr recover unfence")
	h.wantUnits(t, "enabled active", "disabled inactive")
	h.must(t, "rm", heldRecord)
}

func (h packageHost) wantKept(t *testing.T, why string) {
	t.Helper()
	if out, err := h.run("dpkg", "--remove", "swarmdr"); err == nil || !strings.Contains(out, why) {
		t.Errorf("it was removed: %v\n%s", err, out)
	}
	h.must(t, "swarmdr", "version")
}

func (h packageHost) testRemove(t *testing.T) {
	h.dpkg(t, "--remove", "swarmdr")
	if err := h.wantNotActive(agentUnit); err != nil {
		t.Error(err)
	}
	if out, err := h.run("swarmdr", "version"); err == nil {
		t.Errorf("the program is still there: %s", out)
	}
	h.must(t, "cat", "/etc/swarmdr/config.yaml", "/var/lib/swarmdr/state/signing.key")
}

// testPurge: irreplaceable files are kept.
func (h packageHost) testPurge(t *testing.T) {
	aside := "/var/lib/docker/swarm.swarmdr-old-token"
	h.must(t, "mkdir", aside)
	h.dpkg(t, "--purge", "swarmdr")
	h.must(t, "ls", aside)
	for path := range strings.Lines(h.must(t, "find", "/etc/swarmdr", "/var/lib/swarmdr", "-type", "f")) {
		path = strings.TrimSpace(path)
		if path != "/etc/swarmdr/unlock-key" && path != verifierFile && !strings.HasPrefix(path, "/var/lib/swarmdr/snapshots/") {
			t.Errorf("%s stays", path)
		}
	}
	if out := h.must(t, "find", "/var/lib/swarmdr/snapshots", "-name", "*.age"); out == "" {
		t.Error("the snapshot is gone")
	}
	h.must(t, "cat", "/etc/swarmdr/unlock-key", verifierFile)
}

func (h packageHost) testPurgeAll(t *testing.T) {
	h.must(t, "rm", "-r", "/etc/swarmdr", "/var/lib/swarmdr")
	h.dpkg(t, "--install", "/root/new.deb")
	h.must(t, "systemctl", "enable", "--now", agentUnit, "swarmdr-backup.timer")
	h.wantUnits(t, "enabled active", "enabled active")
	h.dpkg(t, "--purge", "swarmdr")
	if out := h.must(t, "find", "/etc", "/usr", "/var/lib", "/run", "-xdev", "-iname", "*swarmdr*",
		"-not", "-path", "/var/lib/docker/*"); out != "" {
		t.Errorf("purge leaves\n%s", out)
	}
	if out := h.must(t, "systemctl", "list-units", "--all", "--no-legend", "swarmdr*"); out != "" {
		t.Errorf("systemd still has\n%s", out)
	}
}
