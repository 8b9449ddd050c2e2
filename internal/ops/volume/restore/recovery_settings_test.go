package restore_test

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/tier"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// TestSettingsOnShare tells the settings of the nodes apart by their bind paths.
func TestSettingsOnShare(t *testing.T) {
	t.Parallel()
	tier.NeedRoot(t)
	w := newWorld(t, "n1", "n2")
	dir := w.DeployOnChosenShare()
	want := func(situation, nodeID string, paths ...string) {
		t.Helper()
		r := w.NewRecovery()
		p := &recovery.Plan{Services: &recovery.ServicePlan{Model: w.Inventory().Model}}
		p.Mapping = []recovery.MappedHost{{NodeID: "b", Name: "b", Hostname: "c"}}
		p.Evidence.Contents.ClusterID = w.Cluster
		var err error
		p.Services.Restores, err = r.Choose(t.Context(), &p.Evidence, p.Services.Model)
		require.NoError(t, err)
		got, err := r.SettingsOf(t.Context(), p, nodeID)
		require.NoError(t, err)
		if (got == nil) != (paths == nil) || (got != nil && !slices.Equal(got.BindPaths, paths)) {
			t.Errorf("%s: got the settings %+v, want the paths %q", situation, got, paths)
		}
	}
	w.WantCopiesOf(dir, "app@n1")
	want("no task", "n2")
	w.Restart("app", "n2")
	want("no record", "n2", dir)

	w.WantCopiesOf(dir, "app@n2")
	w.Restart("app", "n1")
	w.WantCopiesOf(dir, "app@n1")
	w.Restart("app", "n2")
	own := w.Nodes["n2"].Binds
	want("newer copy by another node", "n2", own)
	w.ReplaceHost("n2", "b")
	w.Restart("app", "b")
	want("predecessor", "b", own)
	w.ReplaceHost("b", "c")
	want("resumed after the replacement", "b", own)
}
