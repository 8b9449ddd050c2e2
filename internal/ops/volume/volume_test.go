package volume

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
	"github.com/swarmdr/swarmdr/internal/docker/engine"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/file"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
	"github.com/swarmdr/swarmdr/pkg/snapshot"
)

var photos = files{"photo": strings.Repeat("pixel", 2000)}

func TestCases(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"emptied": testEmptied, "accepted": testAccepted, "varies": testVaries, "replaced": testReplaced, "moved": testMoved,
		"stopped": testStopped, "dropped labels": testDroppedLabels, "dump and files": testDumpAndFiles, "unknown dump": testUnknownDump,
		"hidden": testHidden, "shared": testShared, "lost pack": testLostPack, "slow dump": testSlowDump, "remove": testRemove,
		"copy": testCopy, "d41151aa": testEarlierBackups, "second store": testSecondStore,
		"sharers": testSharers, "replicas": testReplicas, "replaced host": testReplacedHost,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	concurrently(t, tests)
}

// deployApp returns the volume of a service on n1 that has one backup.
func (w *world) deployApp(more ...string) string {
	w.deploy("app", labels(append(more, "=true")...), volumeAt("uploads", "/up"))
	dir := w.nodes["n1"].VolumeDir("uploads")
	w.write(dir, photos)
	w.backUp("")
	return dir
}

func testEmptied(w *world) {
	w.host.Config.Retention = config.Retention{Last: 1}
	dir := w.deployApp()
	w.empty(dir)
	w.backUp("volume uploads has shrunk from 1 file to 0")
	w.write(dir, files{"new": photos["photo"]})
	w.backUp("is suspect")
	w.wantFinding("app", "is suspect")
	w.wantError(w.drill(), "is suspect")
	if all := w.backups("app"); len(all) != 2 {
		w.Errorf("got %d backups, want the newest and the last good one", len(all))
	}
	w.scale("app", 0)
	_, err := w.restore("app", RestoreOptions{KeepOld: true, Token: "wrong"})
	w.wantError(err, "needs a confirmation")
	if step := w.mustRestore("app", RestoreOptions{KeepOld: true}); !strings.Contains(step.String(), "--suspect") {
		w.Errorf("the restore does not mention the suspect backup: %s", step)
	}
	w.want(dir, photos)
	w.backUp("")
	w.wantFinding("app", "")
}

func testAccepted(w *world) {
	dir := w.deployApp()
	w.write(dir, files{"photo": "small"})
	w.backUp("has shrunk from 10.0 kB to 5 B")
	w.empty(dir)
	w.mustRestore("app", RestoreOptions{Suspect: true})
	w.want(dir, files{"photo": "small"})
	w.empty(dir)
	w.backUp("has shrunk")
	_, err := w.tryBackUp(BackupOptions{Services: []string{"app"}, Accept: true})
	require.NoError(w, err)
	w.backUp("")
	w.wantFinding("app", "")
}

func testVaries(w *world) {
	w.empty(w.deployApp(".compare=false"))
	w.backUp("")
}

func testReplaced(w *world) {
	w.deployApp(".pause=true")
	w.edit("app", func(s *workload.Service) { s.Mounts[0].Source, s.Labels = "shop_uploads", labels("=true") })
	w.restart("app", "n1")
	w.write(w.nodes["n1"].VolumeDir("shop_uploads"), photos)
	w.backUp("from pause to live; the service has volume shop_uploads at /up in place of volume uploads")
}

func testMoved(w *world) {
	w.host.Config.Retention = config.Retention{Last: 1}
	w.deployApp()
	w.restart("app", "n2")
	dir := w.nodes["n2"].VolumeDir("uploads")
	w.wantFinding("app", "has moved from n1 to n2")
	for range 2 {
		w.backUp("has moved from n1 to n2")
	}
	if unused, err := w.open().removeSelected(w.Context(), RemoveOptions{}); len(unused) > 0 || err != nil {
		w.Errorf("the last good backup counts as unused: %v, %v", unused, err)
	}
	w.mustRestore("app", RestoreOptions{})
	w.want(dir, photos)
	w.backUp("")
	w.wantFinding("app", "")
	if outcomes := w.backUp(""); len(outcomes) != 1 {
		w.Errorf("the obsolete copy still gets backups: %d outcomes", len(outcomes))
	}
	w.restart("app", "n1") // to the obsolete copy
	w.backUp("has moved from n2 to n1")
}

func testStopped(w *world) {
	w.preferred = "n2"
	w.deploy("db", dumpLabels(), volumeAt("db-"+workload.AnySlot, "/db"))
	w.scale("db", 2)
	w.scale("db", 0)
	w.deploy("never", labels("=true"), volumeAt("never", "/data"))
	w.scale("never", 0)
	require.NoError(w, os.RemoveAll(w.nodes["n2"].VolumeDir("never")))
	w.editNode("n2", func(n *workload.Node) { n.Availability = workload.Drain })
	for _, name := range []string{"db-1", "db-2"} {
		w.write(w.nodes["n2"].VolumeDir(name), files{"rows": name})
	}
	w.wantFinding("db", "has no task, and no backup")
	w.backUp("")
	w.backUp("service never: the service has no task, and no node has its data", "never")
	w.wantFinding("db", "")
	require.NoError(w, os.RemoveAll(w.nodes["n2"].Dir+"/volumes"))
	w.backUp("nothing is left to back up", "db")
	w.mustRestore("db", RestoreOptions{})
	w.want(w.nodes["n2"].VolumeDir("db-2"), files{"rows": "db-2"})

	w.editNode("n2", func(n *workload.Node) { n.Ready = false })
	w.backUp("", "db")
	s := w.open()
	s.inventory = w.inventory()
	if problems := s.checkNodes(w.Context()); len(problems) != 1 || !errors.Is(problems[0].Err, ErrNodeDown) {
		w.Errorf("got the problems %v", problems)
	}
}

func testDroppedLabels(w *world) {
	w.deploy("db", dumpLabels(".dump.mounts=/db"), volumeAt("tables", "/db"))
	dir := w.nodes["n1"].VolumeDir("tables")
	w.write(dir, files{"rows": "first"})
	w.backUp("")
	w.edit("db", func(s *workload.Service) { s.Labels = nil })
	w.write(dir, files{"rows": "second"})
	for range 2 {
		w.backUp("")
	}
	w.wantFinding("db", "has lost its backup labels")
	if out, _ := exec.Command("grep", "-r", "SECRET", w.store).Output(); len(out) > 0 {
		w.Errorf("the store has a command in plain text: %s", out)
	}
	w.mustRestore("db", RestoreOptions{On: "n2"})
	w.want(w.nodes["n2"].VolumeDir("tables"), files{"rows": "second"})
	w.backUp("")
	w.wantFinding("db", "")

	w.edit("db", func(s *workload.Service) { s.Labels = labels(".pause=maybe") })
	if outcomes := w.backUp("label swarmdr.backup.pause"); outcomes[0].Backup == nil {
		w.Error("a wrong label has ended the backups")
	}
	w.edit("db", func(s *workload.Service) { s.Labels = labels("=false") })
	w.backUp("requests no backup", "db")
	w.wantFinding("db", "")
}

// One volume has a database and files beside it, in different subpaths. Another volume has uploads.
func testDumpAndFiles(w *world) {
	db, logs := volumeAt("state", "/db"), volumeAt("state", "/logs")
	db.Subpath, logs.Subpath = "pg", "logs"
	w.deploy("wiki", dumpLabels(), db, logs, volumeAt("uploads", "/up"))
	state, uploads := w.nodes["n1"].VolumeDir("state"), w.nodes["n1"].VolumeDir("uploads")
	w.write(state, files{"pg/PG_VERSION": "15", "pg/rows": "a row", "logs/log": "a line"})
	w.write(uploads, photos)
	w.backUp("")
	require.NoError(w, w.drill())
	w.mustRestore("wiki", RestoreOptions{On: "n2"})
	w.want(w.nodes["n2"].VolumeDir("state"), files{"pg/rows": "a row", "logs/log": "a line"})
	w.want(w.nodes["n2"].VolumeDir("uploads"), photos)
}

func testUnknownDump(w *world) {
	w.deploy("one", dumpLabels(), volumeAt("one", "/db"))
	w.deploy("two", dumpLabels(), volumeAt("two", "/db"), volumeAt("uploads", "/up"))
	for _, name := range []string{"one", "two", "uploads"} {
		w.write(w.nodes["n1"].VolumeDir(name), files{"rows": name, "photo": "pixels"})
	}
	for _, o := range w.backUp("") {
		hasNoCopy := func(p volumes.Part) bool { return p.Snapshot == "" }
		if !strings.Contains(strings.Join(o.Backup.Warnings, ""), workload.DumpMountsLabel) || slices.ContainsFunc(o.Backup.Parts, hasNoCopy) {
			w.Errorf("service %s: got %+v", o.Service, o.Backup.Contents)
		}
	}
	w.empty(w.nodes["n1"].VolumeDir("two"))
	_, err := w.restore("two", RestoreOptions{})
	w.wantError(err, "volume uploads is not empty")
}

func testHidden(w *world) {
	outside, anonymous := w.TempDir(), strings.Repeat("a", 64)
	w.deploy("app", labels(".mounts=uploads,"+outside), volumeAt("uploads", "/up"), bindAt(outside, "/outside"), volumeAt("cache", "/cache"))
	w.nodes["n1"].Run("other task", "app", engine.ContainerMount{Volume: anonymous, Target: "/up/data"})
	w.write(w.nodes["n1"].VolumeDir(anonymous), photos)
	b := w.backUp("the image's VOLUME /up/data hides")[0].Backup
	if len(b.Omitted) != 2 || len(b.Excluded) != 1 || len(b.Parts) != 1 {
		w.Errorf("got %+v", b)
	}
	w.wantFinding("app", "is incomplete")
	w.wantError(w.drill(), "is not backed up")
}

func testShared(w *world) {
	w.host.Config.Retention = config.Retention{Last: 1}
	dir := w.nodes["n1"].Binds
	w.write(dir, files{"top": "1", "inner/rows": "2"})
	w.deploy("inner", labels(".pause=false"), bindAt(dir+"/inner", "/data"), volumeAt("shared", "/shared"))
	w.deploy("outer", labels(".pause=true"), bindAt(dir, "/data"))
	w.deploy("second", labels(".pause=false"), volumeAt("shared", "/shared"))
	for range 2 {
		w.backUp("")
	}
	if copies, prunes := w.countSteps("copying"), w.countSteps("removing expired data"); copies != 2 || prunes != 1 {
		w.Errorf("got %d copies and %d prunes, want 2 and 1:\n%s", copies, prunes, strings.Join(w.steps, "\n"))
	}
	w.backUp("", "outer", "second") // their old snapshots still belong to the third service
	require.NoError(w, w.drill())
}

func testLostPack(w *world) {
	dir := w.deployApp()
	require.NoError(w, exec.Command("sh", "-c", `rm -f "$(ls -S "$0"/volume-data/*/*/*/data/*/* | head -1)"`, w.store).Run())
	if outcomes := w.backUp("the repository is damaged"); outcomes[0].Error != "" {
		w.Errorf("the repeated backup has failed: %s", outcomes[0].Error)
	}
	w.backUp("")
	w.wantFinding("app", "earlier data backups of service app on n1 are damaged")
	old := w.backups("app")[2]
	w.confirmRemoval(RemoveOptions{Damaged: true}, 1)
	w.wantFinding("app", "")
	if left, _ := filepath.Glob(filepath.Join(w.store, old.Repository, "data", "*", "*")); len(left) > 0 {
		w.Errorf("the damaged repository still has %v", left)
	}
	w.backUp("")
	w.empty(dir)
	w.mustRestore("app", RestoreOptions{})
	w.want(dir, photos)

	require.NoError(w, os.RemoveAll(filepath.Join(w.store, "volume-data")))
	w.wantFinding("app", "is in a damaged repository")
	w.backUp("")
	require.NoError(w, w.drill())
}

func testSlowDump(w *world) {
	w.deploy("accounts", labels(".dump=exec sleep 600", ".restore=cat", ".dump.timeout=8s"), volumeAt("accounts", "/db"))
	w.deploy("uploads", labels("=true"), volumeAt("uploads", "/up"))
	begin := time.Now()
	outcomes := w.backUp("the dump took longer than")
	if b := outcomes[1].Backup; b == nil || b.Started.Sub(begin) >= 8*time.Second || outcomes[0].Backup != nil {
		w.Errorf("the other service has waited for the dump: %+v", outcomes[1])
	}
}

func (w *world) confirmRemoval(o RemoveOptions, wantSeries int) {
	w.Helper()
	o.Progress = w.progress
	before := len(w.backups(""))
	selected, err := w.open().removeSelected(w.Context(), o)
	unconfirmed, ok := errors.AsType[UnconfirmedError](err)
	if !ok || len(selected) != wantSeries || len(w.backups("")) != before {
		w.Fatalf("without a token: %+v, %v", selected, err)
	}
	o.Token = unconfirmed.Token
	_, err = w.open().removeSelected(w.Context(), o)
	require.NoError(w, err)
}

func testRemove(w *world) {
	w.deployApp()
	w.deploy("old", labels("=true"), volumeAt("old", "/data"))
	w.preferred = "n2"
	w.deploy("far", labels("=true"), volumeAt("far", "/data"))
	w.backUp("")
	w.removeService("old")
	w.removeService("far")
	require.NoError(w, w.RemoveNode(w.Context(), "n2", true))
	if listing, err := List(w.Context(), w.host, w.cluster, []string{"old", "far"}); err != nil || len(listing.Backups) != 2 {
		w.Errorf("got %+v, %v", listing, err)
	}
	w.confirmRemoval(RemoveOptions{}, 2)
	snapshots, _ := filepath.Glob(w.store + "/volume-data/*/*/*/snapshots/*")
	lost, _ := exec.Command("find", w.store+"/volume-data/cluster/n2", "-type", "f").Output()
	if len(w.backups("")) != 2 || len(snapshots) != 2 || len(lost) > 0 {
		w.Errorf("%d backups are left, with the snapshots %v and the files %s", len(w.backups("")), snapshots, lost)
	}
	require.NoError(w, w.drill())
}

// A new node takes the name of a lost one.
func testReplacedHost(w *world) {
	w.deployApp()
	require.NoError(w, w.RemoveNode(w.Context(), "n1", true))
	w.editNode("n2", func(n *workload.Node) { n.Hostname = "n1" })
	w.mustRestore("app", RestoreOptions{})
	w.want(w.nodes["n2"].VolumeDir("uploads"), photos)
	w.backUp("")
	if unused, err := w.open().removeSelected(w.Context(), RemoveOptions{}); len(unused) > 0 || err != nil {
		w.Errorf("the earlier backups count as unused: %v, %v", unused, err)
	}
	w.host.Config.Retention = config.Retention{Last: 1}
	w.backUp("")
	if configs, _ := filepath.Glob(w.store + "/volume-data/*/*/*/config"); len(configs) != 1 || len(w.backups("app")) != 1 {
		w.Errorf("%d backups are left, in %v", len(w.backups("app")), configs)
	}
}

// useStores configures the manager and n1.
func (w *world) useStores(dirs ...string) {
	var stores []config.Store
	for _, dir := range dirs {
		stores = append(stores, config.Store{URL: "file://" + dir})
	}
	w.store = dirs[0]
	for _, h := range []**host.Host{&w.host, &w.nodes["n1"].Host} {
		(*h).Config.Stores = stores
		*h = (*h).WithConfig((*h).Config)
	}
}

// The first store has lost a pack, which no backup has noticed yet.
func testSecondStore(w *world) {
	w.useStores(w.store, w.TempDir())
	dir := w.deployApp()
	require.NoError(w, exec.Command("sh", "-c", `rm -f "$0"/volume-data/*/*/*/index/*`, w.store).Run())
	w.empty(dir)
	r := w.open().newManualRestore(w.Context(), w.restoreOptions(RestoreOptions{}))
	r.logins["n1"] = "unix:///" // so that the manager chooses the store
	_, err := r.restore(w.Context(), "app")
	unconfirmed, _ := errors.AsType[UnconfirmedError](err)
	r.Token = unconfirmed.Token
	_, err = r.restore(w.Context(), "app")
	require.NoError(w, err)
	w.want(dir, photos)
	if w.countSteps("trying the copy in") != 1 {
		w.Errorf("got the steps %q", w.steps)
	}
}

// A service without labels waits for the volume that another one restores.
func testSharers(w *world) {
	dir := w.deployApp()
	w.deploy("reader", nil, volumeAt("uploads", "/up"))
	for _, g := range w.inventory().Model.Guards(func(workload.Home) bool { return false }, false) {
		w.edit(g.Service, g.Apply)
	}
	w.backUp("waiting for its data")
	w.empty(dir)
	w.mustRestore("app", RestoreOptions{})
	if _, held, _ := w.Hold(w.Context(), "reader"); held {
		w.Error("the reader is still held")
	}
	w.want(dir, photos)
}

func testReplicas(w *world) {
	dir := w.deployApp()
	w.preferred = "n2"
	w.scale("app", 2)
	other := w.nodes["n2"].VolumeDir("uploads")
	_, err := w.restore("app", RestoreOptions{KeepOld: true})
	w.wantError(err, "there is no backup from n2")
	w.write(other, files{"other": "photo"})
	w.backUp("") // a new replica has not moved
	for options, words := range map[[2]string]string{{"n3", ""}: "name one of them with --from", {"n2", "n3"}: "exactly one ready node"} {
		_, err = w.restore("app", RestoreOptions{From: options[0], On: options[1]})
		w.wantError(err, words)
	}
	w.empty(other)
	w.mustRestore("app", RestoreOptions{From: "n2"})
	w.want(other, files{"other": "photo"})
	w.want(dir, photos)

	tier.NeedRoot(w.T)
	o := VerifyOptions{Source: w.restoreOptions(RestoreOptions{}).Source, Cluster: w.cluster, Progress: w.progress}
	if all, err := Verify(w.Context(), w.host, w.inventory().Model, o); len(all.Backups) != 2 || err != nil {
		w.Errorf("the drill in memory: %+v, %v", all, err)
	}
}

// The node has already begun a repository in the new store, at the same path.
func testCopy(w *world) {
	dir, from := w.deployApp(), file.New(w.store)
	first := time.Now()
	w.useStores(w.TempDir())
	w.write(dir, files{"second": "photo"})
	w.backUp("")
	o := volumes.CopyOptions{From: from, To: file.New(w.store), Cluster: w.cluster, Signer: w.host.Signer}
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
	o.With, err = w.host.Identities(w.restoreOptions(RestoreOptions{}).Identities)
	require.NoError(w, err)
	w.useStores(w.TempDir())
	o.From, o.To = o.To, file.New(w.store)
	wantCopied(2)
	require.WriteFile(w.T, w.identity, identity+"\n")
	w.mustRestore("app", RestoreOptions{KeepOld: true, Source: Source{At: first}})
	w.want(dir, photos)
}

func testEarlierBackups(w *world) {
	const fixture = "../../../testfixtures/volumes/d41151aa"
	require.NoError(w, os.CopyFS(w.store, os.DirFS(fixture)))
	clusters, err := os.ReadDir(fixture + "/volume-index")
	require.NoError(w, err)
	w.cluster, w.identity = clusters[0].Name(), fixture+"/identity.txt"
	w.editNode("n1", func(n *workload.Node) { n.Hostname = "m1" })
	w.deploy("files", nil, volumeAt("uploads", "/d"))
	w.deploy("app", labels(".pause=30s"), volumeAt("state", "/d"))
	w.deploy("db", dumpLabels(), volumeAt("tables", "/db"))
	for _, c := range []struct {
		service, volume string
		want            files
	}{{"files", "uploads", files{"2026/photo": "photo\n"}}, {"app", "state", files{"app.state": "state\n"}}, {"db", "tables", files{"rows": "rows\n"}}} {
		step := w.mustRestore(c.service, RestoreOptions{Source: Source{AnySigner: true, At: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)}})
		w.want(w.nodes["n1"].VolumeDir(c.volume), c.want)
		if got := strings.Contains(step.String(), "The dump may be incomplete"); got != (c.service == "db") {
			w.Errorf("the restore says: %s", step)
		}
	}
}

func TestNodeCannotReportOtherData(t *testing.T) {
	w := newWorld(t, "n1")
	w.deploy("app", labels("=true"), volumeAt("uploads", "/up"))
	s := w.open()
	send := s.send
	s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
		result, err := send(ctx, n, request, onStep)
		return []byte(strings.ReplaceAll(string(result), "/cluster/n1/", "/cluster/n2/")), err
	}
	_, err := s.backUp(t.Context(), BackupOptions{Progress: w.progress})
	w.wantError(err, "not requested")
}
