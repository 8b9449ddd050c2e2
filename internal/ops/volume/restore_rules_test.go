package volume

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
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
	concurrently(t, tests)
}

// runPrinted runs the first restore in a text.
func (w *world) runPrinted(text string) {
	w.Helper()
	line := regexp.MustCompile("swarmdr volume restore [^`]+").FindString(text)
	if line == "" {
		w.Fatalf("there is no restore in %q", text)
	}
	w.Log(line)
	c := w.parseRestore(line)
	w.mustRestore(c.service, c.RestoreOptions)
}

func (w *world) wantText(text, words string) {
	w.Helper()
	if !strings.Contains(text, words) {
		w.Errorf("%q lacks %q", text, words)
	}
}

// deployCron returns a share and a local volume, which has changed since their backup.
func (w *world) deployCron() (share, spool string) {
	share = w.sharedDirectory()
	spool = w.nodes["n1"].VolumeDir("spool")
	w.deploy("app", labels("=true"), bindAt(share, "/data"))
	w.deploy("cron", labels("=true"), bindAt(share, "/data"), volumeAt("spool", "/spool"))
	w.write(spool, files{"job": "1"})
	w.backUp("")
	w.write(spool, files{"job": "2"})
	return share, spool
}

func testDamageOfSameSize(w *world) {
	share, spool := w.deployCron()
	w.empty(share)
	w.backUp("suspect")
	w.runPrinted(w.findings("cron"))
	w.want(share, photos)
	w.want(spool, files{"job": "2"})
	w.wantFinding("app", "")
	w.wantFinding("cron", "")

	w.empty(share)
	w.mustRestore("cron", RestoreOptions{KeepOld: true})
	w.want(share, photos)
	w.want(spool, files{"job": "1"})
}

func testSecondWriter(w *world) {
	share, spool := w.deployCron()
	w.empty(share)
	w.empty(spool)
	w.backUp("suspect")
	w.runPrinted(w.findings("app"))
	w.write(share, files{"photo": newerPhoto})
	advice := w.findings("cron")
	w.backUp("", "app")
	w.runPrinted(advice)
	w.want(share, files{"photo": newerPhoto})
	w.want(spool, files{"job": "1"})
	w.wantAllReleased()
	w.backUp("")
}

func testReader(w *world) {
	share := w.sharedDirectory()
	mount := bindAt(share, "/data")
	w.deploy("app", labels("=true"), mount)
	mount.ReadOnly = true
	w.deploy("web", labels("=true"), mount)
	w.deploy("search", labels("=true"), mount, volumeAt("index", "/index"))
	w.write(w.nodes["n1"].VolumeDir("index"), files{"words": "1"})
	w.backUp("")

	w.write(share, files{"photo": "?"})
	kept := strings.Join(w.mustRestore("search", RestoreOptions{KeepOld: true}).Unrestored, " ")
	w.want(share, files{"photo": "?"})
	w.wantText(kept, "It has 1 file with 1 B")
	w.runPrinted(kept)
	w.want(share, photos)

	w.write(share, files{"photo": newerPhoto})
	w.mustRestore("web", RestoreOptions{KeepOld: true})
	w.want(share, photos)
	w.wantAllReleased()
}

// deployPapers returns two local volumes that have a backup.
func (w *world) deployPapers() (rows, inbox string) {
	rows, inbox = w.nodes["n1"].VolumeDir("rows"), w.nodes["n1"].VolumeDir("inbox")
	w.deploy("papers", labels("=true"), volumeAt("rows", "/rows"), volumeAt("inbox", "/inbox"))
	w.write(rows, photos)
	w.write(inbox, photos)
	w.backUp("")
	return rows, inbox
}

func testDoubtRemains(w *world) {
	w.host.Config.Retention.Last = 1
	rows, inbox := w.deployPapers()
	w.empty(inbox)
	w.write(rows, files{"photo": "?"})
	w.backUp("suspect")
	w.write(rows, files{"photo": newerPhoto}) // it has grown again
	_, err := w.restore("papers", RestoreOptions{})
	w.wantError(err, ErrDoubtRemains.Error())
	w.want(inbox, photos)
	w.wantFinding("papers", "volume rows has shrunk")
	w.backUp("volume rows has shrunk")
	w.backUp("volume rows has shrunk")
	remains, _ := errors.AsType[SuspectError](err)
	w.runPrinted(remains.Remedy.String())
	w.want(rows, photos)
	w.backUp("")
}

func testSuspectAfterNextBackup(w *world) {
	w.host.Config.Retention.Last = 1
	rows, inbox := w.deployPapers()
	w.empty(inbox)
	w.write(rows, files{"photo": newerPhoto})
	w.backUp("suspect")
	w.mustRecover(w.loseAll(renamed))
	printed := strings.Join(w.steps, "\n")
	w.backUp("")
	w.runPrinted(printed)
	w.want(w.nodes["a"].VolumeDir("rows"), files{"photo": newerPhoto})
	w.backUp("")
}

func testDatabaseIsNotSplit(w *world) {
	w.deploy("db", labels(".pause=true"), volumeAt("tables", "/tables"), volumeAt("wal", "/wal"))
	w.write(w.nodes["n1"].VolumeDir("tables"), files{"PG_VERSION": "15"})
	w.write(w.nodes["n1"].VolumeDir("wal"), files{"archive_status/1.done": ""})
	w.backUp("")
	for mount, refusal := range map[string]string{"/tables/": "add --mount /wal", "wal": "add --mount /tables", "/typo": "/tables and /wal", "": "no such mount"} {
		_, err := w.restore("db", RestoreOptions{KeepOld: true, Mounts: []string{mount}})
		w.wantError(err, refusal)
	}
}

var site = files{"code/index": "1", "code/style": "2", "uploads/photo": "3"}

// deploySite makes the newest backup of a mount with a service that excludes some files.
func (w *world) deploySite(mount workload.Mount, dir string) {
	w.deploy("app", labels("=true"), mount)
	w.deploy("web", labels(".exclude=/uploads"), mount)
	w.empty(dir)
	w.write(dir, site)
	w.backUp("")
	w.backUp("", "web")
}

func testCopyWithExclusions(w *world) {
	share := w.sharedDirectory()
	w.deploySite(bindAt(share, "/site"), share)
	w.empty(share)
	w.backUp("suspect")
	w.wantText(w.mustRestore("web", RestoreOptions{From: "n1"}).String(), "excludes /uploads, which the backup of service app has")
	w.backUp("suspect", "app")
	w.runPrinted(w.findings("app"))
	w.want(share, site)
	w.backUp("", "web")
	w.mustRestore("web", RestoreOptions{KeepOld: true})
	w.want(share, site)
	w.backUp("")
}

func testRecoveryWithExclusions(w *world) {
	w.deploySite(volumeAt("site", "/site"), w.nodes["n1"].VolumeDir("site"))
	w.mustRecover(w.loseAll(renamed))
	w.want(w.nodes["a"].VolumeDir("site"), site)
}

func testOneReplica(w *world) {
	w.deploy("db", labels("=true"), volumeAt("rows-"+workload.AnySlot, "/rows"))
	w.preferred = "n2"
	w.scale("db", 2)
	first, second := w.nodes["n1"].VolumeDir("rows-1"), w.nodes["n2"].VolumeDir("rows-2")
	w.write(first, photos)
	w.write(second, photos)
	w.backUp("")
	w.empty(second)
	w.backUp("suspect")
	w.write(first, files{"photo": newerPhoto})
	w.runPrinted(w.findings("db"))
	w.want(first, files{"photo": newerPhoto})
	w.want(second, photos)
	w.wantAllReleased()
}

func testFilesBesideDump(w *world) {
	db, uploads := w.nodes["n1"].VolumeDir("db"), w.nodes["n1"].VolumeDir("uploads")
	w.deploy("wiki", dumpLabels(".dump.mounts=/db"), volumeAt("db", "/db"), volumeAt("uploads", "/uploads"))
	w.write(db, files{"rows": "1"})
	w.write(uploads, photos)
	w.backUp("")
	w.write(db, files{"rows": "2"})
	w.empty(uploads)
	w.mustRestore("wiki", RestoreOptions{KeepOld: true, Mounts: []string{"/uploads"}})
	w.want(db, files{"rows": "2"})
	w.want(uploads, photos)
	w.empty(uploads)
	w.mustRestore("wiki", RestoreOptions{KeepOld: true, Mounts: []string{"/db"}})
	w.want(db, files{"rows": "1"})
	w.want(uploads, files{})
}

// holdCron leaves the hold of a restore that was killed.
func (w *world) holdCron(edit func(*workload.Service, workload.Restoring)) (label string) {
	r := w.open().newRestorer(w.Context(), w.restoreOptions(RestoreOptions{}))
	s := w.inventory().Service("cron")
	begun := workload.Restoring{ID: "killed", From: "n1", To: "n1", Backup: s.Items[0].Good.Name()}
	label, err := r.hold(w.Context(), s, s.Homes[0], func(spec *workload.Service) { edit(spec, begun) })
	require.NoError(w, err)
	return label
}

func testBegunWithOnlyLost(w *world) {
	share, spool := w.deployCron()
	w.write(share, files{"photo": "?"})
	w.holdCron(func(s *workload.Service, begun workload.Restoring) {
		begun.OnlyLost = true
		s.BeginRestore(begun)
	})
	w.mustRestore("cron", RestoreOptions{KeepOld: true})
	w.want(share, photos)
	w.want(spool, files{"job": "2"})
	w.wantAllReleased()
}

func testSecondRestoreWhileHeld(w *world) {
	_, spool := w.deployCron()
	label := w.holdCron(func(s *workload.Service, begun workload.Restoring) {
		s.LimitRestore("n1", []string{"/data"})
		s.FinishRestore(begun)
	})
	w.editNode("n1", func(n *workload.Node) { n.Labels[label] = workload.DataLabelValue })
	w.mustRestore("cron", RestoreOptions{KeepOld: true, Mounts: []string{"/spool"}})
	w.want(spool, files{"job": "1"})
}
