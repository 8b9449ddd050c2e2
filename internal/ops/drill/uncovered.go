package drill

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/ops/volume"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// findUncovered returns the value of NotCovered.
func (r *Report) findUncovered(model *workload.Model) (all []string) {
	isRestored := func(name string) bool {
		return slices.ContainsFunc(r.Volumes, func(v volume.Verified) bool { return v.Service == name })
	}
	var data []string
	for _, s := range model.DataServices() {
		if !isRestored(s.Name) {
			data = append(data, s.Name)
		}
	}
	if len(data) > 0 {
		all = append(all, "the data of "+words.ListSome(data, 5))
	}
	if len(model.Services()) > 0 {
		all = append(all, "whether the services start")
	}
	return all
}
