package agents_test

import (
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/labtest"
	"github.com/swarmdr/swarmdr/internal/dev/test/nastest"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

// TestUpgrade upgrades a running swarm one host at a time, in the order of docs/upgrade.md. After each
// host, an old and a new manager make backups of the whole swarm. At the end, a backup that the old release made restores.
func TestUpgrade(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, commit := range []string{"d41151aa", "ad237dbe", "71f07f49", "123fe1a0", "340655fe", "1fb436d2", "982b1626", "8909fc07"} {
		t.Run(commit, func(t *testing.T) { upgradeFrom(t, commit) })
	}
}

func upgradeFrom(t *testing.T, commit string) {
	share := nastest.Start(t).Dir
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 3, Workers: 1, Autolock: true})
	old, hosts := labtest.BuildRelease(t, commit), []string{"m1", "m2", "m3", "w1"}
	v.Programs = map[string]string{"m1": old, "m2": old, "m3": old, "w1": old}
	v.Configure("volumes: {bind_paths: [" + share + "]}")
	a := v.Agents()
	for _, name := range v.Managers() {
		a.Base[name] = v.Configs[name]
	}
	a.Configure("  []\n")
	a.StartAgent(hosts...)
	v.CreateService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
	v.CreateService("far", "--constraint node.hostname==w1 --label swarmdr.backup.pause=true "+lab.TaskImage)
	knowsShares := slices.Contains([]string{"340655fe", "1fb436d2", "982b1626", "8909fc07"}, commit)
	if knowsShares {
		v.Succeed("w1", "mkdir "+share+"/site && echo old >"+share+"/site/page")
		v.CreateBare("site", "--constraint node.hostname==w1 --mount type=bind,dst=/site,src="+share+"/site "+lab.TaskImage)
		v.Must("volume", "policy", "--share", share)
	}
	dir := v.VolumeDir("w1", "far")
	v.Fill(v.VolumeDir("m1", "near"))
	want := v.Fill(dir)
	v.Must("volume", "backup")
	before, containers := time.Now().UTC().Format(time.RFC3339Nano), v.Succeed("w1", "docker ps --quiet")
	v.Fill(dir)

	refusesNewRequests := commit == "d41151aa" || commit == "ad237dbe"
	for _, name := range hosts {
		a.EndAgent(name, syscall.SIGTERM)
		delete(v.Programs, name)
		a.StartAgent(name)
		for _, manager := range []string{"m1", "m3"} {
			v.WantManagers(manager, quorum.CodeDataUnscheduled, quorum.CodeNoDataBackup)
			v.On(manager, "backup", "--all", "--mode", "hot")
			_, stderr, code := v.Try(manager, "volume", "backup")
			mustFail := refusesNewRequests && v.Programs[manager] == "" && v.Programs["w1"] == old
			if (code != 0) != mustFail || mustFail && !strings.Contains(stderr, "far on w1: the request is not understood: install the same version") {
				t.Errorf("after the upgrade of %s, the volume backup on %s exits with %d:\n%s", name, manager, code, stderr)
			}
		}
	}
	if now := v.Succeed("w1", "docker ps --quiet"); now != containers {
		t.Error("the upgrade has replaced a container")
	}
	v.Must("snapshot", "verify", "--all", "--identity", v.Identity())
	v.Must("drill", "--volumes", "--identity", v.Identity())
	v.Must(v.Confirmed("far", "--keep-old", "--at", before)...)
	v.WantFiles(dir, want)
	if knowsShares {
		v.Succeed("w1", "echo new >"+share+"/site/page")
		v.Must(v.Confirmed("site", "--keep-old", "--at", before)...)
		v.Succeed("w1", "grep -x old "+share+"/site/page")
	}
	v.Must("volume", "backup")
}

// TestUpgradeDuringRecovery kills a recovery of an earlier release. This version must finish it with the same command.
// Commit d41151aa restored data and replaced workers after its last step.
func TestUpgradeDuringRecovery(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	for _, commit := range []string{"d41151aa", "123fe1a0", "340655fe", "1fb436d2", "982b1626", "8909fc07"} {
		t.Run(commit, func(t *testing.T) { finishRecoveryOf(t, commit) })
	}
}

func finishRecoveryOf(t *testing.T, commit string) {
	old := labtest.BuildRelease(t, commit)
	steps := []string{"swap in", "compare every object", "restoring volume"}
	if slices.Contains([]string{"1fb436d2", "982b1626", "8909fc07"}, commit) { // they restore services concurrently, and release each by itself
		steps = append(steps, "into place")
	}
	for _, step := range steps {
		t.Run(step, func(t *testing.T) {
			v, a := startOldPair(t, old)
			v.CreateService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
			v.CreateService("far", "--constraint node.hostname==w1 "+lab.TaskImage)
			near, far := v.VolumeDir("m1", "near"), v.VolumeDir("w1", "far")
			wantNear, wantFar := v.Fill(near), v.Fill(far)
			run := backUpAndLosePair(v, a)
			v.KillAt(step, e2e.TheCommand, run...)

			v.Programs = nil
			finishWithHold(v, run)
			v.WantFiles(near, wantNear)
			v.WantFiles(far, wantFar)
			v.WantReleased("near", "m1")
			v.WantReleased("far", "w1")
		})
	}
}

// TestUpgradeDuringLoad kills a recovery of commit d41151aa while it loads a dump on a new worker. The service then
// has a task on the new node, although its hold still waits for the old one.
func TestUpgradeDuringLoad(t *testing.T) {
	tier.Need(t, tier.E2E)
	v, a := startOldPair(t, labtest.BuildRelease(t, "d41151aa"))
	v.ImportShellImage()
	v.Succeed("m1", "docker save swarmdr/shell:1 | docker --host "+v.Node("w1").DockerHost()+" load")
	dump := "--label 'swarmdr.backup.dump=cat /data/rows' --label 'swarmdr.backup.restore=echo half >/data/rows; sleep 3; cat >/data/rows' "
	v.CreateService("far", dump+"--constraint node.hostname==w1 "+e2e.ShellImage)
	rows := v.VolumeDir("w1", "far") + "/rows"
	v.Write(rows, "all rows")
	run := backUpAndLosePair(v, a)
	v.KillAt("loading the dump", e2e.TheCommand, run...)

	v.Programs = nil
	finishWithHold(v, run)
	if got := v.Read(rows); got != "all rows" {
		t.Errorf("the volume has %q", got)
	}
	v.WantReleased("far", "w1")
}

// startOldPair starts a manager and a worker that run the program old.
func startOldPair(t *testing.T, old string) (*e2e.VolumeRig, *e2e.Agents) {
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 1})
	v.Programs = map[string]string{"m1": old, "w1": old}
	v.Configure("")
	a := v.Agents()
	a.StartAgent("w1")
	return v, a
}

// backUpAndLosePair returns the arguments of the recovery of both hosts.
func backUpAndLosePair(v *e2e.VolumeRig, a *e2e.Agents) []string {
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")
	a.EndAgent("w1", syscall.SIGTERM)
	for _, node := range []string{"w1", "m1"} {
		v.Succeed(node, "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm --force near far")
	}
	v.Stop("w1") // on a busy host, Docker 20.10 keeps the gossip of the swarm that it has left
	v.Start("w1")
	flags := append(v.SnapshotFlags(), "--worker", "w1="+v.Node("w1").DockerHost())
	return e2e.RecoverRun(v.Plan("m1", flags).Token, flags)
}

// finishWithHold requires that far is held when its new host joins. Otherwise its task would race with the restore.
func finishWithHold(v *e2e.VolumeRig, run []string) {
	mustJoin := strings.TrimSpace(v.Succeed("w1", "docker info --format '{{.Swarm.LocalNodeState}}'")) == "inactive"
	sawJoin := false
	said, err := v.RunWatching("m1", run, func(line string, _ *os.Process) {
		if !strings.Contains(line, "joining w1") {
			return
		}
		sawJoin = true
		if _, held := v.HoldOf("far"); !held {
			v.Error("service far is not held when w1 joins")
		}
	})
	v.WantNoPassword(said)
	v.Log(said)
	v.Check(err)
	if mustJoin && !sawJoin {
		v.Error("the run did not report that w1 joins, so the hold was not checked")
	}
}
