package drills_test

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/drill"
)

// confinedCheck passes in a task that has its data, Docker's AppArmor profile, and its memory limit in cgroup v2.
const confinedCheck = `grep -x 42 /data/rows && grep -x "docker-default (enforce)" /proc/1/attr/current && grep -x 134217728 /sys/fs/cgroup/memory.max`

const drillCgroups = "/sys/fs/cgroup/swarmdr-drill-*"

// TestGuest starts a service in a drill under AppArmor and cgroup v2. The guest itself is the host.
func TestGuest(t *testing.T) {
	if os.Getenv(e2e.GuestVariable) == "" {
		t.Skip("`make guest` runs it")
	}
	t.Setenv("PATH", filepath.Dir(e2e.Exe)+":"+os.Getenv("PATH"))
	inGuest(t, "systemctl start dbus docker",
		"docker info --format '{{.ServerVersion}} {{.CgroupDriver}} {{.CgroupVersion}} {{.SecurityOptions}}' | grep 'systemd 2 .*apparmor'",
		"docker swarm init --advertise-addr 127.0.0.1 >/dev/null",
		"docker network create --driver overlay backend",
		`p="/bin/sh /bin/grep /bin/sleep"; tar -ch $p $(ldd $p | grep -o '/[^ ]*\.so[^ ]*' | sort -u) | docker import - 127.0.0.1/shell`,
		"docker service create --quiet --no-resolve-image --name db --network backend --limit-memory 128M --mount src=db,dst=/data "+
			"--label swarmdr.backup=true --label 'swarmdr.drill.check="+confinedCheck+"' 127.0.0.1/shell sleep infinity",
		"echo 42 >/var/lib/docker/volumes/db/_data/rows",
		"mkdir /backups && swarmdr setup --no-agent --volumes all --store file:///backups --new-kit /root/kit.txt",
		"swarmdr volume backup",
		"swarmdr backup --mode hot")
	t.Run("beside the swarm", func(t *testing.T) {
		inGuest(t, "docker ps --quiet >/root/task")
		wantConfinedDrill(t)
		inGuest(t, "docker exec $(cat /root/task) sh -c '"+confinedCheck+"'")
	})
	t.Run("on disk, where no dockerd has loaded the profile", func(t *testing.T) {
		inGuest(t, "systemctl stop docker.socket docker", "printf docker-default >/sys/kernel/security/apparmor/.remove")
		wantConfinedDrill(t, "--scratch", "/var/tmp")
	})
	inGuest(t, `dmesg >/root/kernel.log && ! grep 'apparmor="DENIED"' /root/kernel.log`)
}

func inGuest(t *testing.T, lines ...string) {
	t.Helper()
	for _, line := range lines {
		out, err := exec.Command("sh", "-c", line).CombinedOutput()
		t.Logf("%s\n%s", line, out)
		require.NoError(t, err)
	}
}

func wantConfinedDrill(t *testing.T, flags ...string) {
	cmd := exec.Command(e2e.Exe, append([]string{"drill", "--services", "--logs", "--kit", "/root/kit.txt", "-o", "json"}, flags...)...)
	var out strings.Builder
	cmd.Stdout = &out
	cmd.Stderr = t.Output()
	ended := make(chan error, 1)
	go func() { ended <- cmd.Run() }()
	wasLimited := false
	for len(ended) == 0 && !wasLimited {
		time.Sleep(time.Second) // a task must run for ten seconds to pass
		wasLimited = hasLimitedTask()
	}
	if err := <-ended; err != nil {
		t.Fatalf("%v\n%s", err, &out)
	}
	var r drill.Report
	require.NoError(t, json.Unmarshal([]byte(out.String()), &r))
	if len(r.Started) != 1 || r.Started[0].Result != health.Passed || !r.Started[0].Checked {
		t.Errorf("want db to pass its check: %+v", r.Started)
	}
	if !wasLimited {
		t.Error("no task has run under the drill's memory limit")
	}
	if left, _ := filepath.Glob(drillCgroups); len(left) > 0 {
		t.Errorf("the drill has left the cgroups %v", left)
	}
}

// hasLimitedTask reports whether the cgroup of a drill has a memory limit and a process.
func hasLimitedTask() bool {
	dirs, _ := filepath.Glob(drillCgroups)
	if len(dirs) != 1 {
		return false
	}
	events, _ := os.ReadFile(dirs[0] + "/cgroup.events")
	limit, _ := os.ReadFile(dirs[0] + "/memory.max")
	_, err := strconv.ParseInt(strings.TrimSpace(string(limit)), 10, 64)
	return err == nil && strings.Contains(string(events), "populated 1")
}
