package volume

import (
	"cmp"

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
	return cmp.Or(r.model, p.Services.Model).ShareWriters(func(path string) string {
		if m := table.Of(path); workload.IsSharedFileSystem(m.Kind) {
			return m.Point
		}
		return ""
	})
}
