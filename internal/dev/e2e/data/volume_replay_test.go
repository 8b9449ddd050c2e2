package data_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// TestHealthCheckWaitsForReplay has a script in place of a server, so that the replay takes a known time. The script
// also notes if two tasks use the volume at once.
func TestHealthCheckWaitsForReplay(t *testing.T) {
	tier.Need(t, tier.E2E)
	const server = `cd /data; touch PG_VERSION; exec 9>>lock; flock -n 9 || touch overlap
		if [ -e backup_label ]; then echo begun >>replays; sleep 8; rm backup_label; fi
		touch /ready; exec sleep 100000`
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configs = v.BareConfigs()
	v.Succeed("m1", `p="/bin/sh /bin/sleep /bin/touch /bin/rm /usr/bin/flock"; tar -ch $p $(ldd $p | grep -o '/[^ ]*\.so[^ ]*' | sort -u) | docker import - server:1`)
	v.Succeed("m1", "docker service create --quiet --no-resolve-image --name db --mount src=db,dst=/data --stop-signal KILL --restart-delay 1s "+
		"--update-order start-first --health-cmd 'test -e /ready' --health-interval 1s --health-retries 3 server:1 sh -c "+sanitize.ShellWord(server))
	dir := v.VolumeDir("m1", "db")
	v.Write(dir+"/backup_label", "1")
	kit := filepath.Join(v.Dir, "kit.txt")
	v.SetUp("m1", "--store", v.Store(), "--new-kit", kit, "--volumes", "all")
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")

	settings := func() string {
		return v.Succeed("m1", "docker service inspect --format '{{json .Spec.Labels}} {{json .Spec.UpdateConfig}} {{json .Spec.TaskTemplate.ContainerSpec.Healthcheck}}' db && "+
			"docker inspect --format '{{json .Config.Healthcheck}} {{.State.Health.Status}}' "+e2e.ContainerOf("db"))
	}
	var original string
	v.WaitFor("a health check to pass after the pause", func() bool {
		original = settings()
		return strings.HasSuffix(original, " healthy\n")
	})
	wantReplayed := func(after string) {
		t.Helper()
		if got := settings(); got != original {
			t.Errorf("after %s, the service has\n%swant\n%s", after, got, original)
		}
		_, err := os.Stat(dir + "/overlap")
		if n := strings.Count(v.Read(dir+"/replays"), "begun"); n != 1 || err == nil {
			t.Errorf("after %s, %d replays have begun, and two tasks ran at once: %v", after, n, err == nil)
		}
	}
	restore := func(flags ...string) []string {
		return v.WithToken(append([]string{"volume", "restore", "db", "--keep-old", "--kit", kit}, flags...)...)
	}

	v.Must(restore()...)
	wantReplayed("a restore")

	args := restore()
	v.KillAt("starting and releasing", e2e.TheCommand, args...)
	v.Must(args...)
	wantReplayed("a kill")

	v.Fails("swarmdr services release db", restore("--wait", "5s")...)
	v.Must("services", "release", "db")
	wantReplayed("a timeout")

	v.Must("drill", "--service", "db", "--kit", kit)

	v.Succeed("m1", "docker swarm leave --force")
	v.WaitFor("the volume to be removed", func() bool {
		_, code := v.Shell("m1", "docker volume rm db")
		return code == 0
	})
	flags := []string{"--kit", kit, "--snapshot", "latest"}
	_, rest, _ := strings.Cut(v.Must(append([]string{"recover", "plan"}, flags...)...), "--confirm ")
	v.Must(append([]string{"recover", "run", "--confirm", strings.Fields(rest)[0]}, flags...)...)
	wantReplayed("a recovery")
}
