package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/mount"
	"github.com/moby/moby/api/types/swarm"
	"github.com/moby/moby/client"

	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/report/status"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestVolumeClaims has the situations in which a backup could be reported as good without the data.
func TestVolumeClaims(t *testing.T) {
	onOldestAndNewest(t, false, func(t *testing.T, c swarmCase) {
		v := newVolumeRig(t, c.lab(1, 0))
		v.configure("retention: {last: 1}")
		v.importShellImage()
		v.part("pruned volume", testPrunedVolume)
		v.part("hidden data", testHiddenData)
		v.part("dropped labels", testDroppedLabels)
		v.part("hung dump", testHungDump)
		v.part("health check", testHealthAfterPause)
		if !strings.HasPrefix(v.succeed("m1", "docker version --format '{{.Server.Version}}'"), "20.") {
			v.part("subpath", testSubpath)
		}
		v.part("new store", testStoppedServiceInNewStore)
	})
}

func (v *volumeRig) wantFinding(service, code string) {
	v.Helper()
	out, _, _ := v.try("m1", "status", "-o", "json")
	var s status.Summary
	v.decode(out, &s)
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

func (v *volumeRig) removeWithVolume(service string) {
	v.succeed("m1", "docker service rm "+service)
	v.waitFor("the volume to be unused", func() bool { _, code := v.shell("m1", "docker volume rm "+service); return code == 0 })
}

func testPrunedVolume(v *volumeRig) {
	v.createService("ledger", lab.TaskImage)
	dir := v.volumeDir("m1", "ledger")
	want := v.fill(dir)
	v.must("volume", "backup")
	v.removeWithVolume("ledger")
	v.createService("ledger", lab.TaskImage)
	for range 3 {
		v.fails("is suspect", "volume", "backup")
	}
	v.wantFinding("ledger", "data-backup-suspect")
	v.must(v.confirmed("ledger")...)
	v.wantFiles(dir, want)
	v.must("volume", "backup", "--allow-shrink")
	v.wantFinding("ledger", "")

	v.empty(dir)
	v.fails("is suspect", "volume", "backup")
	v.must("volume", "backup", "ledger", "--accept", "--allow-shrink")
	v.wantFinding("ledger", "")

	v.removeWithVolume("ledger")
	if out := v.must("volume", "list"); !strings.Contains(out, "the service is removed") {
		v.Errorf("the list does not name the unused backups:\n%s", out)
	}
	_, rest, _ := strings.Cut(v.fails("needs a confirmation", "volume", "remove"), " --confirm ")
	v.must("volume", "remove", "--confirm", strings.Trim(strings.Fields(rest)[0], "`"))
	if left := v.succeed("m1", "find "+v.storeDir()+" -type f -size +100k"); len(v.backups("ledger")) > 0 || left != "" {
		v.Errorf("the removal has left %s", left)
	}
}

func testHiddenData(v *volumeRig) {
	bound := v.hostDir()
	v.configure("volumes: {bind_paths: [" + bound + "]}")
	v.succeed("m1", "mkdir "+bound+"/data && docker export $(docker create swarmdr/shell:1 sh) | docker import --change 'VOLUME /data/tables' - swarmdr/hiding:1")
	v.createService("hidden", "--stop-signal KILL swarmdr/hiding:1 sh -c 'echo rows >/data/tables/rows; : >/data/ready; sleep infinity'")
	v.createBare("stale", "--mount type=bind,src="+bound+"/data,dst=/data "+lab.TaskImage)
	v.waitFor("the rows", func() bool { _, err := os.Stat(v.volumeDir("m1", "hidden") + "/ready"); return err == nil })
	v.must("volume", "backup", "stale")
	v.succeed("m1", "cd "+bound+" && mv data old && mkdir data")
	for service, words := range map[string]string{"hidden": "VOLUME /data/tables hides", "stale": "the task sees another directory"} {
		v.fails(words, "volume", "backup", service)
		v.wantFinding(service, "no-data-backup")
	}
}

func testDroppedLabels(v *volumeRig) {
	stack := filepath.Join(v.dir, "stack.yml")
	v.write(stack, `{version: "3.8", volumes: {tables: {}, uploads: {}}, networks: {host: {external: true}}, services: {db: {image: "swarmdr/shell:1",
		command: sleep infinity, stop_signal: KILL, volumes: ["tables:/data", "uploads:/uploads"], networks: [host]}}}`)
	deploy := "docker stack deploy --resolve-image never --compose-file " + stack + " shop"
	v.succeed("m1", deploy+" && docker service update --quiet --no-resolve-image "+strings.ReplaceAll(dumpLabels, "--label ", "--label-add ")+"shop_db")
	tables, uploads := v.volumeDir("m1", "shop_tables"), v.volumeDir("m1", "shop_uploads")
	want := v.fill(uploads)
	v.write(tables+"/rows", "first")
	v.must("volume", "backup")
	v.succeed("m1", deploy+" && docker service update --quiet --no-resolve-image shop_db")
	v.write(tables+"/rows", "second")
	v.must("volume", "backup")
	v.wantFinding("shop_db", "data-backup-labels")
	v.empty(tables)
	v.empty(uploads)
	v.must(v.confirmed("shop_db")...)
	v.wantFiles(uploads, want)
	if v.read(tables+"/rows") != "second" {
		v.Error("the rows differ")
	}
}

func testHungDump(v *volumeRig) {
	v.createService("accounts", "--label 'swarmdr.backup.dump=sleep 9998 | cat' --label swarmdr.backup.restore=cat --label swarmdr.backup.dump.timeout=10s "+shellImage)
	v.createService("uploads", lab.TaskImage)
	v.fails("the dump took longer than", "volume", "backup")
	v.wantBackups("uploads", 1)
	v.waitFor("the dump to be killed", func() bool { return !strings.Contains(v.succeed("m1", "docker top "+containerOf("accounts")), "9998") })
}

// The task becomes unhealthy while it is paused.
func testHealthAfterPause(v *volumeRig) {
	v.createService("sick", "--label swarmdr.backup.pause=true --health-cmd '[ ! -e /data/sick ]' --health-interval 1s --health-retries 2 "+shellImage)
	container := strings.TrimSpace(v.succeed("m1", "echo "+containerOf("sick")))
	v.slowDownPause()
	output, err := v.runWatching("m1", []string{"volume", "backup"}, func(line string, _ *os.Process) {
		if strings.Contains(line, "the tasks are paused") {
			v.write(v.volumeDir("m1", "sick")+"/sick", "")
		}
	})
	if err != nil {
		v.Fatalf("%v:\n%s", err, output)
	}
	v.waitFor("the task to be replaced", func() bool { return v.succeed("m1", "docker ps --quiet --filter id="+container) == "" })
}

// The installed docker command does not know subpaths, so the test uses the API.
func testSubpath(v *volumeRig) {
	dir := v.volumeDir("m1", "parts")
	v.succeed("m1", "docker volume create parts && mkdir "+dir+"/pg "+dir+"/files && echo 15 >"+dir+"/pg/PG_VERSION && echo rows >"+dir+"/pg/rows")
	want := v.fill(dir + "/files")
	spec := swarm.ServiceSpec{
		Annotations: swarm.Annotations{Name: "parts", Labels: map[string]string{workload.DumpLabel: "cat /data/rows", workload.RestoreLabel: "cat >/data/rows"}},
		TaskTemplate: swarm.TaskSpec{ContainerSpec: &swarm.ContainerSpec{
			Image: "swarmdr/shell:1", Command: []string{"sleep", "infinity"}, StopSignal: "KILL",
			Mounts: []mount.Mount{{Type: mount.TypeVolume, Source: "parts", Target: "/data", VolumeOptions: &mount.VolumeOptions{Subpath: "pg"}}},
		}},
	}
	_, err := v.client("m1").ServiceCreate(v.Context(), client.ServiceCreateOptions{Spec: spec})
	v.check(err)
	v.waitFor("a task", func() bool { return len(v.runningOn("parts")) > 0 })
	v.must("volume", "backup")
	v.must(v.confirmed("parts", "--keep-old")...)
	v.wantFiles(dir+"/files", want)
	if left, _ := filepath.Glob(dir + "/pg/*"); !slices.Equal(left, []string{dir + "/pg/rows"}) || v.read(left[0]) != "rows\n" {
		v.Errorf("the dump was not loaded into an empty directory: %v", left)
	}
}

// A service is stopped before its first backup. The backups move to another store, and the host is lost.
func testStoppedServiceInNewStore(v *volumeRig) {
	v.configure("")
	v.createService("parked", lab.TaskImage)
	dir := v.volumeDir("m1", "parked")
	want := v.fill(dir)
	v.succeed("m1", "docker service scale parked=0")
	v.wantFinding("parked", "no-data-backup")
	v.must("volume", "backup")
	v.must("backup", "--mode", "hot")
	moved := filepath.Join(v.dir, "moved")
	v.must("snapshot", "copy", "--all", "--to", "file://"+moved)
	v.succeed("m1", "rm -r "+v.storeDir()+"/* && mv "+moved+"/* "+v.storeDir())
	v.succeed("m1", "docker swarm leave --force; docker ps --all --quiet | xargs -r docker rm --force; docker volume rm parked")
	v.wantPrinted("m1", recoverPlan(v.snapshotFlags()), "service parked on m1 gets the live copy")
	v.must(recoverRun(v.plan("m1", v.snapshotFlags()).Token, v.snapshotFlags())...)
	v.wantFiles(dir, want)
	v.wantReleased("parked")
}
