package volumetest

import (
	"context"
	"strings"

	"github.com/google/go-cmp/cmp"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/host"
	volumebackup "github.com/swarmdr/swarmdr/internal/ops/volume/backup"
	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	"github.com/swarmdr/swarmdr/internal/sys/find"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

const SendBack = "send it back to its data on n1, run `docker service update --constraint-add node.hostname==n1 app`"

// WantOneVerdict requires the same verdicts from status, the plan and the drill. No node answers, and no schedule or drill is
// known, because only these may explain a difference.
func (w *World) WantOneVerdict(state workload.Swarm) {
	w.Helper()
	ctx := w.Context()
	noNodes := func(context.Context, *host.Host, *inventory.Inventory) ([]health.NodeReport, error) { return nil, nil }
	status := health.ReadDataBackups(ctx, w.Host, w.Cluster, workload.New(state), noNodes).Protection

	p := &recovery.Plan{Services: &recovery.ServicePlan{Model: workload.New(state)}}
	p.Evidence.Contents.ClusterID = w.Cluster
	p.Evidence.Snapshot = &recovery.Fetched{}
	r := w.NewRecovery()
	_, err := r.Choose(ctx, &p.Evidence, p.Services.Model)
	require.NoError(w, err)

	for name, verdicts := range map[string][]inventory.Verdict{"plan": r.Verdicts(p), "drill": w.TrialOf(state).Verdicts()} {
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

// Finding is a problem that status prints.
type Finding struct{ Subject, Text string }

// MovesInServices returns the advice of the command services for the data that was left behind.
func (w *World) MovesInServices() (all []Finding) {
	for _, n := range w.Open().Inventory.Model.WithLeftData(w.Report().Data.LeftData()).Needs() {
		for _, risk := range n.Risks {
			if risk.Code == workload.DataLeftBehind {
				all = append(all, Finding{n.Name, risk.Text + " " + risk.Remedy})
			}
		}
	}
	return all
}

func (w *World) Report() *health.Report {
	check := func(ctx context.Context, _ *host.Host, x *inventory.Inventory) ([]health.NodeReport, error) {
		s := w.Open()
		s.Inventory, s.Self.NodeID = x, "n1"
		return volumebackup.CheckNodesIn(ctx, s), nil
	}
	data := health.ReadDataBackups(w.Context(), w.Host, w.Cluster, w.Inventory().Model, check)
	return &health.Report{Data: data, Snapshots: []health.Snapshot{{At: data.At}}, SnapshotsAt: data.At}
}

// WantStatus takes SERVICE=STATE for each service, and then the codes of all warnings.
func (w *World) WantStatus(want string) {
	w.Helper()
	var got []string
	r := w.Report()
	for _, p := range r.Protection() {
		got = append(got, p.Service+"="+p.State)
	}
	for _, f := range r.Problems() {
		if f.Status != quorum.StatusOK {
			got = append(got, f.Code)
		}
	}
	if strings.Join(got, " ") != want {
		w.Errorf("the status is %q, want %q\n%+v", got, want, r.Problems())
	}
}

func (w *World) WantText(text, words string) {
	w.Helper()
	if !strings.Contains(text, words) {
		w.Errorf("%q lacks %q", text, words)
	}
}

func (w *World) VerdictOf(r *health.Report, service string) health.Protection {
	v, _ := find.First(r.Protection(), func(v health.Protection) bool { return v.Service == service })
	return v
}

// Findings returns what status says about a service.
func (w *World) Findings(service string) string {
	var texts []string
	for _, c := range w.Inventory().Assess() {
		if c.Service == service && c.Requested {
			for _, f := range c.Findings(inventory.Due{}) {
				texts = append(texts, f.Text)
			}
		}
	}
	return strings.Join(texts, "\n")
}

func (w *World) WantFinding(service, words string) {
	w.Helper()
	got := w.Findings(service)
	if !strings.Contains(got, words) || (got == "") != (words == "") {
		w.Errorf("service %s has the findings %q, want %q", service, got, words)
	}
}
