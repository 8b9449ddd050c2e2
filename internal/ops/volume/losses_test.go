package volume

import (
	"crypto/rand"
	"errors"
	"os/exec"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/config"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/restic"
)

// newWorldWithHistory has two backups of the service web. The first has its name in a file.
func newWorldWithHistory(t *testing.T) *world {
	t.Parallel()
	w := newWorld(t, "n1")
	w.setPolicy(workload.AllData, PolicyChange{})
	w.addService("web")
	w.backUpPlainly()
	w.write(w.nodes["n1"].VolumeDir("web"), files{"file": rand.Text()})
	w.backUpPlainly()
	return w
}

func (w *world) changeStore(script string) {
	w.Helper()
	require.NoError(w, exec.Command("env", "-C", w.store, "sh", "-ec", "chmod -R u+w .; "+script).Run())
}

func (w *world) wantLossReported(want bool) {
	w.Helper()
	all := w.report().Problems()
	if slices.ContainsFunc(all, func(f quorum.Finding) bool { return f.Code == quorum.CodeDataDamaged }) != want {
		w.Fatalf("want a finding about a loss: %v, got %+v", want, all)
	}
}

func (w *world) mustRemove(o RemoveOptions) {
	w.Helper()
	o.Progress = w.progress
	_, err := w.open().removeSelected(w.Context(), o)
	if unconfirmed, ok := errors.AsType[UnconfirmedError](err); ok {
		o.Token = unconfirmed.Token
		_, err = w.open().removeSelected(w.Context(), o)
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
			w.changeStore(script)
			for range 2 {
				w.backUpPlainly()
				w.wantLossReported(true)
			}
			w.mustRemove(RemoveOptions{Damaged: true})
			w.wantLossReported(false)
			w.backUpPlainly()
			w.wantLossReported(false)
		})
	}
}

func TestRemovalIsNoLoss(t *testing.T) {
	w := newWorldWithHistory(t)
	w.host.Config.Retention = config.Retention{Last: 1}
	w.backUp("")
	w.mustRemove(RemoveOptions{Services: []string{"web"}})
	w.backUp("")
	w.wantLossReported(false)
}

func TestRepairOfIndex(t *testing.T) {
	t.Parallel()
	const oldest = "cd volume-data/*/*/*; index=$(ls -t index/* | tail -1); "
	for name, c := range map[string]struct {
		script       string
		isRepairable bool
	}{
		"packs missing from the index": {"rm $index", true},
		"cached file cut short":        {"truncate -s 100 $index", true},
		"packs lost too":               {"rm $index $(ls -t data/*/* | tail -2)", false},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorldWithHistory(t)
			first := w.backups("web")[1]
			w.changeStore(oldest + c.script)
			if err := w.tryBackUpPlainly(); !errors.Is(err, restic.ErrIndexDamaged) {
				t.Fatalf("got %v, want a damaged index", err)
			}
			w.wantFinding("web", "`swarmdr volume backup --repair`")
			_, err := w.tryBackUp(BackupOptions{Repair: true})
			if !c.isRepairable {
				w.wantError(err, "still missing")
				w.wantFinding("web", "`swarmdr volume remove --damaged`")
				return
			}
			require.NoError(t, err)
			w.wantLossReported(false)
			o := w.restoreOptions(RestoreOptions{IntoVolume: "copy"})
			o.At = first.Finished
			w.mustRestore("web", o)
			w.want(w.nodes["n1"].VolumeDir("copy"), files{"file": "web"})
		})
	}
}
