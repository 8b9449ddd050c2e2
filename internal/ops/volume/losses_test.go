package volume_test

import (
	"crypto/rand"
	"errors"
	"os/exec"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// newWorldWithHistory has two backups of the service web. The first has its name in a file.
func newWorldWithHistory(t *testing.T) *world {
	t.Parallel()
	w := newWorld(t, "n1")
	w.SetPolicy(workload.AllData, volumebackup.PolicyChange{})
	w.AddService("web")
	w.BackUpPlainly()
	w.Write(w.Nodes["n1"].VolumeDir("web"), files{"file": rand.Text()})
	w.BackUpPlainly()
	return w
}

func changeStore(w *world, script string) {
	w.Helper()
	require.NoError(w, exec.Command("env", "-C", w.Store, "sh", "-ec", "chmod -R u+w .; "+script).Run())
}

func wantLossReported(w *world, want bool) {
	w.Helper()
	all := w.Report().Problems()
	if slices.ContainsFunc(all, func(f quorum.Finding) bool { return f.Code == quorum.CodeDataDamaged }) != want {
		w.Fatalf("want a finding about a loss: %v, got %+v", want, all)
	}
}

func mustRemove(w *world, o volume.RemoveOptions) {
	w.Helper()
	o.Progress = w.Progress
	_, err := w.Open().RemoveSelected(w.Context(), o)
	if unconfirmed, ok := errors.AsType[volume.UnconfirmedError](err); ok {
		o.Token = unconfirmed.Token
		_, err = w.Open().RemoveSelected(w.Context(), o)
	}
	require.NoError(w, err)
}

func TestLossIsReportedUntilAccepted(t *testing.T) {
	t.Parallel()
	for name, script := range map[string]string{
		"everything":             "rm -r volume-data volume-index",
		"repository":             "rm -r volume-data",
		"records":                "rm -r volume-index",
		"oldest record":          "rm $(ls volume-index/*/web/*/* | head -1)",
		"oldest restic snapshot": "rm $(ls -t volume-data/*/*/*/snapshots/* | tail -1)",
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithHistory(t)
			changeStore(w, script)
			for range 2 {
				w.BackUpPlainly()
				wantLossReported(w, true)
			}
			mustRemove(w, volume.RemoveOptions{Damaged: true})
			wantLossReported(w, false)
			w.BackUpPlainly()
			wantLossReported(w, false)
		})
	}
}

func TestRemovalIsNoLoss(t *testing.T) {
	w := newWorldWithHistory(t)
	w.Host.Config.Retention = config.Retention{Last: 1}
	w.BackUp("")
	mustRemove(w, volume.RemoveOptions{Services: []string{"web"}})
	w.BackUp("")
	wantLossReported(w, false)
}

func TestRepairOfIndex(t *testing.T) {
	t.Parallel()
	const oldest = "cd volume-data/*/*/*; index=$(ls -t index/* | tail -1); "
	const earlierFailure = "echo failed >config.unrepaired; touch -d yesterday config.unrepaired; "
	for name, c := range map[string]struct {
		script       string
		isRepairable bool
	}{
		"packs missing from the index": {"rm $index", true},
		"cached file cut short":        {"truncate -s 100 $index", true},
		"an earlier repair has failed": {earlierFailure + "rm $index", true},
		"it fails again":               {earlierFailure + "rm $index $(ls -t data/*/* | tail -2)", false},
		"packs lost too":               {"rm $index $(ls -t data/*/* | tail -2)", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithHistory(t)
			first := w.Backups("web")[1]
			changeStore(w, oldest+c.script)
			if err := w.TryBackUpPlainly(); !errors.Is(err, restic.ErrIndexDamaged) {
				t.Fatalf("got %v, want a damaged index", err)
			}
			w.WantFinding("web", "`swarmdr volume backup --repair`")
			_, err := w.TryBackUp(volumebackup.Options{Repair: true})
			if !c.isRepairable {
				w.WantError(err, "still missing")
				w.WantFinding("web", "`swarmdr volume remove --damaged`")
				return
			}
			require.NoError(t, err)
			wantLossReported(w, false)
			o := w.RestoreOptions(volumerestore.Options{IntoVolume: "copy"})
			o.At = first.Finished
			w.MustRestore("web", o)
			w.Want(w.Nodes["n1"].VolumeDir("copy"), files{"file": "web"})
		})
	}
}
