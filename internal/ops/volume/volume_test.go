package volume_test

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

func TestCases(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"emptied": testEmptied, "accepted": testAccepted, "varies": testVaries, "replaced": testReplaced, "moved": testMoved,
		"stopped": testStopped, "dropped labels": testDroppedLabels, "dump and files": testDumpAndFiles, "unknown dump": testUnknownDump,
		"hidden": testHidden, "shared": testShared, "lost pack": testLostPack, "slow dump": testSlowDump, "remove": testRemove,
		"copy": testCopy, "copy during a creation": testCopyDuringCreation, "backup before a copied key": copyAroundFirstBackup("/keys/"),
		"backup before a copied config": copyAroundFirstBackup("/config"), "backup before a copied pack": copyAroundFirstBackup("/data/"),
		"d41151aa": testEarlierBackups, "second store": testSecondStore,
		"sharers": testSharers, "replicas": testReplicas, "replaced host": testReplacedHost,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	volumetest.Concurrently(t, tests)
}

func testEmptied(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 1}
	dir := w.DeployApp()
	w.Empty(dir)
	w.BackUp("volume uploads has shrunk from 1 file to 0")
	w.Write(dir, files{"new": volumetest.Photos["photo"]})
	w.BackUp("is suspect")
	w.WantFinding("app", "is suspect")
	w.WantError(w.Drill(), "is suspect")
	if all := w.Backups("app"); len(all) != 2 {
		w.Errorf("got %d backups, want the newest and the last good one", len(all))
	}
	w.Scale("app", 0)
	_, err := w.Restore("app", volumerestore.Options{KeepOld: true, Token: "wrong"})
	w.WantError(err, "needs a confirmation")
	if step := w.MustRestore("app", volumerestore.Options{KeepOld: true}); !strings.Contains(step.String(), "--suspect") {
		w.Errorf("the restore does not mention the suspect backup: %s", step)
	}
	w.Want(dir, volumetest.Photos)
	w.BackUp("")
	w.WantFinding("app", "")
}

func testAccepted(w *world) {
	dir := w.DeployApp()
	w.Write(dir, files{"photo": "small"})
	w.BackUp("has shrunk from 10.0 kB to 5 B")
	w.Empty(dir)
	w.MustRestore("app", volumerestore.Options{Suspect: true})
	w.Want(dir, files{"photo": "small"})
	w.Empty(dir)
	w.BackUp("has shrunk")
	_, err := w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
	w.BackUp("")
	w.WantFinding("app", "")
}

func testVaries(w *world) {
	w.Empty(w.DeployApp(".compare=false"))
	w.BackUp("")
}

func testReplaced(w *world) {
	w.DeployApp(".pause=true")
	w.Edit("app", func(s *workload.Service) { s.Mounts[0].Source, s.Labels = "shop_uploads", volumetest.Labels("=true") })
	w.Restart("app", "n1")
	w.Write(w.Nodes["n1"].VolumeDir("shop_uploads"), volumetest.Photos)
	w.BackUp("from pause to live; the service has volume shop_uploads at /up in place of volume uploads")
}

func testMoved(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 1}
	w.DeployApp()
	w.Restart("app", "n2")
	dir := w.Nodes["n2"].VolumeDir("uploads")
	w.WantFinding("app", "has moved from n1 to n2")
	for range 2 {
		w.BackUp("has moved from n1 to n2")
	}
	if unused, err := w.Open().RemoveSelected(w.Context(), volume.RemoveOptions{}); len(unused) > 0 || err != nil {
		w.Errorf("the last good backup counts as unused: %v, %v", unused, err)
	}
	w.MustRestore("app", volumerestore.Options{})
	w.Want(dir, volumetest.Photos)
	w.BackUp("")
	w.WantFinding("app", "")
	if outcomes := w.BackUp(""); len(outcomes) != 1 {
		w.Errorf("the obsolete copy still gets backups: %d outcomes", len(outcomes))
	}
	w.Restart("app", "n1") // to the obsolete copy
	w.BackUp("has moved from n2 to n1")
}

func testStopped(w *world) {
	w.Preferred = "n2"
	w.Deploy("db", volumetest.DumpLabels(), volumetest.VolumeAt("db-"+workload.AnySlot, "/db"))
	w.Scale("db", 2)
	w.Scale("db", 0)
	w.Deploy("never", volumetest.Labels("=true"), volumetest.VolumeAt("never", "/data"))
	w.Scale("never", 0)
	require.NoError(w, os.RemoveAll(w.Nodes["n2"].VolumeDir("never")))
	w.EditNode("n2", func(n *workload.Node) { n.Availability = workload.Drain })
	for _, name := range []string{"db-1", "db-2"} {
		w.Write(w.Nodes["n2"].VolumeDir(name), files{"rows": name})
	}
	w.WantFinding("db", "has no task, and no backup")
	w.BackUp("")
	w.BackUp("service never: the service has no task, and no node has its data", "never")
	w.WantFinding("db", "")
	require.NoError(w, os.RemoveAll(w.Nodes["n2"].Dir+"/volumes"))
	w.BackUp("nothing is left to back up", "db")
	w.MustRestore("db", volumerestore.Options{})
	w.Want(w.Nodes["n2"].VolumeDir("db-2"), files{"rows": "db-2"})

	w.EditNode("n2", func(n *workload.Node) { n.Ready = false })
	w.BackUp("", "db")
	s := w.Open()
	s.Inventory = w.Inventory()
	if problems := volumebackup.CheckNodesIn(w.Context(), s); len(problems) != 1 || !errors.Is(problems[0].Err, volume.ErrNodeDown) {
		w.Errorf("got the problems %v", problems)
	}
}

func testDroppedLabels(w *world) {
	w.Deploy("db", volumetest.DumpLabels(".dump.mounts=/db"), volumetest.VolumeAt("tables", "/db"))
	dir := w.Nodes["n1"].VolumeDir("tables")
	w.Write(dir, files{"rows": "first"})
	w.BackUp("")
	w.Edit("db", func(s *workload.Service) { s.Labels = nil })
	w.Write(dir, files{"rows": "second"})
	for range 2 {
		w.BackUp("")
	}
	w.WantFinding("db", "has lost its backup labels")
	if out, _ := exec.Command("grep", "-r", "SECRET", w.Store).Output(); len(out) > 0 {
		w.Errorf("the store has a command in plain text: %s", out)
	}
	w.MustRestore("db", volumerestore.Options{On: "n2"})
	w.Want(w.Nodes["n2"].VolumeDir("tables"), files{"rows": "second"})
	w.BackUp("")
	w.WantFinding("db", "")

	w.Edit("db", func(s *workload.Service) { s.Labels = volumetest.Labels(".pause=maybe") })
	if outcomes := w.BackUp("label swarmdr.backup.pause"); outcomes[0].Backup == nil {
		w.Error("a wrong label has ended the backups")
	}
	w.Edit("db", func(s *workload.Service) { s.Labels = volumetest.Labels("=false") })
	w.BackUp("requests no backup", "db")
	w.WantFinding("db", "")
}

// One volume has a database and files beside it, in different subpaths. Another volume has uploads.
func testDumpAndFiles(w *world) {
	db, logs := volumetest.VolumeAt("state", "/db"), volumetest.VolumeAt("state", "/logs")
	db.Subpath, logs.Subpath = "pg", "logs"
	w.Deploy("wiki", volumetest.DumpLabels(), db, logs, volumetest.VolumeAt("uploads", "/up"))
	state, uploads := w.Nodes["n1"].VolumeDir("state"), w.Nodes["n1"].VolumeDir("uploads")
	w.Write(state, files{"pg/PG_VERSION": "15", "pg/rows": "a row", "logs/log": "a line"})
	w.Write(uploads, volumetest.Photos)
	w.BackUp("")
	require.NoError(w, w.Drill())
	w.MustRestore("wiki", volumerestore.Options{On: "n2"})
	w.Want(w.Nodes["n2"].VolumeDir("state"), files{"pg/rows": "a row", "logs/log": "a line"})
	w.Want(w.Nodes["n2"].VolumeDir("uploads"), volumetest.Photos)
}

func testUnknownDump(w *world) {
	w.Deploy("one", volumetest.DumpLabels(), volumetest.VolumeAt("one", "/db"))
	w.Deploy("two", volumetest.DumpLabels(), volumetest.VolumeAt("two", "/db"), volumetest.VolumeAt("uploads", "/up"))
	for _, name := range []string{"one", "two", "uploads"} {
		w.Write(w.Nodes["n1"].VolumeDir(name), files{"rows": name, "photo": "pixels"})
	}
	for _, o := range w.BackUp("") {
		hasNoCopy := func(p volumes.Part) bool { return p.Snapshot == "" }
		if !strings.Contains(strings.Join(o.Backup.Warnings, ""), workload.DumpMountsLabel) || slices.ContainsFunc(o.Backup.Parts, hasNoCopy) {
			w.Errorf("service %s: got %+v", o.Service, o.Backup.Contents)
		}
	}
	w.Empty(w.Nodes["n1"].VolumeDir("two"))
	_, err := w.Restore("two", volumerestore.Options{})
	w.WantError(err, "volume uploads is not empty")
}

func testHidden(w *world) {
	outside, anonymous := w.TempDir(), strings.Repeat("a", 64)
	w.Deploy("app", volumetest.Labels(".mounts=uploads,"+outside), volumetest.VolumeAt("uploads", "/up"), volumetest.BindAt(outside, "/outside"), volumetest.VolumeAt("cache", "/cache"))
	w.Nodes["n1"].Run("other task", "app", engine.ContainerMount{Volume: anonymous, Target: "/up/data"})
	w.Write(w.Nodes["n1"].VolumeDir(anonymous), volumetest.Photos)
	b := w.BackUp("the image's VOLUME /up/data hides")[0].Backup
	if len(b.Omitted) != 2 || len(b.Excluded) != 1 || len(b.Parts) != 1 {
		w.Errorf("got %+v", b)
	}
	w.WantFinding("app", "is incomplete")
	w.WantError(w.Drill(), "is not backed up")
}

func testShared(w *world) {
	w.Host.Config.Retention = config.Retention{Last: 1}
	dir := w.Nodes["n1"].Binds
	w.Write(dir, files{"top": "1", "inner/rows": "2"})
	w.Deploy("inner", volumetest.Labels(".pause=false"), volumetest.BindAt(dir+"/inner", "/data"), volumetest.VolumeAt("shared", "/shared"))
	w.Deploy("outer", volumetest.Labels(".pause=true"), volumetest.BindAt(dir, "/data"))
	w.Deploy("second", volumetest.Labels(".pause=false"), volumetest.VolumeAt("shared", "/shared"))
	for range 2 {
		w.BackUp("")
	}
	if copies, prunes := w.CountSteps("copying"), w.CountSteps("removing expired data"); copies != 2 || prunes != 1 {
		w.Errorf("got %d copies and %d prunes, want 2 and 1:\n%s", copies, prunes, strings.Join(w.Steps, "\n"))
	}
	w.BackUp("", "outer", "second") // their old snapshots still belong to the third service
	require.NoError(w, w.Drill())
}

func testLostPack(w *world) {
	dir := w.DeployApp()
	require.NoError(w, exec.Command("sh", "-c", `rm -f "$(ls -S "$0"/volume-data/*/*/*/data/*/* | head -1)"`, w.Store).Run())
	if outcomes := w.BackUp("the repository is damaged"); outcomes[0].Error != "" {
		w.Errorf("the repeated backup has failed: %s", outcomes[0].Error)
	}
	w.BackUp("")
	w.WantFinding("app", "earlier data backups of service app on n1 are damaged")
	old := w.Backups("app")[2]
	confirmRemoval(w, volume.RemoveOptions{Damaged: true}, 1)
	w.WantFinding("app", "")
	if left, _ := filepath.Glob(filepath.Join(w.Store, old.Repository, "data", "*", "*")); len(left) > 0 {
		w.Errorf("the damaged repository still has %v", left)
	}
	w.BackUp("")
	w.Empty(dir)
	w.MustRestore("app", volumerestore.Options{})
	w.Want(dir, volumetest.Photos)

	require.NoError(w, os.RemoveAll(filepath.Join(w.Store, "volume-data")))
	w.WantFinding("app", "is in a damaged repository")
	w.BackUp("")
	require.NoError(w, w.Drill())
}

func testSlowDump(w *world) {
	w.Deploy("accounts", volumetest.Labels(".dump=exec sleep 600", ".restore=cat", ".dump.timeout=8s"), volumetest.VolumeAt("accounts", "/db"))
	w.Deploy("uploads", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"))
	begin := time.Now()
	outcomes := w.BackUp("the dump took longer than")
	if b := outcomes[1].Backup; b == nil || b.Started.Sub(begin) >= 8*time.Second || outcomes[0].Backup != nil {
		w.Errorf("the other service has waited for the dump: %+v", outcomes[1])
	}
}

func confirmRemoval(w *world, o volume.RemoveOptions, wantSeries int) {
	w.Helper()
	o.Progress = w.Progress
	before := len(w.Backups(""))
	selected, err := w.Open().RemoveSelected(w.Context(), o)
	unconfirmed, ok := errors.AsType[volume.UnconfirmedError](err)
	if !ok || len(selected) != wantSeries || len(w.Backups("")) != before {
		w.Fatalf("without a token: %+v, %v", selected, err)
	}
	o.Token = unconfirmed.Token
	_, err = w.Open().RemoveSelected(w.Context(), o)
	require.NoError(w, err)
}

func testRemove(w *world) {
	w.DeployApp()
	w.Deploy("old", volumetest.Labels("=true"), volumetest.VolumeAt("old", "/data"))
	w.Preferred = "n2"
	w.Deploy("far", volumetest.Labels("=true"), volumetest.VolumeAt("far", "/data"))
	w.BackUp("")
	w.RemoveService("old")
	w.RemoveService("far")
	require.NoError(w, w.RemoveNode(w.Context(), "n2", true))
	if listing, err := volume.List(w.Context(), w.Host, w.Cluster, []string{"old", "far"}); err != nil || len(listing.Backups) != 2 {
		w.Errorf("got %+v, %v", listing, err)
	}
	confirmRemoval(w, volume.RemoveOptions{}, 2)
	snapshots, _ := filepath.Glob(w.Store + "/volume-data/*/*/*/snapshots/*")
	lost, _ := exec.Command("find", w.Store+"/volume-data/cluster/n2", "-type", "f").Output()
	if len(w.Backups("")) != 2 || len(snapshots) != 2 || len(lost) > 0 {
		w.Errorf("%d backups are left, with the snapshots %v and the files %s", len(w.Backups("")), snapshots, lost)
	}
	require.NoError(w, w.Drill())
}

// A new node takes the name of a lost one.
func testReplacedHost(w *world) {
	w.DeployApp()
	require.NoError(w, w.RemoveNode(w.Context(), "n1", true))
	w.EditNode("n2", func(n *workload.Node) { n.Hostname = "n1" })
	w.MustRestore("app", volumerestore.Options{})
	w.Want(w.Nodes["n2"].VolumeDir("uploads"), volumetest.Photos)
	w.BackUp("")
	if unused, err := w.Open().RemoveSelected(w.Context(), volume.RemoveOptions{}); len(unused) > 0 || err != nil {
		w.Errorf("the earlier backups count as unused: %v, %v", unused, err)
	}
	w.Host.Config.Retention = config.Retention{Last: 1}
	w.BackUp("")
	if configs, _ := filepath.Glob(w.Store + "/volume-data/*/*/*/config"); len(configs) != 1 || len(w.Backups("app")) != 1 {
		w.Errorf("%d backups are left, in %v", len(w.Backups("app")), configs)
	}
}

// useStores configures the manager and n1.
func useStores(w *world, dirs ...string) {
	var stores []config.Store
	for _, dir := range dirs {
		stores = append(stores, config.Store{URL: "file://" + dir})
	}
	w.Store = dirs[0]
	for _, h := range []**host.Host{&w.Host, &w.Nodes["n1"].Host} {
		(*h).Config.Stores = stores
		*h = (*h).WithConfig((*h).Config)
	}
}

// The first store has lost a pack, which no backup has noticed yet.
func testSecondStore(w *world) {
	useStores(w, w.Store, w.TempDir())
	dir := w.DeployApp()
	require.NoError(w, exec.Command("sh", "-c", `rm -f "$0"/volume-data/*/*/*/index/*`, w.Store).Run())
	w.Empty(dir)
	s := w.Open()
	s.Logins["n1"] = "unix:///" // so that the manager chooses the store
	o := w.RestoreOptions(volumerestore.Options{})
	_, err := volumerestore.RunIn(w.Context(), s, "app", o)
	unconfirmed, _ := errors.AsType[volume.UnconfirmedError](err)
	o.Token = unconfirmed.Token
	_, err = volumerestore.RunIn(w.Context(), s, "app", o)
	require.NoError(w, err)
	w.Want(dir, volumetest.Photos)
	if w.CountSteps("trying the copy in") != 1 {
		w.Errorf("got the steps %q", w.Steps)
	}
}

// A service without labels waits for the volume that another one restores.
func testSharers(w *world) {
	dir := w.DeployApp()
	w.Deploy("reader", nil, volumetest.VolumeAt("uploads", "/up"))
	for _, g := range w.Inventory().Model.Guards(func(workload.Home) bool { return false }, false) {
		w.Edit(g.Service, g.Apply)
	}
	w.BackUp("waiting for its data")
	w.Empty(dir)
	w.MustRestore("app", volumerestore.Options{})
	if _, held, _ := w.Hold(w.Context(), "reader"); held {
		w.Error("the reader is still held")
	}
	w.Want(dir, volumetest.Photos)
}

func testReplicas(w *world) {
	dir := w.DeployApp()
	w.Preferred = "n2"
	w.Scale("app", 2)
	other := w.Nodes["n2"].VolumeDir("uploads")
	_, err := w.Restore("app", volumerestore.Options{KeepOld: true})
	w.WantError(err, "there is no backup from n2")
	w.Write(other, files{"other": "photo"})
	w.BackUp("") // a new replica has not moved
	for options, words := range map[[2]string]string{{"n3", ""}: "name one of them with --from", {"n2", "n3"}: "exactly one ready node"} {
		_, err = w.Restore("app", volumerestore.Options{From: options[0], On: options[1]})
		w.WantError(err, words)
	}
	w.Empty(other)
	w.MustRestore("app", volumerestore.Options{From: "n2"})
	w.Want(other, files{"other": "photo"})
	w.Want(dir, volumetest.Photos)

	tier.NeedRoot(w.T)
	o := volumerestore.VerifyOptions{Source: w.RestoreOptions(volumerestore.Options{}).Source, Cluster: w.Cluster, Progress: w.Progress}
	if all, err := volumerestore.Verify(w.Context(), w.Host, w.Inventory().Model, o); len(all.Backups) != 2 || err != nil {
		w.Errorf("the drill in memory: %+v, %v", all, err)
	}
}

// The node has already begun a repository in the new store, at the same path.
func testCopy(w *world) {
	dir, from := w.DeployApp(), file.New(w.Store)
	first := time.Now()
	useStores(w, w.TempDir())
	w.Write(dir, files{"second": "photo"})
	w.BackUp("")
	o := volumes.CopyOptions{From: from, To: file.New(w.Store), Cluster: w.Cluster, Signer: w.Host.Signer}
	wantCopied := func(want int) {
		for range 2 {
			if n, err := volumes.Copy(w.Context(), o); n != want || err != nil {
				w.Fatalf("copied %d backups, want %d: %v", n, want, err)
			}
		}
	}
	wantCopied(1)

	identity, recipient, err := snapshot.GenerateIdentity()
	require.NoError(w, err)
	o.Recipients, err = snapshot.ParseRecipients([]string{recipient})
	require.NoError(w, err)
	o.With, err = w.Host.Identities(w.RestoreOptions(volumerestore.Options{}).Identities)
	require.NoError(w, err)
	useStores(w, w.TempDir())
	o.From, o.To = o.To, file.New(w.Store)
	wantCopied(2)
	require.WriteFile(w.T, w.Identity, identity+"\n")
	w.MustRestore("app", volumerestore.Options{KeepOld: true, Source: volume.Source{At: first}})
	w.Want(dir, volumetest.Photos)
}

func testEarlierBackups(w *world) {
	const fixture = "../../../testfixtures/volumes/d41151aa"
	require.NoError(w, os.CopyFS(w.Store, os.DirFS(fixture)))
	clusters, err := os.ReadDir(fixture + "/volume-index")
	require.NoError(w, err)
	w.Cluster, w.Identity = clusters[0].Name(), fixture+"/identity.txt"
	w.EditNode("n1", func(n *workload.Node) { n.Hostname = "m1" })
	w.Deploy("files", nil, volumetest.VolumeAt("uploads", "/d"))
	w.Deploy("app", volumetest.Labels(".pause=30s"), volumetest.VolumeAt("state", "/d"))
	w.Deploy("db", volumetest.DumpLabels(), volumetest.VolumeAt("tables", "/db"))
	for _, c := range []struct {
		service, volume string
		want            files
	}{{"files", "uploads", files{"2026/photo": "photo\n"}}, {"app", "state", files{"app.state": "state\n"}}, {"db", "tables", files{"rows": "rows\n"}}} {
		step := w.MustRestore(c.service, volumerestore.Options{Source: volume.Source{AnySigner: true, At: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}})
		w.Want(w.Nodes["n1"].VolumeDir(c.volume), c.want)
		if got := strings.Contains(step.String(), "The dump may be incomplete"); got != (c.service == "db") {
			w.Errorf("the restore says: %s", step)
		}
	}
}

func TestNodeCannotReportOtherData(t *testing.T) {
	w := newWorld(t, "n1")
	w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/up"))
	s := w.Open()
	send := s.Send
	s.Send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string), ask node.Ask) ([]byte, error) {
		result, err := send(ctx, n, request, onStep, ask)
		return []byte(strings.ReplaceAll(string(result), "/cluster/n1/", "/cluster/n2/")), err
	}
	_, err := volumebackup.RunIn(t.Context(), s, volumebackup.Options{Progress: w.Progress})
	w.WantError(err, "not requested")
}
