package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeBackupKilled interrupts backups of each method. None may leave a record or a paused task.
func TestVolumeBackupKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.configure("")
	v.importShellImage()
	v.part("pause", testPauseKilled)
	v.part("dump", testDumpFails)
	v.part("retention", testRetentionKilled)
	v.part("creation", testCreationInterrupted)
}

// testRetentionKilled kills restic while it holds the exclusive lock of a prune.
func testRetentionKilled(v *volumeRig) {
	v.configure("retention: {last: 1}")
	defer v.configure("")
	v.createService("kept", lab.TaskImage)
	dir := v.volumeDir("m1", "kept")
	v.fill(dir)
	v.must("volume", "backup")
	locks := filepath.Join(v.storeDir(), v.backups("kept")[0].Repository, "locks", strings.Repeat("?", 64))
	isLocked := func() bool { found, _ := filepath.Glob(locks); return len(found) > 0 }
	backup := []string{"volume", "backup", "--allow-shrink"}
	v.killAt("removing expired data", theCommand, backup...)
	want := v.fill(dir)
	v.killWhen("removing expired data", isLocked, theNode, backup...)
	if !isLocked() {
		v.Fatal("the killed restic has left no lock")
	}
	v.empty(dir)
	v.must(v.confirmed("kept")...)
	v.wantFiles(dir, want)
	v.must(backup...)
	v.wantBackups("kept", 1)
}

// testCreationInterrupted removes files to imitate a kill between the two writes of `restic init`,
// the key and the config. A repository that has data and no config is kept, and replaced.
func testCreationInterrupted(v *volumeRig) {
	v.createService("first", lab.TaskImage)
	v.must("volume", "backup")
	repository := filepath.Join(v.storeDir(), v.backups("first")[0].Repository)
	v.succeed("m1", "cd "+repository+" && rm config && find data index snapshots -type f -delete")
	v.must("volume", "backup")
	if keys, _ := filepath.Glob(repository + "/keys/*"); len(keys) != 1 {
		v.Errorf("the repository has %d keys, want 1", len(keys))
	}

	v.succeed("m1", "rm "+repository+"/config")
	before := v.listFiles(repository + "/data")
	v.fails("has no config file", "volume", "backup")
	v.wantFiles(repository+"/data", before)
	v.wantBackups("first", 3)
}

// slowDownPause makes the local copy of each pause take two seconds longer.
func (v *volumeRig) slowDownPause() {
	dir := v.TempDir()
	v.succeed("m1", `printf '#!/bin/sh\n/bin/cp "$@" && exec sleep 2\n' >`+dir+"/cp && chmod +x "+dir+"/cp")
	v.env = append(slices.Clone(v.env), "PATH="+dir+":"+os.Getenv("PATH"))
}

func testPauseKilled(v *volumeRig) {
	v.createService("app", "--label swarmdr.backup.pause=true --health-cmd : --health-interval 300ms --health-timeout 20s --health-retries 1 "+shellImage)
	v.fill(v.volumeDir("m1", "app"))
	v.slowDownPause()
	isStaged := func() bool {
		found, _ := filepath.Glob(v.volumeDir("m1", "app") + "/../.swarmdr-staged*/data")
		return len(found) > 0
	}
	container := strings.TrimSpace(v.succeed("m1", "echo "+containerOf("app")))
	state := func() string {
		return strings.TrimSpace(v.succeed("m1", "docker inspect --format '{{.State.Status}} {{.State.Health.Status}}' "+container))
	}
	wantResumed := func() {
		v.waitFor("the task to resume", func() bool {
			now := state()
			return now != "running unhealthy" && !strings.HasPrefix(now, "paused")
		})
		if got := state(); got != "running healthy" {
			v.Fatalf("the container is %s", got)
		}
		v.waitFor("the staged copy to be removed", func() bool { return !isStaged() })
	}
	for _, kill := range []struct {
		step string
		who  victim
	}{
		{"creating the repository", theNode}, {"copying volume app", theCommand}, {"copying volume app", theNode},
		{"the tasks are paused", theCommand}, {"the tasks are paused", theNode},
	} {
		v.killAt(kill.step, kill.who, "volume", "backup")
		wantResumed()
	}
	v.killWhen("the tasks are paused", isStaged, everything, "volume", "backup")
	if got := state(); !strings.HasPrefix(got, "paused") {
		v.Errorf("the container is %s, although no process is left to resume it", got)
	}
	time.Sleep(time.Second) // several health checks are due
	v.agents().startAgent("m1")
	wantResumed()

	v.succeed("m1", "docker service update --detach --label-add swarmdr.backup.pause=50ms app")
	v.fails("the copy took longer than", "volume", "backup")
	wantResumed()
	v.wantBackups("app", 0)

	v.succeed("m1", "docker service update --detach --label-add swarmdr.backup.pause=true app")
	v.must("volume", "backup")
	wantResumed()
	v.wantBackups("app", 1)
}

// The commands of a dump. The files in /data make them misbehave.
const dumpLabels = `--label swarmdr.backup.dump.mounts=/data --label 'swarmdr.backup.dump=: ` + canary + `; cat /data/rows | cat && if [ -e /data/slow ]; then sleep 20; fi' ` +
	`--label 'swarmdr.backup.restore=: ` + canary + `; cat >/data/rows; if [ -e /flags/fail ]; then exit 3; fi' `

func testDumpFails(v *volumeRig) {
	v.createService("db", dumpLabels+shellImage)
	dir := v.volumeDir("m1", "db")
	v.fails("No such file", "volume", "backup")
	v.write(filepath.Join(dir, "rows"), "")
	v.fails("wrote nothing", "volume", "backup")

	v.write(filepath.Join(dir, "rows"), "half of the rows")
	v.write(filepath.Join(dir, "slow"), "")
	v.killAt("dumping", theCommand, "volume", "backup")
	v.killAt("dumping", theNode, "volume", "backup")
	v.succeed("m1", "docker service update --detach --label-add 'swarmdr.backup.dump=cat /data/rows; : >/data/begun; sleep 20' db")
	r := v.begin("m1", "volume", "backup")
	v.waitFor("the dump to begin", func() bool { _, code := v.shell("m1", "ls "+dir+"/begun"); return code == 0 })
	v.succeed("m1", "docker kill "+containerOf("db"))
	if err := <-r.ended; err == nil {
		v.Errorf("a dump whose container was killed has succeeded:\n%s", &r.said)
	}
	v.wantBackups("db", 0)
}

// TestVolumeRestoreKilled interrupts restores at each step. The same command must then finish.
func TestVolumeRestoreKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.configure("")
	v.importShellImage()
	v.part("files", testRestoreKilled)
	v.part("dump", testLoadKilled)
}

// wantUnfinished checks that nothing accepts a half-restored service.
func (v *volumeRig) wantUnfinished(service string) {
	v.Helper()
	v.fails("restore", "services", "release", service, "--wait", "5s")
	v.fails("waiting for its data", "volume", "backup", service)
	if hold, _ := v.holdOf(service); len(hold.Restoring) == 0 {
		v.Fatalf("service %s has no unfinished restore: %+v", service, hold)
	}
}

func testRestoreKilled(v *volumeRig) {
	v.createService("files", lab.TaskImage)
	dir := v.volumeDir("m1", "files")
	for i := range 3000 { // so that moving them takes long enough for a kill
		v.write(filepath.Join(dir, fmt.Sprint(i)), "")
	}
	want := v.fill(dir)
	v.must("volume", "backup")
	v.empty(dir)
	restore := v.confirmed("files")
	for _, who := range []victim{theCommand, theNode} {
		v.killAt("restoring volume files", who, restore...)
		v.wantReleased("files", "m1")
	}
	v.killAt("holding the service", theCommand, restore...)
	v.killAt("into place", theCommand, restore...)
	v.wantUnfinished("files")
	if nodes := v.runningOn("files"); len(nodes) > 0 {
		v.Errorf("the half-restored service runs on %v", nodes)
	}
	v.killAt("starting and releasing", theCommand, restore...)
	v.must(restore...)
	v.wantFiles(dir, want)
	v.wantReleased("files", "m1")
	if left, _ := filepath.Glob(dir + ".*"); len(left) > 0 {
		v.Errorf("the restores have left %v", left)
	}

	v.write(filepath.Join(dir, "newer"), "newer")
	newer, restore := v.listFiles(dir), v.confirmed("files", "--keep-old")
	v.killAt("moving the old data", theNode, restore...)
	v.wantUnfinished("files")
	v.killAt("into place", theNode, restore...)
	v.wantUnfinished("files")
	out := v.must(restore...)
	v.wantFiles(dir, want)
	v.wantReleased("files", "m1")
	old, _ := filepath.Glob(dir + ".swarmdr-old-*")
	if len(old) != 1 || !strings.Contains(out, old[0]) {
		v.Fatalf("the old data is in %v, want one directory that the output names", old)
	}
	v.wantFiles(old[0], newer)
}

func testLoadKilled(v *volumeRig) {
	flags, dir := v.hostDir(), v.volumeDir("m1", "db")
	v.createService("db", "--label swarmdr.backup.mounts=db --mount type=bind,src="+flags+",dst=/flags "+dumpLabels+shellImage)
	rows := strings.Repeat("a row\n", 500_000)
	v.write(filepath.Join(dir, "rows"), rows)
	v.must("volume", "backup")
	v.fails("does not overwrite", v.restoreArgs("db")...)

	restore := v.confirmed("db", "--keep-old")
	v.killAt("loading the dump", theCommand, restore...)
	v.wantUnfinished("db")
	v.write(filepath.Join(flags, "fail"), "")
	v.fails("exited with code 3", restore...)
	v.wantUnfinished("db")
	v.waitFor("the half-loaded task to stop", func() bool { return len(v.runningOn("db")) == 0 })
	v.empty(flags)
	v.must(restore...)
	v.wantReleased("db", "m1")
	if v.read(filepath.Join(dir, "rows")) != rows {
		v.Error("the rows differ")
	}
}

// TestVolumeRecoveryKilled kills `recover run` during the restore of a volume that three services
// share. Two of them have backups.
func TestVolumeRecoveryKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.configure("")
	const mount = "--mount src=app,dst=/shared "
	v.createService("app", lab.TaskImage)
	v.createService("other", mount+lab.TaskImage)
	v.createBare("reader", "--label swarmdr.backup=false "+mount+lab.TaskImage)
	dir, own := v.volumeDir("m1", "app"), v.volumeDir("m1", "other")
	for i := range 3000 {
		v.write(filepath.Join(dir, fmt.Sprint(i)), "")
	}
	want, wantOwn := v.fill(dir), v.fill(own)
	v.must("volume", "backup")
	v.fails("scale its service to 0", v.restoreArgs("app", "--keep-old")...)
	v.wantReleased("app", "m1")

	v.must("backup", "--mode", "hot")
	v.succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm app other")
	flags := append(v.snapshotFlags(), "--wait", "20s")
	run := recoverRun(v.plan("m1", v.snapshotFlags()).Token, flags)
	for _, step := range []string{"restoring volume app", "into place"} {
		v.killAt(step, theNode, run...)
		v.fails("restore", "services", "release", "reader", "--wait", "5s")
		v.wantUnfinished("app")
	}
	v.killAt("check that the services run", theCommand, run...)
	v.must(run...)
	v.wantFiles(dir, want)
	v.wantFiles(own, wantOwn)
	for _, name := range []string{"app", "other", "reader"} {
		v.wantReleased(name, "m1")
	}
}

// TestVolumeSharerTakesOver interrupts the restore of a shared volume, and then restores the volume
// from the backup of the other service.
func TestVolumeSharerTakesOver(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.configure("")
	v.createService("app", lab.TaskImage)
	v.createBare("other", "--mount src=app,dst=/shared "+lab.TaskImage)
	dir := v.volumeDir("m1", "app")
	want := v.fill(dir)
	v.must("volume", "backup")
	v.must("backup", "--mode", "hot")
	v.succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm app")
	v.killAt("other on m1: restoring volume app", theNode, recoverRun(v.plan("m1", v.snapshotFlags()).Token, append(v.snapshotFlags(), "--wait", "20s"))...)
	v.wantUnfinished("other")

	v.must(v.restoreArgs("app")...)
	v.wantFiles(dir, want)
	v.wantReleased("other", "m1")
	v.wantReleased("app", "m1")
}
