package node

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
)

func TestDatabaseLogs(t *testing.T) {
	for data, logs := range map[string]string{
		"app.db my-journal":               "app.db-wal app.db-shm app.db-journal",
		"ibdata1 binlog.index shop/t.ibd": "binlog.000007 ib_logfile0 #innodb_redo/#ib_redo9_tmp undo_001 ibtmp1 aria_log.00000001 db-slow.log",
		"WiredTiger.wt collection-0.wt":   "journal/WiredTigerLog.0000000001 diagnostic.data/metrics.interim",
		"CURRENT 000005.ldb":              "000006.log LOG.old MANIFEST-000004",
		"index/_0.cfs":                    "translog/translog-3.tlog",
		"snap/db":                         "wal/0000000000000000-0000000000000000.wal",
		"kafka/00000000000000000000.log scan.000001 metrics.csv": "",
	} {
		dir := t.TempDir()
		for name := range strings.FieldsSeq(data) {
			require.WriteFile(t, filepath.Join(dir, name), "")
		}
		for name := range strings.FieldsSeq(logs) {
			require.WriteFile(t, filepath.Join(dir, name), "x")
		}
		got, err := tally(dir)
		require.NoError(t, err)
		if got.databaseLogs.Size != got.size || got.databaseLogs.Files != got.size {
			t.Errorf("beside %s, the logs are %+v, want %s", data, got.databaseLogs, logs)
		}
	}
}

func TestSQLiteCountsAsAfterCheckpoint(t *testing.T) {
	tier.Need(t, tier.E2E)
	const fill = "PRAGMA journal_mode=WAL; CREATE TABLE t (x); INSERT INTO t VALUES (randomblob(500000));"
	for _, sql := range []string{"", "DELETE FROM t; VACUUM", "PRAGMA wal_checkpoint; DELETE FROM t; VACUUM", "PRAGMA wal_checkpoint(TRUNCATE)"} {
		cmd := exec.CommandContext(t.Context(), "sqlite3", "db", fill+sql, ".shell mkdir open", ".shell cp db db-wal db-shm open")
		cmd.Dir = t.TempDir()
		require.NoError(t, cmd.Run())
		open, err := tally(cmd.Dir + "/open")
		require.NoError(t, err)
		closed, err := os.Stat(cmd.Dir + "/db")
		require.NoError(t, err)
		if got := open.size - open.databaseLogs.Size; got != closed.Size() {
			t.Errorf("after %q, the database counts as %d bytes, want %d", sql, got, closed.Size())
		}
	}
}
