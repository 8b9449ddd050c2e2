package inventory_test

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

func TestCurrentOn(t *testing.T) {
	db := workload.Data{Kind: workload.Volume, Source: "db"}
	hour := func(n int) time.Time { return time.Date(2027, 1, 1, n, 0, 0, 0, time.UTC) }
	backup := func(node string, usedSince, at int, source *volumes.Backup) *volumes.Backup {
		b := &volumes.Backup{Service: "shop", NodeID: node, Hostname: node, Started: hour(at), Finished: hour(at)}
		b.Parts = []volumes.Part{{Data: db, Snapshot: "1", UsedSince: hour(usedSince)}}
		if source != nil {
			b.Parts[0].Restore = volumes.NewRestoreID(source)
		}
		return b
	}
	own := backup("old", 1, 10, nil)
	empty := backup("new", 11, 12, nil)
	empty.AddDoubts("old", volumes.Doubt{Kind: volumes.Moved, Text: "it has moved"})
	type backups = []*volumes.Backup
	for name, c := range map[string]struct {
		continued backups
		want      string
	}{
		"restored on another node":        {backups{own, backup("new", 11, 12, own)}, "new"},
		"restored under the same ID":      {backups{backup("old", 1, 12, own)}, "old"},
		"a move was accepted":             {backups{own, backup("new", 11, 12, nil)}, "new"},
		"the service waits":               {backups{own}, ""},
		"it runs on an empty volume":      {backups{own, empty}, ""},
		"another replica":                 {backups{own, backup("peer", 1, 12, nil)}, ""},
		"a global service on a new node":  {backups{backup("peer", 1, 12, nil), backup("new", 11, 12, nil)}, ""},
		"it has returned after a restore": {backups{backup("new", 5, 6, backup("old", 1, 4, nil))}, ""},
	} {
		if got := (inventory.Succession{Own: backups{own}, Continued: c.continued}).CurrentOn(db); got != c.want {
			t.Errorf("%s: the data is current on %q, want %q", name, got, c.want)
		}
	}
}
