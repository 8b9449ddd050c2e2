package volume

import (
	"context"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// checkAgreement judges the swarm as it is, and as it would be after a rollback of each service to its previous image.
func (m *model) checkAgreement() {
	state, err := m.Workloads(m.Context())
	require.NoError(m, err)
	m.wantOneVerdict(state)

	hasRollback := false
	for i, s := range state.Services {
		if image := m.images[s.Name]; image != nil && image.previous != "" {
			state.Services[i].Image = image.previous
			hasRollback = true
		}
	}
	if hasRollback {
		m.wantOneVerdict(state)
	}
}

// wantOneVerdict requires the same verdicts from status, the plan and the drill. No node answers, and no schedule or drill is
// known, because only these may explain a difference.
func (w *world) wantOneVerdict(state workload.Swarm) {
	w.Helper()
	ctx := w.Context()
	noNodes := func(context.Context, *host.Host, *inventory.Inventory) ([]health.NodeReport, error) { return nil, nil }
	status := health.ReadDataBackups(ctx, w.host, w.cluster, workload.New(state), noNodes).Protection

	p := &recovery.Plan{Services: &recovery.ServicePlan{Model: workload.New(state)}}
	p.Evidence.Contents.ClusterID = w.cluster
	p.Evidence.Snapshot = &recovery.Fetched{}
	r := w.newRecovery()
	_, err := r.Choose(ctx, &p.Evidence, p.Services.Model)
	require.NoError(w, err)

	for name, verdicts := range map[string][]inventory.Verdict{"plan": r.Verdicts(p), "drill": w.trialOf(state).Verdicts()} {
		if diff := cmp.Diff(sentencesOf(status), sentencesOf(verdicts)); diff != "" {
			w.Errorf("agreement: the %s differs from status:\n%s", name, diff)
		}
	}
}

func sentencesOf(verdicts []inventory.Verdict) (all []string) {
	for _, v := range verdicts {
		all = append(all, v.String())
	}
	return all
}
