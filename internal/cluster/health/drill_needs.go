package health

import (
	"slices"

	"github.com/swarmdr/swarmdr/internal/rules/quorum"
	"github.com/swarmdr/swarmdr/internal/store/inventory"
)

// AtRisk returns the verdicts that are neither protected nor excluded, given the drills. drill may be nil.
func AtRisk(all []Protection, drill *Drill) []Protection {
	return slices.DeleteFunc(complete(all, drill, nil), func(v Protection) bool { return !v.IsAtRisk() })
}

// complete adds the needs that the backups do not show. drill and r may be nil. Only r knows the schedules and the snapshots.
func complete(verdicts []Protection, drill *Drill, r *Report) []Protection {
	all := slices.Clone(verdicts)
	for i := range all {
		v := &all[i]
		if r != nil {
			v.Add(r.Data.recencyNeed(*v, r.Schedules))
		}
		v.Add(drill.of(v.Service).needs(*v)...)
		if r != nil && v.State != Excluded {
			v.Add(r.snapshotNeed(v.Created))
		}
	}
	return all
}

// of returns the zero value for a service that no drill has started. d may be nil.
func (d *Drill) of(service string) ServiceDrill {
	if d != nil {
		if i := slices.IndexFunc(d.Services, func(s ServiceDrill) bool { return s.Service == service }); i >= 0 {
			return d.Services[i]
		}
	}
	return ServiceDrill{}
}

// needs returns what the drills of a service add to its verdict.
func (s ServiceDrill) needs(v Protection) (all []inventory.Need) {
	if s.Result == Failed {
		all = append(all, inventory.Need{State: Unprotected, Reason: "it has failed its last drill"})
	}
	if s.leavesUntested(v) {
		all = append(all, inventory.Need{State: NotKnown, Reason: inventory.UntestedDump})
	}
	return all
}

func (s ServiceDrill) leavesUntested(v Protection) bool {
	return v.DumpSteps != nil && s.DumpLoadedAt.IsZero()
}

// adviseOnDump does not advise a drill again that could not test the service.
func (s ServiceDrill) adviseOnDump(f *quorum.Finding, v Protection) {
	if s.Result == NotTested && v.FilesSteps != nil {
		f.Explain("Its last drill could not test it").Fix(v.FilesSteps)
		return
	}
	f.Fix(v.DumpSteps)
}
