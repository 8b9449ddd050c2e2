package volume

import (
	"strings"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

func (w *world) wantRemedy(problems []recovery.Problem, command string) {
	w.Helper()
	if len(problems) != 1 || !strings.Contains(problems[0].Remedy, command) {
		w.Fatalf("got the problems %+v, want one with %q", problems, command)
	}
}

func TestOccupiedVolumeIsAProblem(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "n1", "n2")
	w.deploy("app", labels("=true"), volumeAt("uploads", "/data"), volumeAt("other", "/other"))
	w.write(w.nodes["n1"].VolumeDir("uploads"), photos)
	w.write(w.nodes["n1"].VolumeDir("other"), photos)
	w.backUp("")
	restore := w.loseAll(renamed)
	dir := w.nodes["a"].VolumeDir("uploads")
	w.write(dir, files{"settings": "new"})
	for range 2 {
		w.wantRemedy(restore(), "restore app --on a --keep-old")
	}
	w.want(dir, files{"settings": "new"})
	w.mustRestore("app", RestoreOptions{On: "a", KeepOld: true})
	w.mustRecover(restore)
	w.want(dir, photos)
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
		takePlace          func(*world)
		isSuspect, accepts bool
	}{
		"new host":       {takePlace: replace},
		"survivor":       {takePlace: share},
		"suspect backup": {takePlace: replace, isSuspect: true},
		"accepted":       {takePlace: share, isSuspect: true, accepts: true},
	} {
		tests[name] = func(t *testing.T) {
			const command = "restore app --on n2 --keep-old"
			w := newWorld(t, "n1", "n2")
			w.deployApp()
			w.editNode("n1", func(n *workload.Node) { n.Ready = false })
			dir := w.nodes["n2"].VolumeDir("uploads")
			w.write(dir, files{"photo": "new"})
			if c.isSuspect {
				w.backUp("has moved")
			}
			r := &Recovery{Host: w.host, RestoreOptions: w.restoreOptions(RestoreOptions{}), Point: func(*recovery.Evidence) time.Time { return w.point }}
			p := &recovery.Plan{}
			p.Evidence.Contents.ClusterID = w.cluster
			chosen, err := r.Choose(t.Context(), &p.Evidence, w.inventory().Model)
			if err != nil || len(chosen) != 1 || chosen[0].MovedFrom != "n1" || !r.HasBackupsFor("n1") {
				t.Fatalf("got %+v, %v", chosen, err)
			}
			p.Services = &recovery.ServicePlan{Moved: chosen}
			if r.Forecasts(p); !strings.Contains(strings.Join(p.Warnings, " "), command) {
				t.Errorf("got the warnings %q", p.Warnings)
			}
			w.editNode("n1", func(n *workload.Node) { n.Ready = true })
			c.takePlace(w)
			restore := func() []recovery.Problem {
				problems, err := w.open().newRestorer(t.Context(), r.RestoreOptions).recover(t.Context(), p, nil)
				require.NoError(t, err)
				return problems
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
