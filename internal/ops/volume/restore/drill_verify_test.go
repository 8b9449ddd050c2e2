package restore_test

import (
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// newTrial returns a trial without a sandbox, which can only choose backups.
func newTrial(w *world) *volumerestore.Trial {
	state, err := w.Workloads(w.Context())
	require.NoError(w, err)
	return w.TrialOf(state)
}

// TestDrillsChooseBackups has the states in which a node's newest backup is missing, or is not the one that a recovery uses.
func TestDrillsChooseBackups(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, change := range map[string]func(*world){
		"a service has never run, and a node cannot be asked": func(w *world) {
			w.EditNode("n2", func(n *workload.Node) { n.Ready = false })
			w.Change(func() {
				w.State.Services = append(w.State.Services, workload.Service{ID: "nightly", Name: "nightly", Mounts: []workload.Mount{volumetest.VolumeAt("reports", "/data")}})
			})
			w.BackUp("", "nightly")
			w.WantStatus("app=protected nightly=unknown")
		},
		"restored on another node": func(w *world) {
			w.Restart("app", "n2")
			w.MustRestore("app", volumerestore.Options{KeepOld: true})
		},
		"restored after a suspect backup": func(w *world) {
			w.Empty(w.Nodes["n1"].VolumeDir("files"))
			w.BackUp("suspect")
			w.MustRestore("app", volumerestore.Options{KeepOld: true})
		},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
			w.Deploy("app", nil, volumetest.VolumeAt("files", "/data"))
			w.Write(w.Nodes["n1"].VolumeDir("files"), files{"rows": "1"})
			good := w.BackUp("")[0].Backup.Name()
			change(w)
			wantDrillsToUse(w, good)
		}
	}
	volumetest.Concurrently(t, tests)
}

func wantDrillsToUse(w *world, backup string) {
	result, err := w.Verify()
	if err != nil || len(result.Backups) == 0 {
		w.Fatalf("drill --volumes has restored %d backups: %v", len(result.Backups), err)
	}
	for _, v := range result.Backups {
		if v.Backup != backup {
			w.Errorf("drill --volumes has restored %s, want %s", v.Backup, backup)
		}
	}
	for _, s := range w.State.Services {
		sample := newTrial(w).SampleOf(s)
		if sample.Err != nil || (s.Replicas > 0 && sample.Backup.Name() != backup) {
			w.Errorf("drill --services has chosen %+v for %s, want %s", sample, s.Name, backup)
		}
	}
}
