package data_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestVolumeClaims has the situations in which a backup could be reported as good without the data.
func TestVolumeClaims(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		v := newFastRig(t, c.Lab(1, 0))
		v.Configure("retention: {last: 1}")
		v.ImportShellImage()
		part(v, "pruned volume", testPrunedVolume)
		part(v, "hidden data", testHiddenData)
		part(v, "dropped labels", testDroppedLabels)
		part(v, "hung dump", testHungDump)
		part(v, "health check", testHealthAfterPause)
		if !strings.HasPrefix(v.Succeed("m1", "docker version --format '{{.Server.Version}}'"), "20.") {
			part(v, "subpath", testSubpath)
		}
		part(v, "new store", testStoppedServiceInNewStore)
	})
}

func wantFinding(v *e2e.VolumeRig, service, code string) {
	v.Helper()
	s := v.ReadStatus("m1")
	var got []string
	for _, p := range s.Problems {
		if p.Subject == service && strings.Contains(p.Code, "data-backup") {
			got = append(got, p.Code)
		}
	}
	if strings.Join(got, " ") != code {
		v.Errorf("service %s has the findings %q, want %q", service, got, code)
	}
}

func removeWithVolume(v *e2e.VolumeRig, service string) {
	v.Succeed("m1", "docker service rm "+service)
	v.WaitFor("the volume to be unused", func() bool { _, code := v.Shell("m1", "docker volume rm "+service); return code == 0 })
}

func testPrunedVolume(v *e2e.VolumeRig) {
	v.CreateService("ledger", lab.TaskImage)
	dir := v.VolumeDir("m1", "ledger")
	want := v.Fill(dir)
	v.Must("volume", "backup")
	removeWithVolume(v, "ledger")
	v.CreateService("ledger", lab.TaskImage)
	for range 3 {
		v.Fails("is suspect", "volume", "backup")
	}
	wantFinding(v, "ledger", "data-backup-suspect")
	v.Must(v.Confirmed("ledger")...)
	v.WantFiles(dir, want)
	v.Must("volume", "backup", "--allow-shrink")
	wantFinding(v, "ledger", "")

	v.Empty(dir)
	v.Fails("is suspect", "volume", "backup")
	v.Must("volume", "backup", "ledger", "--accept", "--allow-shrink")
	wantFinding(v, "ledger", "")

	removeWithVolume(v, "ledger")
	if out := v.Must("volume", "list"); !strings.Contains(out, "the service is removed") {
		v.Errorf("the list does not name the unused backups:\n%s", out)
	}
	v.Must(v.WithToken("volume", "remove")...)
	if left := v.Succeed("m1", "find "+v.StoreDir()+" -type f -size +100k"); len(backups(v, "ledger")) > 0 || left != "" {
		v.Errorf("the removal has left %s", left)
	}
}

func testHiddenData(v *e2e.VolumeRig) {
	bound := v.HostDir()
	v.Configure("volumes: {bind_paths: [" + bound + "]}")
	v.Succeed("m1", "mkdir "+bound+"/data && docker export $(docker create swarmdr/shell:1 sh) | docker import --change 'VOLUME /data/tables' - swarmdr/hiding:1")
	v.CreateService("hidden", "--stop-signal KILL swarmdr/hiding:1 sh -c 'echo rows >/data/tables/rows; : >/data/ready; sleep infinity'")
	v.CreateBare("stale", "--mount type=bind,src="+bound+"/data,dst=/data "+lab.TaskImage)
	v.WaitFor("the rows", func() bool { _, err := os.Stat(v.VolumeDir("m1", "hidden") + "/ready"); return err == nil })
	v.Must("volume", "backup", "stale")
	v.Succeed("m1", "cd "+bound+" && mv data old && mkdir data")
	for service, words := range map[string]string{"hidden": "VOLUME /data/tables hides", "stale": "the task sees another directory"} {
		v.Fails(words, "volume", "backup", service)
		wantFinding(v, service, "no-data-backup")
	}
}

func testDroppedLabels(v *e2e.VolumeRig) {
	stack := filepath.Join(v.Dir, "stack.yml")
	v.Write(stack, `{version: "3.8", volumes: {tables: {}, uploads: {}}, networks: {host: {external: true}}, services: {db: {image: "swarmdr/shell:1",
		command: sleep infinity, stop_signal: KILL, volumes: ["tables:/data", "uploads:/uploads"], networks: [host]}}}`)
	deploy := "docker stack deploy --resolve-image never --compose-file " + stack + " shop"
	v.Succeed("m1", deploy+" && docker service update --quiet --no-resolve-image "+strings.ReplaceAll(dumpLabels, "--label ", "--label-add ")+"shop_db")
	tables, uploads := v.VolumeDir("m1", "shop_tables"), v.VolumeDir("m1", "shop_uploads")
	want := v.Fill(uploads)
	v.Write(tables+"/rows", "first")
	v.Must("volume", "backup")
	v.Succeed("m1", deploy+" && docker service update --quiet --no-resolve-image shop_db")
	v.Write(tables+"/rows", "second")
	v.Must("volume", "backup")
	wantFinding(v, "shop_db", "data-backup-labels")
	v.Empty(tables)
	v.Empty(uploads)
	v.Must(v.Confirmed("shop_db")...)
	v.WantFiles(uploads, want)
	if v.Read(tables+"/rows") != "second" {
		v.Error("the rows differ")
	}
}

func testHungDump(v *e2e.VolumeRig) {
	v.CreateService("accounts", "--label 'swarmdr.backup.dump=sleep 9998 | cat' --label swarmdr.backup.restore=cat --label swarmdr.backup.dump.timeout=10s "+e2e.ShellImage)
	v.CreateService("uploads", lab.TaskImage)
	v.Fails("the dump took longer than", "volume", "backup")
	wantBackups(v, "uploads", 1)
	v.WaitFor("the dump to be killed", func() bool {
		return !strings.Contains(v.Succeed("m1", "docker top "+e2e.ContainerOf("accounts")), "9998")
	})
}

// The task becomes unhealthy while it is paused.
func testHealthAfterPause(v *e2e.VolumeRig) {
	v.CreateService("sick", "--label swarmdr.backup.pause=true --health-cmd '[ ! -e /data/sick ]' --health-interval 1s --health-retries 2 "+e2e.ShellImage)
	container := strings.TrimSpace(v.Succeed("m1", "echo "+e2e.ContainerOf("sick")))
	slowDownPause(v, "sick")
	output, err := v.RunWatching("m1", []string{"volume", "backup"}, func(line string, _ *os.Process) {
		if strings.Contains(line, "the tasks are paused") {
			v.Write(v.VolumeDir("m1", "sick")+"/sick", "")
		}
	})
	if err != nil {
		v.Fatalf("%v:\n%s", err, output)
	}
	v.WaitFor("the task to be replaced", func() bool { return v.Succeed("m1", "docker ps --quiet --filter id="+container) == "" })
}

// The installed docker command does not know subpaths, so the test uses the API.
func testSubpath(v *e2e.VolumeRig) {
	dir := v.VolumeDir("m1", "parts")
	v.Succeed("m1", "docker volume create parts && mkdir "+dir+"/pg "+dir+"/files && echo 15 >"+dir+"/pg/PG_VERSION && echo rows >"+dir+"/pg/rows")
	want := v.Fill(dir + "/files")
	spec := swarm.ServiceSpec{
		Annotations: swarm.Annotations{Name: "parts", Labels: map[string]string{workload.DumpLabel: "cat /data/rows", workload.RestoreLabel: "cat >/data/rows"}},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{
			Image: "swarmdr/shell:1", Command: []string{"sleep", "infinity"}, StopSignal: "KILL",
			Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "parts", Target: "/data", VolumeOptions: &mount.VolumeOptions{Subpath: "pg"}}},
		}},
	}
	_, err := v.Client("m1").ServiceCreate(v.Context(), client.ServiceCreateOptions{Spec: spec})
	v.Check(err)
	v.WaitFor("a task", func() bool { return len(v.RunningOn("parts")) > 0 })
	v.Must("volume", "backup")
	v.Must(v.Confirmed("parts", "--keep-old")...)
	v.WantFiles(dir+"/files", want)
	if left, _ := filepath.Glob(dir + "/pg/*"); !slices.Equal(left, []string{dir + "/pg/rows"}) || v.Read(left[0]) != "rows\n" {
		v.Errorf("the dump was not loaded into an empty directory: %v", left)
	}
}

// A service is stopped before its first backup. The backups move to another store, and the host is lost.
func testStoppedServiceInNewStore(v *e2e.VolumeRig) {
	v.Configure("")
	v.CreateService("parked", lab.TaskImage)
	dir := v.VolumeDir("m1", "parked")
	want := v.Fill(dir)
	v.Succeed("m1", "docker service scale parked=0")
	wantFinding(v, "parked", "no-data-backup")
	v.Must("volume", "backup")
	v.Must("backup", "--mode", "hot")
	moved := filepath.Join(v.Dir, "moved")
	v.Must("snapshot", "copy", "--all", "--to", "file://"+moved)
	v.Succeed("m1", "rm -r "+v.StoreDir()+"/* && mv "+moved+"/* "+v.StoreDir())
	v.Succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm parked")
	v.WantPrinted("m1", e2e.VerbosePlan(v.SnapshotFlags()), "service parked on m1 gets the live copy")
	v.Must(e2e.RecoverRun(v.Plan("m1", v.SnapshotFlags()).Token, v.SnapshotFlags())...)
	v.WantFiles(dir, want)
	v.WantReleased("parked")
}
