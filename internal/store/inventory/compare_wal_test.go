package inventory

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestCompareIgnoresDatabaseLogs(t *testing.T) {
	const sqlite, mysql = "SQLite", "MySQL or MariaDB"
	part := func(database string, data, log int64) volumes.Part {
		logs := volumes.Amount{Files: min(log, 2), Size: log}
		m := volumes.Measurement{Files: 1 + logs.Files, Size: data + log, DatabaseLogs: &logs, FileSystem: "disk"}
		return volumes.Part{Data: pg, Snapshot: "id", Database: database, Measurement: m}
	}
	unmeasured := func(p volumes.Part) volumes.Part { p.DatabaseLogs = nil; return p }
	created := func(p volumes.Part) volumes.Part { p.DatabaseCreated = hour(2); return p }
	restored := func(p volumes.Part) volumes.Part { p.Restore = "id"; return created(p) }
	for name, c := range map[string]struct {
		good, now volumes.Part
		isSuspect bool
	}{
		"a clean stop":            {part(sqlite, 1e6, 4e6), part(sqlite, 1e6, 0), false},
		"a restore":               {part(sqlite, 1e6, 4e6), restored(part(sqlite, 1e6, 0)), false},
		"purged binary logs":      {part(mysql, 1e8, 9e9), part(mysql, 1e8, 1e8), false},
		"the log hides a loss":    {part(mysql, 1e9, 9e9), part(mysql, 1e8, 9e9), true},
		"a flush":                 {part(volumes.LevelDB, 16, 4e6), part(volumes.LevelDB, 1e3, 100), false},
		"a compaction":            {part(volumes.LevelDB, 8e6, 4e6), part(volumes.LevelDB, 2e6, 100), false},
		"lost tables":             {part(volumes.LevelDB, 8e6, 4e6), part(volumes.LevelDB, 16, 4e6), true},
		"all data was in the log": {part(volumes.LevelDB, 16, 1e6), created(part(volumes.LevelDB, 16, 100)), true},
		"an earlier node":         {part(sqlite, 1e6, 4e6), unmeasured(part(sqlite, 8192, 0)), true},
		"upgrade, same log":       {unmeasured(part(mysql, 1e8, 9e9)), part(mysql, 1e8, 9e9), false},
		"upgrade, purged log":     {unmeasured(part(mysql, 1e8, 2e9)), part(mysql, 1e8, 1e8), false},
		"upgrade, clean stop":     {unmeasured(part(sqlite, 1e6, 4e6)), part(sqlite, 1e6, 0), false},
		"upgrade, new database":   {unmeasured(part(sqlite, 1e6, 4e6)), created(part(sqlite, 8192, 4e4)), true},
		"upgrade, no database":    {unmeasured(part(sqlite, 1e6, 4e6)), part("", 100, 0), true},
		"upgrade, large loss":     {unmeasured(part(sqlite, 1e8, 4e6)), part(sqlite, 8192, 0), true},
	} {
		good := &volumes.Backup{Finished: hour(1), Contents: volumes.Contents{Parts: []volumes.Part{c.good}}}
		now := &volumes.Backup{Contents: volumes.Contents{Parts: []volumes.Part{c.now}}}
		new(Service).Compare(&Item{Backup: good, Good: good}, now, func(string) *volumes.Backup { return good })
		if got := len(now.Suspect) > 0; got != c.isSuspect {
			t.Errorf("%s: got %q", name, now.Suspect)
		}
	}
}

func TestCompareIgnoresWAL(t *testing.T) {
	backup := func(method workload.Method, data, wal int64) *volumes.Backup {
		m := volumes.Measurement{Files: (data + wal) / 1e6, Size: data + wal, WAL: volumes.Amount{Files: wal / 1e6, Size: wal}, FileSystem: "disk"}
		b := &volumes.Backup{NodeID: "n1", Method: method, Contents: volumes.Contents{Parts: []volumes.Part{{Data: pg, Snapshot: "id", Measurement: m}}}}
		if method == workload.Dump {
			b.Dump = "id"
			b.Parts[0].Snapshot = ""
			b.Parts[0].Dumped = volumes.WholeMount
		}
		return b
	}
	for name, c := range map[string]struct {
		good, now *volumes.Backup
		isSuspect bool
	}{
		"after a pause":                 {backup(workload.Pause, 1e8, 1e9), backup(volumes.BaseBackup, 1e8, 3e7), false},
		"after an earlier dump":         {backup(workload.Dump, 3e9, 0), backup(volumes.BaseBackup, 2e9, 3e7), false},
		"a mount for the WAL":           {backup(volumes.BaseBackup, 0, 1e9), backup(volumes.BaseBackup, 0, 3e7), false},
		"an earlier mount for the WAL":  {backup(workload.Dump, 1e9, 0), backup(volumes.BaseBackup, 0, 3e7), false},
		"the WAL is gone":               {backup(volumes.BaseBackup, 0, 1e9), backup(workload.Pause, 0, 0), true},
		"the WAL hides a loss":          {backup(volumes.BaseBackup, 1e9, 1e9), backup(volumes.BaseBackup, 3e7, 1e9), true},
		"emptied after an earlier dump": {backup(workload.Dump, 3e9, 0), backup(volumes.BaseBackup, 3e7, 3e7), true},
	} {
		new(Service).Compare(&Item{Backup: c.good, Good: c.good}, c.now, nil)
		if got := len(c.now.Suspect) > 0; got != c.isSuspect {
			t.Errorf("%s: got %q", name, c.now.Suspect)
		}
	}
}
