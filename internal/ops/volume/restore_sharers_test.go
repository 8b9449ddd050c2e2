package volume

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func TestRestoreWithOtherUsers(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, test := range map[string]func(*world){
		"volume": testUsersOfVolume, "unchanged": testUsersRunAfterFailure, "share": testUsersOfShare, "lost share": testLostShare,
		"intact share": testIntactShare, "moved": testMoveKeepsShare, "image": testImageOfIntactVolume,
	} {
		tests[name] = func(t *testing.T) { test(newWorld(t, "n1", "n2")) }
	}
	concurrently(t, tests)
}

// Each run loses its manager one update later than the one before.
func TestRestoreWithOtherUsersContinues(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		deploy  func(*world) string
		updates int32
	}{
		"share": {(*world).deployOnShare, 34}, "stopped": {(*world).deployStoppedWithUser, 22}, "alias": {(*world).deployWithAlias, 24},
	} {
		for updates := range c.updates {
			tests[fmt.Sprint(name, " ", updates)] = func(t *testing.T) {
				w := newWorld(t, "n1", "n2")
				dir := c.deploy(w)
				w.write(dir, files{"photo": "damaged"})
				o := w.confirmedOptions()
				r := w.open().newManualRestore(w.Context(), o)
				editor := &failingEditor{world: w}
				editor.left.Store(updates)
				r.editor = editor
				if _, err := r.restore(w.Context(), "app"); err != nil {
					_, err = w.restore("app", o)
					// Once the share is back, the token must not confirm a second restore, which would replace the volume too.
					if name != "alias" || !errors.Is(err, ErrUnconfirmed) {
						require.NoError(w, err)
					}
				}
				w.want(dir, photos)
				w.wantAllReleased()
			}
		}
	}
	concurrently(t, tests)
}

func (w *world) deployStoppedWithUser() (dir string) {
	dir = w.deployApp()
	w.deploy("web", nil, volumeAt("uploads", "/data"), volumeAt("cache", "/cache"))
	w.scale("app", 0)
	return dir
}

// deployWithAlias gives app a volume of its own. On n2, cron writes to the directory above its share, under another name.
func (w *world) deployWithAlias() (dir string) {
	dir = w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(dir, "/data"), volumeAt("own", "/own"))
	w.write(w.nodes["n1"].VolumeDir("own"), photos)
	alias := volumeAt("all", "/all")
	alias.Options = map[string]string{"type": "none", "o": "bind", "device": filepath.Dir(dir)}
	w.preferred = "n2"
	w.deploy("cron", nil, alias)
	w.backUp("")
	return dir
}

type failingEditor struct {
	*world
	left atomic.Int32
}

func (e *failingEditor) EditService(ctx context.Context, id string, edit func(*workload.Service)) error {
	if e.left.Add(-1) < 0 {
		return context.Canceled
	}
	return e.world.EditService(ctx, id, edit)
}

func (e *failingEditor) EditNodeLabels(ctx context.Context, id string, edit func(map[string]string)) error {
	if e.left.Add(-1) < 0 {
		return context.Canceled
	}
	return e.world.EditNodeLabels(ctx, id, edit)
}

func (w *world) confirmedOptions() RestoreOptions {
	w.Helper()
	o := w.restoreOptions(RestoreOptions{KeepOld: true})
	_, err := w.open().newManualRestore(w.Context(), o).restore(w.Context(), "app")
	unconfirmed, ok := errors.AsType[UnconfirmedError](err)
	if !ok {
		w.Fatalf("got the error %v, want a token", err)
	}
	o.Token = unconfirmed.Token
	return o
}

// restoreWatched restores service app. If watch returns an error, the node does not get the request.
func (w *world) restoreWatched(o RestoreOptions, watch func(nodeID string, r node.Request) error) ([]*Step, error) {
	s := w.open()
	send := s.send
	s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
		var r node.Request
		require.NoError(w, json.Unmarshal(request, &r))
		if err := watch(n.ID, r); err != nil {
			return nil, err
		}
		return send(ctx, n, request, onStep)
	}
	return s.newManualRestore(w.Context(), o).restore(w.Context(), "app")
}

func (w *world) wantAllReleased() {
	w.Helper()
	model := w.open().inventory.Model
	for _, s := range model.Services() {
		if hold, held := s.Hold(); held || model.Running()[s.ID] != s.Replicas {
			w.Errorf("service %s runs %d tasks, with the hold %+v", s.Name, model.Running()[s.ID], hold)
		}
	}
}

// sharedDirectory returns a directory with photos that all nodes see on a GlusterFS.
func (w *world) sharedDirectory() string { return w.mountedDirectory("glusterfs") }

// mountedDirectory imitates a type of file system with bindfs.
func (w *world) mountedDirectory(kind string) string {
	tier.NeedRoot(w.T)
	point := w.TempDir()
	if out, err := exec.Command("bindfs", "-o", "subtype="+kind+",fsname=server:/gv0", w.TempDir(), point).CombinedOutput(); err != nil {
		tier.Missing(w.T, fmt.Sprintf("bindfs does not work: %v: %s", err, out))
	}
	w.Cleanup(func() { syscall.Unmount(point, syscall.MNT_DETACH) })
	for _, n := range w.nodes {
		n.Host.Config.Volumes.BindPaths = append(n.Host.Config.Volumes.BindPaths, point)
	}
	w.write(point+"/app", photos)
	return point + "/app"
}

// deployOnShare runs app on both nodes, and cron with a volume of its own on n2.
func (w *world) deployOnShare() (dir string) {
	dir = w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(dir, "/data"))
	w.preferred = "n2"
	w.scale("app", 2)
	w.deploy("cron", labels("=true"), bindAt(dir, "/data"), volumeAt("spool", "/spool"))
	w.write(w.nodes["n2"].VolumeDir("spool"), files{"job": "1"})
	w.backUp("")
	return dir
}

func testUsersOfVolume(w *world) {
	dir := w.deployApp()
	w.write(dir, files{"photo": "damaged"})
	w.deploy("web", nil, volumeAt("uploads", "/data"), volumeAt("cache", "/cache"))
	o := w.confirmedOptions()
	w.deploy("cron", nil, volumeAt("uploads", "/data"))
	_ = w.refuseRestore("app", o, "needs a confirmation")

	w.preferred = "n2"
	w.deploy("elsewhere", nil, volumeAt("uploads", "/data"))
	step := w.mustRestore("app", RestoreOptions{KeepOld: true})
	if !slices.Equal(step.Holds, []HeldUser{{"cron", "n1"}, {"web", "n1"}}) {
		w.Errorf("the step holds %v", step.Holds)
	}
	w.want(dir, photos)
	w.wantAllReleased()
	if nodes := w.inventory().Model.NodesOf("web"); !slices.Equal(nodes, []string{"n1"}) {
		w.Errorf("web runs on %v", nodes)
	}
}

func testUsersRunAfterFailure(w *world) {
	dir := w.deployOnShare()
	w.write(dir, files{"photo": "newer"})
	o := w.confirmedOptions()
	for _, op := range []node.Op{node.Inspect, node.AwaitExit} {
		_, err := w.restoreWatched(o, func(nodeID string, r node.Request) error {
			if nodeID == "n2" && r.Op == op {
				return ErrNoAgent
			}
			return nil
		})
		w.wantError(err, "on n2")
		w.want(dir, files{"photo": "newer"})
		w.wantAllReleased()
	}
}

func testUsersOfShare(w *world) {
	dir := w.deployOnShare()
	w.write(dir, files{"photo": "damaged"})
	var got []string
	_, err := w.restoreWatched(w.confirmedOptions(), func(nodeID string, r node.Request) error {
		if r.Op == node.Restore || r.Op == node.AwaitExit {
			got = append(got, fmt.Sprint(r.Op, " ", r.ServiceID, " ", nodeID))
		}
		if r.Op == node.Restore && slices.ContainsFunc(w.state.Tasks, func(t workload.Task) bool { return t.State == "running" }) {
			w.Error("a task runs during the restore")
		}
		return nil
	})
	if err != nil || !slices.Equal(got, []string{"await-exit app n2", "await-exit cron n2", "restore app n1"}) {
		w.Errorf("got the requests %q, and the error %v", got, err)
	}
	w.want(dir, photos)
	w.wantAllReleased()
}

func testLostShare(w *world) {
	dir := w.deployOnShare()
	restore := w.loseAll(renamed)
	w.empty(dir)
	w.mustRecover(restore)
	if count := w.countSteps("moving path"); count != 1 {
		w.Errorf("the share was restored %d times: %q", count, w.steps)
	}
	w.want(dir, photos)
	w.want(w.nodes["b"].VolumeDir("spool"), files{"job": "1"})
	w.releaseRestored()
	w.wantAllReleased()
}

// TestEachWriterOfLostShareIsRestored follows "A whole share" in docs/runbooks/data-lost.md.
func TestEachWriterOfLostShareIsRestored(t *testing.T) {
	tier.Need(t, tier.E2E)
	tests := map[string]func(*testing.T){}
	for first, second := range map[string]string{"app": "cron", "cron": "app"} {
		for _, hasStray := range []bool{false, true} {
			tests[fmt.Sprint(first, " first, stray ", hasStray)] = func(t *testing.T) {
				w := newWorld(t, "n1", "n2")
				dir := w.deployOnShare()
				spool := w.nodes["n2"].VolumeDir("spool")
				w.write(spool, files{"job": "2"})
				require.NoError(t, os.RemoveAll(dir))
				if hasStray {
					w.write(dir, files{"stray": ""})
					_ = w.refuseRestore(first, RestoreOptions{}, "does not overwrite")
				}
				w.mustRestore(first, RestoreOptions{KeepOld: true, Mounts: []string{"/data"}})
				_, err := w.restore(second, RestoreOptions{})
				w.wantError(err, "does not overwrite")
				w.want(dir, photos)
				w.want(spool, files{"job": "2"})
				w.wantAllReleased()
			}
		}
	}
	concurrently(t, tests)
}

// newerPhoto has the size of the one in the backup, so that it does not look like a loss.
var newerPhoto = strings.ToUpper(photos["photo"])

func testIntactShare(w *world) {
	tables := w.sharedDirectory()
	w.write(tables, files{"rows": "old"})
	w.deploy("db", dumpLabels(".dump.mounts=/db"), bindAt(tables, "/db"))
	dir := w.deployOnShare()
	newer := files{"photo": newerPhoto, "rows": "newer"}
	w.write(tables, newer)
	w.write(dir, newer)
	w.mustRecover(w.loseAll(renamed))
	w.want(tables, newer)
	w.want(dir, newer)
	w.want(w.nodes["b"].VolumeDir("spool"), files{"job": "1"})
	w.releaseRestored()
	w.wantAllReleased()
}

func testMoveKeepsShare(w *world) {
	dir := w.sharedDirectory()
	w.deploy("app", labels("=true"), bindAt(dir, "/data"), volumeAt("own", "/own"))
	w.deploy("web", nil, bindAt(dir, "/data"))
	w.write(w.nodes["n1"].VolumeDir("own"), files{"rows": "all"})
	w.backUp("")
	w.restart("app", "n2")
	w.write(dir, files{"photo": newerPhoto})
	w.write(w.nodes["n2"].VolumeDir("own"), files{"rows": "none"})
	if step := w.mustRestore("app", RestoreOptions{KeepOld: true}); len(step.KeptShares) != 1 || len(step.Holds) > 0 {
		w.Errorf("the step keeps %v, and holds %v", step.KeptShares, step.Holds)
	}
	w.want(dir, files{"photo": newerPhoto})
	w.want(w.nodes["n2"].VolumeDir("own"), files{"rows": "all"})
}

func testImageOfIntactVolume(w *world) {
	w.setPolicy(workload.AllData, PolicyChange{})
	w.buildImage("n1", "app:1", "first")
	w.deployImage("web", "app:1", "n1")
	w.edit("web", func(s *workload.Service) { s.Mounts = []workload.Mount{volumeAt("files", "/data")} })
	dir := w.nodes["n1"].VolumeDir("files")
	w.write(dir, photos)
	w.backUp("")
	w.write(dir, files{"photo": "newer"})
	_ = w.refuseRestore("web", RestoreOptions{}, "is not empty")

	w.nodes["n1"].RemoveImage("first")
	w.mustRestore("web", RestoreOptions{})
	w.wantImageID("n1", "app:1", "first")
	w.wantImageID("n2", "app:1", "")
	w.want(dir, files{"photo": "newer"})
}
