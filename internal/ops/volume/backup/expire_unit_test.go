package backup

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/volumes"
)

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
	hold, err := json.Marshal(workload.Hold{NodeLabel: workload.DataLabelPrefix + "app", Restoring: []workload.Restoring{{Backup: all[0].Name()}, {Backup: volume.SharesOnly + all[4].Name()}}})
	require.NoError(t, err)
	used := usedByRestores([]workload.Service{{Name: "app", Labels: map[string]string{workload.HeldLabel: string(hold)}}}, all)
	for _, b := range all {
		if want := slices.Contains([]string{"named", "supplier", "old"}, b.Service); (used[b.Name()] == "app") != want {
			t.Errorf("the backup of %s is used by %q", b.Service, used[b.Name()])
		}
	}
}
