package backup_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// TestBuiltInDumpNeedsADrill changes the record of an ordinary dump, because the quick tier has no database server.
func TestBuiltInDumpNeedsADrill(t *testing.T) {
	w := newWorld(t, "n1")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.Deploy("db", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.VolumeAt("rows", "/db"))
	w.Write(w.Nodes["n1"].VolumeDir("rows"), files{"rows": "1"})
	w.BackUp("")
	w.WantStatus("db=protected")
	w.Edit("db", func(s *workload.Service) { s.Labels = nil })

	for _, database := range []string{node.MySQL, node.PostgreSQL} {
		b := w.Backups("db")[0]
		b.BuiltInDump = database
		b.Labels = nil
		r := w.Report()
		r.Data = &health.DataBackups{At: time.Now(), Protection: inventory.New(w.Inventory().Model, []*volumes.Backup{b}).Judge(inventory.Evidence{})}
		isAdvice := func(f quorum.Finding) bool {
			return strings.Contains(f.Text, "`swarmdr drill --service db --kit FILE`") && strings.Contains(f.Text, "--set db:pause.max=1m`")
		}
		onFiles := &health.Drill{At: time.Now(), OK: true, Services: []health.ServiceDrill{{Service: "db", Result: health.Passed, At: time.Now()}}}
		onDump := &health.Drill{OK: true, Services: []health.ServiceDrill{{Service: "db", Result: health.Passed, DumpLoadedAt: time.Now()}}}
		for drill, want := range map[*health.Drill]string{nil: health.NotKnown, onFiles: health.NotKnown, health.LastDrill(onFiles, onDump): health.Protected} {
			r.Drill = drill
			if v := w.VerdictOf(r, "db"); v.State != want || slices.ContainsFunc(r.Problems(), isAdvice) != v.IsAtRisk() {
				t.Errorf("%s, drill %+v: %s\n%+v", database, drill, v, r.Problems())
			}
		}
	}
}
