package data_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
)

// TestVolumeReturns loses the only server with its volume, and recovers both with the kit alone.
func TestVolumeReturns(t *testing.T) {
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Autolock: true})
	configs, kit, dir := v.BareConfigs(), filepath.Join(v.Dir, "kit.txt"), v.VolumeDir("m1", "files")
	v.CreateService("files", liveCopy+lab.TaskImage)
	want := v.Fill(dir)
	v.SetUp("m1", "--store", v.Store(), "--new-kit", kit)
	whileFilesVanish(v, filepath.Join(dir, "busy"), func() { v.Must("volume", "backup") })

	v.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm files")
	v.LoseWithSettings(configs)
	flags := []string{"--kit", kit}
	v.WantPrinted("m1", e2e.VerbosePlan(flags), "service files on m1 gets the live copy of volume files from ", " old, ")
	v.Must(e2e.RecoverRun(v.Plan("m1", flags).Token, flags)...)
	v.WantFiles(dir, want)
	v.WantReleased("files", "m1")

	v.Must("volume", "backup")
	wantBackups(v, "files", 2)
}

// liveCopy is the option of a service whose files are uploaded from their own directory, without a pause.
const liveCopy = "--label swarmdr.backup.pause=false "

// whileFilesVanish keeps creating and removing files in a directory during work.
func whileFilesVanish(v *e2e.VolumeRig, dir string, work func()) {
	v.Check(os.Mkdir(dir, 0o700))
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
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	part(v, "keep old", testKeepOld)
	part(v, "bind paths", testBindPaths)
	v.ImportShellImage()
	part(v, "slow stop", testSlowStop)
	part(v, "damaged dump", testDamagedDump)
}

// testSlowStop restores the volume of a task that keeps running until the test lets it exit.
func testSlowStop(v *e2e.VolumeRig) {
	v.CreateService("slow", liveCopy+"--stop-grace-period 10m swarmdr/shell:1 sleep infinity") // as process 1, it ignores SIGTERM
	dir := v.VolumeDir("m1", "slow")
	want := v.Fill(dir)
	v.Must("volume", "backup")
	current, restore := v.Fill(dir), v.Confirmed("slow", "--keep-old")
	defer v.Shell("m1", "docker kill "+e2e.ContainerOf("slow"))

	v.Fails("still uses volume slow", append(restore, "--wait", "1s")...)
	if left, _ := filepath.Glob(dir + ".*"); len(left) > 0 {
		v.Errorf("the failed restore has left %v", left)
	}
	output, err := v.RunWatching("m1", restore, func(line string, _ *os.Process) {
		if strings.Contains(line, "waiting: container") {
			v.WantFiles(dir, current)
			v.WantFiles(dir+".swarmdr-restore"+dir, want)
			v.Succeed("m1", "docker kill "+e2e.ContainerOf("slow"))
		}
	})
	if err != nil || strings.Count(output, "restoring volume slow\n") != 1 {
		v.Fatalf("want one download and no error, got %v:\n%s", err, output)
	}
	v.WantFiles(dir, want)
	v.WantReleased("slow", "m1")
}

// testDamagedDump loads a dump from the second store, because the copy in the first is damaged.
func testDamagedDump(v *e2e.VolumeRig) {
	v.Configure("", "file://"+filepath.Join(v.Dir, "second"))
	v.CreateService("db", dumpLabels+e2e.ShellImage)
	file := filepath.Join(v.VolumeDir("m1", "db"), "rows")
	v.Succeed("m1", "head -c 5000000 /dev/urandom >"+file)
	rows := v.Read(file)
	v.Must("volume", "backup")
	repository := filepath.Join(v.StoreDir(), backups(v, "db")[0].Repository)
	v.Succeed("m1", "printf damage | dd conv=notrunc bs=1 seek=4000000 of=$(ls -S "+repository+"/data/*/* | head -1)")
	v.Empty(filepath.Dir(file))
	if _, stderr, code := v.Try("m1", v.Confirmed("db")...); code != 0 || !strings.Contains(stderr, "trying the copy in") {
		v.Fatalf("exit %d, want a restore from the second store:\n%s", code, stderr)
	}
	v.WantReleased("db", "m1")
	if v.Read(file) != rows {
		v.Error("the rows differ")
	}
}

func testKeepOld(v *e2e.VolumeRig) {
	v.Configure("")
	v.CreateService("files", lab.TaskImage)
	dir := v.VolumeDir("m1", "files")
	first := v.Fill(dir)
	v.Must("volume", "backup")
	between := time.Now().UTC().Format(time.RFC3339Nano)
	second := v.Fill(dir)
	v.Must("volume", "backup", "files")
	current := v.Fill(dir)

	v.Fails("does not overwrite", v.RestoreArgs("files")...)
	v.Fails("needs a confirmation", v.RestoreArgs("files", "--keep-old", "--confirm", "0123456789")...)
	v.Fails("there is no backup", v.RestoreArgs("files", "--keep-old", "--at", "24h")...)
	v.WantFiles(dir, current)
	v.WantReleased("files", "m1")

	v.Must(v.Confirmed("files", "--keep-old")...)
	v.WantFiles(dir, second)
	v.Must(v.Confirmed("files", "--keep-old", "--at", between)...)
	v.WantFiles(dir, first)
	v.WantReleased("files", "m1")
	old, _ := filepath.Glob(dir + ".swarmdr-old-*")
	if len(old) != 2 {
		v.Fatalf("the old data is in %v, want two directories", old)
	}
	v.WantFiles(old[0], current)
	v.WantFiles(old[1], second)
}

func testBindPaths(v *e2e.VolumeRig) {
	allowed, outside := v.HostDir(), v.HostDir()
	v.Configure("volumes: {bind_paths: [" + allowed + "]}")
	v.Succeed("m1", "cd "+allowed+" && mkdir dir disk && echo settings >file && chown 5:6 file && ln -s "+outside+" escape")
	dir, disk := filepath.Join(allowed, "dir"), filepath.Join(allowed, "disk")
	v.Check(unix.Mount("tmpfs", disk, "tmpfs", 0, ""))
	v.Cleanup(func() { v.Check(unix.Unmount(disk, unix.MNT_DETACH)) })
	bind := func(paths ...string) (flags string) {
		for i, path := range paths {
			flags += fmt.Sprintf("--mount type=bind,src=%s,dst=/data%d ", path, i)
		}
		return flags + lab.TaskImage
	}
	v.CreateBare("outside", bind(outside))
	v.CreateBare("escape", bind(allowed+"/escape"))
	for _, name := range []string{"outside", "escape"} {
		if out, said, code := v.Try("m1", "volume", "backup", name); code != 3 || !strings.Contains(said, "volumes.bind_paths") {
			v.Errorf("the backup of %s has the exit code %d, want a refusal that names volumes.bind_paths: %s%s", name, code, out, said)
		}
		wantBackups(v, name, 0)
	}

	v.CreateBare("bound", bind(dir, allowed+"/file", disk))
	v.Fill(dir)
	v.Fill(disk)
	want := v.ListFiles(allowed)
	v.Must("volume", "backup", "bound")
	v.Fails("is a mount point", v.RestoreArgs("bound", "--keep-old")...)
	v.WantReleased("bound", "m1")

	v.Succeed("m1", "cd "+allowed+" && rm -r dir file && chown 0:0 disk")
	v.Empty(disk)
	v.Must(v.Confirmed("bound")...)
	v.WantFiles(allowed, want)
	v.WantReleased("bound", "m1")
}

// TestVolumeStores has the cases about what the stores keep.
func TestVolumeStores(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.CreateService("files", lab.TaskImage)
	dir := v.VolumeDir("m1", "files")
	for range 2 {
		v.Fill(dir)
		v.Must("volume", "backup")
	}

	v.Configure("retention: {last: 1}")
	v.Fails("more than half of the backups: 2 of 3", "volume", "backup")
	wantBackups(v, "files", 3)
	want := v.Fill(dir)
	if out := v.Must("volume", "backup", "--allow-shrink"); !strings.Contains(out, "Removed 3 expired backups") {
		t.Error("the output does not count the expired backups")
	}
	wantBackups(v, "files", 1)
	repository := filepath.Join(v.StoreDir(), backups(v, "files")[0].Repository)
	if left, _ := os.ReadDir(filepath.Join(repository, "snapshots")); len(left) != 1 {
		t.Errorf("restic has %d snapshots, want 1", len(left))
	}

	v.Succeed("m1", "find "+v.StoreDir()+"/volume-* -exec touch --date='30 days ago' {} +") // as old as an orphaned object
	data, index := v.ListFiles(repository), v.ListFiles(v.StoreDir()+"/volume-index")
	v.Must("backup", "--mode", "hot")
	v.Must("backup", "--mode", "hot")
	v.Must("snapshot", "expire", "--delete")
	v.Must("snapshot", "verify", "--all", "--identity", v.Identity())
	v.WantFiles(repository, data)
	v.WantFiles(v.StoreDir()+"/volume-index", index)

	drill, scratch := []string{"drill", "--volumes", "--identity", v.Identity()}, t.TempDir()
	for _, flags := range [][]string{nil, {"--scratch", scratch}} {
		if out := v.Must(append(drill, flags...)...); !strings.Contains(out, "files") {
			t.Error("the drill does not name the service")
		}
	}
	if left := v.Succeed("m1", "find "+scratch+" -name random"); left != "" {
		t.Errorf("the drill has left %s", left)
	}
	v.Succeed("m1", "printf damage | dd conv=notrunc bs=1 seek=100000 of=$(ls -S "+repository+"/data/*/* | head -1)")
	v.Fails("cannot be restored", drill...)

	v.Fails("do not match its hash", "volume", "backup", "--read-data")
	v.Must(drill...)

	// The second store cannot be created. The third one works.
	third, broken := filepath.Join(v.Dir, "third"), filepath.Join(v.Dir, "broken")
	v.Write(broken, "")
	v.Configure("", "file://"+broken+"/store", "file://"+third)
	v.Fails(broken, "volume", "backup")
	wantBackups(v, "files", 2)
	v.Succeed("m1", "rm -r "+v.StoreDir()+"/volume-data")
	v.Empty(dir)
	v.Must(v.Confirmed("files")...)
	v.WantFiles(dir, want)
}

// TestVolumeOnTwoNodes reaches a worker through its agent.
func TestVolumeOnTwoNodes(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1, Workers: 1})
	v.Configure("")
	a := v.Agents()
	a.StartAgent("w1")
	part(v, "replicas", testReplicas)
	part(v, "move", testMoveVolume)
	part(v, "stopped agent", func(v *e2e.VolumeRig) {
		v.CreateService("pinned", "--constraint node.hostname==w1 "+lab.TaskImage)
		v.Fill(v.VolumeDir("w1", "pinned"))
		v.Must("volume", "backup")
		a.EndAgent("w1", syscall.SIGTERM)
		v.Fails("agent is unreachable", "volume", "backup")
	})
}

func testReplicas(v *e2e.VolumeRig) {
	v.CreateService("pair", "--replicas 2 "+lab.TaskImage)
	v.WaitFor("both replicas", func() bool { return len(v.RunningOn("pair")) == 2 })
	want := map[string]map[string]string{}
	for _, node := range []string{"m1", "w1"} {
		want[node] = v.Fill(v.VolumeDir(node, "pair"))
	}
	v.Must("volume", "backup")
	for node := range want {
		v.Empty(v.VolumeDir(node, "pair"))
	}
	restore := v.Confirmed("pair")
	v.KillAt("pair on m1: restoring", e2e.TheCommand, restore...)
	v.KillAt("pair on w1: restoring", e2e.TheCommand, restore...)
	v.Must(restore...)
	for node, files := range want {
		v.WantFiles(v.VolumeDir(node, "pair"), files)
	}
	v.WantReleased("pair", "m1", "w1")

	v.Must(v.Confirmed("pair", "--from", "w1", "--keep-old")...)
	v.WantFiles(v.VolumeDir("w1", "pair"), want["w1"])
	v.WantReleased("pair", "m1", "w1")
	if old, _ := filepath.Glob(v.VolumeDir("m1", "pair") + ".*"); len(old) > 0 {
		v.Errorf("--from w1 has changed the data of m1: %v", old)
	}
}

func testMoveVolume(v *e2e.VolumeRig) {
	v.CreateService("moved", lab.TaskImage)
	from := v.RunningOn("moved")[0]
	to := map[string]string{"m1": "w1", "w1": "m1"}[from]
	want := v.Fill(v.VolumeDir(from, "moved"))
	v.Must("volume", "backup")
	restore := v.Confirmed("moved", "--on", to)
	v.KillAt("starting and releasing", e2e.TheCommand, restore...)
	v.Must(restore...)
	v.WantFiles(v.VolumeDir(to, "moved"), want)
	v.WantFiles(v.VolumeDir(from, "moved"), want)
	v.WantReleased("moved", to)
}
