package restore

import (
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/mounts"
	recovery "github.com/swarmdr/swarmdr/pkg/recover"
)

// ShareWriters returns the mounts through which the services may write to shares, for the plan from the last call of Choose.
func (r *Recovery) ShareWriters(p *recovery.Plan) []workload.ShareWriter {
	if p.Services == nil {
		return nil
	}
	table := mounts.Read()
	model := p.Services.Model
	if r.inventory != nil {
		model = r.inventory.Model // it includes the shares that only the backups have recorded
	}
	return model.ShareWriters(func(path string) string {
		if m := table.Of(path); workload.IsSharedFileSystem(m.Kind) {
			return m.Point
		}
		return ""
	})
}
