package data_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestPauseDuringHealthCheck pauses a container while its health check starts, which deadlocks Docker 20.10.
func TestPauseDuringHealthCheck(t *testing.T) {
	tier.Need(t, tier.E2E)
	for _, dockerd := range labtest.Engines(t) {
		t.Run(e2e.EngineName(dockerd), func(t *testing.T) {
			v := newRigOnExt4(t, lab.Options{Managers: 1, Dockerd: dockerd})
			v.ImportShellImage()
			etc := t.TempDir()
			id := strings.TrimSpace(v.Succeed("m1", "docker run --detach --network none --volume "+etc+":/etc --health-cmd : --health-interval 200ms "+e2e.ShellImage))
			client, err := engine.Connect(v.Node("m1").DockerHost(), engine.Options{})
			require.NoError(t, err)
			defer client.Close()
			mustDeadlock := strings.HasPrefix(v.Succeed("m1", "docker version --format '{{.Server.Version}}'"), "20.10.")
			for _, length := range []time.Duration{0, time.Second, 0, time.Second} {
				release := e2e.HoldHealthCheck(t, etc)
				require.NoError(t, client.Pause(t.Context(), id))
				release()
				isStuck := length > 0 && hangs(t, client, id, length)
				if length > 0 && mustDeadlock && !isStuck {
					t.Error("dockerd answers, so the test has not caused the deadlock")
				}
				begin := time.Now()
				require.NoError(t, client.Unpause(t.Context(), id))
				t.Logf("a pause of %s has ended after another %s; dockerd was seen to hang: %t", length, time.Since(begin), isStuck)
				if time.Since(begin) > e2e.MaxUnpause {
					t.Fatal("the pause has ended too late")
				}
				wantHealthy(v, id)
			}

			t.Log("a dockerd that is only slow must also agree that the container runs, after swarmdr has thawed it")
			require.NoError(t, client.Pause(t.Context(), id))
			pid := v.Node("m1").PID()
			if pid == 0 {
				t.Fatal("dockerd of m1 is not running")
			}
			require.NoError(t, syscall.Kill(pid, syscall.SIGSTOP))
			time.AfterFunc(2*time.Second, func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
			require.NoError(t, client.Unpause(t.Context(), id))
			wantHealthy(v, id)
		})
	}
}

func wantHealthy(v *e2e.VolumeRig, id string) {
	v.Helper()
	v.Succeed("m1", "timeout 30 docker exec "+id+" sh -c :")
	v.WaitFor("a passed health check", func() bool {
		return strings.TrimSpace(v.Succeed("m1", "docker inspect --format '{{.State.Health.Status}}' "+id)) == "healthy"
	})
}

// hangs waits for the given time, and reports whether dockerd then takes as long to describe the container.
func hangs(t *testing.T, client *engine.Client, id string, wait time.Duration) bool {
	time.Sleep(wait)
	ctx, cancel := context.WithTimeout(t.Context(), wait)
	defer cancel()
	_, err := client.ContainerState(ctx, id)
	return errors.Is(err, context.DeadlineExceeded)
}

// TestUnpauseThawsRunningContainer freezes the cgroup by hand. Unpause leaves that state if it is killed after its second
// freeze, and dockerd has just completed the first request.
func TestUnpauseThawsRunningContainer(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newRigOnExt4(t, lab.Options{Managers: 1})
	v.ImportShellImage()
	data := t.TempDir()
	id := strings.TrimSpace(v.Succeed("m1", "docker run --detach --network none --volume "+data+":/data "+e2e.ShellImage))
	v.Succeed("m1", "docker exec --detach "+id+" sh -c 'while sleep 0.1; do : >/data/alive; done'")
	client, err := engine.Connect(v.Node("m1").DockerHost(), engine.Options{})
	require.NoError(t, err)
	defer client.Close()
	writes := func() bool {
		require.NoError(t, os.RemoveAll(filepath.Join(data, "alive")))
		time.Sleep(time.Second)
		_, err := os.Stat(filepath.Join(data, "alive"))
		return err == nil
	}
	setFreezer := func(v1, v2 string) {
		const script = `cd /sys/fs/cgroup # like runc, prefer v1 if the host has both
			if test -e freezer/tasks; then echo $1 >"$(find freezer/ -name "*$0*")/freezer.state"
			else echo $2 >"$(find . -name "*$0*")/cgroup.freeze"; fi`
		require.NoError(t, exec.Command("sh", "-c", script, id, v1, v2).Run())
	}
	v.WaitFor("the container writes", writes)
	defer setFreezer("THAWED", "0")
	setFreezer("FROZEN", "1")
	v.WaitFor("the container is frozen", func() bool { return !writes() })
	if paused := v.Succeed("m1", "docker inspect --format '{{.State.Paused}}' "+id); strings.TrimSpace(paused) != "false" {
		t.Fatalf("dockerd has noticed the freeze: %s", paused)
	}
	require.NoError(t, client.Unpause(t.Context(), id))
	v.Succeed("m1", "timeout 30 docker exec "+id+" sh -c :")
	v.WaitFor("the container writes again", writes)
}
