package node

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestServerIdentities(t *testing.T) {
	const uuid = "3e11fa47-71ca-11e1-9e33-c80aa9429562"
	dir := t.TempDir()
	for name, text := range map[string]string{
		"18/docker/PG_VERSION": "", "18/docker/global/pg_control": "\x07\x00\x00\x00\x00\x00\x00\x00state",
		"mysql/ibdata1": "", "mysql/auto.cnf": "[auto]\nserver-uuid=" + uuid + "\n",
		"copy/ibdata1": "", "copy/auto.cnf": "server-uuid=" + uuid,
		"maria/ibdata1": "", "maria/aria_log_control": "\xfe\xfe\x0c\x01" + strings.Repeat("\xab", 30),
		"skipped/PG_VERSION": "", "skipped/global/pg_control": "12345678",
		"short/PG_VERSION": "", "short/global/pg_control": "1",
		"18/docker/base/5/1259": "", "18/docker/base/16384/1259": "", "18/docker/base/pgsql_tmp/1": "",
		"mysql/shop/orders.ibd": "", "mysql/sys/a": "", "mysql/mysql/a": "", "mysql/#innodb_redo/a": "", "mysql/performance_schema/a": "",
		"fifo/ibdata1": "", "link/PG_VERSION": "",
	} {
		require.WriteFile(t, filepath.Join(dir, name), text)
	}
	require.NoError(t, syscall.Mkfifo(dir+"/fifo/auto.cnf", 0o600))
	require.NoError(t, os.Symlink(dir+"/skipped/global", dir+"/link/global"))
	for i := range maxServerDirs {
		require.NoError(t, os.MkdirAll(fmt.Sprintf("%s/0-uploads/%d", dir, i), 0o700))
	}
	want := []string{"MariaDB " + strings.Repeat("ab", 16), "MySQL " + uuid, "PostgreSQL 7"}
	servers, databases := findServers(dir, []string{dir + "/skipped"})
	if !slices.Equal(servers, want) {
		t.Errorf("got %q, want %q", servers, want)
	}
	if want := firstDistinct([]string{digest("16384"), digest("shop")}); !slices.Equal(databases, want) {
		t.Errorf("got the databases %q, want %q", databases, want)
	}
}

// realServer has shell commands that run in the parent of the directory data. write fails until the server is ready.
type realServer struct {
	initialize, start, write string
	// databases is the number of databases that write creates, and that the files show.
	databases int
}

func realServers() map[string]realServer {
	const (
		asNobody = "setpriv --reuid 65534 --regid 65534 --clear-groups "
		mysqld   = "mysqld --no-defaults --user=root --datadir=$PWD/data --innodb-redo-log-capacity=8M --performance-schema=OFF"
		maria    = " --no-defaults --user=root --datadir=/data --innodb-log-file-size=8M"
		sql      = ` --no-defaults --user=root --host=127.0.0.1 -e 'CREATE DATABASE IF NOT EXISTS a; CREATE TABLE IF NOT EXISTS a.t (n int); INSERT INTO a.t VALUES (1)'`
	)
	postgres := realServer{
		"chown 65534 data; " + asNobody + "initdb --no-sync -U a data",
		asNobody + "postgres -D data -k '' -h 127.0.0.1",
		"psql -h 127.0.0.1 postgres a -c 'CREATE TABLE IF NOT EXISTS t (n int); INSERT INTO t VALUES (1)'",
		0,
	}
	return map[string]realServer{
		"postgresql-13": postgres,
		"postgresql-18": postgres,
		"mysql":         {mysqld + " --initialize-insecure", mysqld + " --socket=socket --mysqlx=OFF", "mysql" + sql, 1},
		"mariadb": {
			"chroot . mariadb-install-db" + maria + " --auth-root-authentication-method=normal --skip-test-db --cross-bootstrap",
			"chroot . mariadbd" + maria + " --socket=/tmp/socket --skip-name-resolve",
			"chroot . mariadb" + sql,
			1,
		},
		"mongodb": {
			":",
			// The diagnostics call statfs on each mount, so a mount that another test blocks would keep mongod from exiting.
			"mongod --dbpath data --nounixsocket --setParameter diagnosticDataCollectionEnabled=false",
			`mongo --norc --eval 'assert.writeOK(db.t.insert({}, {writeConcern: {j: true}}))'`,
			0,
		},
	}
}

func TestIdentitiesOfRealServers(t *testing.T) {
	tier.Need(t, tier.E2E)
	tier.NeedRoot(t)
	for name, s := range realServers() {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := require.TempDir(t)
			path := installServer(t, name, dir)
			// The namespaces keep the server off the network, and kill its processes when the script exits.
			after := func(script string) string {
				ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
				defer cancel()
				cmd := exec.CommandContext(ctx, "unshare", "--net", "--pid", "--ipc", "--mount-proc", "--kill-child", "bash", "-ec", "ip link set lo up; "+script)
				cmd.Dir, cmd.Env = dir, []string{"PATH=" + path, "HOME=" + dir}
				if out, err := cmd.CombinedOutput(); err != nil {
					t.Fatalf("%s: %v\n%s", script, err, out)
				}
				servers, databases := findServers(dir+"/data", nil)
				if len(databases) != s.databases {
					t.Errorf("got %d databases of users, want %d", len(databases), s.databases)
				}
				return strings.Join(servers, ", ")
			}
			initialize := "rm -rf data; mkdir data; " + s.initialize + "; "
			// The lock files have process IDs, which the next namespace uses again.
			crash := "rm -f data/postmaster.pid data/socket.lock; " + s.start + " & until " + s.write + "; do kill -0 $!; sleep 0.5; done"
			serve := crash + "; kill $!; wait $!"

			first := after(initialize + serve)
			t.Log(first)
			if first == "" && name == "mongodb" && birthTime(dir).IsZero() {
				tier.Missing(t, "a temporary directory with birth times")
			}
			steps := []string{crash, serve}
			if !strings.HasPrefix(first, "created ") {
				steps = append(steps, "mv data old; cp -a --no-preserve=timestamps old data; "+serve)
			}
			for _, script := range steps {
				if got := after(script); got != first {
					t.Errorf("got %q, want %q, after: %s", got, first, script)
				}
			}
			if second := after(initialize + serve); first == "" || second == "" || second == first {
				t.Errorf("two initializations have the identities %q and %q", first, second)
			}
		})
	}
}

// installServer returns the PATH of a server. MariaDB exists only as an image, which it unpacks into dir.
func installServer(t *testing.T, name, dir string) string {
	const system = "/usr/sbin:/usr/bin:/sbin:/bin"
	require.NoError(t, os.Chmod(dir, 0o755))
	if name == "mariadb" {
		tier.NeedCommands(t, "mmdebstrap")
		archive, err := exec.CommandContext(t.Context(), "../../../../testfixtures/postgres-image.sh", "databases").Output()
		require.NoError(t, err)
		require.NoError(t, exec.CommandContext(t.Context(), "tar", "-C", dir, "-xf", strings.TrimSpace(string(archive))).Run())
		require.WriteFile(t, dir+"/dev/null", "")
		return system
	}
	bin := filepath.Join(cmp.Or(os.Getenv("SWARMDR_SERVERS"), "/var/cache/swarmdr/servers"), name, "bin")
	if !isDir(bin) {
		tier.Missing(t, "testfixtures/setup.sh e2e, with micromamba")
	}
	return bin + ":" + system
}
