package monitoring_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/e2e"
)

func TestFullDiskIsOneAlarm(t *testing.T) {
	e2e.OnOneEngine(t, false, func(t *testing.T, c e2e.SwarmCase) {
		f := e2e.NewFixture(t, c.Lab(1, 0))
		f.OntoTmpfs("m1", "1300m")
		f.WantAllUp()
		a := f.Agents()
		a.Configure(e2e.OnDemand)
		calls := f.Notified("m1", "quorum")
		filler := filepath.Join(f.Node("m1").DataRoot(), "filler")
		f.Fill(filler)
		a.StartAgent("m1")
		a.ReportOf("m1", "the diagnosis", func(r health.Report) bool { return len(r.Local.Causes) > 0 })
		f.WaitFor("the alarm comes", func() bool { return calls.Count("of disk left") == 1 })
		f.Check(os.Remove(filler))
		f.WaitFor("the all-clear comes", func() bool { return calls.Count("resolved: the disk of m1 has free space again") == 1 })
		t.Log(calls)
		if calls.Count("") != 2 {
			t.Error("want one alarm and one all-clear")
		}
	})
}
