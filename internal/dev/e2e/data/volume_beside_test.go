package data_test

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestRestoreBeside undoes a dropped table without losing later rows, and then rebuilds the swarm under other names.
func TestRestoreBeside(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newFastRig(t, lab.Options{Managers: 1})
	v.Configure("")
	v.ImportImage("swarmdr/postgres:1")
	v.Succeed("m1", "docker network create --driver overlay back")
	const psql = "psql -h 127.0.0.1 -U postgres -Atq app "
	_, load, _ := strings.Cut(v.Read(e2e.Root+"/docs/volumes.md"), workload.RestoreLabel+": >-\n")
	load, _, _ = strings.Cut(load, "```")
	load = strings.Join(strings.Fields(load), " ")
	v.CreateWith("db", map[string]string{
		workload.DumpLabel:    "pg_dump -U postgres --format=custom app",
		workload.RestoreLabel: load,
	}, fmt.Sprintf(e2e.PostgresTask, "db"))
	v.CreateService("files", lab.TaskImage)
	files := v.Fill(v.VolumeDir("m1", "files"))
	v.AwaitInTask("db", psql+`-c "CREATE TABLE customers AS SELECT 'first'; CREATE TABLE orders (n int)"`)
	v.CreateKit()
	v.Must("volume", "backup")
	kit := []string{"--kit", v.Dir + "/kit.txt"}
	restore := func(service string, flags ...string) {
		args := slices.Concat([]string{"volume", "restore", service}, kit, flags)
		token := regexp.MustCompile(`--confirm \w+`).FindString(v.Fails("needs a confirmation", args...))
		v.Must(append(args, strings.Fields(token)...)...)
	}

	v.AwaitInTask("db", psql+"-c 'DROP TABLE customers; INSERT INTO orders VALUES (40)'")
	container, _ := v.Shell("m1", "docker ps -q --filter name=db.1")
	v.CreateWith("copy", map[string]string{workload.BackupLabel: "false"}, fmt.Sprintf(e2e.PostgresTask, "copy"))
	v.AwaitInTask("copy", psql+"-c 'SELECT 1'")
	restore("db", "--into-service", "copy", "--keep-old")
	v.AwaitInTask("copy", "pg_dump -h 127.0.0.1 -U postgres --table customers app | psql -h db -U postgres app")
	now, _ := v.Shell("m1", "docker ps -q --filter name=db.1")
	if got := v.AwaitInTask("db", psql+"-c 'SELECT * FROM customers, orders'"); got != "first|40\n" || now != container {
		t.Errorf("the database has %q, in the container %s in place of %s", got, now, container)
	}
	v.WantReleased("copy", "m1")
	if out, code := v.InTask("copy", "", "pg_dump -U postgres --format=custom postgres | { "+load+"; }"); code != 0 {
		t.Errorf("the manual's command does not load the database postgres:\n%s", out)
	}

	intoVolume := append([]string{"volume", "restore", "--into-volume", "old.files"}, kit...)
	v.Must(append(intoVolume, "files")...)
	v.WantFiles(v.VolumeDir("m1", "old.files"), files)
	v.Fails("does not overwrite", append(intoVolume, "files")...)
	v.Fails("needs a server", append(intoVolume, "db")...)

	v.Succeed("m1", "docker swarm leave --force && docker swarm init --advertise-addr "+fmt.Sprint(v.Node("m1").Address)+" >/dev/null")
	v.Must(append([]string{"volume", "restore", "db", "--target", v.Dir + "/out"}, kit...)...)
	if !strings.HasPrefix(v.Read(v.Dir+"/out/dump"), "PGDMP") {
		t.Error("the file is no dump")
	}
	v.Succeed("m1", "docker service create --detach --no-resolve-image --replicas 0 --name shop_files --mount src=shop_files,dst=/data "+lab.TaskImage)
	restore("files", "--into-service", "shop_files")
	v.WantFiles(v.VolumeDir("m1", "shop_files"), files)
	v.CreateBare("files", "--mount src=new,dst=/data "+lab.TaskImage)
	restore("files")
	v.WantFiles(v.VolumeDir("m1", "new"), files)
	v.WantReleased("files", "m1")
}
