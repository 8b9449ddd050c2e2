package restore_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// TestRestoreRules has the cases of "What a restore replaces" in the manual.
func TestRestoreRules(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"damage of the same size": testDamageOfSameSize, "second writer": testSecondWriter, "reader": testReader,
		"doubt remains": testDoubtRemains, "suspect": testSuspectAfterNextBackup, "one database": testDatabaseIsNotSplit,
		"exclusions": testCopyWithExclusions, "exclusions in a recovery": testRecoveryWithExclusions, "one replica": testOneReplica,
		"files beside a dump": testFilesBesideDump, "begun by a recovery": testBegunWithOnlyLost, "still held": testSecondRestoreWhileHeld,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

// deployCron returns a share and a local volume, which has changed since their backup.
func deployCron(w *world) (share, spool string) {
	share = w.SharedDirectory()
	spool = w.Nodes["n1"].VolumeDir("spool")
	w.Deploy("app", volumetest.Labels("=true"), volumetest.BindAt(share, "/data"))
	w.Deploy("cron", volumetest.Labels("=true"), volumetest.BindAt(share, "/data"), volumetest.VolumeAt("spool", "/spool"))
	w.Write(spool, files{"job": "1"})
	w.BackUp("")
	w.Write(spool, files{"job": "2"})
	return share, spool
}

func testDamageOfSameSize(w *world) {
	share, spool := deployCron(w)
	w.Empty(share)
	w.BackUp("suspect")
	w.RunPrinted(w.Findings("cron"))
	w.Want(share, volumetest.Photos)
	w.Want(spool, files{"job": "2"})
	w.WantFinding("app", "")
	w.WantFinding("cron", "")

	w.Empty(share)
	w.MustRestore("cron", volumerestore.Options{KeepOld: true})
	w.Want(share, volumetest.Photos)
	w.Want(spool, files{"job": "1"})
}

func testSecondWriter(w *world) {
	share, spool := deployCron(w)
	w.Empty(share)
	w.Empty(spool)
	w.BackUp("suspect")
	w.RunPrinted(w.Findings("app"))
	w.Write(share, files{"photo": volumetest.NewerPhoto})
	advice := w.Findings("cron")
	w.BackUp("", "app")
	w.RunPrinted(advice)
	w.Want(share, files{"photo": volumetest.NewerPhoto})
	w.Want(spool, files{"job": "1"})
	w.WantAllReleased()
	w.BackUp("")
}

func testReader(w *world) {
	share := w.SharedDirectory()
	mount := volumetest.BindAt(share, "/data")
	w.Deploy("app", volumetest.Labels("=true"), mount)
	mount.ReadOnly = true
	w.Deploy("web", volumetest.Labels("=true"), mount)
	w.Deploy("search", volumetest.Labels("=true"), mount, volumetest.VolumeAt("index", "/index"))
	w.Write(w.Nodes["n1"].VolumeDir("index"), files{"words": "1"})
	w.BackUp("")

	w.Write(share, files{"photo": "?"})
	kept := strings.Join(w.MustRestore("search", volumerestore.Options{KeepOld: true}).Unrestored, " ")
	w.Want(share, files{"photo": "?"})
	w.WantText(kept, "It has 1 file with 1 B")
	w.RunPrinted(kept)
	w.Want(share, volumetest.Photos)

	w.Write(share, files{"photo": volumetest.NewerPhoto})
	w.MustRestore("web", volumerestore.Options{KeepOld: true})
	w.Want(share, volumetest.Photos)
	w.WantAllReleased()
}

// deployPapers returns two local volumes that have a backup.
func deployPapers(w *world) (rows, inbox string) {
	rows, inbox = w.Nodes["n1"].VolumeDir("rows"), w.Nodes["n1"].VolumeDir("inbox")
	w.Deploy("papers", volumetest.Labels("=true"), volumetest.VolumeAt("rows", "/rows"), volumetest.VolumeAt("inbox", "/inbox"))
	w.Write(rows, volumetest.Photos)
	w.Write(inbox, volumetest.Photos)
	w.BackUp("")
	return rows, inbox
}

func testDoubtRemains(w *world) {
	w.Host.Config.Retention.Last = 1
	rows, inbox := deployPapers(w)
	w.Empty(inbox)
	w.Write(rows, files{"photo": "?"})
	w.BackUp("suspect")
	w.Write(rows, files{"photo": volumetest.NewerPhoto}) // it has grown again
	_, err := w.Restore("papers", volumerestore.Options{})
	w.WantError(err, volumerestore.ErrDoubtRemains.Error())
	w.Want(inbox, volumetest.Photos)
	w.WantFinding("papers", "volume rows has shrunk")
	w.BackUp("volume rows has shrunk")
	w.BackUp("volume rows has shrunk")
	remains, _ := errors.AsType[volume.SuspectError](err)
	w.RunPrinted(remains.Remedy.String())
	w.Want(rows, volumetest.Photos)
	w.BackUp("")
}

func testSuspectAfterNextBackup(w *world) {
	w.Host.Config.Retention.Last = 1
	rows, inbox := deployPapers(w)
	w.Empty(inbox)
	w.Write(rows, files{"photo": volumetest.NewerPhoto})
	w.BackUp("suspect")
	w.MustRecover(w.LoseAll(renamed))
	printed := strings.Join(w.Steps, "\n")
	w.BackUp("")
	w.RunPrinted(printed)
	w.Want(w.Nodes["a"].VolumeDir("rows"), files{"photo": volumetest.NewerPhoto})
	w.BackUp("")
}

func testDatabaseIsNotSplit(w *world) {
	w.Deploy("db", volumetest.Labels(".pause=true"), volumetest.VolumeAt("tables", "/tables"), volumetest.VolumeAt("wal", "/wal"))
	w.Write(w.Nodes["n1"].VolumeDir("tables"), files{"PG_VERSION": "15"})
	w.Write(w.Nodes["n1"].VolumeDir("wal"), files{"archive_status/1.done": ""})
	w.BackUp("")
	for mount, refusal := range map[string]string{"/tables/": "add --mount /wal", "wal": "add --mount /tables", "/typo": "/tables and /wal", "": "no such mount"} {
		_, err := w.Restore("db", volumerestore.Options{KeepOld: true, Mounts: []string{mount}})
		w.WantError(err, refusal)
	}
}

var site = files{"code/index": "1", "code/style": "2", "uploads/photo": "3"}

// deploySite makes the newest backup of a mount with a service that excludes some files.
func deploySite(w *world, mount workload.Mount, dir string) {
	w.Deploy("app", volumetest.Labels("=true"), mount)
	w.Deploy("web", volumetest.Labels(".exclude=/uploads"), mount)
	w.Empty(dir)
	w.Write(dir, site)
	w.BackUp("")
	w.BackUp("", "web")
}

func testCopyWithExclusions(w *world) {
	share := w.SharedDirectory()
	deploySite(w, volumetest.BindAt(share, "/site"), share)
	w.Empty(share)
	w.BackUp("suspect")
	w.WantText(w.MustRestore("web", volumerestore.Options{From: "n1"}).String(), "excludes /uploads, which the backup of service app has")
	w.BackUp("suspect", "app")
	w.RunPrinted(w.Findings("app"))
	w.Want(share, site)
	w.BackUp("", "web")
	w.MustRestore("web", volumerestore.Options{KeepOld: true})
	w.Want(share, site)
	w.BackUp("")
}

func testRecoveryWithExclusions(w *world) {
	deploySite(w, volumetest.VolumeAt("site", "/site"), w.Nodes["n1"].VolumeDir("site"))
	w.MustRecover(w.LoseAll(renamed))
	w.Want(w.Nodes["a"].VolumeDir("site"), site)
}

func testOneReplica(w *world) {
	w.Deploy("db", volumetest.Labels("=true"), volumetest.VolumeAt("rows-"+workload.AnySlot, "/rows"))
	w.Preferred = "n2"
	w.Scale("db", 2)
	first, second := w.Nodes["n1"].VolumeDir("rows-1"), w.Nodes["n2"].VolumeDir("rows-2")
	w.Write(first, volumetest.Photos)
	w.Write(second, volumetest.Photos)
	w.BackUp("")
	w.Empty(second)
	w.BackUp("suspect")
	w.Write(first, files{"photo": volumetest.NewerPhoto})
	w.RunPrinted(w.Findings("db"))
	w.Want(first, files{"photo": volumetest.NewerPhoto})
	w.Want(second, volumetest.Photos)
	w.WantAllReleased()
}

func testFilesBesideDump(w *world) {
	db, uploads := w.Nodes["n1"].VolumeDir("db"), w.Nodes["n1"].VolumeDir("uploads")
	w.Deploy("wiki", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.VolumeAt("db", "/db"), volumetest.VolumeAt("uploads", "/uploads"))
	w.Write(db, files{"rows": "1"})
	w.Write(uploads, volumetest.Photos)
	w.BackUp("")
	w.Write(db, files{"rows": "2"})
	w.Empty(uploads)
	w.MustRestore("wiki", volumerestore.Options{KeepOld: true, Mounts: []string{"/uploads"}})
	w.Want(db, files{"rows": "2"})
	w.Want(uploads, volumetest.Photos)
	w.Empty(uploads)
	w.MustRestore("wiki", volumerestore.Options{KeepOld: true, Mounts: []string{"/db"}})
	w.Want(db, files{"rows": "1"})
	w.Want(uploads, files{})
}

// holdCron leaves the hold of a restore that was killed.
func holdCron(w *world, edit func(*workload.Service, workload.Restoring)) (label string) {
	s := w.Inventory().Service("cron")
	begun := workload.Restoring{ID: "killed", From: "n1", To: "n1", Backup: s.Items[0].Good.Name()}
	label, err := volumerestore.HoldFirstHome(w.Context(), w.Open(), s, func(spec *workload.Service) { edit(spec, begun) })
	require.NoError(w, err)
	return label
}

func testBegunWithOnlyLost(w *world) {
	share, spool := deployCron(w)
	w.Write(share, files{"photo": "?"})
	holdCron(w, func(s *workload.Service, begun workload.Restoring) {
		begun.OnlyLost = true
		s.BeginRestore(begun)
	})
	w.MustRestore("cron", volumerestore.Options{KeepOld: true})
	w.Want(share, volumetest.Photos)
	w.Want(spool, files{"job": "2"})
	w.WantAllReleased()
}

func testSecondRestoreWhileHeld(w *world) {
	_, spool := deployCron(w)
	label := holdCron(w, func(s *workload.Service, begun workload.Restoring) {
		s.LimitRestore("n1", []string{"/data"})
		s.FinishRestore(begun)
	})
	w.EditNode("n1", func(n *workload.Node) { n.Labels[label] = workload.DataLabelValue })
	w.MustRestore("cron", volumerestore.Options{KeepOld: true, Mounts: []string{"/spool"}})
	w.Want(spool, files{"job": "1"})
}
