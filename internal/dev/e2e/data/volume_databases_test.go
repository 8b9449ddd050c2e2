package data_test

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// database is a real server from Debian's packages. Its scripts run in its container.
type database struct {
	// flags end with the command of the image.
	flags string
	// create is repeated until it succeeds. write adds the rows 1, 2 and so on to two tables, each in a commit of its
	// own. count prints how many rows both have, and fails if one has a gap. check is the engine's own.
	create, write, count, check string
}

const (
	asOwner  = `export PGUSER=owner PGPASSWORD=$(cat /run/secrets/password); `
	asClerk  = `export PGUSER=clerk PGPASSWORD=clerk; `
	gapless  = `SELECT CASE WHEN count(*) = coalesce(max(n), 0) THEN count(*) ELSE -1 END FROM t`
	asMariaD = `mariadb --user=clerk --password=clerk --batch --skip-column-names `
)

var (
	postgres = database{
		flags: `--mount src=%[1]s,dst=/var/lib/postgresql/data --secret password --env POSTGRES_USER=owner --env POSTGRES_PASSWORD_FILE=/run/secrets/password --env POSTGRES_DB=app %[2]s /entrypoint`,
		create: asOwner + `pg_isready -h 127.0.0.1 && psql -c "CREATE ROLE clerk LOGIN PASSWORD 'clerk'" -c 'CREATE DATABASE second' app &&
			for db in app second; do psql -c 'CREATE TABLE t (n int PRIMARY KEY, text text)' -c 'GRANT ALL ON t TO clerk' $db; done`,
		write: asClerk + `for db in app second; do echo 'INSERT INTO t SELECT coalesce(max(n), 0) + 1, repeat(md5(random()::text), 20) FROM t \watch 0.02' | psql $db & done; wait`,
		count: asClerk + `for db in app second; do psql -Atc '` + gapless + `' $db || exit; done`,
		check: asOwner + `pg_amcheck --all --install-missing --heapallindexed`,
	}
	mariadb = database{
		flags: `--mount src=%[1]s,dst=/var/lib/mysql --env MYSQL_ROOT_PASSWORD=rootpass --env MYSQL_DATABASE=app %[2]s /mariadb`,
		create: `mariadb-admin --host=127.0.0.1 ping && mariadb --password=rootpass -e "CREATE DATABASE second; CREATE USER clerk@localhost IDENTIFIED BY 'clerk';
			CREATE TABLE app.t (n int PRIMARY KEY, text text); CREATE TABLE second.t LIKE app.t; GRANT ALL ON app.* TO clerk@localhost; GRANT ALL ON second.* TO clerk@localhost"`,
		write: `n=0; while sleep 0.02; do n=$((n + 1)); for db in app second; do echo "INSERT INTO $db.t VALUES ($n, repeat(md5(rand()), 20));"; done; done | ` + asMariaD,
		count: `for db in app second; do ` + asMariaD + `-e '` + gapless + `' $db || exit; done`,
		check: `mariadb-check --password=rootpass --extended --databases app second | grep -c 'OK$' | grep -x 2 &&
			mariadb --defaults-extra-file=/var/lib/mysql/.my-healthcheck.cnf --protocol=socket -e 'SELECT 1'`,
	}
	redis = database{
		flags:  `--mount src=%[1]s,dst=/data %[2]s redis-server --dir /data --appendonly yes --appendfsync always --auto-aof-rewrite-min-size 4kb`,
		create: `redis-cli ping | grep PONG`,
		write:  `for db in 0 1; do redis-cli -n $db -r -1 -i 0.02 incr n & done; wait`,
		count:  `for db in 0 1; do redis-cli -n $db get n | grep -x '[0-9][0-9]*' || exit; done`,
		check:  `redis-check-aof /data/appendonlydir/appendonly.aof.manifest`,
	}
	sqlite = database{
		flags:  `--mount src=%[1]s,dst=/data %[2]s sleep infinity`,
		create: `sqlite3 /data/first 'PRAGMA journal_mode=WAL; CREATE TABLE t (n INTEGER PRIMARY KEY, text)' && sqlite3 /data/second 'CREATE TABLE t (n INTEGER PRIMARY KEY, text)'`,
		write:  `for db in first second; do while sleep 0.02; do echo 'INSERT INTO t (text) VALUES (hex(randomblob(300)));'; done | sqlite3 -cmd '.timeout 9000' /data/$db & done; wait`,
		count:  `for db in first second; do sqlite3 -cmd '.timeout 9000' /data/$db '` + gapless + `' || exit; done`,
		check:  `for db in first second; do sqlite3 /data/$db 'PRAGMA integrity_check' | grep -x ok || exit; done`,
	}
)

const databaseImage = "swarmdr/databases:1"

func startDatabase(v *e2e.VolumeRig, name string, d database) {
	v.Succeed("m1", "docker service create --detach --no-resolve-image --stop-signal KILL --name "+name+" "+fmt.Sprintf(d.flags, name, databaseImage))
	v.AwaitInTask(name, d.create)
	v.InTask(name, "--detach", d.write)
}

func countRows(v *e2e.VolumeRig, name string, d database) (counts []int) {
	for _, word := range strings.Fields(v.AwaitInTask(name, d.count)) {
		n, err := strconv.Atoi(word)
		v.Check(err)
		counts = append(counts, n)
	}
	return counts
}

// setUpAll turns on the policy for all data, without an agent.
func setUpAll(v *e2e.VolumeRig) string {
	return v.Must("setup", "--no-agent", "--volumes", "all")
}

// TestDatabases makes several backups of each database under writes, with no label, and restores each of them.
func TestDatabases(t *testing.T) {
	tier.Need(t, tier.E2E)
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("retention: {last: 100}")
	v.ImportImage(databaseImage, "databases")
	v.Succeed("m1", `printf "it's secret" | docker secret create password -`)
	all := map[string]database{"postgres": postgres, "mariadb": mariadb, "mariadb-online": mariadb, "redis": redis, "sqlite": sqlite}
	for name, d := range all {
		startDatabase(v, name, d)
	}
	v.Must("volume", "policy", "--exclude", "image:swarmdr/databases", "--set", "mariadb-online:pause.max=1ms")
	v.Must("volume", "policy", "--set", "*:pause.max=30s") // an overloaded machine would rightly switch to a dump
	setUpAll(v)

	acknowledged, pauses := map[string][][]int{}, map[string]float64{}
	for range e2e.Rounds() {
		for name, d := range all {
			acknowledged[name] = append(acknowledged[name], countRows(v, name, d))
		}
		_, progress, code := v.Try("m1", "volume", "backup")
		if code != 0 || strings.Contains(progress, "it's secret") || strings.Contains(progress, "rootpass") {
			t.Fatalf("exit %d\n%s", code, progress)
		}
		for _, m := range regexp.MustCompile(`(?m)^(\S+) on m1: the tasks have resumed after ([\d.]+) s`).FindAllStringSubmatch(progress, -1) {
			seconds, _ := strconv.ParseFloat(m[2], 64)
			pauses[m[1]] = max(pauses[m[1]], seconds)
		}
	}
	t.Logf("the longest pauses in seconds: %v", pauses)

	var wg sync.WaitGroup
	for name, d := range all {
		wg.Go(func() {
			t.Run(name, func(t *testing.T) {
				restoreEach((&e2e.VolumeRig{Fixture: v.With(t), Configs: v.Configs}), name, d, acknowledged[name])
			})
		})
	}
	wg.Wait()
}

func restoreEach(v *e2e.VolumeRig, name string, d database, acknowledged [][]int) {
	backups := backups(v, name)
	if last := len(acknowledged) - 1; len(backups) != len(acknowledged) || acknowledged[last][1] <= acknowledged[0][1] {
		v.Fatalf("%d backups under the writes %v", len(backups), acknowledged)
	}
	for i, want := range acknowledged {
		b := backups[len(backups)-1-i]
		if isBuiltIn := strings.HasSuffix(name, "-online"); isBuiltIn != (b.BuiltInDump != "") || !isBuiltIn && b.Method != workload.Pause {
			v.Errorf("backup %d has the method %s", i, b.Method)
		}
		v.Must(v.Confirmed(name, "--keep-old", "--wait", "3m", "--at", b.Finished.Format(time.RFC3339Nano))...)
		if got := countRows(v, name, d); len(got) != 2 || got[0] < want[0] || got[1] < want[1] {
			v.Errorf("backup %d has %v rows, but %v were acknowledged before it", i, got, want)
		}
		if out, code := v.InTask(name, "", d.check); code != 0 {
			v.Errorf("backup %d fails the check:\n%s", i, out)
		}
		// Without the filter, this could remove the container that another service has created and not yet started.
		// It only saves space, and dockerd refuses it while another subtest prunes.
		v.Shell("m1", "docker container prune --force --filter label=com.docker.swarm.service.name="+name)
		v.Succeed("m1", "rm -r "+v.VolumeDir("m1", name)+".swarmdr-old-*")
	}
}
