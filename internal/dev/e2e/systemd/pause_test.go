package systemd_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

func TestPauseInDeadlock(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedCommands(t, "restic")
	t.Parallel()
	h := agentHost{startHostWith(t, localSystem)} // for Docker 20.10
	h.installRestic(t)
	h.testPauseInDeadlock(t, program(t))
}

// TestGuest uses the guest itself as the host, because the weights need the controllers of cgroup v2.
func TestGuest(t *testing.T) {
	if os.Getenv(e2e.GuestVariable) == "" {
		t.Skip("`make guest` runs it")
	}
	h := agentHost{&host{pid: 1, transcript: labtest.NewTranscript(t)}}
	t.Cleanup(func() { h.showJournal(t) })
	h.follow(t, "systemctl start dbus docker", "docker info --format '{{.CgroupDriver}} {{.CgroupVersion}}' | grep -x 'systemd 2'")
	h.testPauseInDeadlock(t, os.Getenv(e2e.GuestVariable))
	wantContains(t, h.must(t, "cat", "/root/restic.priority"), "nice 10, best-effort: prio 7, weights 10 default 10")
	wantContains(t, h.must(t, "cat", "/root/cp.priority"), "nice 0, none: prio 0, weights 100 default 100")
}

// wrapper notes the priority of an upload by restic or a copy by cp. The copy lasts while /root/cp.closed exists.
const wrapper = `#!/bin/sh
name=${0##*/}
/usr/bin/$name "$@" || exit
case "$*" in *" backup "* | *--archive*) ;; *) exit 0 ;; esac
group=/sys/fs/cgroup$(sed -n s/^0:://p /proc/self/cgroup)
echo "nice $(nice), $(ionice), weights" $(cat $group/cpu.weight $group/io.weight 2>/dev/null) >/root/$name.priority
while test -e /root/$name.closed; do
	touch /root/$name.waits
	sleep 0.2
done
`

const backupUnits = "'swarmdr-volume-*'"

// testPauseInDeadlock lets the pause of a scheduled backup hit the start of a health check, which deadlocks Docker 20.10.
// The backup, its guard and the agent must each be able to resume the task.
func (h agentHost) testPauseInDeadlock(t *testing.T, swarmdr string) {
	const (
		volume  = "/var/lib/docker/volumes/files"
		counter = volume + "/_data/counter"
	)
	copyFile(t, swarmdr, h.path("/usr/local/bin/swarmdr"))
	h.follow(t, "docker swarm init --advertise-addr 127.0.0.1 >/dev/null",
		`p="/bin/sh /bin/sleep"; tar -ch $p $(ldd $p | grep -o '/[^ ]*\.so[^ ]*' | sort -u) | docker import - 127.0.0.1/shell`,
		"docker service create --quiet --no-resolve-image --name files --network host --mount src=files,dst=/data "+
			"--label swarmdr.backup=true --label swarmdr.backup.pause=true --health-cmd : --health-interval 3s "+
			"127.0.0.1/shell sh -c 'while sleep 0.2; do echo $((n += 1)) >>/data/counter; done'",
		"mkdir /backups && swarmdr setup --store file:///backups --new-kit "+kitPath,
		"swarmdr agent run volumes")
	id := h.must(t, "docker", "ps", "--quiet", "--no-trunc")
	etc := h.path(h.must(t, "docker", "inspect", "--format", "{{.GraphDriver.Data.MergedDir}}/etc", id))
	for _, name := range []string{"restic", "cp"} {
		require.WriteFile(t, h.path("/usr/local/bin/"+name), wrapper)
		h.must(t, "chmod", "+x", "/usr/local/bin/"+name)
	}
	thaw := "for d in $(find /sys/fs/cgroup -name '*" + id + "*'); do " +
		"echo THAWED >$d/freezer.state || echo 0 >$d/cgroup.freeze; done 2>/dev/null; "
	var duringPause string
	for _, c := range []struct{ name, action string }{
		{"the backup is killed", "systemctl kill --signal KILL --kill-who=main " + backupUnits},
		{"its guard is killed too", "systemctl kill --signal KILL " + backupUnits},
		{"both are killed between the thaw and the unpause", thaw + "systemctl kill --signal KILL " + backupUnits},
		{"the backup goes on", "rm cp.closed"},
	} {
		result := h.pauseDuringHealthCheck(t, volume, etc)
		h.follow(t, "timeout 3 docker inspect "+id+"; test $? = 124")

		duringPause = h.must(t, "cat", counter)
		last := h.must(t, "tail", "-n1", counter)
		h.follow(t, c.action)
		begin := time.Now()
		h.await(t, "the task writes", "test $(tail -n1 "+counter+") -gt "+last)
		t.Logf("%s: the task writes after %.1f s", c.name, time.Since(begin).Seconds())
		if time.Since(begin) > e2e.MaxUnpause {
			t.Fatalf("%s: the pause has ended too late", c.name)
		}
		h.await(t, "the same task is healthy", "docker ps --no-trunc --filter health=healthy | grep "+id)
		isKilled := strings.Contains(c.action, "KILL")
		if err := <-result; (err != nil) != isKilled {
			t.Errorf("%s: the backup ends with %v", c.name, err)
		}
	}
	h.follow(t, "swarmdr volume restore files --into-volume copy --kit "+kitPath)
	restored := h.must(t, "cat", "/var/lib/docker/volumes/copy/_data/counter")
	if restored != duringPause {
		t.Errorf("the restored counter of %d bytes differs from the %d bytes during the last pause", len(restored), len(duringPause))
	}
}

// pauseDuringHealthCheck starts a backup, and returns once its pause has hit the start of a health check.
// If the agent inspects the container just before the pause, dockerd delays the pause until the check has started.
// That backup shows nothing, so another one follows.
func (h agentHost) pauseDuringHealthCheck(t *testing.T, volume, etc string) <-chan error {
	t.Helper()
	const attempts = 3
	for range attempts {
		h.await(t, "no unit is left over", "! systemctl list-units --no-legend "+backupUnits+" | grep .")
		h.await(t, "no copy is left over", "! ls -d "+volume+"/.swarmdr-staged*")
		h.follow(t, "rm -f cp.waits && touch cp.closed")
		pauseLock, err := durable.Lock(t.Context(), h.path("/var/lib/swarmdr/state/volume-paused.lock"))
		require.NoError(t, err)
		result := make(chan error, 1)
		go func() {
			_, err := h.run("swarmdr", "agent", "run", "volumes")
			result <- err
		}()
		h.await(t, "the backup is ready to pause", "ls -d "+volume+"/.swarmdr-staged*")
		release := e2e.HoldHealthCheck(t, etc)
		require.NoError(t, pauseLock.Close())
		isPaused := within(e2e.MaxUnpause, 200*time.Millisecond, func() bool {
			_, err := os.Stat(h.path("/root/cp.waits"))
			return err == nil
		})
		release()
		if isPaused {
			return result
		}
		t.Log("the pause has waited for the health check")
		h.follow(t, "rm cp.closed")
		require.NoError(t, <-result)
	}
	t.Fatalf("none of %d pauses has hit the health check", attempts)
	return nil
}
