package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestRestoreBeside undoes a dropped table without losing later rows, and then rebuilds the swarm under other names.
func TestRestoreBeside(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := newVolumeRig(t, lab.Options{Managers: 1})
	v.configure("")
	v.importImage("swarmdr/postgres:1")
	v.succeed("m1", "docker network create --driver overlay back")
	const psql = "psql -h 127.0.0.1 -U postgres -Atq app "
	v.createWith("db", map[string]string{
		workload.DumpLabel:    "pg_dump -U postgres --format=custom app",
		workload.RestoreLabel: "until pg_isready -q -h 127.0.0.1; do sleep 0.2; done; pg_restore -U postgres --dbname=app",
	}, fmt.Sprintf(postgresTask, "db"))
	v.createService("files", lab.TaskImage)
	files := v.fill(v.volumeDir("m1", "files"))
	v.awaitInTask("db", psql+`-c "CREATE TABLE customers AS SELECT 'first'; CREATE TABLE orders (n int)"`)
	v.createKit()
	v.must("volume", "backup")
	kit := []string{"--kit", v.dir + "/kit.txt"}
	restore := func(service string, flags ...string) {
		args := slices.Concat([]string{"volume", "restore", service}, kit, flags)
		token := regexp.MustCompile(`--confirm \w+`).FindString(v.fails("needs a confirmation", args...))
		v.must(append(args, strings.Fields(token)...)...)
	}

	v.awaitInTask("db", psql+"-c 'DROP TABLE customers; INSERT INTO orders VALUES (40)'")
	container, _ := v.shell("m1", "docker ps -q --filter name=db.1")
	v.createWith("copy", map[string]string{workload.BackupLabel: "false"}, fmt.Sprintf(postgresTask, "copy"))
	v.awaitInTask("copy", psql+"-c 'SELECT 1'")
	restore("db", "--into-service", "copy", "--keep-old")
	v.awaitInTask("copy", "pg_dump -h 127.0.0.1 -U postgres --table customers app | psql -h db -U postgres app")
	now, _ := v.shell("m1", "docker ps -q --filter name=db.1")
	if got := v.awaitInTask("db", psql+"-c 'SELECT * FROM customers, orders'"); got != "first|40\n" || now != container {
		t.Errorf("the database has %q, in the container %s in place of %s", got, now, container)
	}
	v.wantReleased("copy", "m1")

	intoVolume := append([]string{"volume", "restore", "--into-volume", "old.files"}, kit...)
	v.must(append(intoVolume, "files")...)
	v.wantFiles(v.volumeDir("m1", "old.files"), files)
	v.fails("does not overwrite", append(intoVolume, "files")...)
	v.fails("needs a server", append(intoVolume, "db")...)

	v.succeed("m1", "docker swarm leave --force && docker swarm init --advertise-addr "+fmt.Sprint(v.node("m1").Address)+" >/dev/null")
	v.must(append([]string{"volume", "restore", "db", "--target", v.dir + "/out"}, kit...)...)
	if !strings.HasPrefix(v.read(v.dir+"/out/dump"), "PGDMP") {
		t.Error("the file is no dump")
	}
	v.succeed("m1", "docker service create --detach --no-resolve-image --replicas 0 --name shop_files --mount src=shop_files,dst=/data "+lab.TaskImage)
	restore("files", "--into-service", "shop_files")
	v.wantFiles(v.volumeDir("m1", "shop_files"), files)
	v.createBare("files", "--mount src=new,dst=/data "+lab.TaskImage)
	restore("files")
	v.wantFiles(v.volumeDir("m1", "new"), files)
	v.wantReleased("files", "m1")
}
