package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeReturns loses the only server with its volume, and recovers both with the kit alone.
func TestVolumeReturns(t *testing.T) {
	v := newVolumeRig(t, lab.Options{Managers: 1, Autolock: true})
	configs, kit, dir := v.bareConfigs(), filepath.Join(v.dir, "kit.txt"), v.volumeDir("m1", "files")
	v.createService("files", lab.TaskImage)
	want := v.fill(dir)
	v.setUp("m1", "--store", v.store(), "--new-kit", kit)
	v.whileFilesVanish(filepath.Join(dir, "busy"), func() { v.must("volume", "backup") })

	v.succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm files")
	v.loseWithSettings(configs)
	flags := []string{"--kit", kit}
	v.wantPrinted("m1", recoverPlan(flags), "service files on m1 gets the live copy of volume files from ", " old, ")
	v.must(recoverRun(v.plan("m1", flags).Token, flags)...)
	v.wantFiles(dir, want)
	v.wantReleased("files", "m1")

	v.must("volume", "backup")
	v.wantBackups("files", 2)
}

// whileFilesVanish keeps creating and removing files in a directory during work.
func (v *volumeRig) whileFilesVanish(dir string, work func()) {
	v.check(os.Mkdir(dir, 0o700))
	stop := make(chan struct{})
	defer func() { stop <- struct{}{} }()
	go func() {
		const kept = 100
		for i := 0; ; i++ {
			select {
			case <-stop:
				return
			case <-time.After(200 * time.Microsecond):
				_ = os.WriteFile(filepath.Join(dir, fmt.Sprint(i)), []byte(strings.Repeat("x", i%5000)), 0o600)
				_ = os.Remove(filepath.Join(dir, fmt.Sprint(i-kept)))
			}
		}
	}()
	work()
}

// TestVolumeOnOneNode has the cases that need one manager.
func TestVolumeOnOneNode(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.part("keep old", testKeepOld)
	v.part("bind paths", testBindPaths)
	v.importShellImage()
	v.part("slow stop", testSlowStop)
	v.part("damaged dump", testDamagedDump)
}

// testSlowStop restores the volume of a task that keeps running until the test lets it exit.
func testSlowStop(v *volumeRig) {
	v.createService("slow", "--stop-grace-period 10m swarmdr/shell:1 sleep infinity") // as process 1, it ignores SIGTERM
	dir := v.volumeDir("m1", "slow")
	want := v.fill(dir)
	v.must("volume", "backup")
	current, restore := v.fill(dir), v.confirmed("slow", "--keep-old")
	defer v.shell("m1", "docker kill "+containerOf("slow"))

	v.fails("still uses volume slow", append(restore, "--wait", "1s")...)
	if left, _ := filepath.Glob(dir + ".*"); len(left) > 0 {
		v.Errorf("the failed restore has left %v", left)
	}
	output, err := v.runWatching("m1", restore, func(line string, _ *os.Process) {
		if strings.Contains(line, "waiting: container") {
			v.wantFiles(dir, current)
			v.wantFiles(dir+".swarmdr-restore"+dir, want)
			v.succeed("m1", "docker kill "+containerOf("slow"))
		}
	})
	if err != nil || strings.Count(output, "restoring volume slow\n") != 1 {
		v.Fatalf("want one download and no error, got %v:\n%s", err, output)
	}
	v.wantFiles(dir, want)
	v.wantReleased("slow", "m1")
}

// testDamagedDump loads a dump from the second store, because the copy in the first is damaged.
func testDamagedDump(v *volumeRig) {
	v.configure("", "file://"+filepath.Join(v.dir, "second"))
	v.createService("db", dumpLabels+shellImage)
	file := filepath.Join(v.volumeDir("m1", "db"), "rows")
	v.succeed("m1", "head -c 5000000 /dev/urandom >"+file)
	rows := v.read(file)
	v.must("volume", "backup")
	repository := filepath.Join(v.storeDir(), v.backups("db")[0].Repository)
	v.succeed("m1", "printf damage | dd conv=notrunc bs=1 seek=4000000 of=$(ls -S "+repository+"/data/*/* | head -1)")
	v.empty(filepath.Dir(file))
	if _, stderr, code := v.try("m1", v.confirmed("db")...); code != 0 || !strings.Contains(stderr, "trying the copy in") {
		v.Fatalf("exit %d, want a restore from the second store:\n%s", code, stderr)
	}
	v.wantReleased("db", "m1")
	if v.read(file) != rows {
		v.Error("the rows differ")
	}
}

func testKeepOld(v *volumeRig) {
	v.configure("")
	v.createService("files", lab.TaskImage)
	dir := v.volumeDir("m1", "files")
	first := v.fill(dir)
	v.must("volume", "backup")
	between := time.Now().UTC().Format(time.RFC3339Nano)
	second := v.fill(dir)
	v.must("volume", "backup", "files")
	current := v.fill(dir)

	v.fails("does not overwrite", v.restoreArgs("files")...)
	v.fails("needs a confirmation", v.restoreArgs("files", "--keep-old", "--confirm", "0123456789")...)
	v.fails("there is no backup", v.restoreArgs("files", "--keep-old", "--at", "24h")...)
	v.wantFiles(dir, current)
	v.wantReleased("files", "m1")

	v.must(v.confirmed("files", "--keep-old")...)
	v.wantFiles(dir, second)
	v.must(v.confirmed("files", "--keep-old", "--at", between)...)
	v.wantFiles(dir, first)
	v.wantReleased("files", "m1")
	old, _ := filepath.Glob(dir + ".swarmdr-old-*")
	if len(old) != 2 {
		v.Fatalf("the old data is in %v, want two directories", old)
	}
	v.wantFiles(old[0], current)
	v.wantFiles(old[1], second)
}

func testBindPaths(v *volumeRig) {
	allowed, outside := v.hostDir(), v.hostDir()
	v.configure("volumes: {bind_paths: [" + allowed + "]}")
	v.succeed("m1", "cd "+allowed+" && mkdir dir disk && echo settings >file && chown 5:6 file && ln -s "+outside+" escape")
	dir, disk := filepath.Join(allowed, "dir"), filepath.Join(allowed, "disk")
	v.check(unix.Mount("tmpfs", disk, "tmpfs", 0, ""))
	v.Cleanup(func() { v.check(unix.Unmount(disk, unix.MNT_DETACH)) })
	bind := func(paths ...string) (flags string) {
		for i, path := range paths {
			flags += fmt.Sprintf("--mount type=bind,src=%s,dst=/data%d ", path, i)
		}
		return flags + lab.TaskImage
	}
	v.createBare("outside", bind(outside))
	v.createBare("escape", bind(allowed+"/escape"))
	for _, name := range []string{"outside", "escape"} {
		v.fails("volumes.bind_paths", "volume", "backup", name)
		v.wantBackups(name, 0)
	}

	v.createBare("bound", bind(dir, allowed+"/file", disk))
	v.fill(dir)
	v.fill(disk)
	want := v.listFiles(allowed)
	v.must("volume", "backup", "bound")
	v.fails("is a mount point", v.restoreArgs("bound", "--keep-old")...)
	v.wantReleased("bound", "m1")

	v.succeed("m1", "cd "+allowed+" && rm -r dir file && chown 0:0 disk")
	v.empty(disk)
	v.must(v.confirmed("bound")...)
	v.wantFiles(allowed, want)
	v.wantReleased("bound", "m1")
}

// TestVolumeStores has the cases about what the stores keep.
func TestVolumeStores(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.configure("")
	v.createService("files", lab.TaskImage)
	dir := v.volumeDir("m1", "files")
	for range 2 {
		v.fill(dir)
		v.must("volume", "backup")
	}

	v.configure("retention: {last: 1}")
	v.fails("more than half of the backups: 2 of 3", "volume", "backup")
	v.wantBackups("files", 3)
	want := v.fill(dir)
	if out := v.must("volume", "backup", "--allow-shrink"); !strings.Contains(out, "Removed 3 expired backups") {
		t.Error("the output does not count the expired backups")
	}
	v.wantBackups("files", 1)
	repository := filepath.Join(v.storeDir(), v.backups("files")[0].Repository)
	if left, _ := os.ReadDir(filepath.Join(repository, "snapshots")); len(left) != 1 {
		t.Errorf("restic has %d snapshots, want 1", len(left))
	}

	v.succeed("m1", "find "+v.storeDir()+"/volume-* -exec touch --date='30 days ago' {} +") // as old as an orphaned object
	data, index := v.listFiles(repository), v.listFiles(v.storeDir()+"/volume-index")
	v.must("backup", "--mode", "hot")
	v.must("backup", "--mode", "hot")
	v.must("snapshot", "expire", "--delete")
	v.must("snapshot", "verify", "--all", "--identity", v.identity())
	v.wantFiles(repository, data)
	v.wantFiles(v.storeDir()+"/volume-index", index)

	drill, scratch := []string{"drill", "--volumes", "--identity", v.identity()}, t.TempDir()
	for _, flags := range [][]string{nil, {"--scratch", scratch}} {
		if out := v.must(append(drill, flags...)...); !strings.Contains(out, "files") {
			t.Error("the drill does not name the service")
		}
	}
	if left := v.succeed("m1", "find "+scratch+" -name random"); left != "" {
		t.Errorf("the drill has left %s", left)
	}
	v.succeed("m1", "printf damage | dd conv=notrunc bs=1 seek=100000 of=$(ls -S "+repository+"/data/*/* | head -1)")
	v.fails("cannot be restored", drill...)

	v.fails("do not match its hash", "volume", "backup", "--read-data")
	v.must(drill...)

	// The second store cannot be created. The third one works.
	third, broken := filepath.Join(v.dir, "third"), filepath.Join(v.dir, "broken")
	v.write(broken, "")
	v.configure("", "file://"+broken+"/store", "file://"+third)
	v.fails(broken, "volume", "backup")
	v.wantBackups("files", 2)
	v.succeed("m1", "rm -r "+v.storeDir()+"/volume-data")
	v.empty(dir)
	v.must(v.confirmed("files")...)
	v.wantFiles(dir, want)
}

// TestVolumeOnTwoNodes reaches a worker through its agent, and finally replaces that worker.
func TestVolumeOnTwoNodes(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1, Workers: 1})
	v.configure("")
	a := v.agents()
	a.startAgent("w1")
	v.part("replicas", testReplicas)
	v.part("move", testMoveVolume)
	v.part("lost worker", func(v *volumeRig) {
		v.createService("pinned", "--constraint node.hostname==w1 "+lab.TaskImage)
		dir := v.volumeDir("w1", "pinned")
		want := v.fill(dir)
		v.must("volume", "backup")
		a.endAgent("w1", syscall.SIGTERM)
		v.fails("agent is unreachable", "volume", "backup")

		v.kill("w1")
		v.lose([]string{"w1"})
		v.loseVolumes("w1")
		v.check(os.RemoveAll(v.loadConfig(v.node("w1").ConfigFile()).StateDir))
		v.start("w1")
		v.waitFor("w1 to be down", func() bool { return strings.Contains(v.succeed("m1", "docker node ls"), " Down ") })
		restore := v.confirmed("pinned", "--worker", "w1="+v.node("w1").DockerHost())
		v.killAt("restoring volume pinned", theCommand, restore...)
		v.must(restore...)
		v.wantFiles(dir, want)
		v.wantReleased("pinned", "w1")
		if nodes := v.nodes("m1"); len(nodes) != 2 {
			v.Errorf("the swarm has %d nodes, want 2", len(nodes))
		}
	})
}

func testReplicas(v *volumeRig) {
	v.createService("pair", "--replicas 2 "+lab.TaskImage)
	v.waitFor("both replicas", func() bool { return len(v.runningOn("pair")) == 2 })
	want := map[string]map[string]string{}
	for _, node := range []string{"m1", "w1"} {
		want[node] = v.fill(v.volumeDir(node, "pair"))
	}
	v.must("volume", "backup")
	for node := range want {
		v.empty(v.volumeDir(node, "pair"))
	}
	restore := v.confirmed("pair")
	v.killAt("pair on m1: restoring", theCommand, restore...)
	v.killAt("pair on w1: restoring", theCommand, restore...)
	v.must(restore...)
	for node, files := range want {
		v.wantFiles(v.volumeDir(node, "pair"), files)
	}
	v.wantReleased("pair", "m1", "w1")

	v.must(v.confirmed("pair", "--from", "w1", "--keep-old")...)
	v.wantFiles(v.volumeDir("w1", "pair"), want["w1"])
	v.wantReleased("pair", "m1", "w1")
	if old, _ := filepath.Glob(v.volumeDir("m1", "pair") + ".*"); len(old) > 0 {
		v.Errorf("--from w1 has changed the data of m1: %v", old)
	}
}

func testMoveVolume(v *volumeRig) {
	v.createService("moved", lab.TaskImage)
	from := v.runningOn("moved")[0]
	to := map[string]string{"m1": "w1", "w1": "m1"}[from]
	want := v.fill(v.volumeDir(from, "moved"))
	v.must("volume", "backup")
	restore := v.confirmed("moved", "--on", to)
	v.killAt("starting and releasing", theCommand, restore...)
	v.must(restore...)
	v.wantFiles(v.volumeDir(to, "moved"), want)
	v.wantFiles(v.volumeDir(from, "moved"), want)
	v.wantReleased("moved", to)
}
