package data_test

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/sanitize"
)

// spreadPostgres has another port, an extension, and volumes for its WAL and a tablespace, whose links only the container can follow.
func spreadPostgres() database {
	const start = `chown 999:999 /wal /space /var/lib/postgresql/data
		[ -s /var/lib/postgresql/data/PG_VERSION ] || setpriv --reuid 999 --regid 999 --clear-groups initdb --no-sync --auth scram-sha-256 \
			--username owner --pwfile /run/secrets/password --waldir /wal --wal-segsize 1 /var/lib/postgresql/data
		exec /entrypoint`
	d := postgres
	d.flags = "--mount src=wal,dst=/wal --mount src=space,dst=/space --env PGPORT=6543 " +
		strings.Replace(d.flags, "/entrypoint", "sh -c "+sanitize.ShellWord(start), 1)
	d.create = asOwner + `pg_isready -h 127.0.0.1 &&
		psql -c "CREATE TABLESPACE space LOCATION '/space'" -c 'CREATE DATABASE app TABLESPACE space' postgres &&
		psql -c 'CREATE EXTENSION amcheck' app && ` + d.create
	d.check = asOwner + `psql -c "SELECT bt_index_check('t_pkey')" app && ` + d.check
	return d
}

// TestPostgresBaseBackups makes several base backups under writes, with no label, and restores each of them.
func TestPostgresBaseBackups(t *testing.T) {
	tier.Need(t, tier.E2E)
	const name = "db"
	rounds := e2e.Rounds()
	v := e2e.NewVolumeRig(t, lab.Options{Managers: 1})
	v.Configure("retention: {last: 100}")
	v.ImportImage(databaseImage, "databases")
	v.Succeed("m1", `printf "it's secret" | docker secret create password -`)
	d := spreadPostgres()
	startDatabase(v, name, d)
	v.Must("volume", "policy", "--exclude", "image:swarmdr/databases", "--set", name+":pause.max=1ms")
	setUpAll(v)

	var acknowledged [][]int
	for i := range rounds {
		acknowledged = append(acknowledged, countRows(v, name, d))
		_, progress, code := v.Try("m1", "volume", "backup")
		if code != 0 || strings.Contains(progress, "it's secret") || (i > 0 && strings.Contains(progress, "pause")) {
			t.Fatalf("exit %d\n%s", code, progress)
		}
	}
	killBaseBackups(v, name)

	all := backups(v, name)
	if len(all) != rounds || acknowledged[rounds-1][1] <= acknowledged[0][1] {
		t.Fatalf("%d backups under the writes %v", len(all), acknowledged)
	}
	for i, want := range acknowledged {
		b := all[rounds-1-i]
		if b.Method != volumes.BaseBackup || len(b.Parts) != 3 {
			t.Errorf("backup %d has the method %s and %d parts", i, b.Method, len(b.Parts))
		}
		v.Must(v.Confirmed(name, "--keep-old", "--wait", "3m", "--at", b.Finished.Format(time.RFC3339Nano))...)
		if got := countRows(v, name, d); len(got) != 2 || got[0] < want[0] || got[1] < want[1] {
			t.Errorf("backup %d has %v rows, but %v were acknowledged before it", i, got, want)
		}
		if out, code := v.InTask(name, "", d.check); code != 0 {
			t.Errorf("backup %d fails the check:\n%s", i, out)
		}
		v.Shell("m1", "docker container prune --force") // it only saves space
		v.Succeed("m1", "rm -r "+v.VolumeDir("m1", "*")+".swarmdr-old-*")
	}
	loadEarlierDump(v, name)
}

func killBaseBackups(v *e2e.VolumeRig, name string) {
	hasSlot := func() bool {
		found, _ := filepath.Glob(v.VolumeDir("m1", name) + "/pg_replslot/swarmdr_*")
		return len(found) > 0
	}
	for _, who := range []e2e.Victim{e2e.TheCommand, e2e.Everything} {
		v.KillAt("waiting for a checkpoint", who, "volume", "backup") // that step follows the creation of the slot
		v.WaitFor("the slot to be removed", func() bool { return !hasSlot() })
		v.AwaitInTask(name, asOwner+`psql -Atc "SELECT count(*) FROM pg_stat_activity WHERE application_name = 'swarmdr'" app | grep -x 0`)
	}
}

// loadEarlierDump loads the built-in dump of ad237dbe, while PGHOST names another server.
func loadEarlierDump(v *e2e.VolumeRig, name string) {
	dump, err := filepath.Abs("../../../../testfixtures/volumes/ad237dbe/files/dump.sql")
	v.Check(err)
	v.AwaitInTask(name, asOwner+`psql -c 'CREATE DATABASE "From init"' app`)
	builtIn, _ := node.BuiltInDumpFor(node.PostgreSQL)
	v.Succeed("m1", "docker exec -i -e PGHOST=/tmp/original "+e2e.ContainerOf(name)+" sh -c "+sanitize.ShellWord(builtIn.Restore)+" <"+dump)
	if out, _ := v.InTask(name, "", asOwner+`psql -Atc 'SELECT count(*) FROM orders' app`); strings.TrimSpace(out) != "3" {
		v.Errorf("the dump has loaded %s", out)
	}
	if out := v.AwaitInTask(name, asOwner+`psql -Atc 'SELECT datname FROM pg_database' app`); strings.Contains(out, "From init") {
		v.Errorf("a database that the dump lacks has stayed:\n%s", out)
	}
}
