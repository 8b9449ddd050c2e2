package volume

import (
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

func (w *world) verify() (Verification, error) {
	o := VerifyOptions{Source: w.restoreOptions(RestoreOptions{}).Source, Cluster: w.cluster, Scratch: w.TempDir(), Progress: w.progress}
	return Verify(w.Context(), w.host, w.inventory().Model, o)
}

func (w *world) drill() error {
	_, err := w.verify()
	return err
}

// newTrial returns a trial without a sandbox, which can only choose backups.
func (w *world) newTrial() *Trial {
	state, err := w.Workloads(w.Context())
	require.NoError(w, err)
	return w.trialOf(state)
}

func (w *world) trialOf(state workload.Swarm) *Trial {
	inventory, index, err := readSnapshotInventory(w.Context(), w.host, w.cluster, workload.New(state), time.Time{})
	require.NoError(w, err)
	return &Trial{restorer: &restorer{restoreView: &restoreView{swarm: &swarm{index: index}}}, recorded: inventory}
}

// TestDrillsChooseBackups has the states in which a node's newest backup is missing, or is not the one that a recovery uses.
func TestDrillsChooseBackups(t *testing.T) {
	tests := map[string]func(*testing.T){}
	for name, change := range map[string]func(*world){
		"a service has never run, and a node cannot be asked": func(w *world) {
			w.editNode("n2", func(n *workload.Node) { n.Ready = false })
			w.change(func() {
				w.state.Services = append(w.state.Services, workload.Service{ID: "nightly", Name: "nightly", Mounts: []workload.Mount{volumeAt("reports", "/data")}})
			})
			w.backUp("", "nightly")
			w.wantStatus("app=protected nightly=unknown")
		},
		"restored on another node": func(w *world) {
			w.restart("app", "n2")
			w.mustRestore("app", RestoreOptions{KeepOld: true})
		},
		"restored after a suspect backup": func(w *world) {
			w.empty(w.nodes["n1"].VolumeDir("files"))
			w.backUp("suspect")
			w.mustRestore("app", RestoreOptions{KeepOld: true})
		},
	} {
		tests[name] = func(t *testing.T) {
			w := newWorld(t, "n1", "n2")
			w.setPolicy(workload.AllData, PolicyChange{})
			w.deploy("app", nil, volumeAt("files", "/data"))
			w.write(w.nodes["n1"].VolumeDir("files"), files{"rows": "1"})
			good := w.backUp("")[0].Backup.Name()
			change(w)
			w.wantDrillsToUse(good)
		}
	}
	concurrently(t, tests)
}

func (w *world) wantDrillsToUse(backup string) {
	result, err := w.verify()
	if err != nil || len(result.Backups) == 0 {
		w.Fatalf("drill --volumes has restored %d backups: %v", len(result.Backups), err)
	}
	for _, v := range result.Backups {
		if v.Backup != backup {
			w.Errorf("drill --volumes has restored %s, want %s", v.Backup, backup)
		}
	}
	for _, s := range w.state.Services {
		sample := w.newTrial().SampleOf(s)
		if sample.Err != nil || (s.Replicas > 0 && sample.Backup.Name() != backup) {
			w.Errorf("drill --services has chosen %+v for %s, want %s", sample, s.Name, backup)
		}
	}
}
