package health

import (
	"slices"
	"testing"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
)

func TestNextStepFollowsTheCause(t *testing.T) {
	warning := func(code, subject string) quorum.Finding {
		return quorum.Finding{Code: code, Status: quorum.StatusWarning, Subject: subject, Runbook: quorum.TraitsOf(code).Runbook}
	}
	worker := warning(quorum.CodeDataNode, "w1")
	worker.Runbook = "worker-lost"
	stale := quorum.Finding{Code: quorum.CodeBackup, Status: quorum.StatusCritical}
	r := &Report{Quorum: Quorum{Voters: 3, Reachable: 2, Managers: []Member{{Hostname: "m2", Reach: "unreachable"}}}}
	for name, c := range map[string]struct {
		root    quorum.Finding
		others  []quorum.Finding
		effects int
	}{
		"dead manager":   {warning(quorum.CodeUnreachable, ""), []quorum.Finding{warning(quorum.CodeDataNode, "m2"), warning(quorum.CodeAgent, "m3")}, 1},
		"locked manager": {warning(quorum.CodeLocked, "m2"), []quorum.Finding{warning(quorum.CodeNoMargin, ""), warning(quorum.CodeUnreachable, "")}, 2},
		"lost worker":    {worker, []quorum.Finding{warning(quorum.CodeRestic, "m1"), warning(quorum.CodeSchedule, "")}, 0},
		"absent store":   {warning(quorum.CodeStore, ""), []quorum.Finding{stale, warning(quorum.CodeDataFailed, "db"), worker}, 2},
	} {
		all := append(c.others, c.root)
		for range 2 {
			got := r.Incidents(all)[0]
			if got.Code != c.root.Code || got.Runbook != c.root.Runbook || len(got.Effects) != c.effects || got.Status != quorum.WorstFirst(all)[0].Status {
				t.Errorf("%s: the first incident is %+v", name, got)
			}
			slices.Reverse(all)
		}
	}
}
