package agents_test

import (
	"regexp"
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

const lastRelease = "103ffecc"

// TestUpgrade upgrades a running swarm from the last release, one host at a time, as docs/upgrade.md does. After each host,
// two managers make backups of the whole swarm. At the end, this version restores what the release has backed up, and
// finishes a restore that the release has begun.
func TestUpgrade(t *testing.T) {
	tier.Need(t, tier.E2E)
	share := nastest.Start(t).Dir
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 3, Workers: 1, Autolock: true})
	old, hosts := labtest.BuildRelease(t, lastRelease), []string{"m1", "m2", "m3", "w1"}
	v.Programs = map[string]string{"m1": old, "m2": old, "m3": old, "w1": old}
	v.Configure("volumes: {bind_paths: [" + share + "]}")
	a := v.Agents()
	for _, name := range v.Managers() {
		a.Base[name] = v.Configs[name]
	}
	a.Configure("  []\n")
	a.StartAgent(hosts...)

	v.CreateService("near", "--constraint node.hostname==m1 "+lab.TaskImage)
	v.CreateService("begun", "--constraint node.hostname==m1 "+lab.TaskImage)
	v.CreateService("far", "--constraint node.hostname==w1 --label swarmdr.backup.pause=true "+lab.TaskImage)
	v.Succeed("w1", "mkdir "+share+"/site && echo old >"+share+"/site/page")
	v.CreateBare("site", "--constraint node.hostname==w1 --mount type=bind,dst=/site,src="+share+"/site "+lab.TaskImage)
	v.Must("volume", "policy", "--share", share)
	far, begun := v.VolumeDir("w1", "far"), v.VolumeDir("m1", "begun")
	v.Fill(v.VolumeDir("m1", "near"))
	wantFar, wantBegun := v.Fill(far), v.Fill(begun)
	v.Must("volume", "backup")
	before, containers := time.Now().UTC().Format(time.RFC3339Nano), v.Succeed("w1", "docker ps --quiet")
	v.Fill(far)
	v.Fill(begun)
	restore := v.Confirmed("begun", "--keep-old")
	v.KillAt("into place", e2e.TheCommand, restore...)

	for _, name := range hosts {
		a.EndAgent(name, syscall.SIGTERM)
		delete(v.Programs, name)
		a.StartAgent(name)
		for _, manager := range []string{"m1", "m3"} {
			v.WantManagers(manager, quorum.CodeDataUnscheduled, quorum.CodeNoDataBackup, quorum.CodeVersions)
			v.On(manager, "backup", "--all", "--mode", "hot")
			wantBackupOfMatchingNodes(v, manager)
		}
		wantMixReported(v)
	}
	if now := v.Succeed("w1", "docker ps --quiet"); now != containers {
		t.Error("the upgrade has replaced a container")
	}

	v.Must(restore...)
	v.WantFiles(begun, wantBegun)
	v.WantReleased("begun", "m1")
	v.Must("snapshot", "verify", "--all", "--identity", v.Identity())
	v.Must("drill", "--volumes", "--identity", v.Identity())
	v.Must(v.Confirmed("far", "--keep-old", "--at", before)...)
	v.WantFiles(far, wantFar)
	v.Succeed("w1", "echo new >"+share+"/site/page")
	v.Must(v.Confirmed("site", "--keep-old", "--at", before)...)
	v.Succeed("w1", "grep -x old "+share+"/site/page")
	v.Must("volume", "backup")
}

// wantBackupOfMatchingNodes expects a backup from each node that has the manager's version, and a refusal from the others.
func wantBackupOfMatchingNodes(v *e2e.VolumeRig, manager string) {
	out, stderr, code := v.Try(manager, "volume", "backup", "near", "far")
	v.Logf("the volume backup on %s exits with %d:\n%s%s", manager, code, out, stderr)
	wantsFailure := false
	for service, node := range map[string]string{"near": "m1", "far": "w1"} {
		matches := v.Programs[node] == v.Programs[manager]
		wantsFailure = wantsFailure || !matches
		isBackedUp := strings.Contains(out, "Backed up service "+service+" on "+node)
		isRefused := regexp.MustCompile(service + " on " + node + ": .*different versions of swarmdr").MatchString(stderr)
		if isBackedUp != matches || isRefused == matches {
			v.Errorf("%s: backed up: %t, refused: %t, the versions match: %t", service, isBackedUp, isRefused, matches)
		}
	}
	if (code != 0) != wantsFailure {
		v.Errorf("the volume backup on %s exits with %d", manager, code)
	}
}

// wantMixReported waits until the status on m1, which is upgraded, shows whether m3 and w1 are.
func wantMixReported(v *e2e.VolumeRig) {
	v.WaitFor("status to show which hosts are upgraded", func() bool {
		var status struct{ Problems quorum.Findings }
		out, _, _ := v.Try("m1", "status", "-o", "json")
		v.Decode(out, &status)
		isManagerOld, isWorkerOld := v.Programs["m3"] != "", v.Programs["w1"] != ""
		return status.Problems.Has(quorum.CodeVersions, "") == isManagerOld && status.Problems.Has(quorum.CodeDataNode, "w1") == isWorkerOld
	})
}
