package data_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeBackupKilled interrupts backups of each method. None may leave a record or a paused task.
func TestVolumeBackupKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newRigOnExt4(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportShellImage()
	part(v, "pause", testPauseKilled)
	part(v, "dump", testDumpFails)
	part(v, "retention", testRetentionKilled)
	part(v, "creation", testCreationInterrupted)
}

// testRetentionKilled kills restic while it holds the exclusive lock of a prune.
func testRetentionKilled(v *e2e.VolumeRig) {
	v.Configure("retention: {last: 1}")
	defer v.Configure("")
	v.CreateService("kept", lab.TaskImage)
	dir := v.VolumeDir("m1", "kept")
	v.Fill(dir)
	v.Must("volume", "backup")
	locks := filepath.Join(v.StoreDir(), backups(v, "kept")[0].Repository, "locks", strings.Repeat("?", 64))
	isLocked := func() bool { found, _ := filepath.Glob(locks); return len(found) > 0 }
	backup := []string{"volume", "backup", "--allow-shrink"}
	v.KillAt("removing expired data", e2e.TheCommand, backup...)
	want := v.Fill(dir)
	v.KillWhen("removing expired data", isLocked, e2e.TheNode, backup...)
	if !isLocked() {
		v.Fatal("the killed restic has left no lock")
	}
	v.Empty(dir)
	v.Must(v.Confirmed("kept")...)
	v.WantFiles(dir, want)
	v.Must(backup...)
	wantBackups(v, "kept", 1)
}

// testCreationInterrupted removes files to imitate a kill between the two writes of `restic init`,
// the key and the config. A repository that has data and no config is kept, and replaced.
func testCreationInterrupted(v *e2e.VolumeRig) {
	v.CreateService("first", lab.TaskImage)
	v.Must("volume", "backup")
	repository := filepath.Join(v.StoreDir(), backups(v, "first")[0].Repository)
	v.Succeed("m1", "cd "+repository+" && rm config && find data index snapshots -type f -delete")
	old, _ := filepath.Glob(repository + "/keys/*")
	v.Must("volume", "backup")
	keys, _ := filepath.Glob(repository + "/keys/*")
	if len(keys) != 2 || slices.ContainsFunc(keys, func(key string) bool { return slices.Contains(old, key) }) {
		v.Errorf("the repository has the keys %q, want a slow and a fast one in place of %q", keys, old)
	}

	v.Succeed("m1", "rm "+repository+"/config")
	before := v.ListFiles(repository + "/data")
	v.Fails("has no config file", "volume", "backup")
	v.WantFiles(repository+"/data", before)
	wantBackups(v, "first", 3)
}

// slowDownPause makes each backup of a service need a pause, and the local copy take two seconds longer.
func slowDownPause(v *e2e.VolumeRig, service string) {
	v.InTask(service, "--detach", "while sleep 0.05; do echo >>/data/busy; done")
	v.AwaitInTask(service, "[ -e /data/busy ]")
	dir := v.TempDir()
	v.Succeed("m1", `printf '#!/bin/sh\n/bin/cp "$@" && exec sleep 2\n' >`+dir+"/cp && chmod +x "+dir+"/cp")
	v.Env = append(slices.Clone(v.Env), "PATH="+dir+":"+os.Getenv("PATH"))
}

func testPauseKilled(v *e2e.VolumeRig) {
	v.CreateService("app", "--label swarmdr.backup.pause=true --health-cmd : --health-interval 300ms --health-timeout 20s --health-retries 1 "+e2e.ShellImage)
	v.Fill(v.VolumeDir("m1", "app"))
	slowDownPause(v, "app")
	isStaged := func() bool {
		found, _ := filepath.Glob(v.VolumeDir("m1", "app") + "/../.swarmdr-staged*/data")
		return len(found) > 0
	}
	container := strings.TrimSpace(v.Succeed("m1", "echo "+e2e.ContainerOf("app")))
	state := func() string {
		// Docker 20.10 may not answer an inspection before the pause has ended.
		if v.Succeed("m1", "docker ps --quiet --filter status=paused --filter id="+container) != "" {
			return "paused"
		}
		return strings.TrimSpace(v.Succeed("m1", "docker inspect --format '{{.State.Status}} {{.State.Health.Status}}' "+container))
	}
	wantResumed := func() {
		v.WaitFor("the task to resume", func() bool {
			now := state()
			return now != "running unhealthy" && !strings.HasPrefix(now, "paused")
		})
		if got := state(); got != "running healthy" {
			v.Fatalf("the container is %s", got)
		}
		v.WaitFor("the staged copy to be removed", func() bool { return !isStaged() })
	}
	for _, kill := range []struct {
		step string
		who  e2e.Victim
	}{
		{"creating the repository", e2e.TheNode}, {"copying volume app", e2e.TheCommand}, {"copying volume app", e2e.TheNode},
		{"the tasks are paused", e2e.TheCommand}, {"the tasks are paused", e2e.TheNode},
		{"uploading the changes of volume app", e2e.TheNode}, {"uploading the changes of volume app", e2e.TheCommand},
	} {
		v.KillAt(kill.step, kill.who, "volume", "backup")
		wantResumed()
	}
	v.KillWhen("the tasks are paused", isStaged, e2e.Everything, "volume", "backup")
	if got := state(); !strings.HasPrefix(got, "paused") {
		v.Errorf("the container is %s, although no process is left to resume it", got)
	}
	time.Sleep(time.Second) // several health checks are due
	v.Agents().StartAgent("m1")
	wantResumed()

	v.Succeed("m1", "docker service update --detach --label-add swarmdr.backup.pause=50ms app")
	v.Fails("the copy took longer than", "volume", "backup")
	wantResumed()
	wantBackups(v, "app", 0)

	v.Succeed("m1", "docker service update --detach --label-add swarmdr.backup.pause=true app")
	v.Must("volume", "backup")
	wantResumed()
	wantBackups(v, "app", 1)
}

// The commands of a dump. The files in /data make them misbehave.
const dumpLabels = `--label swarmdr.backup.dump.mounts=/data --label 'swarmdr.backup.dump=: ` + e2e.Canary + `; cat /data/rows | cat && if [ -e /data/slow ]; then sleep 20; fi' ` +
	`--label 'swarmdr.backup.restore=: ` + e2e.Canary + `; cat >/data/rows; if [ -e /flags/fail ]; then exit 3; fi' `

func testDumpFails(v *e2e.VolumeRig) {
	v.CreateService("db", dumpLabels+e2e.ShellImage)
	dir := v.VolumeDir("m1", "db")
	v.Fails("exited with code 1", "volume", "backup")
	v.Write(filepath.Join(dir, "rows"), "")
	v.Fails("wrote nothing", "volume", "backup")

	v.Write(filepath.Join(dir, "rows"), "half of the rows")
	v.Write(filepath.Join(dir, "slow"), "")
	v.KillAt("dumping", e2e.TheCommand, "volume", "backup")
	v.KillAt("dumping", e2e.TheNode, "volume", "backup")
	v.Succeed("m1", "docker service update --detach --label-add 'swarmdr.backup.dump=cat /data/rows; : >/data/begun; sleep 20' db")
	r := v.Begin("m1", "volume", "backup")
	v.WaitFor("the dump to begin", func() bool { _, code := v.Shell("m1", "ls "+dir+"/begun"); return code == 0 })
	v.Succeed("m1", "docker kill "+e2e.ContainerOf("db"))
	if err := <-r.Ended; err == nil {
		v.Errorf("a dump whose container was killed has succeeded:\n%s", &r.Said)
	}
	wantBackups(v, "db", 0)
}

// TestVolumeRestoreKilled interrupts restores at each step. The same command must then finish.
func TestVolumeRestoreKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportShellImage()
	part(v, "files", testRestoreKilled)
	part(v, "dump", testLoadKilled)
}

// wantUnfinished checks that nothing accepts a half-restored service.
func wantUnfinished(v *e2e.VolumeRig, service string) {
	v.Helper()
	v.Fails("restore", "services", "release", service, "--wait", "5s")
	v.Fails("waiting for its data", "volume", "backup", service)
	if hold, _ := v.HoldOf(service); len(hold.Restoring) == 0 {
		v.Fatalf("service %s has no unfinished restore: %+v", service, hold)
	}
}

func testRestoreKilled(v *e2e.VolumeRig) {
	v.CreateService("files", lab.TaskImage)
	dir := v.VolumeDir("m1", "files")
	for i := range 3000 { // so that moving them takes long enough for a kill
		v.Write(filepath.Join(dir, fmt.Sprint(i)), "")
	}
	want := v.Fill(dir)
	v.Must("volume", "backup")
	v.Empty(dir)
	restore := v.Confirmed("files")
	for _, who := range []e2e.Victim{e2e.TheCommand, e2e.TheNode} {
		v.KillAt("restoring volume files", who, restore...)
		v.WantReleased("files", "m1")
	}
	v.KillAt("holding the service", e2e.TheCommand, restore...)
	v.KillAt("into place", e2e.TheCommand, restore...)
	wantUnfinished(v, "files")
	if nodes := v.RunningOn("files"); len(nodes) > 0 {
		v.Errorf("the half-restored service runs on %v", nodes)
	}
	v.KillAt("starting and releasing", e2e.TheCommand, restore...)
	v.Must(restore...)
	v.WantFiles(dir, want)
	v.WantReleased("files", "m1")
	if left, _ := filepath.Glob(dir + ".*"); len(left) > 0 {
		v.Errorf("the restores have left %v", left)
	}

	v.Write(filepath.Join(dir, "newer"), "newer")
	newer, restore := v.ListFiles(dir), v.Confirmed("files", "--keep-old")
	killSlowedNode(v, "moving the old data", restore)
	wantUnfinished(v, "files")
	killSlowedNode(v, "into place", restore)
	wantUnfinished(v, "files")
	out := v.Must(restore...)
	v.WantFiles(dir, want)
	v.WantReleased("files", "m1")
	old, _ := filepath.Glob(dir + ".swarmdr-old-*")
	if len(old) != 1 || !strings.Contains(out, old[0]) {
		v.Fatalf("the old data is in %v, want one directory that the output names", old)
	}
	v.WantFiles(old[0], newer)
}

// killSlowedNode delays each rename, or a move of files would end before the node's process is found.
// The command must not start dockerd, because strace would wait for it.
func killSlowedNode(v *e2e.VolumeRig, step string, args []string) {
	tier.NeedCommands(v.T, "strace")
	const script = "#!/bin/sh\nexec strace -f --seccomp-bpf -o /dev/null -e trace=/^rename -e inject=/^rename:delay_enter=3ms %s \"$@\"\n"
	slowed := filepath.Join(v.Dir, "slowed")
	v.Write(slowed, fmt.Sprintf(script, e2e.Exe))
	v.Check(os.Chmod(slowed, 0o700))
	v.Programs = map[string]string{"m1": slowed}
	defer clear(v.Programs)
	v.KillAt(step, e2e.TheNode, args...)
}

func testLoadKilled(v *e2e.VolumeRig) {
	flags, dir := v.HostDir(), v.VolumeDir("m1", "db")
	v.CreateService("db", "--label swarmdr.backup.mounts=db --mount type=bind,src="+flags+",dst=/flags "+dumpLabels+e2e.ShellImage)
	rows := strings.Repeat("a row\n", 500_000)
	v.Write(filepath.Join(dir, "rows"), rows)
	v.Must("volume", "backup")
	v.Fails("does not overwrite", v.RestoreArgs("db")...)

	restore := v.Confirmed("db", "--keep-old")
	v.KillAt("loading the dump", e2e.TheCommand, restore...)
	wantUnfinished(v, "db")
	v.Write(filepath.Join(flags, "fail"), "")
	v.Fails("exited with code 3", restore...)
	wantUnfinished(v, "db")
	v.WaitFor("the half-loaded task to stop", func() bool { return len(v.RunningOn("db")) == 0 })
	v.Empty(flags)
	v.Must(restore...)
	v.WantReleased("db", "m1")
	if v.Read(filepath.Join(dir, "rows")) != rows {
		v.Error("the rows differ")
	}
}

// TestVolumeRecoveryKilled kills `recover run` during the restore of a volume that three services
// share. Two of them have backups.
func TestVolumeRecoveryKilled(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	const mount = "--mount src=app,dst=/shared "
	v.CreateService("app", lab.TaskImage)
	v.CreateService("other", mount+lab.TaskImage)
	v.CreateBare("reader", "--label swarmdr.backup=false "+mount+lab.TaskImage)
	dir, own := v.VolumeDir("m1", "app"), v.VolumeDir("m1", "other")
	for i := range 3000 {
		v.Write(filepath.Join(dir, fmt.Sprint(i)), "")
	}
	want, wantOwn := v.Fill(dir), v.Fill(own)
	v.Must("volume", "backup")
	v.Write(filepath.Join(dir, "0"), "damaged")
	restore := v.Confirmed("app", "--keep-old")
	v.KillAt("reader on m1: holding", e2e.TheCommand, restore...)
	v.Must(restore...)
	v.WantFiles(dir, want)
	for _, name := range []string{"app", "other", "reader"} {
		v.WantReleased(name, "m1")
	}

	v.Must("backup", "--mode", "hot")
	v.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm app other")
	flags := append(v.SnapshotFlags(), "--wait", "20s")
	run := e2e.RecoverRun(v.Plan("m1", v.SnapshotFlags()).Token, flags)
	wantHeld := func() {
		v.Fails("restore", "services", "release", "reader", "--wait", "5s")
		wantUnfinished(v, "app")
	}
	v.KillAt("restoring volume app", e2e.TheNode, run...)
	wantHeld()
	killSlowedNode(v, "into place", run)
	wantHeld()
	v.KillAt("check that the services run", e2e.TheCommand, run...)
	v.Must(run...)
	v.WantFiles(dir, want)
	v.WantFiles(own, wantOwn)
	for _, name := range []string{"app", "other", "reader"} {
		v.WantReleased(name, "m1")
	}
}

// TestVolumeSharerTakesOver interrupts the restore of a shared volume, and then restores the volume
// from the backup of the other service.
func TestVolumeSharerTakesOver(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.CreateService("app", lab.TaskImage)
	v.CreateBare("other", "--mount src=app,dst=/shared "+lab.TaskImage)
	dir := v.VolumeDir("m1", "app")
	want := v.Fill(dir)
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")
	v.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm app")
	v.KillAt("other on m1: restoring volume app", e2e.TheNode, e2e.RecoverRun(v.Plan("m1", v.SnapshotFlags()).Token, append(v.SnapshotFlags(), "--wait", "20s"))...)
	wantUnfinished(v, "other")

	v.Must(v.RestoreArgs("app")...)
	v.WantFiles(dir, want)
	v.WantReleased("other", "m1")
	v.WantReleased("app", "m1")
}
