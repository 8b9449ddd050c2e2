package restore_test

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/swarmdr/swarmdr/internal/dev/test/require"
	"github.com/swarmdr/swarmdr/internal/dev/test/volumetest"
	volumerestore "github.com/swarmdr/swarmdr/internal/ops/volume/restore"
	"github.com/swarmdr/swarmdr/internal/rules/workload"
)

// mounted is a mount of a service, with its directory on one node.
type mounted struct {
	workload.Mount
	service, dir string
	data         workload.Data
}

type mountedList []mounted

// mountedOn returns the mounts of the first replica of a service.
func mountedOn(w *world, service, nodeID string) (all mountedList) {
	for _, mount := range w.Spec(service).Mounts {
		d := volumetest.DataOf(mount, 1)
		all = append(all, mounted{mount, service, cmp.Or(mount.Options["device"], pathOf(w, place{nodeID, d})), d})
	}
	return all
}

// mountedAnywhere returns the mounts of the first replica of each service, on all nodes.
func mountedAnywhere(w *world) (all mountedList) {
	for _, s := range w.State.Services {
		for _, nodeID := range slices.Sorted(maps.Keys(w.Nodes)) {
			all = append(all, mountedOn(w, s.Name, nodeID)...)
		}
	}
	return all
}

func (all mountedList) where(keep func(mounted) bool) mountedList {
	return slices.DeleteFunc(slices.Clone(all), func(one mounted) bool { return !keep(one) })
}

func (all mountedList) of(service string) mountedList {
	return all.where(func(one mounted) bool { return one.service == service })
}

func (all mountedList) writtenBy(service string) mountedList {
	return all.of(service).where(func(one mounted) bool { return !one.ReadOnly })
}

func (all mountedList) overlaps(other mounted) bool {
	return slices.ContainsFunc(all, func(one mounted) bool {
		return strings.HasPrefix(one.dir+"/", other.dir+"/") || strings.HasPrefix(other.dir+"/", one.dir+"/")
	})
}

// reportedLoss is an entry of "losses" in the JSON of a step.
type reportedLoss struct {
	Service  string          `json:"service"`
	Data     []workload.Data `json:"data"`
	SparedBy []string        `json:"spared_by"`
}

func reportedLosses(w *world, steps []*volumerestore.Step) map[string][]reportedLoss {
	byService := map[string][]reportedLoss{}
	for _, step := range steps {
		text, err := json.Marshal(step)
		require.NoError(w, err)
		var fields struct {
			Losses []reportedLoss `json:"losses"`
		}
		require.NoError(w, json.Unmarshal(text, &fields))
		for _, loss := range fields.Losses {
			byService[loss.Service] = append(byService[loss.Service], loss)
		}
	}
	return byService
}

// restoreScope is what a model knows about the restore of a service.
type restoreScope struct {
	service string
	// certain has the mounts whose present files are replaced. possible also has those for which the model cannot tell.
	certain, possible mountedList
	// used has the mounts of all services on the nodes on which they run, or last ran.
	used mountedList
}

// checkReportedLosses requires that a plan names each other service that loses writes, and the mounts that would spare it.
func checkReportedLosses(w *world, r restoreScope, plan []*volumerestore.Step) {
	reported := reportedLosses(w, plan)
	for _, s := range w.State.Services {
		losses := reported[s.Name]
		mustLose := s.Name != r.service && slices.ContainsFunc(r.certain, r.used.writtenBy(s.Name).overlaps)
		mayLose := s.Name != r.service && slices.ContainsFunc(r.possible, mountedAnywhere(w).writtenBy(s.Name).overlaps)
		switch {
		case mustLose && len(losses) == 0:
			w.Errorf("losses: the restore of %s replaces data that %s writes, but its plan does not say so", r.service, s.Name)
		case !mayLose && len(losses) > 0, len(losses) > len(plan):
			w.Errorf("losses: the plan for %s has too many entries for %s: %+v", r.service, s.Name, losses)
		}
		for _, loss := range losses {
			checkLostData(w, r, loss)
			checkSparedBy(w, r, loss)
		}
	}
}

// checkLostData accepts the names that either service has for the data.
func checkLostData(w *world, r restoreScope, loss reportedLoss) {
	written := mountedAnywhere(w).writtenBy(loss.Service)
	common := slices.Concat(r.possible.where(written.overlaps), written.where(r.possible.overlaps))
	named := common.where(func(one mounted) bool { return slices.Contains(loss.Data, one.data) })
	for _, d := range loss.Data {
		if !slices.ContainsFunc(named, func(one mounted) bool { return one.data == d }) {
			w.Errorf("losses: %s does not lose %s in the restore of %s", loss.Service, d, r.service)
		}
	}
	for _, one := range r.certain.where(r.used.writtenBy(loss.Service).overlaps) {
		if !named.overlaps(one) {
			w.Errorf("losses: the entry %+v lacks %s", loss, one.data)
		}
	}
}

func checkSparedBy(w *world, r restoreScope, loss reportedLoss) {
	all := mountedAnywhere(w)
	written := all.writtenBy(loss.Service)
	var offered mountedList
	for _, target := range loss.SparedBy {
		named := all.of(r.service).where(func(one mounted) bool { return one.Target == target })
		if len(named) == 0 || slices.ContainsFunc(named, written.overlaps) {
			w.Errorf("losses: a restore of %s with --mount %s would not spare %s", r.service, target, loss.Service)
		}
		offered = append(offered, named...)
	}
	for _, one := range r.certain {
		if !written.overlaps(one) && !offered.overlaps(one) {
			w.Errorf("losses: --mount %s would spare %s, but the plan offers %q", one.Target, loss.Service, loss.SparedBy)
		}
	}
}

// scopeOf describes a restore of all data of a running service.
func (m *model) scopeOf(service string) restoreScope {
	r := restoreScope{service: service, possible: mountedAnywhere(m.world).of(service)}
	for u, nodeID := range m.last {
		r.used = append(r.used, mountedOn(m.world, u.service, nodeID).where(func(one mounted) bool { return one.data == u.data })...)
	}
	r.certain = r.used.of(service).where(func(one mounted) bool { return m.isWanted(use{service, one.data}) })
	return r
}

// coveredScope needs no nodes, because the services have only the share in common.
func (m *shareModel) coveredScope(service string, covered map[location]trueCopy, before map[location]files) restoreScope {
	r := restoreScope{service: service, used: mountedAnywhere(m.world)}
	for at := range covered {
		if len(before[at]) > 0 {
			r.certain = append(r.certain, r.used.of(service).where(func(one mounted) bool { return one.dir == at.dir })...)
		}
	}
	r.possible = r.certain
	return r
}
