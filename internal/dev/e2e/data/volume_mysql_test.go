package data_test

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/docker/lab"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// mysqlRig is one manager, whose services start with testdata/mysql-entrypoint.sh.
type mysqlRig struct {
	*e2e.VolumeRig
	kit string
}

const (
	// otherServer leads a client to the service "other" on the host's network, which has the same password.
	otherServer = `--network host --config source=client,target=/etc/my.cnf ` +
		`--env MYSQL_HOST=127.0.0.1 --env MARIADB_HOST=127.0.0.1 --env MYSQL_TCP_PORT=3306 --env MYSQL_UNIX_PORT=/none`
	// ownSettings prints what a load changes.
	ownSettings = `SELECT @@max_allowed_packet, @@log_bin_trust_function_creators`
)

// TestMySQLDumps loads the built-in dumps of servers with unusual settings, and follows the advice about such dumps.
func TestMySQLDumps(t *testing.T) {
	tier.Need(t, tier.E2E)
	r := newMySQLRig(t)
	const password, random = "--env MYSQL_ROOT_PASSWORD=rootpass ", "--env MYSQL_RANDOM_ROOT_PASSWORD=1 "
	r.create("other", password+"--network host --label swarmdr.backup=false "+databaseImage, "")
	r.create("mariadb", password+otherServer+" --label swarmdr.backup.restore.isolate=false "+databaseImage, "--port 3307 --socket /tmp/own.sock --log-bin=log")
	r.create("mysql", password+"--config source=server,target=/etc/my.cnf swarmdr/mysql:1", "")
	r.create("paused", random+databaseImage, "")
	r.create("supplied", random+databaseImage, "")
	rowBytes := map[string]int{"mariadb": 9 << 20, "mysql": 33 << 20} // twice that exceeds the server's limit
	settings := map[string]string{}
	for name, size := range rowBytes {
		settings[name] = r.sql(name, ownSettings)
		r.sql(name, fmt.Sprintf(`SET GLOBAL log_bin_trust_function_creators = ON; CREATE FUNCTION f(x int) RETURNS int RETURN x + 1;
			CREATE TABLE t (b longblob); INSERT INTO t VALUES (repeat('x', %d)); CREATE USER clerk@localhost; GRANT ALL ON wordpress.* TO clerk@localhost`, size))
	}
	r.sql("other", "CREATE TABLE untouched (n int)")
	const check = `mariadb --defaults-file=/var/lib/mysql/.my-healthcheck.cnf -h localhost -S /tmp/own.sock --protocol socket -e "SELECT 1" && ` +
		`mariadb --no-defaults -h localhost -S /tmp/own.sock --protocol socket -u clerk -e "SELECT count(*) FROM wordpress.t"`
	r.Succeed("m1", "docker service update --quiet --health-interval 1s --health-start-period 20s --health-cmd '"+check+"' mariadb")
	for _, name := range []string{"mariadb", "paused", "supplied"} {
		r.sql(name, "SELECT 1")
	}
	specs := r.containerSpecs()

	r.Must("volume", "policy", "--exclude", "image:swarmdr/databases", "--exclude", "image:swarmdr/mysql", "--set", "*:pause.max=1ms")
	if out := r.Fails("root's password", "volume", "backup"); strings.Contains(out, "denied") {
		t.Errorf("the failure quotes the command:\n%s", out)
	}
	r.Must("backup", "--mode", "hot")

	for name, size := range rowBytes {
		r.Must(r.confirmed(name)...)
		if got := r.sql(name, "SELECT f(length(b)) FROM t"); got != fmt.Sprintln(size+1) {
			t.Errorf("%s has a row of %q bytes", name, got)
		}
		if got := r.sql(name, ownSettings); got != settings[name] {
			t.Errorf("%s has the settings %q after the load, want %q", name, got, settings[name])
		}
	}
	r.WaitFor("the health check to pass", func() bool { return len(r.RunningOn("mariadb")) == 1 })
	if got := r.containerSpecs(); got != specs {
		t.Errorf("the services have\n%s\nwant\n%s", got, specs)
	}
	if got := r.sql("other", "SHOW TABLES"); got != "untouched\n" {
		t.Errorf("the other server has the tables %q", got)
	}

	r.follow("paused", "root's password", "swarmdr volume policy", "swarmdr volume backup")
	r.wantDataProtected("paused")
	r.follow("supplied", "root's password", "docker secret create", "docker service update", "swarmdr volume backup")
	r.Must(r.confirmed("supplied")...)
	r.sql("supplied", "SELECT 1")
	r.follow("supplied", inventory.UntestedDump, "swarmdr volume policy", "swarmdr volume backup")
	r.wantDataProtected("supplied")

	r.wantAtRisk("drill --volumes", "mariadb", "mysql")
	r.follow("mariadb", inventory.UntestedDump, "swarmdr drill")
	r.wantDataProtected("mariadb")
	r.wantAtRisk("drill --volumes", "mysql")
	r.wantDataProtected("mariadb")

	r.Succeed("m1", "docker swarm leave --force")
	r.WaitFor("the volumes to be removed", func() bool {
		_, code := r.Shell("m1", "docker ps --all --quiet | xargs -r docker rm --force; docker volume ls --quiet | xargs -r docker volume rm")
		return code == 0
	})
	r.LoseWithSettings(r.Configs)
	r.wantAtRisk("recover plan", "mysql")
}

// TestDumpAfterMigrations loads dumps into servers whose init script creates the schema of the first day.
// DROP DATABASE cannot remove a directory with an exported file, or the mounts below MariaDB's data directory.
func TestDumpAfterMigrations(t *testing.T) {
	tier.Need(t, tier.E2E)
	const (
		firstDay = "CREATE TABLE clients (id int PRIMARY KEY); CREATE TABLE purchases (client int, CONSTRAINT buyer FOREIGN KEY (client) REFERENCES clients (id));" +
			"CREATE VIEW totals AS SELECT count(*) FROM purchases; CREATE DATABASE `dé``mo`; CREATE TABLE `dé``mo`.logins (name text); DO sleep(3);" +
			"CREATE DATABASE exports; CREATE TABLE exports.jobs (n int); CREATE VIEW exports.pending AS SELECT 1; SELECT 1 INTO OUTFILE '/var/lib/mysql/exports/first.txt';" +
			"CREATE DATABASE IF NOT EXISTS `own-disk`; CREATE TABLE `own-disk`.drafts (n int); CREATE DATABASE SYS"
		migrations = "DROP VIEW totals; ALTER TABLE purchases DROP FOREIGN KEY buyer; RENAME TABLE purchases TO orders;" +
			"ALTER TABLE clients MODIFY id bigint; INSERT INTO clients VALUES (5000000000); DROP DATABASE \\`dé\\`\\`mo\\`;" +
			"DROP VIEW exports.pending; RENAME TABLE exports.jobs TO exports.done; DROP TABLE \\`own-disk\\`.drafts;" +
			"DROP DATABASE SYS; CREATE DATABASE Sys; CREATE TABLE Sys.settings (n int);" +
			"CREATE PROCEDURE report() SELECT 1; CREATE FUNCTION total() RETURNS int DETERMINISTIC RETURN 1; CREATE USER clerk;" +
			"GRANT EXECUTE ON PROCEDURE report TO clerk; GRANT EXECUTE ON FUNCTION total TO clerk"
		contents = "SHOW DATABASES; SHOW FULL TABLES; SHOW CREATE TABLE clients; SHOW CREATE TABLE orders; SELECT id FROM clients; SHOW GRANTS FOR clerk;" +
			"SELECT table_schema, table_name FROM information_schema.tables WHERE table_schema IN ('exports', 'own-disk') OR table_name = 'settings' ORDER BY 2"
		mounts = "--mount src=nightly,dst=/var/lib/mysql/backup --mount src=weekly,dst=/var/lib/mysql/archive/weekly " +
			"--mount src=own,dst=/var/lib/mysql/own@002ddisk --mount type=tmpfs,dst=/var/lib/mysql/lost+found "
		nightly = "/var/lib/mysql/backup/nightly.BAK" // DROP DATABASE would delete it
	)
	r := newMySQLRig(t)
	r.Write(r.Dir+"/init.sql", firstDay)

	r.Succeed("m1", "docker config create init.sql init.sql")
	const flags = "--env MYSQL_ROOT_PASSWORD=rootpass --config init.sql "
	r.create("mariadb", flags+mounts+databaseImage, "")
	r.create("mysql", flags+"--config source=server,target=/etc/my.cnf swarmdr/mysql:1", "--secure-file-priv=/var/lib/mysql")
	want := map[string]string{}
	for _, name := range []string{"mariadb", "mysql"} {
		r.sql(name, migrations)
		want[name] = r.sql(name, contents)
	}
	r.AwaitInTask("mariadb", "echo rows >"+nightly)
	r.Must("volume", "policy", "--exclude", "image:swarmdr/databases", "--exclude", "image:swarmdr/mysql", "--set", "*:pause.max=1ms")
	if out := r.Must("volume", "backup"); strings.Count(out, "method dump") != len(want) {
		t.Fatalf("want two dumps:\n%s", out)
	}

	for name := range want {
		r.Must(r.confirmed(name)...)
		if got := r.sql(name, contents); got != want[name] {
			t.Errorf("%s has\n%s\nwant\n%s", name, got, want[name])
		}
	}
	if got, _ := r.InTask("mariadb", "", "cat "+nightly); got != "rows\n" {
		t.Errorf("the file in the mount has %q", got)
	}
}

func newMySQLRig(t *testing.T) *mysqlRig {
	if _, err := os.Stat(cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers") + "/mysql"); err != nil {
		tier.Missing(t, "MySQL")
	}
	v := newFastRig(t, lab.Options{Managers: 1})
	v.Configs = v.BareConfigs()
	r := &mysqlRig{v, filepath.Join(v.Dir, "kit.txt")}
	r.ImportImage(databaseImage, "databases")
	script := exec.Command(e2e.Root + "/testfixtures/mysql-image.sh")
	script.Stderr = os.Stderr
	archive, err := script.Output()
	r.Check(err)
	r.Succeed("m1", "docker import "+strings.TrimSpace(string(archive))+" swarmdr/mysql:1")
	r.Write(r.Dir+"/start", r.Read("testdata/mysql-entrypoint.sh"))
	r.Succeed("m1", "docker config create start start")
	r.Succeed("m1", `printf '[client]\nhost=127.0.0.1\nport=3306\nprotocol=tcp\n' | docker config create client -`)
	r.Succeed("m1", `printf '[mysqld]\nport=3308\nsocket=/tmp/own.sock\nmysqlx=OFF\ninnodb_redo_log_capacity=32M\n' | docker config create server -`)
	r.Write(r.Dir+"/PASSWORDFILE", "generated\n")
	r.SetUp("m1", "--store", r.Store(), "--new-kit", r.kit, "--volumes", "all")
	return r
}

// create takes flags that end with the image.
func (r *mysqlRig) create(name, flags, arguments string) {
	socket := "/run/mysqld/mysqld.sock"
	if strings.Contains(flags, "/etc/my.cnf") {
		socket = "/tmp/own.sock"
	}
	r.Succeed("m1", fmt.Sprintf("docker service create --detach --no-resolve-image --stop-signal KILL --restart-delay 1s --name %s "+
		"--mount src=%[1]s,dst=/var/lib/mysql --config start --env SOCKET=%s %s bash /start %s", name, socket, flags, arguments))
}

// sql waits for the final server.
func (r *mysqlRig) sql(service, statements string) string {
	r.Helper()
	const client = `MYSQL_PWD=${MYSQL_ROOT_PASSWORD:-generated} $(command -v mariadb || command -v mysql) --no-defaults -h localhost --protocol socket -S $SOCKET -u root -N wordpress -e `
	r.AwaitInTask(service, "grep -q ^m /proc/1/comm && "+client+`"SELECT 1"`)
	out, code := r.InTask(service, "", client+`"`+statements+`"`)
	if code != 0 {
		r.Fatalf("in %s: %s", service, out)
	}
	return out
}

func (r *mysqlRig) containerSpecs() string {
	return r.Succeed("m1", "docker service inspect --format '{{json .Spec.Labels}} {{json .Spec.TaskTemplate.ContainerSpec.Healthcheck}}' mariadb mysql")
}

func (r *mysqlRig) confirmed(service string) []string {
	args := []string{"volume", "restore", service, "--kit", r.kit, "--keep-old"}
	_, rest, _ := strings.Cut(r.Fails("needs a confirmation", args...), " --confirm ")
	token, _, _ := strings.Cut(rest, " ")
	return append(args, "--confirm", token)
}

// finding returns the text about a service that has these words, or "".
func (r *mysqlRig) finding(service, words string) string {
	for _, f := range r.ReadStatus("m1").Problems {
		if f.Subject == service && strings.Contains(f.Text, words) {
			return f.Text
		}
	}
	return ""
}

// follow runs those commands of a finding that begin with the prefixes. They must end the finding.
func (r *mysqlRig) follow(service, words string, prefixes ...string) {
	r.Helper()
	text := r.finding(service, words)
	for _, prefix := range prefixes {
		printed := regexp.MustCompile("`(" + prefix + " .*?)`").FindStringSubmatch(text)
		if printed == nil {
			r.Fatalf("the finding about %s has no command %q: %q", service, prefix, text)
		}
		r.Succeed("m1", strings.Replace(printed[1], " FILE", " "+r.kit, 1))
		if prefix == "docker service update" {
			r.AwaitInTask(service, "test -e /run/secrets/*")
			r.sql(service, "SELECT 1")
		}
	}
	if left := r.finding(service, words); left != "" {
		r.Errorf("the finding has not ended: %s", left)
	}
}

// wantDataProtected relies on the verdict naming its worst need, which must be the image that the test has excluded.
func (r *mysqlRig) wantDataProtected(service string) {
	r.Helper()
	all := r.ReadStatus("m1").Protection
	if !slices.ContainsFunc(all, func(p health.Protection) bool {
		return p.Service == service && p.State == inventory.Excluded && strings.HasPrefix(p.Reason, "its image")
	}) {
		r.Errorf("the data of service %s is not protected: %v", service, all)
	}
}

func (r *mysqlRig) wantAtRisk(command string, want ...string) {
	r.Helper()
	var report struct {
		AtRisk []health.Protection `json:"at_risk"`
	}
	out, stderr, _ := r.Try("m1", append(strings.Fields(command), "--kit", r.kit, "-o", "json")...)
	r.Log(stderr)
	r.Decode(out, &report)
	if !slices.Equal(health.ServicesIn(report.AtRisk, health.NotKnown), want) || len(report.AtRisk) != len(want) {
		r.Errorf("%s has %v at risk, want %q", command, report.AtRisk, want)
	}
}
