package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// lastRelease is the commit from which TestUpgrade upgrades.
const lastRelease = "d41151aa"

func buildLastRelease(t *testing.T) string {
	if exec.Command("git", "cat-file", "-e", lastRelease).Run() != nil {
		tier.Missing(t, "the history of the repository, up to commit "+lastRelease)
	}
	dir := t.TempDir()
	build := exec.Command("bash", "-ec", `git -C ../../.. archive "$0" | tar -xC "$1"; cd "$1"; go build -pgo=off -trimpath -buildvcs=false -o swarmdr ./cmd/swarmdr`, lastRelease, dir)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build %s: %v\n%s", lastRelease, err, out)
	}
	return filepath.Join(dir, "swarmdr")
}

// TestUpgrade upgrades a running swarm one host at a time, in the order of docs/upgrade.md. After each
// host, an old and a new manager make backups of the whole swarm.
func TestUpgrade(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 3, Workers: 1, Autolock: true})
	old, hosts := buildLastRelease(t), []string{"m1", "m2", "m3", "w1"}
	v.programs = map[string]string{"m1": old, "m2": old, "m3": old, "w1": old}
	v.configure("")
	a := v.agents()
	for _, name := range v.managers() {
		a.base[name] = v.configs[name]
	}
	a.configure("  []\n")
	a.startAgent(hosts...)
	v.createService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
	v.createService("far", "--constraint node.hostname==w1 --label swarmdr.backup.pause=true "+lab.TaskImage)
	dir := v.volumeDir("w1", "far")
	v.fill(v.volumeDir("m1", "near"))
	want := v.fill(dir)
	v.must("volume", "backup")
	before, containers := time.Now().UTC().Format(time.RFC3339Nano), v.succeed("w1", "docker ps --quiet")
	v.fill(dir)

	for _, name := range hosts {
		a.endAgent(name, syscall.SIGTERM)
		delete(v.programs, name)
		a.startAgent(name)
		for _, manager := range []string{"m1", "m3"} {
			v.wantManagers(manager, quorum.CodeDataUnscheduled, quorum.CodeNoDataBackup)
			v.on(manager, "backup", "--all", "--mode", "hot")
			_, stderr, code := v.try(manager, "volume", "backup")
			mustFail := v.programs[manager] == "" && v.programs["w1"] == old
			if (code != 0) != mustFail || mustFail && !strings.Contains(stderr, "far on w1: the request is not understood: install the same version") {
				t.Errorf("after the upgrade of %s, the volume backup on %s exits with %d:\n%s", name, manager, code, stderr)
			}
		}
	}
	if now := v.succeed("w1", "docker ps --quiet"); now != containers {
		t.Error("the upgrade has replaced a container")
	}
	v.must("snapshot", "verify", "--all", "--identity", v.identity())
	v.must("drill", "--volumes", "--identity", v.identity())
	v.must(v.confirmed("far", "--keep-old", "--at", before)...)
	v.wantFiles(dir, want)
}

// TestUpgradeDuringRecovery kills a recovery of the last release, which restored data and replaced workers after
// its last step. This version must finish it with the same command.
func TestUpgradeDuringRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	old := buildLastRelease(t)
	for _, step := range []string{"swap in", "compare every object", "restoring volume"} {
		t.Run(step, func(t *testing.T) {
			v := newVolumeRig(t, lab.Options{Managers: 1, Workers: 1})
			v.programs = map[string]string{"m1": old, "w1": old}
			v.configure("")
			a := v.agents()
			a.startAgent("w1")
			v.createService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
			v.createService("far", "--constraint node.hostname==w1 "+lab.TaskImage)
			near, far := v.volumeDir("m1", "near"), v.volumeDir("w1", "far")
			wantNear, wantFar := v.fill(near), v.fill(far)
			v.must("volume", "backup")
			v.must("backup", "--mode", "hot")
			a.endAgent("w1", syscall.SIGTERM)
			for _, node := range []string{"w1", "m1"} {
				v.succeed(node, "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm --force near far")
			}
			flags := append(v.snapshotFlags(), "--worker", "w1="+v.node("w1").DockerHost())
			run := recoverRun(v.plan("m1", flags).Token, flags)
			v.killAt(step, theCommand, run...)

			v.programs = nil
			v.must(run...)
			v.wantFiles(near, wantNear)
			v.wantFiles(far, wantFar)
			v.wantReleased("near", "m1")
			v.wantReleased("far", "w1")
		})
	}
}
