package restore

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// Verdicts returns what the backups show for the services that the plan from the last call of Choose needs backups for.
// Unless all hosts are lost, those are the services that lack data. It lacks what depends on the drills.
func (r *Recovery) Verdicts(p *recovery.Plan) []inventory.Verdict {
	if r.inventory == nil || p.Services == nil {
		return nil
	}
	keepsItsData := func(v inventory.Verdict) bool {
		lacksData := func(g workload.Guard) bool { return g.Service == v.Service && len(g.Missing) > 0 }
		return p.Evidence.Snapshot == nil && !slices.ContainsFunc(p.Services.Guards, lacksData)
	}
	return slices.DeleteFunc(r.inventory.Judge(inventory.Evidence{}), keepsItsData)
}
