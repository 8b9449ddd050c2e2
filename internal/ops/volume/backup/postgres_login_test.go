package backup_test

import "testing"

func TestBaseBackupWithPeerAuthentication(t *testing.T) {
	t.Parallel()
	w := newPostgresWorld(t, 18)
	s := w.newServer(w.dir("data"))
	s.sql("CREATE EXTENSION amcheck", createTable, "INSERT INTO t VALUES (1)", "CREATE ROLE admin SUPERUSER LOGIN PASSWORD $$"+postgresPassword+"$$")
	s.stop()
	w.Write(s.dir, files{"pg_hba.conf": "local all admin peer\nlocal all all scram-sha-256\nhost all all 127.0.0.0/8 scram-sha-256\n"})
	w.variables = append(w.variables, "POSTGRES_USER=admin")
	s.start("-h", "127.0.65.44")
	w.deployOn(s.dir)
	s.write()
	w.baseBackup()
	s.restore(1)
}
