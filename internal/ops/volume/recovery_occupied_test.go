package volume

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var printedTime = regexp.MustCompile(`--at \S+`)

func (w *world) wantRemedy(problems []recovery.Problem, command string) {
	w.Helper()
	if len(problems) != 1 || !strings.Contains(printedTime.ReplaceAllString(problems[0].Remedy, "--at TIME"), command) {
		w.Fatalf("got the problems %+v, want one with %q", problems, command)
	}
}

func TestMovedServiceIsAProblem(t *testing.T) {
	t.Parallel()
	replace := func(w *world) { w.replaceHost("n1", "a") }
	share := func(w *world) {
		w.editNode("n2", func(n *workload.Node) { n.Labels[workload.ReplacesLabel("n1")] = "n1" })
		require.NoError(w, w.RemoveNode(w.Context(), "n1", true))
	}
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		takePlace                   func(*world)
		isSuspect, accepts, keepOld bool
	}{
		"new host":       {takePlace: replace},
		"survivor":       {takePlace: share},
		"suspect backup": {takePlace: replace, isSuspect: true},
		"keep old":       {takePlace: replace, keepOld: true},
		"accepted":       {takePlace: share, isSuspect: true, accepts: true},
	} {
		tests[name] = func(t *testing.T) {
			const command = "restore app --from n1 --on n2 --at TIME --keep-old"
			w := newWorld(t, "n1", "n2")
			w.deployApp()
			w.editNode("n1", func(n *workload.Node) { n.Ready = false })
			dir := w.nodes["n2"].VolumeDir("uploads")
			w.write(dir, files{"photo": "new"})
			if c.isSuspect {
				w.backUp("has moved")
			}
			r := w.newRecovery()
			p := &recovery.Plan{}
			p.Evidence.Contents.ClusterID = w.cluster
			chosen, err := r.Choose(t.Context(), &p.Evidence, w.inventory().Model)
			if err != nil || len(chosen) != 1 || chosen[0].MovedFrom != "n1" || !r.HasBackupsFor("n1") {
				t.Fatalf("got %+v, %v", chosen, err)
			}
			withoutKit := w.newRecovery()
			withoutKit.Identities.Files = nil
			locked, err := withoutKit.Choose(t.Context(), &p.Evidence, w.inventory().Model)
			if err != nil || len(locked) != 1 || !locked[0].Unreadable || chosen[0].Unreadable {
				t.Fatalf("got %+v, %v without the kit", locked, err)
			}
			p.Services = &recovery.ServicePlan{Moved: chosen}
			p.Evidence.Peers = []recovery.Peer{{NodeID: "n1"}}
			if warnings := r.Warnings(p).Strings(); !strings.Contains(strings.Join(warnings, " "), "plan again with --keep-old") {
				t.Errorf("got the warnings %q", warnings)
			}
			w.editNode("n1", func(n *workload.Node) { n.Ready = true })
			c.takePlace(w)
			restore := func() []recovery.Problem {
				problems, err := w.open().newRecoveryRun(t.Context(), r.RestoreOptions).recover(t.Context(), p, nil)
				require.NoError(t, err)
				return problems
			}
			if c.keepOld {
				p.KeepOld = true
				p.Services = &recovery.ServicePlan{Restores: chosen}
				w.mustRecover(restore)
				w.want(dir, photos)
				chosen[0].Restored = false // the run was killed before it saved its journal
				w.mustRecover(restore)
				kept, _ := filepath.Glob(dir + ".swarmdr-old-*")
				if len(kept) != 1 || !chosen[0].Restored || len(w.inventory().Model.Held()) > 0 {
					t.Fatalf("kept %v, got %+v", kept, chosen)
				}
				w.want(kept[0], files{"photo": "new"})
				w.backUp("")
				w.wantFinding("app", "")
				return
			}
			w.wantRemedy(restore(), command)
			w.want(dir, files{"photo": "new"})
			if c.accepts {
				_, err = w.tryBackUp(BackupOptions{Services: []string{"app"}, Accept: true})
				require.NoError(t, err)
			} else {
				w.mustRestore("app", RestoreOptions{On: "n2", KeepOld: true})
				w.want(dir, photos)
			}
			w.mustRecover(restore)
		}
	}
	concurrently(t, tests)
}

// The plan could not check these hosts. The volume "other" is always empty there.
func TestLateHosts(t *testing.T) {
	t.Parallel()
	present := files{"photo": "present"}
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		state                string
		isStopped, isProblem bool
		has, want            files
	}{
		"new and empty":           {state: recovery.StateInactive, want: photos},
		"new with files":          {state: recovery.StateInactive, has: present, want: present, isProblem: true},
		"new with files, stopped": {state: recovery.StateInactive, has: present, want: present, isProblem: true, isStopped: true},
		"old with files":          {state: recovery.StateLocked, has: present, want: present},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.deploy("app", labels("=true"), volumeAt("uploads", "/data"), volumeAt("other", "/other"))
			w.write(w.nodes["n1"].VolumeDir("uploads"), photos)
			w.write(w.nodes["n1"].VolumeDir("other"), photos)
			if c.isStopped {
				w.scale("app", 0)
			}
			w.backUp("")
			restore := w.loseAll(renamed, func(p *recovery.Plan) {
				h := &p.Evidence.Hosts[0]
				h.Missing, h.Unchecked = nil, h.Missing
				p.Evidence.Managers = []recovery.Manager{{Name: "a", Error: "stopped", Status: recovery.Status{State: c.state}}}
			})
			dir := w.nodes["a"].VolumeDir("uploads")
			require.NoError(t, os.MkdirAll(dir, 0o755))
			w.write(dir, c.has)
			if c.isProblem {
				for range 2 {
					w.wantRemedy(restore(), "restore app --from n1 --on a --at TIME --keep-old")
				}
				w.want(dir, c.want)
				w.mustRestore("app", RestoreOptions{On: "a", KeepOld: true})
				c.want = photos
			}
			w.mustRecover(restore)
			w.want(dir, c.want)
			w.want(w.nodes["a"].VolumeDir("other"), photos)
		}
	}
	concurrently(t, tests)
}
