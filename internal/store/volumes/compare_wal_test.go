package volumes

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestCompareIgnoresWAL(t *testing.T) {
	backup := func(method workload.Method, data, wal int64) *Backup {
		m := Measurement{Files: (data + wal) / 1e6, Size: data + wal, WAL: Amount{Files: wal / 1e6, Size: wal}, FileSystem: "disk"}
		b := &Backup{NodeID: "n1", Method: method, Contents: Contents{Parts: []Part{{Data: pg, Snapshot: "id", Measurement: m}}}}
		if method == workload.Dump {
			b.Dump = "id"
			b.Parts[0].Snapshot = ""
			b.Parts[0].Dumped = WholeMount
		}
		return b
	}
	for name, c := range map[string]struct {
		good, now *Backup
		isSuspect bool
	}{
		"after a pause":                 {backup(workload.Pause, 1e8, 1e9), backup(BaseBackup, 1e8, 3e7), false},
		"after an earlier dump":         {backup(workload.Dump, 3e9, 0), backup(BaseBackup, 2e9, 3e7), false},
		"a mount for the WAL":           {backup(BaseBackup, 0, 1e9), backup(BaseBackup, 0, 3e7), false},
		"an earlier mount for the WAL":  {backup(workload.Dump, 1e9, 0), backup(BaseBackup, 0, 3e7), false},
		"the WAL is gone":               {backup(BaseBackup, 0, 1e9), backup(workload.Pause, 0, 0), true},
		"the WAL hides a loss":          {backup(BaseBackup, 1e9, 1e9), backup(BaseBackup, 3e7, 1e9), true},
		"emptied after an earlier dump": {backup(workload.Dump, 3e9, 0), backup(BaseBackup, 3e7, 3e7), true},
	} {
		new(Service).Compare(&Item{Backup: c.good, Good: c.good}, c.now, nil)
		if got := len(c.now.Suspect) > 0; got != c.isSuspect {
			t.Errorf("%s: got %q", name, c.now.Suspect)
		}
	}
}
