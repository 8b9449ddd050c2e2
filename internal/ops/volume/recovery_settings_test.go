package volume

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
	w := newShareRig(t)
	want := func(situation, nodeID string, paths ...string) {
		t.Helper()
		r := w.newRecovery()
		p := &recovery.Plan{Services: &recovery.ServicePlan{Model: w.inventory().Model}}
		p.Mapping = []recovery.MappedHost{{NodeID: "b", Name: "b", Hostname: "c"}}
		p.Evidence.Contents.ClusterID = w.cluster
		var err error
		p.Services.Restores, err = r.Choose(t.Context(), &p.Evidence, p.Services.Model)
		require.NoError(t, err)
		got, err := r.SettingsOf(t.Context(), p, nodeID)
		require.NoError(t, err)
		if (got == nil) != (paths == nil) || (got != nil && !slices.Equal(got.BindPaths, paths)) {
			t.Errorf("%s: got the settings %+v, want the paths %q", situation, got, paths)
		}
	}
	w.wantCopies("app@n1")
	want("no task", "n2")
	w.restart("app", "n2")
	want("no record", "n2", w.dir)

	w.wantCopies("app@n2")
	w.restart("app", "n1")
	w.wantCopies("app@n1")
	w.restart("app", "n2")
	own := w.nodes["n2"].Binds
	want("newer copy by another node", "n2", own)
	w.replaceHost("n2", "b")
	w.restart("app", "b")
	want("predecessor", "b", own)
	w.replaceHost("b", "c")
	want("resumed after the replacement", "b", own)
}
