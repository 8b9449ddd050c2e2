package data_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestFinishedServiceOfLostWorker replaces a worker by a host with another name. A finished service is pinned to the
// old name. It has a volume of its own, and shares one that was created by hand on a disk that survives.
func TestFinishedServiceOfLostWorker(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1, Workers: 2})
	disk := t.TempDir()
	v.Configure("volumes: {bind_paths: [" + disk + "]}")
	a := v.Agents()
	a.StartAgent("w1")
	v.Succeed("w2", "docker swarm leave")
	v.Succeed("m1", "docker node rm --force w2")
	v.ImportShellImage()
	v.Succeed("m1", "docker save swarmdr/shell:1 | docker -H "+v.Node("w1").DockerHost()+" load")
	v.Succeed("w1", "docker volume create -o type=none -o o=bind -o device="+disk+" media")
	const shared = "--constraint node.hostname==w1 --mount src=media,dst=/media "
	v.CreateService("app", shared+lab.TaskImage)
	v.Succeed("m1", "docker service create --detach --no-resolve-image --name init --label swarmdr.backup=true --restart-condition on-failure "+
		shared+"--mount src=app,dst=/app --mount src=own,dst=/own swarmdr/shell:1 sh -c 'echo run >>/app/settings'")
	v.WaitFor("init to finish", func() bool { return strings.Contains(v.Succeed("m1", "docker service ps init"), "Complete") })
	tasks := v.Succeed("m1", "docker service ps -q init")
	want := map[string]map[string]string{}
	for _, name := range []string{"app", "own"} {
		want[v.VolumeDir("w2", name)] = v.Fill(v.VolumeDir("w1", name))
	}
	v.Fill(disk)
	v.Must("volume", "backup")
	want[disk] = v.Fill(disk)
	a.EndAgent("w1", syscall.SIGTERM)
	v.Kill("w1")
	v.WaitFor("w1 to be down", func() bool { return strings.Contains(v.Succeed("m1", "docker node ls"), " Down ") })

	flags := []string{"--identity", v.Identity(), "--no-setup", "--worker", "w1=" + v.Node("w2").DockerHost()}
	v.Must(e2e.RecoverRun(v.Plan("m1", flags).Token, flags)...)
	for dir, files := range want {
		v.WantFiles(dir, files)
	}
	v.WantReleased("app", "w2")
	if got := v.Succeed("w2", "docker volume inspect media"); !strings.Contains(got, disk) {
		t.Errorf("the volume has lost its disk: %s", got)
	}
	a.StartAgent("w2")
	// A local socket counts as this host, so the restore has left its notes on m1. Through ssh, they would be on w2.
	stateOf := func(name string) string { return v.LoadConfig(v.Node(name).ConfigFile()).StateDir }
	v.Succeed("m1", "cp "+stateOf("m1")+"/volume-restores.json "+stateOf("w2")+"/")
	v.Must("volume", "backup")
	if v.Succeed("m1", "docker service ps -q init") != tasks {
		t.Errorf("init has another task:\n%s", v.Succeed("m1", "docker service ps init"))
	}
}
