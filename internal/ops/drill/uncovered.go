package drill

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/cluster/health"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
	"github.com/swarmdr/swarmdr/internal/sys/words"
)

// findUncovered describes what a successful drill has not tested.
func (r *Report) findUncovered(model *workload.Model) (all []string) {
	hasPassed := func(name string) bool {
		return slices.ContainsFunc(r.Started, func(s ServiceResult) bool { return s.Service == name && s.Result == health.Passed })
	}
	var data, unstarted []string
	for _, s := range model.DataServices() {
		isVerified := slices.ContainsFunc(r.Volumes, func(v volumerestore.Verified) bool { return v.Service == s.Name })
		switch {
		case isVerified:
		case !hasPassed(s.Name):
			data = append(data, s.Name)
		case len(s.Homes) > 1:
			data = append(data, s.Name+" on all but one node")
		}
	}
	for _, s := range model.Services() {
		if !hasPassed(s.Name) {
			unstarted = append(unstarted, s.Name)
		}
	}
	if len(data) > 0 {
		all = append(all, "the data of "+words.ListSome(data, 5))
	}
	switch {
	case len(unstarted) == 0:
	case len(r.Started) == 0:
		all = append(all, "whether the services start")
	default:
		all = append(all, "whether "+words.ListSome(unstarted, 5)+words.Plural(len(unstarted), " starts", " start"))
	}
	return all
}
