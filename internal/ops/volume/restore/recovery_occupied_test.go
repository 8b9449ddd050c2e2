package restore_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/successor"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

var printedTime = regexp.MustCompile(`--at \S+`)

func wantRemedy(w *world, problems []recovery.Problem, command string) {
	w.Helper()
	if len(problems) != 1 || !strings.Contains(printedTime.ReplaceAllString(problems[0].Remedy, "--at TIME"), command) {
		w.Fatalf("got the problems %+v, want one with %q", problems, command)
	}
}

func TestMovedServiceIsAProblem(t *testing.T) {
	t.Parallel()
	replace := func(w *world) { w.ReplaceHost("n1", "a") }
	share := func(w *world) {
		w.EditNode("n2", func(n *workload.Node) { n.Labels[successor.Label("n1")] = "n1" })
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
			w.DeployApp()
			w.EditNode("n1", func(n *workload.Node) { n.Ready = false })
			dir := w.Nodes["n2"].VolumeDir("uploads")
			w.Write(dir, files{"photo": "new"})
			if c.isSuspect {
				w.BackUp("has moved")
			}
			r := w.NewRecovery()
			p := &recovery.Plan{}
			p.Evidence.Contents.ClusterID = w.Cluster
			chosen, err := r.Choose(t.Context(), &p.Evidence, w.Inventory().Model)
			if err != nil || len(chosen) != 1 || chosen[0].MovedFrom != "n1" || !r.HasBackupsFor("n1") {
				t.Fatalf("got %+v, %v", chosen, err)
			}
			withoutKit := w.NewRecovery()
			withoutKit.Identities.Files = nil
			locked, err := withoutKit.Choose(t.Context(), &p.Evidence, w.Inventory().Model)
			if err != nil || len(locked) != 1 || !locked[0].Unreadable || chosen[0].Unreadable {
				t.Fatalf("got %+v, %v without the kit", locked, err)
			}
			p.Services = &recovery.ServicePlan{Moved: chosen}
			p.Evidence.Peers = []recovery.Peer{{NodeID: "n1"}}
			if warnings := r.Warnings(p).Strings(); !strings.Contains(strings.Join(warnings, " "), "plan again with --keep-old") {
				t.Errorf("got the warnings %q", warnings)
			}
			w.EditNode("n1", func(n *workload.Node) { n.Ready = true })
			c.takePlace(w)
			restore := func() []recovery.Problem {
				problems := w.FinishRecovery(r, p)
				return problems
			}
			if c.keepOld {
				p.KeepOld = true
				p.Services = &recovery.ServicePlan{Restores: chosen}
				w.MustRecover(restore)
				w.Want(dir, volumetest.Photos)
				chosen[0].Restored = false // the run was killed before it saved its journal
				w.MustRecover(restore)
				kept, _ := filepath.Glob(dir + ".swarmdr-old-*")
				if len(kept) != 1 || !chosen[0].Restored || len(w.Inventory().Model.Held()) > 0 {
					t.Fatalf("kept %v, got %+v", kept, chosen)
				}
				w.Want(kept[0], files{"photo": "new"})
				w.BackUp("")
				w.WantFinding("app", "")
				return
			}
			wantRemedy(w, restore(), command)
			w.Want(dir, files{"photo": "new"})
			if c.accepts {
				_, err = w.TryBackUp(volumebackup.Options{Services: []string{"app"}, Accept: true})
				require.NoError(t, err)
			} else {
				w.MustRestore("app", volumerestore.Options{On: "n2", KeepOld: true})
				w.Want(dir, volumetest.Photos)
			}
			w.MustRecover(restore)
		}
	}
	volumetest.Concurrently(t, tests)
}

// The plan could not check these hosts. The volume "other" is always empty there.
func TestLateHosts(t *testing.T) {
	t.Parallel()
	present := files{"photo": strings.ToUpper(volumetest.Photos["photo"])}
	tests := map[string]func(*testing.T){}
	for name, c := range map[string]struct {
		state                string
		isStopped, isProblem bool
		has, want            files
	}{
		"new and empty":           {state: recovery.StateInactive, want: volumetest.Photos},
		"new with files":          {state: recovery.StateInactive, has: present, want: present, isProblem: true},
		"new with files, stopped": {state: recovery.StateInactive, has: present, want: present, isProblem: true, isStopped: true},
		"old with files":          {state: recovery.StateLocked, has: present, want: present},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.Deploy("app", volumetest.Labels("=true"), volumetest.VolumeAt("uploads", "/data"), volumetest.VolumeAt("other", "/other"))
			w.Write(w.Nodes["n1"].VolumeDir("uploads"), volumetest.Photos)
			w.Write(w.Nodes["n1"].VolumeDir("other"), volumetest.Photos)
			if c.isStopped {
				w.Scale("app", 0)
			}
			w.BackUp("")
			restore := w.LoseAll(renamed, func(p *recovery.Plan) {
				h := &p.Evidence.Hosts[0]
				h.Missing, h.Unchecked = nil, h.Missing
				p.Evidence.Managers = []recovery.Manager{{Name: "a", Error: "stopped", Status: recovery.Status{State: c.state}}}
			})
			dir := w.Nodes["a"].VolumeDir("uploads")
			require.NoError(t, os.MkdirAll(filepath.Dir(dir), 0o755))
			if c.state == recovery.StateLocked {
				require.NoError(t, os.Rename(w.Nodes["n1"].VolumeDir("uploads"), dir))
			}
			require.NoError(t, os.MkdirAll(dir, 0o755))
			w.Write(dir, c.has)
			if c.isProblem {
				for range 2 {
					wantRemedy(w, restore(), "restore app --from n1 --on a --at TIME --keep-old")
				}
				w.Want(dir, c.want)
				w.MustRestore("app", volumerestore.Options{On: "a", KeepOld: true})
				c.want = volumetest.Photos
			}
			w.MustRecover(restore)
			w.Want(dir, c.want)
			w.Want(w.Nodes["a"].VolumeDir("other"), volumetest.Photos)
		}
	}
	volumetest.Concurrently(t, tests)
}
