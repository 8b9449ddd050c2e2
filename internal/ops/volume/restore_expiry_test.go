package volume

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	"github.com/swarmdr/swarmdr/internal/ops/volume/node"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

// The restore into another service begins while the backup runs.
func TestRetentionKeepsBackupOfRestore(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	w := newWorld(t, "n1")
	w.host.Config.Retention.Last = 1
	w.deployApp()
	w.deploy("copy", nil)
	restoring := workload.Restoring{ID: "id", From: "n1", To: "n1", Backup: w.backups("app")[0].Name()}
	hold, err := json.Marshal(workload.Hold{NodeLabel: workload.DataLabelPrefix + "copy", Restoring: []workload.Restoring{restoring}})
	require.NoError(t, err)
	begin := sync.OnceFunc(func() {
		w.edit("copy", func(s *workload.Service) { s.Labels[workload.HeldLabel] = string(hold) })
	})
	w.onStep = func(string) { begin() }

	for _, name := range []string{"second", "third"} {
		w.backUpAs(name)
		w.wantRecords(2)
		require.NoError(t, checkStored(t.Context(), w.backups("app")[1]))
		if w.countSteps("keeping backup "+restoring.Backup+" beyond the retention") != 1 {
			t.Errorf("the steps are %q", w.steps)
		}
	}
	w.edit("copy", func(s *workload.Service) { s.CancelRestore(restoring) })
	w.backUpAs("fourth")
	w.wantRecords(1)
}

func TestUsedByRestores(t *testing.T) {
	backup := func(service, run string, isShared bool) *volumes.Backup {
		b := &volumes.Backup{Service: service, Run: run}
		b.Parts = []volumes.Part{{Shared: isShared}}
		return b
	}
	all := []*volumes.Backup{
		backup("named", "1", false), backup("supplier", "1", true), backup("local", "1", false),
		backup("later", "2", true), backup("old", "", false), backup("other old", "", true),
	}
	hold, err := json.Marshal(workload.Hold{NodeLabel: workload.DataLabelPrefix + "app", Restoring: []workload.Restoring{{Backup: all[0].Name()}, {Backup: sharesOnly + all[4].Name()}}})
	require.NoError(t, err)
	used := usedByRestores([]workload.Service{{Name: "app", Labels: map[string]string{workload.HeldLabel: string(hold)}}}, all)
	for _, b := range all {
		if want := slices.Contains([]string{"named", "supplier", "old"}, b.Service); (used[b.Name()] == "app") != want {
			t.Errorf("the backup of %s is used by %q", b.Service, used[b.Name()])
		}
	}
}

func TestBackupExpiresBeforeHold(t *testing.T) {
	tier.Need(t, tier.E2E)
	for name, settings := range map[string]map[string]string{"files": labels("=true"), "dump": dumpLabels()} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, "n1")
			w.host.Config.Retention.Last = 1
			w.deploy("app", settings, volumeAt("db", "/db"))
			dir := w.nodes["n1"].VolumeDir("db")
			w.write(dir, files{"rows": "old"})
			w.backUp("")
			w.write(dir, files{"rows": "new"})

			plan, err := w.open().newManualRestore(t.Context(), w.restoreOptions(RestoreOptions{KeepOld: true})).restore(t.Context(), "app")
			unconfirmed, isUnconfirmed := errors.AsType[UnconfirmedError](err)
			if !isUnconfirmed {
				t.Fatalf("got %v, want a token", err)
			}
			expire := func() {
				if _, err := w.tryBackUp(BackupOptions{}); err != nil {
					t.Error(err)
				}
			}
			s := w.open()
			send := s.send
			s.send = func(ctx context.Context, n workload.Node, request []byte, onStep func(string)) ([]byte, error) {
				var r node.Request
				if json.Unmarshal(request, &r) != nil || r.Op != node.Fetch {
					return send(ctx, n, request, onStep)
				}
				if name == "dump" { // the node does not read a dump yet
					defer expire()
				} else {
					expire()
				}
				return send(ctx, n, request, onStep)
			}
			_, err = s.newManualRestore(t.Context(), w.restoreOptions(RestoreOptions{KeepOld: true, Token: unconfirmed.Token})).restore(t.Context(), "app")
			w.wantError(err, "backup "+plan[0].Backup.Name()+" was removed")
			w.want(dir, files{"rows": "new"})
			if _, held, _ := w.Hold(t.Context(), "app"); held {
				t.Error("the service is held")
			}
		})
	}
}

func TestPlanWarnsOfAnExpiredBackup(t *testing.T) {
	tier.Need(t, tier.E2E)
	t.Parallel()
	w := newWorld(t, "n1")
	w.deployApp()
	printed := w.parseRestore("swarmdr volume restore app --keep-old --kit FILE --at " + workload.FormatAt(w.backups("app")[0].Finished)).At
	later := printed.Truncate(time.Second).Add(time.Second)
	for at, warns := range map[time.Time]bool{printed: false, later: false, later.Add(time.Millisecond): true} {
		step := w.mustRestore("app", RestoreOptions{KeepOld: true, Source: Source{At: at}})
		if strings.Contains(step.String(), "has expired") != warns {
			t.Errorf("with --at %s: %s", at, step)
		}
	}
}
