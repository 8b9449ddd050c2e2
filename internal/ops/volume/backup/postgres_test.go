package backup_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/internal/sys/durable"
)

// TestBaseBackup has separate mounts for the WAL and a tablespace, and variables and settings that would break the session.
func TestBaseBackup(t *testing.T) {
	for version := 13; version <= 18; version++ {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			t.Parallel()
			testBaseBackup(newPostgresWorld(t, version))
		})
	}
}

func testBaseBackup(w *postgresWorld) {
	data, wal, space, uploads := w.dir("data"), w.dir("wal"), w.dir("space"), w.dir("uploads")
	s := w.newServer(w.dir("data/[18]/docker"), "--waldir="+wal)
	s.sql("CREATE TABLESPACE space LOCATION '"+space+"'", "CREATE EXTENSION amcheck", createTable+" TABLESPACE space",
		"CREATE UNLOGGED TABLE cache (n int)", "CREATE ROLE hurried SUPERUSER LOGIN PASSWORD $$"+postgresPassword+"$$",
		`DO $$DECLARE n text; BEGIN FOR n IN SELECT name FROM pg_settings WHERE name ~ '^(statement|transaction|idle_session)_timeout$'
			LOOP EXECUTE format('ALTER ROLE hurried SET %s = 1', n); END LOOP; END$$`)
	w.Write(w.node.Dir, files{".psqlrc": `\echo hello`})
	w.variables = append(w.variables, "POSTGRES_USER=hurried", "HOME="+w.node.Dir, "PGHOST="+w.node.Dir, "PGPORT=1",
		"PGSERVICE=none", "PGOPTIONS=-c none=1", "PGDATABASE=none", "PGTARGETSESSIONATTRS=standby")
	w.Write(s.dir, files{"server.key": "key"})
	w.Write(uploads, files{"photo": "1"})
	require.NoError(w, os.Chown(s.dir+"/server.key", postgresUser, postgresUser))
	w.deployOn(data, wal, space, uploads)
	s.write()

	w.baseBackup()
	// Without the slot, these checkpoints would recycle the WAL of the backup.
	w.during(walUpload, func() { s.sql("SELECT pg_switch_wal()", "CHECKPOINT", "SELECT pg_switch_wal()", "CHECKPOINT") })
	w.during(liveUpload, func() {
		s.sql("CREATE TABLE late AS SELECT generate_series(1, 20000)", "CHECKPOINT", "VACUUM FULL late")
	})
	acknowledged := s.rows()
	b := w.baseBackup()
	if w.CountSteps("pause") > 0 {
		w.Errorf("a pause was considered again: %q", w.Steps)
	}
	record, err := os.ReadFile(filepath.Join(w.Store, "volume-index", w.Cluster, b.Name()+".txt"))
	if err != nil || !strings.HasPrefix(string(record), "swarmdr volume backup 3\n") {
		w.Errorf("an earlier release could restore the live copy alone: %v", err)
	}
	if len(b.Warnings) != 1 || !strings.Contains(b.Warnings[0], "unlogged") || !b.Instant {
		w.Errorf("got the backup %+v", b)
	}
	s.wantNoSession()
	w.WantStatus("db=protected")
	require.NoError(w, w.Drill())
	listed, err := volumerestore.ReadFiles(w.Context(), w.Host, "db", []string{"backup_label", "pg_control"}, w.RestoreOptions(volumerestore.Options{Cluster: w.Cluster}))
	if err != nil || len(listed.Entries) != 2 {
		w.Errorf("volume ls has %+v: %v", listed, err)
	}
	s.restore(acknowledged)
	if got := s.sql("SELECT count(*), pg_read_file('server.key') FROM late"); got != "20000|key" {
		w.Errorf("the restore has %s", got)
	}
	w.Want(uploads, files{"photo": "1"})
}

func TestBaseBackupOfStandby(t *testing.T) {
	for _, version := range []int{13, 18} {
		t.Run(fmt.Sprint(version), func(t *testing.T) {
			t.Parallel()
			w := newPostgresWorld(t, version)
			primary := w.newServer(w.dir("primary"))
			primary.sql("CREATE EXTENSION amcheck", createTable, "ALTER SYSTEM SET wal_keep_size = '100MB'", "SELECT pg_reload_conf()")
			standby := w.serverIn(w.dir("standby/[18]/docker"))
			require.NoError(t, os.Chmod(standby.dir, 0o700))
			primary.write()
			primary.run("pg_basebackup", "--no-sync", "--checkpoint=fast", "--write-recovery-conf", "--pgdata", standby.dir)
			standby.start("--wal_keep_size=0")
			w.deployOn(w.dir("standby"))
			w.during(liveUpload, func() {
				primary.sql("CREATE TABLE late AS SELECT generate_series(1, 20000)", "CHECKPOINT")
				standby.await("pg_last_wal_replay_lsn() >= '" + primary.sql("SELECT pg_current_wal_flush_lsn()") + "'")
				standby.sql("CHECKPOINT")
			})
			acknowledged := standby.rows()
			w.baseBackup()
			primary.stop()
			standby.restore(acknowledged)
			if got := standby.sql("SELECT pg_is_in_recovery(), count(*) FROM late"); got != "t|20000" {
				t.Errorf("the restored standby has %s", got)
			}
		})
	}
}

// TestBaseBackupRefuses wants a failure that lasts and names the ways out, no backup, and no session.
func TestBaseBackupRefuses(t *testing.T) {
	t.Parallel()
	w := newPostgresWorld(t, 18)
	s := w.newServer(w.dir("data"))
	s.sql(createTable)
	w.deployOn(s.dir)
	restart := func(settings ...string) {
		s.stop()
		s.start(settings...)
	}
	for i := range 30 {
		keepWriting(w.world, fmt.Sprint(s.dir, "/busy-", i))
	}
	refuses := func(words string) {
		t.Helper()
		outcomes, err := w.TryBackUp(volumebackup.Options{})
		w.WantError(err, words)
		w.WantError(err, "--set db:pause.max=")
		if outcomes[0].Backup != nil || !w.State.Policy.Runs.Failures["db"].Lasting {
			t.Errorf("got %+v and %+v", outcomes[0].Backup, w.State.Policy.Runs.Failures)
		}
		s.wantNoSession()
	}

	created := time.Now().Add(-time.Hour)
	w.Change(func() { w.State.Tasks[0].Created = created })
	restart("--wal_level=minimal", "--max_wal_senders=0")
	refuses("wal_level=replica")
	restart("--max_replication_slots=0")
	refuses("max_replication_slots")

	// A new task may still be starting, so the agent must try again.
	w.Change(func() { w.State.Tasks[0].Created = time.Now() })
	if _, err := w.TryBackUp(volumebackup.Options{}); err == nil || w.State.Policy.Runs.Failures["db"].Lasting {
		t.Errorf("a new task has the error %v and the failures %+v", err, w.State.Policy.Runs.Failures)
	}
	w.Change(func() { w.State.Tasks[0].Created = created })

	restart("--max_slot_wal_keep_size=1MB")
	w.during(walUpload, func() {
		for range 8 {
			s.sql("INSERT INTO t SELECT count(*) + 1 FROM t", "SELECT pg_switch_wal()", "CHECKPOINT")
		}
	})
	refuses("max_slot_wal_keep_size")

	restart()
	s.sql("CREATE TABLESPACE outside LOCATION '" + w.dir("outside") + "'")
	refuses("outside of the mounts")
	s.sql("DROP TABLESPACE outside")
	w.during(liveUpload, func() { s.sql("CREATE TABLESPACE late LOCATION '" + w.dir("late") + "'") })
	refuses("outside of the mounts")
	s.sql("DROP TABLESPACE late")

	other := w.newServer(w.dir("other"))
	pid, err := os.ReadFile(s.dir + "/postmaster.pid")
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(s.dir+"/postmaster.pid", []byte(strings.Replace(string(pid), s.socket, other.socket, 1)), 0o600))
	refuses("does not use the data directory")
	other.wantNoSession()
	other.stop()

	restart()
	w.during(liveUpload, func() { // the upload stalls until the slot is gone
		for free := uint64(1 << 30); free > 250<<20 && s.sql("SELECT count(*) FROM pg_replication_slots") == "1"; {
			s.sql(`SELECT count(pg_logical_emit_message(true, '', repeat('x', 1000000))) FROM generate_series(1, 8)`)
			free, _ = durable.Free(s.dir)
		}
		s.wantNoSession()
	})
	refuses(node.ErrNoSpace.Error())
}

// TestBaseBackupWithOtherDatabaseInItsMount has a server whose changes would not fit into the pause.
func TestBaseBackupWithOtherDatabaseInItsMount(t *testing.T) {
	t.Parallel()
	w := newPostgresWorld(t, 18)
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{Set: []string{"db:pause.max=1s"}})
	all := w.dir("all")
	s := w.newServer(w.dir("all/postgres"))
	s.sql("CREATE EXTENSION amcheck", createTable)
	w.Write(all, files{"cache/WiredTiger": "1", "cache/old": "1", "notes": "1"})
	w.deployOn(all)
	s.write()
	for i := range 25000 { // too many changes for the pause
		require.NoError(t, os.WriteFile(fmt.Sprint(s.dir, "/pg_stat_tmp/", i), nil, 0o644))
	}
	// The files change during each upload for the pause, because a slow upload is followed by a second one.
	w.node.Host.Config.Volumes.Restic = writeProgram(t, fmt.Sprintf(`#!/bin/sh
case "$*" in *%s* | *%s*) ;; *' backup '*) chmod -R a+r '%s/pg_stat_tmp';; esac
exec '%s' "$@"
`, liveUpload, walUpload, s.dir, w.node.Host.Config.Volumes.Restic))
	w.during(liveUpload, func() {
		w.Empty(s.dir + "/pg_stat_tmp")
		s.sql("CREATE TABLE late AS SELECT generate_series(1, 20000)", "CHECKPOINT", "VACUUM FULL late")
		w.Write(all, files{"cache/WiredTiger": "2"})
	})
	w.node.OnEvent = func(event string) {
		if strings.HasPrefix(event, "pause") {
			w.Write(all, files{"cache/WiredTiger": "paused", "notes": "paused"})
			require.NoError(t, os.RemoveAll(all+"/cache/old"))
		}
	}
	acknowledged := s.rows()
	if b := w.baseBackup(); b.NotInstant != "" {
		t.Errorf("got the backup %+v", b)
	}
	s.restore(acknowledged)
	w.Want(all+"/cache", files{"WiredTiger": "paused"})
	if got := s.sql("SELECT count(*), pg_read_file('" + all + "/notes') FROM late"); got != "20000|paused" {
		t.Errorf("the restore has %s", got)
	}
}

// TestBaseBackupOverTCP also has a file beside the server that changes during the backup.
func TestBaseBackupOverTCP(t *testing.T) {
	t.Parallel()
	w := newPostgresWorld(t, 18)
	s := w.newServer(w.dir("all/postgres"))
	s.sql("CREATE EXTENSION amcheck", createTable, "INSERT INTO t VALUES (1)")
	s.stop()
	s.host = "127.0.65.43"
	s.start("-k", "", "-h", s.host)
	w.deployOn(w.dir("all"))
	s.write()
	keepWriting(w.world, w.dir("all")+"/notes")
	w.node.OnEvent = func(string) { time.Sleep(10 * time.Millisecond) } // no pause fits
	if b := w.BackUp("")[0].Backup; b.Method != volumes.BaseBackup || len(b.Unsafe) != 1 || !strings.Contains(b.NotInstant, "other files") {
		t.Errorf("the backup does not name the file that has changed: %+v", b)
	}
	s.host = ""
	s.restore(1)
}

// TestDumpStaysInItsContainer runs the restore command for the dumps of ad237dbe, while the variables name another server.
func TestDumpStaysInItsContainer(t *testing.T) {
	t.Parallel()
	builtIn, _ := node.BuiltInDumpFor(node.PostgreSQL)
	command, err := workload.ParseCommand(builtIn.Restore)
	require.NoError(t, err)
	w := newWorld(t, "n1")
	w.Nodes["n1"].Run("db", "db")
	// The programs stand for those of the image, and print the variables of libpq.
	bin := t.TempDir()
	for name, script := range map[string]string{"pg_isready": "env | grep ^PG >>$LOG", "psql": "env | grep ^PG >>$LOG; cat >$LOG.sql"} {
		require.NoError(t, os.Symlink(writeProgram(t, "#!/bin/sh\n"+script), filepath.Join(bin, name)))
	}
	variables := []string{"env", "-i", "PATH=" + bin + ":/usr/bin:/bin", "LOG=" + bin + "/log", "POSTGRES_USER=owner"}
	for _, name := range []string{"PGHOST", "PGHOSTADDR", "PGSERVICE", "PGSERVICEFILE", "PGOPTIONS", "PGDATABASE", "PGUSER"} {
		variables = append(variables, name+"=original")
	}
	require.NoError(t, w.Nodes["n1"].Exec(t.Context(), "db", append(variables, command...), strings.NewReader("SELECT 1;\n"), nil))
	got := seenFiles(w, bin)
	if strings.Contains(got["log"], "original") || strings.Count(got["log"], "PGUSER=owner") != 3 || got["log.sql"] != "SELECT 1;\n" {
		t.Errorf("the programs have got %q and the variables\n%s", got["log.sql"], got["log"])
	}
}
