package backup_test

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// The files only have the layout of a server. TestIdentitiesOfRealServers uses real ones of MySQL and MariaDB.
func TestDroppedDatabases(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.Deploy("db", volumetest.Labels(".pause=1m"), volumetest.VolumeAt("db", "/data"))
	dir := w.Nodes["n1"].VolumeDir("db")
	w.Write(dir, files{"PG_VERSION": "17", "global/pg_control": "12345678", "base/5/1": longText})
	w.BackUp("")
	w.Write(dir, files{"base/16384/1": "shop", "base/16390/1": "blog"})
	w.BackUp("")
	require.NoError(t, os.RemoveAll(dir+"/base/16390"))
	w.BackUp("")

	require.NoError(t, os.RemoveAll(dir+"/base/16384"))
	w.Write(dir, files{"base/16400/1": "ransom note"})
	w.BackUp("has lost all the databases of its users")
	w.BackUp("is suspect")
}

func TestTwoServersOnOneDirectory(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.Deploy("db", volumetest.Labels(".pause=1m"), volumetest.VolumeAt("db", "/data"))
	w.Deploy("sidecar", nil, volumetest.VolumeAt("db", "/data"))
	w.Edit("sidecar", func(s *workload.Service) { s.Image = "archiver" })
	w.Deploy("cron", nil, volumetest.VolumeAt("db", "/data"))
	w.Edit("cron", func(s *workload.Service) { s.Command = workload.DigestOfCommand(nil, []string{"crond"}) })
	w.Write(w.Nodes["n1"].VolumeDir("db"), files{"PG_VERSION": "17", "global/pg_control": "12345678"})
	w.BackUp("")
	w.WantFinding("db", "")

	const rivals = "2 tasks of db write to the directory of one database server in volume db"
	w.Scale("db", 2)
	w.WantFinding("db", rivals)
	w.WantFinding("db", "`docker service scale db=1`")
	w.WantFinding("db", "if it is sound, run `swarmdr volume backup db --accept`")
	w.BackUp("2 tasks of db wrote to the directory")
	w.Scale("db", 1)
	w.WantFinding("db", "is suspect")
	_, err := w.TryBackUp(volumebackup.Options{Services: []string{"db"}, Accept: true})
	require.NoError(t, err)
	w.WantFinding("db", "")
}

func TestServerThatExitsWithZero(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1")
	w.Deploy("db", volumetest.Labels(".pause=1m"), volumetest.VolumeAt("db", "/data"))
	w.Deploy("migrate", volumetest.Labels(".pause=1m"), volumetest.VolumeAt("db", "/data"))
	w.Edit("migrate", func(s *workload.Service) { s.Image = "migrations" })
	w.Deploy("report", volumetest.Labels(".pause=1m"), volumetest.VolumeAt("report", "/data"))
	w.Write(w.Nodes["n1"].VolumeDir("db"), files{"PG_VERSION": "17", "global/pg_control": "12345678"})
	w.Write(w.Nodes["n1"].VolumeDir("report"), files{"report.txt": "done"})
	w.BackUp("")

	down := func() (all []string) {
		for _, f := range w.Report().Problems() {
			if f.Code == quorum.CodeServiceDown {
				all = append(all, f.Text)
			}
		}
		return all
	}
	w.FinishTask("migrate", time.Second)
	w.FinishTask("report", 24*time.Hour) // as it seems after a restart of dockerd
	if got := down(); len(got) > 0 {
		t.Errorf("services that have done their work are reported: %q", got)
	}
	w.FinishTask("db", time.Hour)
	if got := down(); len(got) != 1 || !strings.Contains(got[0], "`docker service update --force db`") {
		t.Errorf("got %q, want the forced update of db alone", got)
	}
	for _, need := range w.Inventory().Model.WithLeftData(w.Report().Data.LeftData()).Needs() {
		if need.Has(workload.NotRunning) != (need.Name == "db") {
			t.Errorf("the command services shows %+v", need)
		}
	}
}

// TestServerWithoutADatabaseIsDown has two services that a reboot leaves with the same times. A backup has seen only one of them serve.
func TestServerWithoutADatabaseIsDown(t *testing.T) {
	w := newWorld(t, "n1")
	for _, name := range []string{"web", "import"} {
		w.Deploy(name, volumetest.Labels("=true"), volumetest.VolumeAt(name, "/data"))
		w.Write(w.Nodes["n1"].VolumeDir(name), volumetest.Photos)
	}
	w.AgeTask("web", 7*time.Hour)
	w.AgeTask("import", time.Hour)
	w.BackUp("")
	w.FinishTask("web", 24*time.Hour)
	w.FinishTask("import", 24*time.Hour)

	for _, when := range []string{"after the reboot", "after the next backup"} {
		found := quorum.Findings(w.Report().Problems())
		if !found.Has(quorum.CodeServiceDown, "web") || found.Has(quorum.CodeServiceDown, "import") {
			t.Errorf("%s, the problems are %+v", when, found)
		}
		w.BackUp("")
	}
}
